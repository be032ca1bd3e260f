package import EtcdWire
internal import Network
package import Platform
package import Runtimes
internal import StateStore
internal import Synchronization

/// The authority by which controllers and the agents of other machines know each other, in the controllers' store. Its key is
/// encrypted with the same key file as those of clusters.
package final class HostAuthority: AgentIssuer {
    private struct Own: Sendable {
        var certificate: String
        var authority: String
        var renewAt: Timestamp
    }

    package static let context = "hosts"
    private static let lifetime = Duration.seconds(3_650 * 86_400)
    static let agentLifetime = Duration.seconds(365 * 86_400)

    let objects: ObjectStore
    let keyFile: String
    let disk: any Disk
    let clock: any WallClock
    private let own = Mutex<Own?>(nil)

    package init(store: any StoreClient, keyFile: String, disk: any Disk, clock: any WallClock) {
        self.objects = ObjectStore(store)
        self.keyFile = keyFile
        self.disk = disk
        self.clock = clock
    }

    // MARK: Certificates

    package func certificate(for host: String, at address: String, publicKey: String) async throws(RuntimeError) -> String {
        let signer = try await self.signer()
        let now = self.clock.now()
        let ends = min(now + Self.agentLifetime, signer.facts.ends)
        return try Self.made { () throws(CertificateError) in
            try signer.issue(
                .init(name: "host:\(host)", hosts: [address], isServer: true, ends: ends), publicKey: publicKey, now: now)
        }
    }

    package func controllerCredentials() async throws(RuntimeError) -> (certificate: String, key: String, authority: String) {
        let now = self.clock.now()
        if let own = self.own.withLock(\.self), own.renewAt > now { return (own.certificate, own.certificate, own.authority) }
        guard let signer = try await self.knownSigner() else {
            throw RuntimeError(
                .refused, "the CA for hosts is missing: its record is gone from the controller's state store")
        }
        let ends = min(now + .seconds(86_400), signer.facts.ends)
        let certificate = try Self.made { () throws(CertificateError) in
            try signer.issue(.init(name: AgentIdentity.controllerName, ends: ends), now: now)
        }
        let made = Own(certificate: certificate, authority: signer.certificate, renewAt: now + (ends - now) / 2)
        self.own.withLock { $0 = made }
        return (certificate, certificate, signer.certificate)
    }

    // MARK: The authority

    package func storedAuthority() async throws(RuntimeError) -> String? {
        try await self.record().map { String(decoding: $0.storedBytes(), as: UTF8.self) }
    }

    package func earlierTerm() async throws(RuntimeError) -> Int64 { try await self.record()?.earlierTerm ?? 0 }

    private func record() async throws(RuntimeError) -> AuthorityRecord? {
        let key = AuthorityRecord(cluster: Self.context).storeKey
        do throws(ObjectStoreError) { return try await self.objects.get(AuthorityRecord.self, key: key) } catch {
            throw RuntimeError(.other, "the CA of hosts: \(error)")
        }
    }

    private func knownSigner() async throws(RuntimeError) -> Authority? {
        guard let entry = try await self.record()?.authorities.last else { return nil }
        return try Self.made { () throws(CertificateError) in
            let secrets = try SecretBox(file: self.keyFile, disk: self.disk, isMade: false)
            return try Authority(certificate: entry.certificate, privateKey: try secrets.open(entry.key, for: Self.context))
        }
    }

    /// Reads the authority, or makes it: of several controllers that do so at once, one wins.
    func signer() async throws(RuntimeError) -> Authority {
        if let known = try await self.knownSigner() { return known }
        let secrets = try Self.made { () throws(CertificateError) in try SecretBox(file: self.keyFile, disk: self.disk) }
        var record = AuthorityRecord(cluster: Self.context)
        let now = self.clock.now()
        let made = try Self.made { () throws(CertificateError) in
            try Authority(name: "quorate hosts \(now)", now: now, ends: now + Self.lifetime)
        }
        record.authorities = [
            .init(
                certificate: made.certificate, key: secrets.seal(made.privateKey, for: Self.context), signsSince: now.seconds)
        ]
        do throws(ObjectStoreError) { _ = try await self.objects.create(record) } catch {
            guard error.code == .alreadyExists else { throw RuntimeError(.other, "the CA of hosts: \(error)") }
            return try await self.signer()
        }
        return made
    }

    static func made<Value>(_ body: () throws(CertificateError) -> Value) throws(RuntimeError) -> Value {
        do throws(CertificateError) { return try body() } catch { throw RuntimeError(.other, error.message) }
    }
}
