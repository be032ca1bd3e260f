import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("What the controller does on purpose is no problem")
struct PlannedDisruptionTests {
    private static func settled(_ replicas: Int) -> Play {
        var play = Play(replicas: replicas) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        play.requestSnapshot("first")
        play.step(for: .seconds(10))
        play.actions = []
        return play
    }

    /// Takes a turn a second, and returns every problem, and every state that an alert fires for.
    private static func problems(seconds: Int, _ play: inout Play) -> Set<String> {
        var found: Set<String> = []
        for _ in 0..<seconds {
            let next = play.now + .seconds(1)
            play.step()
            play.now = next
            found.formUnion(play.cluster.troubles(at: play.now).map(\.what))
            let conditions = play.status.conditions.map { "\($0.type)=\($0.status.rawValue)" }
            let alerting = play.status.isDisruptionPlanned ? [] : ["Quorate=False", "Degraded=True"]
            found.formUnion((alerting + ["Stalled=True"]).filter { conditions.contains($0) })
        }
        return found
    }

    private static func restore(_ play: inout Play) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
    }

    enum Change: CaseIterable { case scaleUp, scaleDown, upgrade, options, tls, defragment, restore }

    @Test("No turn of a change reports a problem", arguments: Change.allCases, [1, 3])
    func changes(_ change: Change, replicas: Int) {
        var play = Self.settled(change == .scaleDown ? replicas + 2 : replicas)
        switch change {
        case .scaleUp: play.cluster.spec.replicas += 2
        case .scaleDown: play.cluster.spec.replicas -= 2
        case .upgrade: play.cluster.spec.engine.version = "3.6"
        case .options: play.cluster.spec.options.maxTxnOps = 500
        case .tls: play.cluster.spec.tls = TLSSpec()
        case .defragment: play.cluster.metadata.annotations[MaintenanceRequest.annotation] = "1 defragment"
        case .restore: Self.restore(&play)
        }
        for _ in 0..<12 {
            let count = play.actions.count
            #expect(Self.problems(seconds: 5, &play) == [])
            if play.actions.count == count { break }
        }
        #expect(play.isSettled && !play.actions.isEmpty)
    }

    @Test("A slow restart or defragmentation is a problem only after its deadline", arguments: [false, true], [1, 3])
    func slowMember(isRestart: Bool, replicas: Int) throws {
        var play = Self.settled(replicas)
        play.slowJobs = [.defragmentation]
        if isRestart {
            play.cluster.spec.options.maxTxnOps = 500
        } else {
            play.cluster.metadata.annotations[MaintenanceRequest.annotation] = "1 defragment"
        }
        #expect(play.run { !$0.actions.isEmpty })
        play.model.change(try #require(play.actions[0].id.subjects.first)) { $0.isHung = true }
        #expect(Self.problems(seconds: 30, &play) == [])
        if replicas == 3 {
            var other = play
            other.model.change(try #require(other.status.leader)) { $0.isHung = true }
            #expect(Self.problems(seconds: 8, &other).contains("Not available"))
        }
        let expected = replicas == 1 ? "Cannot be observed" : "Member down"
        #expect(Self.problems(seconds: isRestart ? 35 : 100, &play).contains(expected))
    }

    @Test("The start of a member that crashed is not planned")
    func crash() {
        var play = Self.settled(3)
        play.model.change("orders-3") { $0.pid = nil }
        #expect(play.run { !$0.actions.isEmpty })
        play.model.change("orders-3") { $0.isHung = true }
        #expect(Self.problems(seconds: 20, &play).contains("Member down"))
    }

    @Test(
        "A restored database that fills the quota is a problem only if defragmenting does not help", arguments: [true, false])
    func restoredQuota(isHistory: Bool) {
        var play = Self.settled(3)
        for node in play.model.nodes { play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (2 << 30, 2 << 30) } }
        play.requestSnapshot("full")
        play.step(for: .seconds(10))
        Self.restore(&play)
        #expect(play.run { $0.actions.last?.name == "Restore" })
        play.model.change("orders-1") { node in
            node.dbSize = 2 << 30
            node.dbSizeInUse = 2 << 30
            node.pendingBytes = isHistory ? 1 << 30 : 0
        }
        let problems = Self.problems(seconds: 50, &play)
        #expect(isHistory ? problems == [] : problems.contains("Change refused"), "\(problems)")
        #expect(play.model.nodes.allSatisfy { ($0.tuning?.quota == 2 << 30) == isHistory })
        #expect(play.actionNames.count { $0 == "Defragment" } == 1 && play.status.maintenance.isQuotaRaised != isHistory)
    }

    @Test("Only leader changes that the controller did not ask for count as elections", arguments: [true, false])
    func leaderTransfers(isPlanned: Bool) {
        var play = Self.settled(3)
        for round in 1...7 {
            var sample = MemberMetrics(time: play.now)
            sample.leaderChanges = Double(round)
            play.memory.metrics["orders-1", default: MetricsHistory()].add(sample)
            if isPlanned { play.cluster.metadata.annotations[MaintenanceRequest.annotation] = "\(round) defragment" }
            play.step(for: .seconds(20))
        }
        #expect(play.events.contains { $0.reason == "LeaderUnstable" } != isPlanned)
    }
}
