import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("An order counts once, and has an end")
struct OneTimeRequestTests {
    /// A cluster of one with a snapshot at revision 10, which is at revision 20 now.
    private static func play(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 1) {
            $0.backup = BackupSpec.onRequest
            change(&$0)
        }
        #expect(play.run { $0.isSettled })
        Self.takeSnapshot("s10", at: 10, &play)
        while play.model.agreements[0].revision < 20 { play.model.put() }
        #expect(play.run { $0.status.revision == 20 && $0.isSettled })
        play.actions = []
        return play
    }

    private static func takeSnapshot(_ name: String, at revision: Int64, _ play: inout Play) {
        while play.model.agreements[play.model.agreements.count - 1].revision < revision { play.model.put() }
        play.requests.snapshots = [Self.snapshot(name, given: play.now)]
        let isTaken = play.run { $0.requests.snapshots.isEmpty }
        #expect(isTaken)
    }

    private static func snapshot(_ name: String, given time: Timestamp) -> EtcdSnapshot {
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.metadata.creationTimestamp = time
        return snapshot
    }

    private static func restore(
        _ name: String = "r", given time: Timestamp, _ target: RestoreTarget = .latest, isApproved: Bool = true
    ) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = time
        (restore.spec.source.target, restore.spec.approved) = (target, isApproved)
        return restore
    }

    @Test("A resumed restore reports the data that it moved aside, and not that of an earlier one of its name")
    func resumedRestore() {
        var play = Self.play()
        play.model.removed.append(RemovedData(path: "/earlier", member: "orders-1", label: "r", movedAt: play.now, bytes: 1))
        play.now = play.now + .seconds(2)
        play.requests.restores = [Self.restore(given: play.now)]
        let hasMoved = play.run { !$0.model.movedAside.isEmpty }
        play.memory = ClusterMemory()
        let report = Self.endings(&play)["r"]?.report
        #expect(hasMoved && report?.movedAside == play.model.movedAside)
    }

    /// Takes turns, and returns what each restore that ended in them ended with.
    private static func endings(_ play: inout Play, turns: Int = 30) -> [String: EtcdRestoreStatus] {
        var endings: [String: EtcdRestoreStatus] = [:]
        for _ in 0..<turns {
            for restore in play.step().restores where restore.isOver { endings[restore.metadata.name] = restore.status }
        }
        return endings
    }

    /// Has a plan shown.
    private static func plan(_ play: inout Play) {
        play.requests.restores = [Self.restore("plan", given: play.now, isApproved: false)]
        let isShown = play.run { $0.requests.restores.first?.status.phase == .awaitingApproval }
        #expect(isShown)
        play.actions = []
    }

    // MARK: Edits

    private static func edit(_ play: inout Play, _ change: (inout EtcdRestoreSpec) -> Void) {
        change(&play.requests.restores[0].spec)
        play.requests.restores[0].metadata.generation += 1
    }

    /// Snapshots at the revisions 10 and 30, and a plan that restores the newer one.
    private static func planned() -> Play {
        var play = Self.play()
        Self.takeSnapshot("s30", at: 30, &play)
        Self.plan(&play)
        play.requests.restores[0].metadata.generation = 1
        #expect(play.requests.restores[0].status.report?.revision == 30)
        return play
    }

    @Test("An edited plan is computed again, and the approval runs the new one", arguments: [false, true], [false, true])
    func editedPlan(restarts: Bool, isOfEarlierVersion: Bool) {
        var play = Self.planned()
        if isOfEarlierVersion { play.requests.restores[0].status.basis?.specHash = nil }
        if restarts { play.memory = ClusterMemory() }
        Self.edit(&play) { $0.source.target = .revision(10) }
        play.step()
        #expect(play.requests.restores.first?.status.report == nil)
        #expect(play.run { $0.requests.restores.first?.status.report?.revision == 10 })
        let hash = play.requests.restores.first?.spec.source.specHash.suffix(8) ?? ""
        #expect(play.requests.restores.first?.status.message.hasSuffix("--plan plan@2-\(hash)") == true)
        Self.edit(&play) { $0.approved = true }
        let ending = Self.endings(&play, turns: 100)["plan"]
        #expect(ending?.phase == .succeeded && ending?.report?.revision == 10)
    }

    @Test("An approval does not cover an edit that comes with it, or during the build", arguments: [false, true])
    func editedApproval(isBuilding: Bool) {
        let edits: [(inout RestoreSource) -> Void] = [
            { $0.target = .beforeDelete("/a") }, { $0.isEndOfArchive = true }, { $0.from = "file:///other" },
            { $0.options.timeline = "1" }, { $0.options.allowsDamagedLog = true }, { $0.isUndo = true },
            { $0.requestID = "2" },
            { $0.isFenced = true },
            { $0.isPromotion = true },
        ]
        let fields = Mirror(reflecting: RestoreSource()).children.count { $0.label != "options" }
        #expect(edits.count == fields + Mirror(reflecting: RecoveryOptions()).children.count, "a new field belongs in specHash")
        for change in edits {
            var play = Self.planned()
            play.slowJobs = [.restore]
            Self.edit(&play) { $0.approved = true }
            if isBuilding { #expect(play.run { $0.jobs[.restore] != nil }) }
            Self.edit(&play) { change(&$0.source) }
            let ending = Self.endings(&play)["plan"]
            #expect(ending?.reason == "Outdated" && ending?.report == nil)
            #expect(play.jobs.isEmpty && !play.actionNames.contains("Stop"))
        }
    }

    @Test("A plan stays valid if only its expiry is edited, also one of an earlier version", arguments: [false, true])
    func uneditedPlan(isOfEarlierVersion: Bool) {
        var play = Self.planned()
        if isOfEarlierVersion { play.requests.restores[0].status.basis?.specHash = nil }
        play.requests.restores[0].spec.expires = play.now + .seconds(3600)
        Self.edit(&play) { $0.approved = true }
        #expect(Self.endings(&play, turns: 100)["plan"]?.phase == .succeeded)
    }

    @Test("An approved restore does not start while Kubernetes shows another spec, which was refused")
    func refusedEdit() {
        var play = Self.planned()
        Self.edit(&play) { $0.approved = true }
        play.requests.restores[0].metadata.annotations[SpecRefusal.annotation] = "spec.target: set one field"
        #expect(Self.endings(&play)["plan"]?.reason == "Outdated" && play.actions.isEmpty)
    }

    @Test("Data that was built with allowDamagedLog is not used once that is removed")
    func editedWithoutPlan() {
        var play = Self.play()
        play.requests.restores = [Self.restore(given: play.now)]
        Self.edit(&play) { $0.source.options.allowsDamagedLog = true }
        #expect(play.run { $0.actionNames == ["ResolveTarget"] })
        Self.edit(&play) { $0.source.options.allowsDamagedLog = false }
        #expect(Self.endings(&play, turns: 100)["r"]?.phase == .succeeded)
        #expect(play.actionNames.count { $0 == "ResolveTarget" } == 2)
    }

    @Test(
        "A request that is re-created with another target does not get the running restore's result", arguments: [false, true])
    func recreated(hasMovedData: Bool) {
        var play = Self.planned()
        Self.edit(&play) { $0.approved = true }
        #expect(play.run { $0.requests.restores.first?.status.phase == (hasMovedData ? RestorePhase.restoring : .stopping) })
        play.requests.restores = [Self.restore("plan", given: play.now, .revision(10))]
        let ending = Self.endings(&play, turns: 100)["plan"]
        #expect(ending?.reason == "Outdated" && ending?.report == nil)
        #expect(play.isSettled && play.actionNames.contains("Restore") == hasMovedData)
    }

    // MARK: Pauses

    @Test("What is asked for while the cluster is paused is refused with the reason, and does not run after it")
    func paused() {
        var play = Self.play()
        play.cluster.spec.paused = true
        play.requests.restores = [Self.restore(given: play.now)]
        var scheduled = Self.snapshot("by-schedule", given: play.now)
        scheduled.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        play.requests.snapshots = [Self.snapshot("by-hand", given: play.now), scheduled]
        let decision = play.step()
        #expect(decision.restores.map(\.status.reason) == ["Paused"] && decision.restores.map(\.status.phase) == [.failed])
        #expect(decision.restores[0].status.message.contains("quorate resume orders"))
        #expect(decision.snapshots.map(\.metadata.name) == ["by-hand"] && decision.snapshots[0].status.reason == "Paused")
        #expect(play.events.map(\.reason).suffix(2) == ["SnapshotRefused", "RecoveryRefused"])

        play.cluster.spec.paused = false
        #expect(play.run { $0.requests.snapshots.isEmpty })
        for _ in 0..<20 { play.step() }
        #expect(play.actionNames == ["TakeSnapshot"], "the schedule's own is taken late, and nothing is restored")
    }

    @Test("A restore that has begun stands still while the cluster is paused, and goes on to its end, however late")
    func pausedWithin() {
        var play = Self.play()
        play.requests.restores = [Self.restore(given: play.now)]
        #expect(play.run { $0.actions.last?.name == "MoveAside" || $0.actions.last?.name == "Retire" })
        play.cluster.spec.paused = true
        let count = play.actions.count
        play.now = play.now + .seconds(100_000)
        #expect(Self.endings(&play).isEmpty && play.actions.count == count)
        play.cluster.spec.paused = false
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.model.agreements.last?.revision == 10)
    }

    // MARK: Ends

    @Test("An order that has not begun in ten minutes, or by the time it names, never does")
    func expired() {
        for (age, expires, isDone) in [
            (601, nil, false), (599, nil, true), (601, 700, true), (10, 9, false),
        ] as [(Int, Int?, Bool)] {
            var play = Self.play()
            play.cluster.metadata.creationTimestamp = play.now - .seconds(3600)
            play.cluster.metadata.creationTimestamp = play.now - .seconds(3600)
            var restore = Self.restore(given: play.now - .seconds(age))
            restore.spec.expires = expires.map { play.now - .seconds(age) + .seconds($0) }
            play.requests.restores = [restore]
            let ending = Self.endings(&play, turns: 100)["r"]
            #expect(ending?.phase == (isDone ? RestorePhase.succeeded : .failed), "\(age) s old")
            #expect(play.actionNames.contains("Restore") == isDone)
            if !isDone { #expect(ending?.reason == "Expired" && ending?.message.contains("Nothing was done") == true) }
        }
    }

    @Test("A snapshot that cannot be taken fails after ten minutes, and says why; a schedule's own is taken once it can be")
    func expiredSnapshot() {
        var play = Self.play()
        play.model.change("orders-1") { $0.isHung = true }
        var scheduled = Self.snapshot("by-schedule", given: play.now)
        scheduled.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        play.requests.snapshots = [Self.snapshot("by-hand", given: play.now), scheduled]
        let start = play.now
        var ended: EtcdSnapshot?
        while ended == nil, play.now - start < .seconds(900) {
            ended = play.step().snapshots.first { $0.status.phase == .failed }
        }
        #expect(ended?.metadata.name == "by-hand" && ended?.status.reason == "Expired")
        #expect(ended?.status.message.contains("no quorum") == true)
        #expect(play.now - start >= .seconds(600) && play.now - start < .seconds(610))
        play.model.change("orders-1") { $0.isHung = false }
        #expect(play.run { $0.requests.snapshots.isEmpty })
        #expect(play.model.snapshots.last?.name == "by-schedule")
    }

    @Test("A snapshot that takes an hour to read does not cost the restore")
    func slowToRead() {
        var play = Self.play()
        play.requests.restores = [Self.restore(given: play.now)]
        #expect(play.run { $0.actions.last?.name == "ResolveTarget" })
        play.now = play.now + .seconds(3600)
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.actionNames.contains("Restore"))
    }

    @Test("A plan that nobody approves ends, and says so")
    func forgottenPlan() {
        var play = Self.play()
        Self.plan(&play)
        play.step()
        #expect(play.status.blocked == [])
        play.now = play.now + .seconds(590)
        #expect(Self.endings(&play, turns: 1).isEmpty)
        play.now = play.now + .seconds(11)
        let ending = Self.endings(&play, turns: 1)["plan"]
        #expect(ending?.reason == "Expired" && ending?.message.contains("It had not been approved") == true)
        #expect(play.actions.isEmpty)
    }

    @Test("A deleted cluster takes its orders along: the next one of its name does not carry them out")
    func deleted() {
        var play = Self.play()
        play.requests.restores = [Self.restore(given: play.now)]
        play.requests.snapshots = [Self.snapshot("s", given: play.now)]
        play.cluster.metadata.deletionTimestamp = play.now
        let decision = play.step()
        #expect(decision.restores.map(\.status.reason) == ["ClusterDeleted"])
        #expect(decision.snapshots.map(\.status.reason) == ["ClusterDeleted"])
    }

    // MARK: Twice

    @Test("The same restore asked for twice at once is done once, and both hear what came of it")
    func twice() {
        var play = Self.play()
        play.requests.restores = [Self.restore("a", given: play.now), Self.restore("b", given: play.now)]
        let endings = Self.endings(&play, turns: 200)
        #expect(play.actionNames.count { $0 == "Restore" } == 1)
        #expect(endings["a"]?.phase == .succeeded && endings["b"]?.phase == .succeeded)
        #expect(endings["b"]?.report == endings["a"]?.report && endings["b"]?.message.contains("Duplicate of a") == true)
    }

    @Test("It is still the same while the new cluster grows; but not once that is lost too, or its owner was shown a plan")
    func twiceWhileGrowing() {
        for (isLost, isShown) in [(false, false), (true, false), (false, true)] {
            var play = Self.play { $0.recovery.quorumLossWaitFor = .seconds(5) }
            play.cluster.spec.replicas = 3
            #expect(play.run { $0.isSettled })
            play.actions = []
            play.requests.restores = [Self.restore("a", given: play.now)]
            #expect(play.run { $0.requests.restores.first?.status.phase == .growing })
            // So that it does not grow any further for now.
            if isLost {
                for node in play.model.nodes { play.model.change(node.place.name) { ($0.pid, $0.data) = (nil, .lost) } }
                #expect(play.run { $0.status.phase == .quorumLost })
            }
            var again = Self.restore("b", given: play.now)
            if isShown {
                again.status.basis = RestoreBasis(clusterID: play.status.clusterID ?? "", isQuorate: true, survivors: [])
            }
            play.requests.restores.append(again)
            _ = Self.endings(&play, turns: 300)
            #expect(play.actionNames.count { $0 == "Restore" } == (isLost || isShown ? 2 : 1), "\(isLost) \(isShown)")
            #expect(play.requests.restores.isEmpty && play.isSettled)
        }
    }

    @Test("Another restore that was asked for before the first one began was meant for a cluster that is gone")
    func contradiction() {
        var play = Self.play()
        play.requests.restores = [
            Self.restore("a", given: play.now), Self.restore("b", given: play.now, .revision(15)),
        ]
        let endings = Self.endings(&play, turns: 200)
        #expect(play.actionNames.count { $0 == "Restore" } == 1)
        #expect(endings["a"]?.phase == .succeeded && endings["b"]?.reason == "Outdated")
        #expect(endings["b"]?.message.contains("quorate restore orders --to-revision 15") == true)
    }

    @Test("A request that was accepted with quorum restores the snapshot after a reboot, and not the later writes")
    func rebootDuringBuild() {
        var play = Self.play()
        play.slowJobs = [.restore]
        play.requests.restores = [Self.restore(given: play.now)]
        #expect(play.run { $0.jobs[.restore] != nil })
        play.model.change("orders-1") { $0.pid = nil }
        play.memory = ClusterMemory()
        play.jobs = [:]
        play.slowJobs = []
        #expect(Self.endings(&play, turns: 200)["r"]?.phase == .succeeded)
        #expect(play.model.agreements.last?.revision == 10)
    }

    // MARK: What was shown

    @Test("A plan is carried out as it was shown, whatever is newer by then")
    func asShown() {
        var play = Self.play()
        Self.plan(&play)
        Self.takeSnapshot("s25", at: 25, &play)
        #expect(play.requests.restores[0].status.report?.artifact?.revision == 10)
        play.requests.restores[0].spec.approved = true
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.model.agreements.last?.revision == 10)
    }

    @Test("A plan is refused where the world is another one than was shown, and names the difference")
    func outdated() {
        func ending(_ replicas: Int = 1, _ change: (inout Play) -> Void) -> EtcdRestoreStatus? {
            var play = Self.play()
            play.cluster.spec.replicas = replicas
            #expect(play.run { $0.isSettled })
            Self.plan(&play)
            change(&play)
            play.actions = []
            play.requests.restores[0].spec.approved = true
            let ending = Self.endings(&play)["plan"]
            #expect(!play.actionNames.contains("Restore") && ending?.reason == "Outdated", "\(ending?.message ?? "-")")
            #expect(ending?.message.contains("quorate restore orders shows a new plan") == true)
            return ending
        }
        #expect(ending { $0.model.snapshots = [] }?.message.contains("no longer exists") == true)
        #expect(ending { $0.model.snapshots[0].sha256 = "another" }?.message.contains("no longer exists") == true)
        let other = ending { $0.requests.restores[0].status.basis?.clusterID = "beef" }
        #expect(other?.message.contains("the plan was made for cluster beef") == true)
        let lost = ending(3) { play in
            for name in ["orders-1", "orders-2"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
            _ = play.run { $0.status.phase == .quorumLost }
        }
        #expect(lost?.message.contains("lost quorum since") == true)
    }

    @Test("A plan for a lost cluster is refused once the cluster serves again, or has less left than was shown")
    func outdatedLoss() {
        for isBack in [true, false] {
            var play = Self.play { $0.recovery.quorumLossWaitFor = .seconds(5) }
            play.cluster.spec.replicas = 3
            #expect(play.run { $0.isSettled })
            // While one of them answers, the others are restarted.
            let names = ["orders-1", "orders-2", "orders-3"]
            for name in names { play.model.change(name) { $0.isHung = true } }
            #expect(play.run { $0.status.conditions[.progressing]?.reason == .unreachable })
            Self.plan(&play)
            if isBack {
                for name in names { play.model.change(name) { $0.isHung = false } }
            } else {
                play.model.change("orders-3") { ($0.pid, $0.data) = (nil, .lost) }
            }
            play.requests.restores[0].spec.approved = true
            let ending = Self.endings(&play)["plan"]
            #expect(ending?.reason == "Outdated" && !play.actionNames.contains("Restore"))
            #expect(ending?.message.contains(isBack ? "has regained quorum" : "the data of orders-3 has disappeared") == true)
        }
    }

    // MARK: By itself

    @Test("An automatic restore is given up once quorum is back, and does not follow on a pause")
    func automatic() {
        for isPaused in [false, true] {
            var play = Self.play {
                $0.recovery.quorumLossMode = .automatic
                $0.recovery.quorumLossWaitFor = .seconds(10)
            }
            let kept = play.model
            play.model.change("orders-1") { ($0.pid, $0.data) = (nil, .lost) }
            #expect(play.run { !$0.requests.restores.isEmpty })
            #expect(play.requests.restores[0].spec.approved)
            if isPaused {
                play.cluster.spec.paused = true
                for _ in 0..<600 { play.step() }
                // People mended it meanwhile; its member is not started yet.
                play.model = kept
                play.model.change("orders-1") { $0.pid = nil }
                play.cluster.spec.paused = false
            } else {
                play.model = kept
            }
            play.actions = []
            let endings = Self.endings(&play, turns: 300)
            #expect(endings.values.map(\.reason) == ["Outdated"] && play.isSettled, "paused: \(isPaused)")
            #expect(!play.actionNames.contains("Restore"))
        }
    }

    // MARK: A cluster that is made again

    /// What a deleted cluster left, for a new one of its name.
    private static func again(isRunning: Bool = false) -> Play {
        let old = Self.play()
        var play = Play(replicas: 1) {
            $0.backup = BackupSpec.onRequest
            $0.bootstrap = BootstrapSpec()
            $0.bootstrap?.restore = RestoreSource()
        }
        (play.model, play.now) = (old.model, old.now + .seconds(60))
        if !isRunning { play.model.change("orders-1") { $0.pid = nil } }
        return play
    }

    @Test("A cluster that is to be made from a snapshot is, though one of its name left data; that is moved aside")
    func bootstrap() {
        var play = Self.again()
        #expect(play.run { $0.isSettled })
        #expect(play.model.agreements.last?.revision == 10 && play.model.agreements.count == 2)
        #expect(play.model.movedAside.count == 1)
        let told = play.events.filter { $0.reason == "RecoverySucceeded" }.map(\.message)
        #expect(told.first?.contains(play.model.movedAside[0]) == true, "\(told)")
    }

    @Test("Where it cannot be made from it, nothing is touched, and the reason is told")
    func bootstrapBlocked() {
        var play = Self.again()
        play.model.snapshots = []
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty && play.model.movedAside.isEmpty)
        let blocked = play.status.blocked.first { $0.action == "Bootstrap" }
        #expect(blocked?.reason.contains("spec.bootstrap.restore is not possible: there is no intact snapshot") == true)
        #expect(blocked?.unblockedWhen.contains("the retained data") == true)
    }

    @Test("Members that run are no leftovers: a controller that forgot them takes them back")
    func bootstrapRunning() {
        var play = Self.again(isRunning: true)
        #expect(play.run { $0.isSettled })
        #expect(play.model.agreements.count == 1 && play.model.movedAside.isEmpty)
        #expect(play.events.contains { $0.reason == "BootstrapRestoreIgnored" })
    }
}
