import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A restore is taken back, or cancelled, and what it moved aside is cleared away in time")
struct UndoTests {
    /// A cluster that has a snapshot at revision 10, and is at revision 20.
    private static func play(replicas: Int = 3, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: replicas) {
            $0.backup = BackupSpec.onRequest
            change(&$0)
        }
        #expect(play.run { $0.isSettled })
        while play.model.agreements[0].revision < 10 { play.model.put() }
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s10"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.metadata.creationTimestamp = play.now
        play.requests.snapshots = [snapshot]
        #expect(play.run { $0.requests.snapshots.isEmpty })
        while play.model.agreements[0].revision < 20 { play.model.put() }
        #expect(play.run { $0.status.revision == 20 && $0.isSettled })
        play.actions = []
        return play
    }

    private static func ask(_ name: String, _ source: RestoreSource, isApproved: Bool = true, _ play: inout Play) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now
        (restore.spec.source, restore.spec.approved) = (source, isApproved)
        play.requests.restores = [restore]
    }

    /// Takes turns until a restore is over, and returns what came of it.
    private static func end(_ play: inout Play) -> EtcdRestoreStatus? {
        for _ in 0..<300 {
            if let done = play.step().restores.first(where: \.isOver) { return done.status }
        }
        return nil
    }

    /// Restores the snapshot, and waits until the cluster has grown again.
    private static func restore(_ name: String, _ play: inout Play) {
        Self.ask(name, RestoreSource(), &play)
        #expect(Self.end(&play)?.phase == .succeeded)
        #expect(play.run { $0.isSettled })
        play.actions = []
    }

    // MARK: Undo

    @Test("An undo shows what was written since, brings back what was there, and can itself be undone")
    func undone() throws {
        var play = Self.play()
        Self.restore("first", &play)
        let start = try #require(play.status.lastRestore)
        #expect(start.name == "first" && play.model.agreements.last?.revision == start.startRevision)
        for _ in 0..<4 { play.model.put() }
        #expect(play.run { $0.status.revision == start.startRevision + 4 })

        Self.ask("second", .undo, isApproved: false, &play)
        #expect(play.run { $0.requests.restores.first?.status.phase == .awaitingApproval })
        let shown = try #require(play.requests.restores.first?.status.report)
        #expect(shown.revision == 20 && shown.artifact == nil, "\(shown)")
        #expect(shown.possiblyLost == (start.startRevision + 1)...(start.startRevision + 4))
        #expect(shown.sources.count == 3, "the data of all three members is read together")
        #expect(play.actionNames == ["ResolveTarget"], "nothing else is done yet")
        play.requests.restores[0].spec.approved = true
        #expect(Self.end(&play)?.phase == .succeeded)
        #expect(play.model.agreements.last?.revision == 20 && play.status.lastRestore?.name == "second")

        #expect(play.run { $0.isSettled })
        Self.ask("third", .undo, &play)
        #expect(Self.end(&play)?.report?.revision == start.startRevision + 4)
    }

    @Test("A restore to an earlier timeline does not count the revision bump as lost")
    func revisionBump() {
        var play = Self.play(replicas: 1)
        let source = RestoreSource(from: play.model.snapshots[0].uri)
        Self.restore("first", &play)
        // The model bumps no revision.
        play.cluster.status.lastRestore?.startRevision = 1_000_000_020
        play.model.agreements[1].revision = 1_000_000_023
        Self.ask("second", source, &play)
        #expect(Self.end(&play)?.report?.possiblyLost == 1_000_000_021...1_000_000_023)
    }

    @Test("Where no restore moved anything aside, an undo fails and says so")
    func nothing() {
        var play = Self.play(replicas: 1)
        Self.ask("r", .undo, &play)
        let ended = Self.end(&play)
        #expect(ended?.phase == .failed && ended?.message.contains("no data that a restore of orders moved aside") == true)
        #expect(play.actions.isEmpty)
    }

    @Test("A controller that did not write down its last restore finds the data by its label")
    func unnamed() {
        var play = Self.play(replicas: 1)
        Self.restore("first", &play)
        let aside = play.model.removed
        for label in ["removed", "leftover", "8e9e05c52164694d", "restore"] {
            var other = aside[0]
            (other.path, other.label, other.movedAt) = ("/model/removed/\(label)", label, play.now)
            play.model.removed.append(other)
        }
        play.cluster.status.lastRestore = nil
        var builder = DecisionBuilder(play.input)
        // What the spec's own restore moved aside is kept too, though it is not undone.
        #expect(builder.lastMovedAside.map(\.label) == ["restore"])
        play.model.removed.removeLast()
        builder = DecisionBuilder(play.input)
        #expect(builder.lastMovedAside == aside)
    }

    // MARK: Cancelling

    @Test("Until data is moved aside, a restore ends when its approval or its object is taken away", arguments: [false, true])
    func cancelled(isDeleted: Bool) {
        var play = Self.play()
        let id = play.status.clusterID
        Self.ask("r", RestoreSource(), &play)
        #expect(play.run { $0.actions.last?.name == "Stop" })
        if isDeleted { play.requests.restores = [] } else { play.requests.restores[0].spec.approved = false }
        let decision = play.step()
        #expect(decision.status.operation == nil && decision.events.contains { $0.reason == "RecoveryCancelled" })
        #expect(decision.restores.map(\.status.reason) == (isDeleted ? [] : ["Withdrawn"]))
        #expect(play.run { $0.isSettled })
        #expect(play.status.clusterID == id && play.model.removed.isEmpty && play.model.agreements.last?.revision == 20)
    }

    @Test("Once data was moved aside, it goes on to its end, also where the controller forgot that", arguments: [false, true])
    func late(isForgotten: Bool) {
        var play = Self.play()
        let id = play.status.clusterID
        Self.ask("r", RestoreSource(), &play)
        #expect(play.run { $0.actions.last?.name == "Retire" })
        if isForgotten { play.memory = ClusterMemory() }
        play.requests.restores[0].spec.approved = false
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.status.clusterID != id)
    }

    // MARK: Clearing

    @Test("What is older than the spec says is deleted; never what the last restore moved aside, nor anything unasked")
    func cleared() {
        var play = Self.play(replicas: 1)
        play.cluster.status.defaults = []
        Self.restore("first", &play)
        Self.restore("second", &play)
        play.now = play.now + .seconds(8 * 86_400)
        for _ in 0..<20 { play.step() }
        #expect(play.model.removed.map(\.label) == ["first", "second"], "no rule, no deletion")

        play.cluster.spec.recovery.keepRemoved = .seconds(7 * 86_400)
        for _ in 0..<24 {
            play.step()
            play.now = play.now + .seconds(3600)
        }
        #expect(play.model.removed.count == 2, "the edit can be reverted for a day")
        #expect(play.run { $0.model.removed.count == 1 })
        #expect(play.model.removed.map(\.label) == ["second"])
        for _ in 0..<20 { play.step() }
        #expect(play.model.removed.map(\.label) == ["second"])
        #expect(play.actionNames.count { $0 == "ClearRemoved" } == 1)
    }

    @Test("By default it is deleted after seven days, unless an earlier cluster moved it aside", arguments: [false, true])
    func clearedByDefault(isInherited: Bool) {
        var play = Self.play(replicas: 1)
        Self.restore("first", &play)
        Self.restore("second", &play)
        if isInherited { play.cluster.metadata.creationTimestamp = play.now + .seconds(1) }
        play.now = play.now + .seconds(6 * 86_400)
        for _ in 0..<20 { play.step() }
        #expect(play.model.removed.count == 2)
        play.now = play.now + .seconds(2 * 86_400)
        for _ in 0..<20 { play.step() }
        #expect(play.model.removed.map(\.label) == (isInherited ? ["first", "second"] : ["second"]))
    }

    @Test("What an open restore names, and what is not old enough, stays")
    func kept() {
        var play = Self.play(replicas: 1) { $0.recovery.keepRemoved = .seconds(7 * 86_400) }
        Self.restore("first", &play)
        Self.restore("second", &play)
        for _ in 0..<20 { play.step() }
        #expect(play.model.removed.count == 2)
        var input = play.input
        input.now = play.now + .seconds(8 * 86_400)
        var builder = DecisionBuilder(input)
        #expect(builder.membership { $0.clearRemoved() }?.action?.name == "ClearRemoved")
        var plan = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        plan.spec.source.from = "file://\(play.model.removed[0].path)/data"
        input.requests.restores = [plan]
        builder = DecisionBuilder(input)
        #expect(builder.membership { $0.clearRemoved() } == nil)
    }

    @Test("A condition says when what was moved aside takes much, and more than the members' data; it names the field")
    func condition() throws {
        var play = Self.play(replicas: 1)
        play.cluster.status.defaults = []
        Self.restore("first", &play)
        var input = play.input
        func told() -> Condition? { decide(input).status.conditions.first { $0.type == "RemovedDataKept" } }
        #expect(told() == nil)
        input.observed.removed?.data[0].bytes = 2 << 30
        #expect(try #require(told()).message.contains("2048 MiB in removed/"))
        #expect(try #require(told()).message.contains("spec.recovery.keepRemoved: 7d"))
        input.observed.removed?.liveBytes = 3 << 30
        #expect(told() == nil)
    }
}
