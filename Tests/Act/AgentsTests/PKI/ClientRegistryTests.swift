import ClusterState
import Network
import Platform
import Resources
import StateStore
import TestSupport
import Testing
import Workers

@testable import Agents

@Suite("The record of clients' certificates")
struct ClientRegistryTests {
    private static let day = Duration.seconds(86_400)
    private let clock = TestClock()
    private let cluster: EtcdCluster
    private let store: EmbeddedStore
    private let authorities: ClusterAuthorities

    init() async throws {
        var spec = EtcdClusterSpec()
        spec.tls = TLSSpec()
        self.cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec)
        let disk = SimulatedDisk(seed: 1)
        self.store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        self.authorities = ClusterAuthorities(store: self.store, keyFile: "/keys", disk: disk, clock: self.clock)
        try await self.authorities.make(for: self.cluster, ends: self.clock.now() + Self.day * 3650, signs: true)
    }

    private func issue(_ pair: KeyPair) async throws {
        let issued = try await self.authorities.certify("client", publicKey: pair.publicKey, for: self.cluster)
        try await self.authorities.register("client", publicKey: pair.publicKey, ends: issued.ends, for: self.cluster)
    }

    private func due() async throws -> [String] {
        try await self.authorities.clientCertificates(of: self.cluster).filter { $0.isDue(at: self.clock.now()) }.map(\.id)
    }

    @Test("A renewal counts for its own client alone, and one that is gone can be forgotten")
    func renewedAndForgotten() async throws {
        let (renewed, gone) = (KeyPair(), KeyPair())
        let id = publicKeyID(gone.publicKey)
        for pair in [renewed, gone] { try await self.issue(pair) }
        self.clock.advance(by: Self.day * 80)
        #expect(try await self.due().count == 2)
        try await self.issue(renewed)
        await #expect(throws: ActionError.self) { try await self.authorities.forget([id, "typo"], of: self.cluster) }
        #expect(try await self.due() == [id])
        try await self.authorities.forget([id], of: self.cluster)
        #expect(try await self.due() == [])
        #expect(try await self.authorities.clientCertificates(of: self.cluster).count == 1)
        try await self.store.close()
    }

    @Test("The stored form is read, and written back unchanged")
    func storedForm() async throws {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/2a608c3.authorities.json"))
        let sample = Array(text.utf8.dropLast())
        let record = try AuthorityRecord(stored: sample, modRevision: 1)
        #expect(record.clients?.map(\.id) == ["5089879f295c1133"] && record.storedBytes() == sample)
        try await self.store.close()
    }

    @Test("An expired certificate counts for one more lifetime")
    func abandoned() async throws {
        try await self.issue(KeyPair())
        self.clock.advance(by: Self.day * 179)
        #expect(try await self.due().count == 1)
        self.clock.advance(by: Self.day * 2)
        #expect(try await self.due() == [])
        try await self.store.close()
    }

    @Test("In a record without clients, the last certificate counts until another is issued")
    func olderRecord() async throws {
        let pair = KeyPair()
        _ = try await self.authorities.certify("client", publicKey: pair.publicKey, for: self.cluster)
        try await self.authorities.update(self.cluster) { (record) throws(CertificateError) in record.clients = nil }
        self.clock.advance(by: Self.day * 80)
        #expect(try await self.due() == ["unrecorded"])
        try await self.issue(pair)
        #expect(try await self.due() == [])
        try await self.store.close()
    }
}
