import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A quota that the data does not fit into")
struct QuotaTests {
    /// A cluster with databases of 500 MiB, and a quota of 2 GiB.
    private static func settled() -> Play {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        for node in play.model.nodes {
            play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (500 << 20, 500 << 20) }
        }
        play.step()
        play.actions = []
        return play
    }

    private static func quotas(_ play: Play) -> Set<Int64> { Set(play.model.nodes.compactMap { $0.tuning?.quota }) }

    @Test("It is not carried out, whether members run or not, and plan and status name one that would do")
    func refused() throws {
        var play = Self.settled()
        play.cluster.spec.storage.quota = 100 << 20
        let plan = Planner.plan(play.input)
        #expect(plan.steps.isEmpty)
        #expect(plan.blocked.contains { $0.action == "Change the quota" && $0.reason.contains("is 100Mi") })
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
        let blocked = try #require(play.status.blocked.first { $0.action == "Change the quota" })
        #expect(blocked.reason.contains("Members keep the quota of 2Gi") && blocked.unblockedWhen.contains("556Mi or more"))
        let updated = play.status.conditions.first { $0.type == "AllMembersUpdated" }
        #expect(updated?.status == .false && updated?.reason == "QuotaTooSmall")

        for node in play.model.nodes { play.model.change(node.place.name) { $0.pid = nil } }
        play.memory = ClusterMemory()
        #expect(play.run { $0.isSettled && !$0.actions.isEmpty })
        #expect(play.actionNames == ["Start"] && Self.quotas(play) == [2 << 30])
        let isWritten = play.model.put()
        #expect(isWritten && play.model.agreements[0].compacted == 0)

        // The value that was named is taken.
        play.cluster.spec.storage.quota = 556 << 20
        #expect(play.run { $0.isSettled && Self.quotas($0) == [556 << 20] })
        let isStillWritten = play.model.put()
        #expect(isStillWritten && !play.status.blocked.contains { $0.action == "Change the quota" })
    }

    @Test("A cluster that grew to its quota keeps it, and gets any higher one")
    func full() {
        var play = Self.settled()
        for node in play.model.nodes { play.model.change(node.place.name) { $0.dbSize = 2 << 30 } }
        play.step()
        #expect(!play.status.blocked.contains { $0.action == "Change the quota" })
        play.cluster.spec.storage.quota = (2 << 30) + (1 << 20)
        #expect(play.run { Self.quotas($0) == [(2 << 30) + (1 << 20)] })
    }

    @Test("What a member says of its size never traps", arguments: [Int64.min, -1, 0, 1, 1 << 40, .max])
    func sizes(_ size: Int64) {
        let least = StorageSpec.leastQuota(forDatabaseOf: size)
        #expect(least > 0 && Double(least) * 0.9 > Double(min(size, 1 << 60)) * 0.999)
    }

    @Test("What is brought back gets a quota that it fits into")
    func restored() {
        var play = Self.settled()
        play.cluster.spec.backup = BackupSpec.onRequest
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.snapshots.isEmpty })
        play.cluster.spec.storage.quota = 100 << 20
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
        #expect(play.run { $0.actions.last?.name == "Restore" })
        #expect(play.run { $0.model.nodes.first?.pid != nil })
        #expect(Self.quotas(play) == [556 << 20])
    }
}
