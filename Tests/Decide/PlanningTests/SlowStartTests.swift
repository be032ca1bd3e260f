import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

/// The spec waits for 10 s, and a database of 1 GiB adds a minute for a start, and four for a transfer.
@Suite("A member that may be loading a large database is not given up")
struct SlowStartTests {
    private var play = Play(replicas: 3) { spec in
        spec.recovery.quorumLossMode = .automatic
        spec.recovery.quorumLossWaitFor = .seconds(10)
        spec.recovery.memberLossReplaceAfter = .seconds(10)
    }

    init() {
        #expect(self.play.run { $0.isSettled })
        for node in self.play.model.nodes {
            self.play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (1 << 30, 1 << 30) }
        }
        #expect(self.play.run { $0.isSettled && $0.status.members.allSatisfy { $0.dbSize == 1 << 30 } })
        self.play.actions = []
    }

    /// How many seconds pass with these members silent until something holds; 600 at most.
    private mutating func seconds(withSilent names: [String], until isDone: (Play) -> Bool) -> Int64 {
        let start = self.play.now
        while !isDone(self.play), self.play.now - start < .seconds(600) {
            for name in names { self.play.model.change(name) { $0.isHung = $0.pid != nil } }
            _ = self.play.step()
        }
        return (self.play.now - start).components.seconds
    }

    @Test("Without quorum, it is restarted and restored over only after that time")
    mutating func withoutQuorum() {
        let silent = ["orders-2", "orders-3"]
        _ = self.seconds(withSilent: silent) { $0.status.phase == .quorumLost }
        #expect(self.play.events.contains { $0.message.contains("orders-2, orders-3 may still be loading") })
        let restarted = self.seconds(withSilent: silent) { $0.actionNames.contains("Restart") }
        let restored = self.seconds(withSilent: silent) { !$0.requests.restores.isEmpty }
        #expect((55..<70).contains(restarted) && (70..<80).contains(restored))
    }

    @Test("A voter is replaced only after that time")
    mutating func voter() {
        let seconds = self.seconds(withSilent: ["orders-3"]) { $0.status.operation != nil }
        #expect((70..<80).contains(seconds))
    }

    @Test("A learner has time to receive the database")
    mutating func learner() {
        self.play.cluster.spec.replicas = 4
        let seconds = self.seconds(withSilent: ["orders-4"]) { $0.memory.abandonedLearners > 0 }
        #expect((250..<270).contains(seconds))
    }
}
