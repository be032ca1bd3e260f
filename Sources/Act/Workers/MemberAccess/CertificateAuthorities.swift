package import ClusterState
package import EtcdWire
package import Platform
package import Resources
package import Runtimes

/// What can be seen of clusters' certificate authorities, and shown to their members, by those who change nothing.
///
/// Every call throws an ``ActionError`` that says what a person can do.
package protocol CertificateReader: Sendable {
    /// The authorities of a cluster, oldest first.
    func list(of cluster: EtcdCluster) async throws(ActionError) -> [AuthorityStatus]

    /// What the controller shows the members of a cluster. The same until it is renewed.
    /// - Parameters:
    ///   - authority: Whose certificate to show; nil for the one that signs.
    ///   - isOnly: Whether to believe no other authority.
    func credentials(
        for cluster: EtcdCluster, by authority: String?, isOnly: Bool
    ) async throws(ActionError) -> ClientCredentials

    /// What the controller shows members whose certificates are given by files.
    func credentials(from files: CertificateFiles) async throws(ActionError) -> ClientCredentials
    /// When the first certificate in a file ends.
    func expiry(of file: String) async throws(ActionError) -> Timestamp

    /// The authorities and passwords of a cluster as they are stored, encrypted; empty where there are none.
    func stored(of cluster: EtcdCluster) async throws(ActionError) -> String

    /// The passwords of etcd's user root in a cluster whose spec has `auth`.
    func rootPasswords(of cluster: EtcdCluster) async throws(ActionError) -> RootPasswords

    /// What the controller shows the members of the cluster that `spec.bootstrap.adopt` names. The same until it is renewed.
    func adoptedCredentials(of cluster: EtcdCluster) async throws(ActionError) -> ClientCredentials
}

extension CertificateReader {
    package func stored(of cluster: EtcdCluster) async throws(ActionError) -> String { "" }

    package func adoptedCredentials(of cluster: EtcdCluster) async throws(ActionError) -> ClientCredentials {
        ClientCredentials(certificate: nil, key: nil, authorities: nil)
    }

    package func rootPasswords(of cluster: EtcdCluster) async throws(ActionError) -> RootPasswords {
        throw ActionError(action: "Password", reason: .noPasswords, message: "no passwords can be read here")
    }
}

/// The certificate authorities that a controller makes for its clusters. They are in the controller's store, their keys
/// encrypted; whatever is done twice changes nothing the second time.
package protocol CertificateAuthorities: CertificateReader {
    /// The first of a cluster is the one that `spec.bootstrap.adopt` names, if it names one.
    /// - Parameter signs: Whether certificates are by it from now on.
    func make(for cluster: EtcdCluster, ends: Timestamp, signs: Bool) async throws(ActionError)
    func change(to id: String, for cluster: EtcdCluster) async throws(ActionError)
    func remove(_ id: String, of cluster: EtcdCluster) async throws(ActionError)
    /// Forgets all authorities of a cluster whose data is gone.
    func removeAll(of cluster: EtcdCluster) async throws(ActionError)
    /// Reconciles what the controller keeps of a cluster with a copy that outlives the controller, if there is one.
    /// - Throws: Only if the controller has nothing and the copy cannot be read: then nothing is known.
    func synchronize(_ cluster: EtcdCluster) async throws(ActionError)

    /// Certificates for a member, by the authority that signs.
    func issue(
        to member: String, hosts: [String], of cluster: EtcdCluster, ends: Timestamp
    ) async throws(ActionError) -> MemberCertificates
    /// A certificate for a person or a program, whose key stays with them.
    /// - Parameters:
    ///   - name: Its common name: with etcd's auth, the user.
    ///   - publicKey: PEM.
    func certify(
        _ name: String, publicKey: String, for cluster: EtcdCluster
    ) async throws(ActionError) -> ClientCertificate

    /// Keeps the password of root that the spec names, beside those that it had before, and returns it. To be called before
    /// root gets it.
    func keepRootPassword(of cluster: EtcdCluster) async throws(ActionError) -> String
}

extension CertificateAuthorities {
    package func synchronize(_ cluster: EtcdCluster) async throws(ActionError) {}

    package func keepRootPassword(of cluster: EtcdCluster) async throws(ActionError) -> String {
        try await self.rootPasswords(of: cluster).wanted.get()
    }
}

/// What a client of a cluster shows, and whom it believes; PEM texts.
package struct ClientCertificate: Sendable {
    package var certificate: String
    package var authorities: String
    package var ends: Timestamp

    package init(certificate: String, authorities: String, ends: Timestamp) {
        self.certificate = certificate
        self.authorities = authorities
        self.ends = ends
    }
}

/// For clusters without TLS.
package struct NoAuthorities: CertificateAuthorities {
    package init() {}

    private static let missing = ActionError(
        action: "Certificates", reason: .noAuthorities, message: "no certificates can be issued here")

    package func list(of cluster: EtcdCluster) throws(ActionError) -> [AuthorityStatus] { [] }
    package func make(for cluster: EtcdCluster, ends: Timestamp, signs: Bool) throws(ActionError) { throw Self.missing }
    package func change(to id: String, for cluster: EtcdCluster) throws(ActionError) { throw Self.missing }
    package func remove(_ id: String, of cluster: EtcdCluster) throws(ActionError) { throw Self.missing }
    package func removeAll(of cluster: EtcdCluster) throws(ActionError) {}
    package func issue(
        to member: String, hosts: [String], of cluster: EtcdCluster, ends: Timestamp
    ) throws(ActionError) -> MemberCertificates { throw Self.missing }
    package func certify(
        _ name: String, publicKey: String, for cluster: EtcdCluster
    ) throws(ActionError) -> ClientCertificate { throw Self.missing }
    package func credentials(
        for cluster: EtcdCluster, by authority: String?, isOnly: Bool
    ) throws(ActionError) -> ClientCredentials { throw Self.missing }
    package func credentials(from files: CertificateFiles) throws(ActionError) -> ClientCredentials { throw Self.missing }
    package func expiry(of file: String) throws(ActionError) -> Timestamp { throw Self.missing }
}

/// Issues short-lived peer certificates with the CA of a cluster that is to be adopted, and stores nothing.
package protocol TrialCertificateIssuer: Sendable {
    /// - Returns: Nil if the spec names no CA.
    func trialPeerCredentials(for cluster: EtcdCluster, hosts: [String]) async throws(ActionError) -> ClientCredentials?
}

/// Reads the credentials of external clusters.
package protocol ExternalCredentialsReader: Sendable {
    /// Reads the files and Secrets of `spec.external` as they are now.
    /// - Returns: Also when each certificate expires, by where it is stored.
    func credentials(
        _ spec: ExternalSpec, of cluster: EtcdCluster
    ) async throws(ActionError) -> (credentials: ClientCredentials, expiry: [String: Timestamp])
}
