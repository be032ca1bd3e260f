import Backups
import ClusterState
import EtcdWire
import Resources
import Testing

@testable import Controller

@Suite("Reading a cluster's users")
struct UserPollTests {
    private let users = UserFingerprint(users: ["root"])

    @Test("They are read again only after entries of others, and at once after a restore")
    func schedule() {
        var poll = UserPoll()
        #expect(poll.isDue(clusterID: 1, index: 100, at: .zero))
        poll.record(.success((self.users, 3)), clusterID: 1, index: 100, at: .zero)
        #expect(!poll.isDue(clusterID: 1, index: 103, at: .seconds(3600)))
        #expect(
            !poll.isDue(clusterID: 1, index: 104, at: .seconds(1)) && poll.isDue(clusterID: 1, index: 104, at: .seconds(10)))
        #expect(poll.isDue(clusterID: 1, index: 5, at: .seconds(1)) && poll.isDue(clusterID: 2, index: 103, at: .seconds(1)))
    }

    @Test("While a member runs etcd 3.4, no later one is asked whether authentication is enabled")
    func mixedVersions() {
        func asked(_ versions: String?..., recorded: String = "") -> String? {
            var observed = ObservedCluster()
            observed.probes = zip(["leader", "follower"], versions).map { name, version in
                var probe = MemberProbe(
                    name: name, status: version.map { StatusResponse(header: ResponseHeader(), version: $0) })
                probe.endpoint = "http://\(name):2379"
                return probe
            }
            var status = EtcdClusterStatus()
            status.members = [MemberStatus(name: "follower")]
            status.members[0].version = recorded
            return observed.memberToAskAboutAuth(leader: "leader", status)?.name
        }
        #expect(asked("3.5.30", "3.5.30", recorded: "3.4.23") == "leader" && asked("3.4.23", "3.4.23") == "leader")
        #expect(asked("3.5.30", "3.4.23") == "follower")
        #expect(asked("3.5.30", nil, recorded: "3.4.23") == nil)
    }

    private struct Reader: UserListReader {
        var granted = ["app"]
        var prefix = "/app"

        func userNames() -> [String] { ["client"] }
        func roleNames() -> [String] { ["app"] }
        func roles(ofUser name: String) -> [String] { self.granted }
        func permissions(ofRole name: String) -> [Permission] { [Permission(key: Array(self.prefix.utf8))] }
        func authStatus() throws(EtcdError) -> AuthStatusResponse { throw EtcdError(.unimplemented, "etcd 3.4") }
    }

    @Test("With etcd 3.4, a revoked role and a changed permission are changes too, unless there are too many to read")
    func grants() async throws {
        let stored = try await UserPoll.readGrants(users: ["client"], roles: ["app"], from: Reader())
        #expect(stored.requests == 4)
        for (reader, isSame) in [(Reader(), true), (Reader(granted: []), false), (Reader(prefix: "/"), false)] {
            let read = try await UserPoll.readGrants(users: ["client"], roles: ["app"], from: reader)
            #expect(read.users?.isIncluded(in: stored.users) == isSame)
        }
        let many = (0...UserPoll.maxReadGrants).map { "user-\($0)" }
        #expect(try await UserPoll.readGrants(users: many, roles: [], from: Reader()).requests == 2)
    }

    @Test("A failure keeps the last result, is tried again, and is reported if it lasts")
    func failures() {
        var poll = UserPoll()
        poll.record(.success((self.users, 3)), clusterID: 1, index: 100, at: .zero)
        for _ in 0..<UserPoll.maxFailures {
            #expect(poll.failure == nil)
            poll.record(.failure(EtcdError(.permissionDenied, "denied")), clusterID: 1, index: 200, at: .zero)
        }
        #expect(poll.users == self.users && poll.failure != nil && poll.isDue(clusterID: 1, index: 200, at: .seconds(10)))
        poll.record(.success((self.users, 3)), clusterID: 1, index: 200, at: .zero)
        #expect(poll.failure == nil)
    }
}
