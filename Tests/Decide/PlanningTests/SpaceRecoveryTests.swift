import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("NOSPACE recovery and the quota of engine changes")
struct SpaceRecoveryTests {
    /// A cluster of three with a quota of 2 GiB, and databases of these sizes in MiB.
    private static func play(file: Int64, inUse: Int64, engine: EngineType = .etcd) -> Play {
        var play = Play(replicas: 3) { $0.engine.type = engine }
        #expect(play.run { $0.isSettled })
        for node in play.model.nodes {
            play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (file << 20, inUse << 20) }
        }
        play.model.put()
        play.actions = []
        return play
    }

    private static func steps(_ play: Play) -> [String] { play.actionNames.filter { $0 != "MoveLeader" } }

    /// Lets time pass with one turn a minute, and more while the controller acts.
    private static func pass(minutes: Int, _ play: inout Play, before: (inout Play) -> Void = { _ in }) {
        for _ in 0..<minutes {
            for _ in 0..<50 {
                before(&play)
                if play.step().requeueAfter >= .seconds(2) { break }
            }
            play.now = play.now + .seconds(60)
        }
    }

    /// Lets time pass in steps of 30 s, and skips the turns in which the controller only waits.
    private static func skip(minutes: Int, _ play: inout Play) {
        let end = play.now + .seconds(minutes * 60)
        while play.now < end {
            let before = play.now
            play.model.agreements[0].revision += 1
            if play.step().action == nil { play.now = max(play.now, before + .seconds(30)) }
        }
    }

    @Test("The history is kept if defragmenting is enough")
    func defragmentsFirst() {
        var play = Self.play(file: 2100, inUse: 1200)
        #expect(play.run { !$0.actions.isEmpty && $0.isSettled })
        #expect(Self.steps(play) == ["Defragment", "Defragment", "Defragment", "DisarmNoSpace"])
        #expect(play.events.count { $0.reason == "AlarmRaised" } == 1)
    }

    @Test("The leader hands over to a follower that has caught up", arguments: [0, 1])
    func successor(lagging: Int) {
        var ahead = Self.play(file: 2100, inUse: 1200)
        // The state before the step that transfers the leadership.
        var play = ahead
        for _ in 0..<300 where ahead.actionNames.last != "MoveLeader" {
            play = ahead
            ahead.step()
        }
        let followers = play.model.nodes.filter { $0.memberID != play.model.agreements[0].leader }.map(\.place.name)
        play.model.agreements[0].index += 5000
        play.model.converge()
        play.model.change(followers[lagging]) { $0.applied -= 5000 }
        #expect(decide(play.input).action?.description == "MoveLeader to \(followers[1 - lagging])")
    }

    @Test("Members are defragmented after the compaction, though etcd reports no free pages", arguments: [false, true])
    func staleSize(restartsController: Bool) {
        var play = Self.play(file: 1, inUse: 1)
        play.model.fill()
        #expect(play.run { $0.actionNames.last == "Compact" })
        play.step(for: .seconds(2))
        #expect(play.model.nodes.allSatisfy { $0.historyBytes == 0 && $0.dbSizeInUse == $0.dbSize })
        if restartsController { play.memory = ClusterMemory() }
        #expect(play.run { $0.isSettled })
        #expect(play.actionNames.count { $0 == "Defragment" } == 4 && play.model.nodes.allSatisfy { $0.dbSize == 1 << 20 })
    }

    @Test("A database full of live keys is compacted once, and again only after keys are deleted")
    func liveKeys() {
        var play = Self.play(file: 2100, inUse: 2100)
        Self.pass(minutes: 60, &play)
        #expect(play.actionNames == ["Defragment", "Compact", "Defragment"])
        #expect(play.status.operation == nil && play.status.blocked.map(\.action) == ["Disarm NOSPACE"])

        // A new controller does not defragment either.
        play.memory = ClusterMemory()
        play.actions = []
        Self.pass(minutes: 2, &play)
        #expect(!play.actionNames.contains("Defragment"))

        play.model.agreements[0].revision += 1
        for node in play.model.nodes { play.model.change(node.place.name) { $0.historyBytes = 1000 << 20 } }
        play.actions = []
        Self.pass(minutes: 11, &play)
        #expect(Self.steps(play) == ["Compact", "Defragment", "Defragment", "Defragment", "DisarmNoSpace"])
    }

    @Test("The history is compacted once after three failed defragmentations")
    func compactsAfterFailures() {
        var play = Self.play(file: 2100, inUse: 1200)
        play.failing = [.defragment]
        #expect(play.run { $0.actions.count == 4 })
        #expect(play.actionNames == ["Defragment", "Defragment", "Defragment", "Compact"])
        Self.skip(minutes: 20, &play)
        #expect(play.actionNames.count { $0 == "Compact" } == 1)
    }

    @Test(
        "A failing defragmentation is retried every five minutes during the alarm, and else hourly", arguments: [true, false])
    func failingDefragmentation(isFull: Bool) {
        var play = Self.play(file: isFull ? 2100 : 1500, inUse: 500)
        if !isFull { play.cluster.spec.maintenance.defragmentation = DefragmentationSpec() }
        play.failing = [.defragment]
        Self.skip(minutes: 90, &play)
        play.actions = []
        Self.skip(minutes: 60, &play)
        let attempts = play.actionNames.count { $0 == "Defragment" }
        #expect((isFull ? 9...12 : 1...1).contains(attempts), "\(attempts) attempts in an hour")
        guard isFull else { return }
        play.failing = []
        Self.skip(minutes: 10, &play)
        #expect(play.actionNames.last == "DisarmNoSpace")
    }

    @Test("Keys that expire during the alarm do not cause a compaction in every turn")
    func expiringKeys() {
        var play = Self.play(file: 2100, inUse: 2100)
        Self.pass(minutes: 60, &play) { $0.model.agreements[0].revision += 1 }
        #expect((2...12).contains(play.actionNames.count { $0 == "Compact" }))
        #expect(play.actionNames.count { $0 == "Defragment" } <= 1)
    }

    @Test("An alarm that keeps returning is disarmed three times, and then reported")
    func returningAlarm() {
        var play = Self.play(file: 100, inUse: 100)
        let alarm = AlarmMember(memberID: play.voters[0].id, alarm: .noSpace)
        // Each time, the controller first sees the alarm cleared.
        Self.pass(minutes: 30, &play) { if $0.status.operation == nil { $0.model.agreements[0].alarms = [alarm] } }
        #expect(play.actionNames == ["DisarmNoSpace", "DisarmNoSpace", "DisarmNoSpace"])
        #expect(play.cluster.troubles.contains { $0.what == "Blocked: Disarm NOSPACE" })
        #expect(play.events.count { $0.reason == "ActionSuspended" } == 1)
    }

    @Test("Every native member is defragmented before the first one becomes etcd", arguments: [false, true])
    func engineChange(isOneStopped: Bool) {
        var play = Self.play(file: 2500, inUse: 1000, engine: .native)
        play.step()
        play.cluster.spec.engine.type = .etcd
        #expect(Planner.plan(play.input).steps.first?.action.hasPrefix("Defragment") == true)
        if isOneStopped { play.model.change("orders-3") { $0.pid = nil } }
        for _ in 0..<60 {
            play.step()
            play.model.put()
        }
        let steps = Self.steps(play).filter { $0 != "Start" }
        #expect(steps == ["Defragment", "Defragment", "Defragment", "Restart", "Restart", "Restart"])
        #expect(play.model.nodes.allSatisfy { $0.engine == .etcd } && !play.events.contains { $0.reason == "AlarmRaised" })
    }

    @Test("The engine is not changed while a defragmented file still exceeds the quota")
    func engineChangeRefused() {
        var play = Self.play(file: 2500, inUse: 1000, engine: .native)
        play.cluster.spec.engine.type = .etcd
        Self.pass(minutes: 30, &play) { play in
            for node in play.model.nodes { play.model.change(node.place.name) { $0.dbSize = 2500 << 20 } }
        }
        #expect(play.actionNames == ["Defragment"])
        #expect(play.status.blocked.contains { $0.unblockedWhen.contains("spec.storage.quota is 2778Mi or more") })
    }
}
