import EtcdWire
import Member
import MemberCore
import Platform
import Recovery
import TestSupport
import Testing

@testable import Network

/// A put with `prev_kv` in a transaction, by a user who may only write: etcd 3.5.1 carries it out, and a current one rejects it
/// after it is in the WAL.
@Suite(
    "Transactions that releases disagree on", .serialized, .enabled(if: EtcdVersion.v35.isEnabled && EtcdVersion.v351.isEnabled)
)
struct TransactionRulesTests {
    private static let root = "--user=root:secret"

    private static func enableUsers(_ etcd: EtcdProcess) async throws {
        try await etcd.etcdctl("user", "add", "root:secret")
        try await etcd.etcdctl("user", "add", "app:secret")
        try await etcd.etcdctl("role", "add", "writer")
        try await etcd.etcdctl("role", "grant-permission", "writer", "write", "k")
        try await etcd.etcdctl("user", "grant-role", "app", "writer")
        try await etcd.etcdctl("auth", "enable")
    }

    /// Sends the transaction, and a put behind it.
    /// - Returns: Whether the transaction was carried out.
    private static func write(_ value: String, to etcd: EtcdProcess) async throws -> Bool {
        let member = try RemoteMember(etcd.clientURL)
        let token = try await member.call(Methods.authenticate, AuthenticateRequest(name: "app", password: "secret")).token
        let txn = TxnRequest(success: [.put(PutRequest(key: Array("k".utf8), value: Array(value.utf8), prevKv: true))])
        let response = await RemoteMember.$token.withValue(token) { try? await member.call(Methods.txn, txn) }
        await member.close()
        try await etcd.etcdctl(Self.root, "put", "after", value)
        return response != nil
    }

    @Test("A native member keeps the data of the etcd beside it", .timeLimit(.minutes(5)), arguments: [EtcdVersion.v351, .v35])
    func mixed(version: EtcdVersion) async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(version), [.etcd, .ours], extra: ["--bcrypt-cost=4"])
        let (etcd, native) = (cluster.seats[0].etcd, cluster.seats[1].etcd)
        try await Self.enableUsers(etcd)
        func values() async throws -> Set<String> {
            [
                try await etcd.etcdctl(Self.root, "get", "", "--prefix"),
                try await native.etcdctl(Self.root, "get", "", "--prefix"),
            ]
        }
        #expect(try await Self.write("first", to: etcd) == (version == .v351 || version.isOutdated))
        #expect(try await values().count == 1)
        // Beside any release, the native member rejects it before it is in the WAL.
        #expect(try await Self.write("second", to: native) == false)
        try await cluster.seats[1].stop()
        try await cluster.seats[1].start()
        try await native.etcdctl(Self.root, "--command-timeout=60s", "--dial-timeout=60s", "put", "back", "1")
        _ = try await Self.write("third", to: etcd)
        #expect(try await values().count == 1)
        try await cluster.stop()
    }

    @Test("A restore follows a later database or the named release, and never guesses", arguments: [EtcdVersion.v351, .v35])
    func restore(version: EtcdVersion) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version), extra: ["--bcrypt-cost=4"])
        try await Self.enableUsers(etcd)
        let revision: Int64 = try await Self.write("first", to: etcd) ? 3 : 2
        try await etcd.etcdctl(Self.root, "put", "last", "1")
        try await etcd.stop()
        let directory = try TemporaryDirectory()
        var request = RestoreRequest(from: ["\(etcd.dataDirectory)/member/wal"], to: "\(directory.path)/new")
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: RealDisk()) }
        #expect(error?.code == .refused && error?.description.contains("--source-version") == true)
        request.sourceReleases = ["3.5.1", "3.5.30"]
        #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: RealDisk()) }
        request.sourceReleases = [etcd.binary.release]
        #expect(try Restore.resolve(request, disk: RealDisk()).revision == revision + 1)
        // An earlier target replays the WAL, although the database is further.
        request = RestoreRequest(from: [etcd.dataDirectory], to: request.dataDirectory, target: .revision(revision))
        let report = try Restore.resolve(request, disk: RealDisk())
        #expect(report.revision == revision && report.notes.contains { $0.contains("as a later database shows") })
    }

    @Test("A promotion through a follower takes root's token to the leader", .timeLimit(.minutes(5)))
    func promotion() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(.v35), [.ours, .ours]) { configuration in
            configuration.passwordCost = 4
            configuration.strictReconfigCheck = false
        }
        let leader = try await cluster.leader()
        let follower = cluster.seats[1 - leader].etcd
        let added = try await follower.etcdctl("member", "add", "l", "--learner", "--peer-urls=http://127.0.0.1:1")
        let id = try #require(added.split(separator: " ").dropFirst().first.flatMap { UInt64($0, radix: 16) })
        try await Self.enableUsers(follower)
        let port = cluster.seats[leader].etcd.peerPort
        let anonymous = try await onOwnThread { try Loopback.exchange("POST", "/members/promote/\(id)", port: port) }
        #expect(anonymous.body.contains("user name is empty"))
        // The learner never started: who gets this error has passed the leader's check.
        let error = await #expect(throws: TestSupportError.self) {
            try await follower.etcdctl(Self.root, "member", "promote", String(id, radix: 16))
        }
        #expect(error?.description.contains("in sync with leader") == true)
        try await cluster.stop()
    }
}
