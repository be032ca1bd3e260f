import EtcdWire
import NIOPosix
import TestSupport
import Testing

@testable import Member
@testable import MemberCore
@testable internal import Platform

/// What clients and scrapers see of a member of etcd 3.6, by the source of 3.6.14.
@Suite("A member of etcd 3.6, from outside")
struct ServedReleaseTests {
    private func ask(
        _ bench: MemberBench, _ method: String, _ path: String, _ body: String = ""
    ) async throws -> LoopbackAnswer {
        let port = try #require(bench.clientURL.split(separator: ":").last.flatMap { Int($0) })
        return try await NIOThreadPool.singleton.runIfActive {
            try Loopback.exchange(method, path, body: body, within: 10, port: port)
        }
    }

    @Test("Its answers over HTTP")
    func answers() async throws {
        let bench = try await MemberBench.start(["--etcd-version=3.6"])
        try await poll("the cluster and the storage are of 3.6") {
            let body = try await self.ask(bench, "GET", "/version").body
            return body == #"{"etcdserver":"3.6.14","etcdcluster":"3.6.0","storage":"3.6.0"}"# ? () : nil
        }
        let refused = try await self.ask(bench, "POST", "/v3/kv/put", "{}")
        #expect(refused.status == 400 && refused.body == #"{"code":3,"message":"etcdserver: key is not provided"}"#)
        let unknown = try await self.ask(bench, "POST", "/v3/kv/nothing", "{}")
        #expect(unknown.status == 404 && unknown.body == #"{"code":5,"message":"Not Found"}"#)
        let wrong = try await self.ask(bench, "GET", "/v3/kv/range")
        #expect(wrong.status == 501 && wrong.body == #"{"code":12,"message":"Method Not Allowed"}"#)
        let status = try await self.ask(bench, "POST", "/v3/maintenance/status", "{}").body
        #expect(status.contains(#""storageVersion":"3.6.0""#) && status.contains(#""dbSizeQuota":"2147483648""#))
        let hash = try await self.ask(bench, "POST", "/v3/maintenance/hashkv", "{}").body
        #expect(hash.contains(#""hash_revision":"1""#))
        let metrics = try await self.ask(bench, "GET", "/metrics").body
        #expect(metrics.contains(#"etcd_server_version{server_version="3.6.14"} 1"#))
        #expect(metrics.contains(#"etcd_server_feature_enabled{name="LeaseCheckpoint",stage="ALPHA"} 0"#))
        try await bench.member.stop()
    }

    @Test("Members that are there and that were removed")
    func knownPeers() {
        var member = MemberStats()
        member.memberID = 0xA
        (member.members, member.removedMembers) = ([0xB, 0xA], [0xC])
        var text = MetricsText()
        text.addLevel(member)
        for (id, value) in [("a", 1), ("b", 1), ("c", 0)] {
            #expect(text.text.contains("etcd_network_known_peers{Local=\"a\",Remote=\"\(id)\"} \(value)\n"))
        }
    }

    private func settings(_ arguments: [String]) throws(MemberConfigurationError) -> MemberSettings {
        try MemberSettings(arguments: arguments, environment: [:]) { _ in [] }
    }

    @Test("Its settings have the defaults of 3.6")
    func defaults() throws {
        #expect(try self.settings([]).configuration.snapshotCount == 100_000)
        #expect(try self.settings(["--snapshot-count=0"]).configuration.snapshotCount == 100_000)
        #expect(try self.settings(["--etcd-version=3.6"]).configuration.snapshotCount == 10_000)
        #expect(try self.settings(["--snapshot-count=0", "--etcd-version=3.6"]).configuration.snapshotCount == 10_000)
        #expect(try self.settings(["--snapshot-count=7", "--etcd-version=3.6"]).configuration.snapshotCount == 7)
        let gone = try self.settings(["--etcd-version=3.6", "--enable-v2=false"]).remarks
        #expect(gone == ["etcd 3.6 has no such flags any more, and does not start with them: --enable-v2"])
    }

    @Test("All experiments at once, but for those that are named")
    func features() throws {
        let all = try self.settings(["--feature-gates=LeaseCheckpoint=false,AllAlpha=true"]).configuration
        #expect(all.initialCorruptCheck && !all.leaseCheckpoint)
    }

    @Test(
        "One thing said in two ways is refused, in the words of 3.6",
        arguments: [
            (
                ["--experimental-corrupt-check-time=1m", "--corrupt-check-time=2m"],
                "cannot set --experimental-corrupt-check-time and --corrupt-check-time at the same time, "
                    + "please use --corrupt-check-time only"
            ),
            (
                ["--experimental-initial-corrupt-check", "--feature-gates=InitialCorruptCheck=false"],
                "cannot specify both flags: --experimental-initial-corrupt-check and --feature-gates=InitialCorruptCheck=false "
                    + "at the same time, please just use --feature-gates=InitialCorruptCheck=false"
            ),
            (
                ["--feature-gates=LeaseCheckpointPersist=true"],
                "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
            ),
        ])
    func conflicts(arguments: [String], problem: String) throws {
        #expect(throws: MemberConfigurationError(problems: [problem])) {
            try self.settings(["--etcd-version=3.6"] + arguments)
        }
        // Members of 3.5 start as before.
        _ = try self.settings(arguments)
    }
}
