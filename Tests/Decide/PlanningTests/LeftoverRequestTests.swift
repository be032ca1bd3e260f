import Backups
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Requests that stay in Git, or come back with a revert")
struct LeftoverRequestTests {
    /// A cluster of one with snapshots at the revisions 10 and 20.
    private static func play() -> Play {
        var play = Play(replicas: 1) {
            $0.backup = BackupSpec.onRequest
            $0.bootstrap = BootstrapSpec()
            $0.bootstrap?.mode = .auto
        }
        #expect(play.run { $0.isSettled })
        for revision: Int64 in [10, 20] {
            while play.model.agreements[0].revision < revision { play.model.put() }
            play.requestSnapshot("s\(revision)")
            #expect(play.run { $0.requests.snapshots.isEmpty })
        }
        play.actions = []
        return play
    }

    /// The same manifest, applied after a total loss.
    private static func successor(of old: Play) -> Play {
        var play = Play(replicas: 1) { $0 = old.cluster.spec }
        (play.model, play.now) = (old.model, old.now + .seconds(86_400))
        play.model.nodes = []
        play.cluster.metadata.creationTimestamp = play.now
        return play
    }

    private static func rollBack(_ play: inout Play, named name: String = "back", given: Timestamp) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = given
        restore.spec.source.from = play.model.snapshots.first { $0.name == "s10" }?.uri
        restore.spec.approved = true
        play.requests.restores = [restore]
    }

    private static func revision(_ play: inout Play) -> Int64? {
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        return play.model.agreements.last?.revision
    }

    enum Arrival: CaseIterable { case before, together, duringBootstrap, seenLate }

    @Test("An approved restore does not run against a cluster that is applied with it", arguments: Arrival.allCases)
    func appliedTogether(arrival: Arrival) {
        var play = Self.successor(of: Self.play())
        let early = play.now - .seconds(1)
        if arrival == .duringBootstrap { #expect(play.run { $0.status.operation?.type == .restore }) }
        if arrival == .seenLate { #expect(play.run { $0.isSettled }) }
        Self.rollBack(&play, given: [.before, .seenLate].contains(arrival) ? early : play.now)
        #expect(Self.revision(&play) == 20)
        #expect(play.events.contains { $0.reason == "RecoveryRefused" && $0.message.contains("left over") })

        Self.rollBack(&play, given: play.now)
        #expect(Self.revision(&play) == 20, "nor when its object is created again")
    }

    enum Binding: CaseIterable { case earlierTime, uid, none, earlierRevision, plan }

    @Test(
        "Applied once the new cluster serves, it runs only if it was written for that one",
        arguments: sampled(Binding.allCases, usual: 2))
    func appliedLater(binding: Binding) {
        var old = Self.play()
        // Both clusters have the same uid in the model.
        for index in old.model.snapshots.indices { old.model.snapshots[index].labels.uid = "earlier" }
        var play = Self.successor(of: old)
        #expect(play.run { $0.isSettled })
        play.step(for: .seconds(3600))
        Self.rollBack(&play, given: play.now)
        switch binding {
        case .none: break
        case .earlierTime: play.requests.restores[0].spec.source = RestoreSource(target: .time(old.now))
        case .earlierRevision: play.requests.restores[0].spec.source = RestoreSource(target: .revision(10))
        case .uid: play.requests.restores[0].spec.source.requestID = "ticket-1-\(play.cluster.metadata.uid)"
        case .plan:
            play.requests.restores[0].spec.approved = false
            #expect(play.run { $0.requests.restores.first?.isPlan == true })
            play.requests.restores[0].spec.approved = true
        }
        let runs = binding == .uid || binding == .plan
        #expect(Self.revision(&play) == (runs ? 10 : 20))
        #expect(play.events.contains { $0.message.contains("follows an earlier cluster") } == !runs)
    }

    @Test("A snapshot or a time of the new cluster shows that the request is not left over", arguments: [false, true])
    func ownPoint(isTime: Bool) throws {
        var play = Self.successor(of: Self.play())
        #expect(play.run { $0.isSettled })
        play.requestSnapshot("own")
        #expect(play.run { $0.requests.snapshots.isEmpty })
        Self.rollBack(&play, given: play.now)
        var source = RestoreSource(target: isTime ? .time(play.now) : .latest)
        source.from = isTime ? nil : try #require(play.model.snapshots.last).uri
        play.requests.restores[0].spec.source = source
        play.events = []
        #expect(play.run { $0.events.contains { $0.reason == "RecoveryApproved" } })
    }

    @Test("A command can restore a cluster that has no data yet, but an old copy of its request cannot", arguments: [0, 3600])
    func fromCommand(age: Int) {
        var play = Self.successor(of: Self.play())
        Self.rollBack(&play, named: "orders-\((play.now - .seconds(age)).namePart)", given: play.now)
        #expect(Self.revision(&play) == (age == 0 ? 10 : 20))
    }

    @Test("An approved restore that has failed does not run when it is created again, also for a later cluster")
    func failed() {
        var old = Self.play()
        old.cluster.spec.paused = true
        Self.rollBack(&old, given: old.now)
        old.step()
        old.cluster.spec.paused = false
        old.requestSnapshot("later")
        #expect(old.run { $0.requests.snapshots.isEmpty })
        for var play in [old, Self.successor(of: old)] {
            #expect(play.run { $0.isSettled })
            Self.rollBack(&play, given: play.now)
            #expect(Self.revision(&play) == 20)
        }
    }

    @Test(
        "An annotation runs once for each value",
        arguments: [("restart", "", "Restart"), ("maintenance", " defragment", "Defragment")])
    func reverted(name: String, task: String, action: String) {
        var play = Self.play()
        for (ticket, runs) in [(1, 1), (2, 2), (1, 2), (2, 2), (3, 3)] {
            play.cluster.metadata.annotations["requests.quorate.dev/\(name)"] = "ticket-\(ticket)\(task)"
            play.memory = ClusterMemory()
            for _ in 0..<60 { play.step() }
            #expect(play.actionNames.count { $0 == action } == runs, "ticket-\(ticket)")
            #expect(play.status.conditions[.requestIgnored] == nil)
        }
    }

    @Test("A maintenance request that a new cluster comes with does not compact the history that it inherits")
    func inheritedHistory() {
        var play = Self.successor(of: Self.play())
        play.cluster.metadata.annotations[MaintenanceRequest.annotation] = "ticket-1 compact"
        #expect(play.run { $0.isSettled })
        for _ in 0..<30 { play.step() }
        #expect(!play.actionNames.contains("Compact"))
        play.cluster.metadata.annotations[MaintenanceRequest.annotation] = "ticket-2 compact"
        #expect(play.run { $0.actionNames.contains("Compact") })
    }
}
