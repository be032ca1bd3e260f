internal import Client
internal import ClusterState
package import EtcdWire
internal import Network
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization
package import Workers

/// Connects a drill's clients, with a certificate where the cluster speaks TLS.
package final class DrillConnector: EtcdConnector {
    private struct Known: Sendable {
        var credentials: ClientCredentials
        /// The certificate is renewed long before it ends.
        var renewAt: Timestamp
        /// The cluster whose CA issued it.
        var cluster = ""
    }

    private let base: any EtcdConnector
    private let authorities: (any CertificateReader)?
    private let known = Mutex<Known?>(nil)
    private let pair = KeyPair()

    /// - Parameter authorities: Reads Secrets too. Only the controller has them.
    package init(_ base: any EtcdConnector = GRPCConnector(), authorities: (any CertificateReader)? = nil) {
        self.base = base
        self.authorities = authorities
    }

    package func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        self.base.connect(to: endpoints, timeout: timeout, as: credentials ?? self.known.withLock { $0?.credentials })
    }

    package func close() async { await self.base.close() }

    /// Sees to it that members let the drill's clients in.
    func prepare(for cluster: EtcdCluster, _ client: ControllerClient, now: Timestamp) async throws {
        let user = try await self.login(for: cluster)
        guard let tls = cluster.effective.spec.tls, cluster.status.tls?.authorities.isEmpty == false || tls.client != nil else {
            guard let user else { return }
            let login = ClientCredentials(certificate: nil, key: nil, authorities: nil, user: user)
            return self.known.withLock { $0 = Known(credentials: login, renewAt: now) }
        }
        guard self.known.withLock({ $0.map { $0.renewAt <= now || $0.cluster != cluster.metadata.name } ?? true }) else {
            return
        }
        var fresh: ClientCredentials
        let files = tls.client.map(ClusterPaths(cluster).absolute)
        if let files, let authorities {
            fresh = try await authorities.credentials(from: files)
        } else if let files {
            func text(_ path: String) throws(CommandError) -> String {
                String(decoding: try InputFile.read(path), as: UTF8.self)
            }
            fresh = ClientCredentials(
                certificate: try text(files.certFile), key: try text(files.keyFile),
                authorities: try files.caFile.map { path throws(CommandError) in try text(path) })
        } else {
            // The data may have users although the spec has no password. etcd then takes the certificate's name as the user.
            let issued = try await client.certify(
                user == nil ? "root" : "drill", publicKey: self.pair.publicKey, for: cluster.metadata.name, isTemporary: true)
            fresh = ClientCredentials(
                certificate: issued.certificate, key: self.pair.privateKey, authorities: issued.authorities)
        }
        fresh.user = user
        let known = Known(credentials: fresh, renewAt: now + tls.certificateLifetime / 2, cluster: cluster.metadata.name)
        self.known.withLock { $0 = known }
    }

    /// A drill's clients come as root, who may write its keys.
    private func login(for cluster: EtcdCluster) async throws -> UserLogin? {
        if let user = self.known.withLock({ $0?.credentials.user }) { return user }
        if let authorities, cluster.spec.auth != nil {
            let password = try await authorities.rootPasswords(of: cluster).wanted.get()
            return UserLogin(name: "root", password: password, cluster: cluster.storeKey)
        }
        let places = ClusterPaths(cluster)
        let file = cluster.spec.auth.map { places.rootPasswordFile($0) } ?? places.adopted?.passwordFile
        guard let path = file else { return nil }
        let password = try RootPasswords.read(InputFile.read(path), from: path)
        return UserLogin(name: "root", password: password, cluster: cluster.storeKey)
    }
}
