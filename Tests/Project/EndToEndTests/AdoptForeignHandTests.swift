internal import EtcdWire
internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

/// Which adoptions are tried.
enum AdoptRuns {
    /// Whether all are: `scripts/trials/adopt` sets `QUORATE_ADOPT` to `all`.
    static let areAll = unsafe getenv("QUORATE_ADOPT").map { unsafe String(cString: $0) } == "all"
    /// Writes a second.
    static let writeRate = Self.areAll ? 500 : Writer.rate
}

extension EndToEnd {
    @Suite("Somebody else changes an etcd while it is adopted", .enabled(if: EtcdVersion.v35.isEnabled))
    struct AdoptForeignHandTests {
        @Test(
            "Each time a member is added by hand all is left as it is, and described, until that one is gone",
            .timeLimit(.minutes(5)),
            .enabled(if: AdoptRuns.areAll))
        func again() async throws {
            try await AdoptStage.play(HandmadeShape()) { stage, old, load in
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.adopt(old)
                    for count in 1...2 {
                        try await load.follower.awaits("\(count) new members vote") { members in
                            members.count { !$0.isLearner && $0.name.hasPrefix("orders-") } >= count
                        }
                        try await Self.interfere(stage, old, load)
                    }
                    return try await stage.awaitsAdopted(3)
                }
                #expect(cluster.status.clusterID == old.id, "it is the same cluster")
                let list = try await old.list(at: cluster.endpoints)
                #expect(Set(list.map(\.name)) == Set(cluster.status.members.map(\.name)), "the list: \(list)")
                #expect(try await load.writer.missing(at: cluster.endpoints) == [])
                #expect(try await load.watcher.faults(at: cluster.endpoints) == [])
            }
        }

        /// Adds a member that never starts, and removes it again once the controller was seen to keep its hands off.
        private static func interfere(_ stage: Stage, _ old: HandmadeCluster, _ load: AdoptLoad) async throws {
            // Members knock there for as long as it is listed: nobody else may get that port.
            let port = try DeadPort()
            defer { withExtendedLifetime(port) {} }
            let id = try await Self.addByHand(port.url, stage, old, load)
            let change = "member-\(id) was added"
            try await stage.awaits("the controller leaves it alone") { cluster in
                cluster.condition("Adopting")?.message.contains(change) ?? false
            }
            let before = Set(try await old.list(at: Self.endpoints(load)))
            let described = try await stage.quorate("describe", "ec", "orders").text
            for words in ["the cluster's membership was changed by someone else", change] {
                #expect(described.contains(words), "\(described)")
            }
            try await load.goesOn()
            let after = Set(try await old.list(at: Self.endpoints(load)))
            #expect(after == before, "the list went \(load.follower.history)")
            try await old.etcdctl(at: Self.endpoints(load), "member", "remove", id)
        }

        /// etcd takes no member before all others have been together for five seconds, and then whoever asks first. So that
        /// this is not the controller, it is held still meanwhile.
        /// - Returns: The id of the new member.
        private static func addByHand(
            _ peerURL: String, _ stage: Stage, _ old: HandmadeCluster, _ load: AdoptLoad
        ) async throws -> String {
            let controller = try #require(stage.controller.pid)
            // Where the newest member has yet to be started, only the controller can do that: then it gets another second.
            let answer = try await poll(every: .seconds(1), "etcd takes a member by hand") {
                kill(controller, SIGSTOP)
                defer { kill(controller, SIGCONT) }
                return try? await poll(within: .seconds(8), every: .milliseconds(100), "etcd takes it") {
                    try? await old.etcdctl(at: Self.endpoints(load), "member", "add", "intruder", "--peer-urls=\(peerURL)")
                }
            }
            // `Member 8e9e05c52164694d added to cluster cdf818194e3a8c32`
            return String(try #require(answer.split(separator: " ").dropFirst().first, "etcdctl printed: \(answer)"))
        }

        /// Where voters are now.
        private static func endpoints(_ load: AdoptLoad) -> [String] {
            load.follower.members.filter { !$0.isLearner }.flatMap(\.clientURLs)
        }
    }
}
