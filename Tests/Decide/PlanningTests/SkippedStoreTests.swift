import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A restore while the backup store does not respond")
struct SkippedStoreTests {
    private static func snapshot(_ name: String, _ play: inout Play) {
        play.model.put()
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.snapshots.isEmpty })
    }

    /// A cluster with one snapshot, of which one member remains.
    private static func lost(_ mode: RecoverySpec.Mode = .approve) -> Play {
        var play = Play {
            $0.backup = BackupSpec.onRequest
            $0.backup?.retention = Retention(keepLast: 1)
            $0.recovery.quorumLossMode = mode
            $0.recovery.quorumLossWaitFor = .seconds(10)
        }
        #expect(play.run { $0.isSettled })
        Self.snapshot("old", &play)
        for name in ["orders-1", "orders-2"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        #expect(play.run { $0.status.phase == .quorumLost })
        return play
    }

    private static func request(isApproved: Bool = false) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = isApproved
        return restore
    }

    private static func unlisted(_ input: DecisionInput) -> DecisionInput {
        var input = input
        (input.observed.snapshots, input.observed.backupFailure) = (nil, "no response")
        input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "no response"), since: input.now)
        return input
    }

    private static func question(_ input: DecisionInput) throws -> TargetQuery {
        guard case .resolveTarget(let question)? = decide(input).action else { throw NothingAsked() }
        return question
    }

    @Test("Until the store is listed again, the old cluster's snapshot does not make the backups ready")
    func notReadyAfterwards() throws {
        var play = Self.lost()
        let old = try #require(play.status.backup.lastSnapshot)
        play.requests.restores = [Self.request(isApproved: true)]
        #expect(play.run { $0.isSettled && $0.status.clusterID != old.clusterID })
        var input = Self.unlisted(play.input)
        input.cluster.status.backup.lastSnapshot = old
        let ready = decide(input).status.conditions[.backupReady]
        #expect(ready?.status == .false && ready?.reason == "NoSnapshot")
        // A controller that has lost its state does not know whether there is any.
        input.cluster.status.backup.lastSnapshot = nil
        input.observed.storeTrouble?.since = input.now - .seconds(10)
        #expect(decide(input).status.conditions[.backupReady]?.reason == "StoreUnavailable")
    }

    @Test("A controller that has never listed the store previews the survivor, and fails at once if that is not enough")
    func neverListed() throws {
        var play = Self.lost()
        play.requests.restores = [Self.request()]
        var input = Self.unlisted(play.input)
        let question = try Self.question(input)
        let fallback = try #require(question.storeFallback)
        #expect(!fallback.isListed && fallback.obstacle == nil && fallback.lossRemedy == nil && question.survivors.count == 1)
        let action = Action.resolveTarget(question)
        for (resolution, phase) in [
            (TargetResolution.refused("slow"), RestorePhase.pending), (.storeUnavailable("no"), .failed),
        ] {
            input.memory.record(.resolved(resolution), of: action, at: input.now)
            #expect(decide(input).restores.map(\.status.phase) == [phase])
        }
        #expect(try Action.resolveTarget(Self.question(play.input)).id != action.id, "a listing makes it another question")
    }

    @Test("An approval without a plan must reach the last upload, or else the last revision that was seen")
    func withoutPlan() throws {
        var play = Self.lost()
        play.requests.restores = [Self.request(isApproved: true)]
        var input = play.input
        input.cluster.status.revision += 100
        let fallback = try #require(try Self.question(Self.unlisted(input)).storeFallback)
        #expect(fallback.obstacle == nil && fallback.lossRemedy != nil)
        #expect(fallback.revision > play.status.backup.lastSnapshot?.revision ?? .max)
        input.cluster.spec.backup?.archive = ArchiveSpec()
        input.observed.archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 0), position: LogPosition(index: 900, term: 2),
            clusterID: play.status.clusterID ?? "", openedAt: input.now)
        #expect(try Self.question(input).storeFallback?.lastEntry == 900)
    }

    enum Knowledge: CaseIterable { case compared, notCompared, notListed, takenOver }

    @Test("An automatic restore needs a spool that bounds the store", arguments: Knowledge.allCases)
    func automatic(knowledge: Knowledge) throws {
        var play = Self.lost(.automatic)
        #expect(play.run { !$0.requests.restores.isEmpty })
        var input = knowledge == .notListed ? Self.unlisted(play.input) : play.input
        input.cluster.spec.backup?.archive = ArchiveSpec()
        let (id, stored) = (play.status.clusterID ?? "", LogPosition(index: 900, term: 2))
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 0), position: stored, clusterID: knowledge == .notCompared ? "" : id,
            openedAt: input.now)
        archive.spool = SpooledLog(clusterID: id, position: LogPosition(index: 907, term: 2), completeUntil: input.now)
        input.observed.archive = archive
        if knowledge == .takenOver { input.observed.snapshots?.conflict = .superseded(by: "other") }
        let fallback = try #require(try Self.question(input).storeFallback)
        #expect((fallback.obstacle == nil) == (knowledge == .compared) && fallback.lossRemedy != nil)
        #expect(knowledge != .compared || fallback.lastEntry == 907 && fallback.revision == play.status.revision)
    }

    @Test(
        "Afterwards, later writes in the store are reported once, and outlast retention for a week", arguments: [false, true])
    func afterwards(hasLaterWrites: Bool) throws {
        var play = Self.lost()
        let (id, stored) = (play.status.clusterID, try #require(play.model.snapshots.last).lastEntry)
        play.requests.restores = [Self.request(isApproved: true)]
        let action = try Action.resolveTarget(Self.question(play.input))
        var resolved = ResolvedTarget(revision: 2, snapshot: nil, meaning: "revision 2")
        resolved.staged = "staged.db"
        resolved.skippedStore = SkippedStore(cause: "no response", lastEntry: hasLaterWrites ? stored - 1 : stored)
        play.memory.record(.resolved(.restorable(resolved)), of: action, at: play.now)
        play.isArchiveListed = false
        #expect(play.run { $0.isSettled && $0.status.clusterID != id && $0.requests.restores.isEmpty })
        #expect(play.status.lastRestore?.sourceClusterID == id)
        #expect(play.status.lastRestore?.skippedBackups.map(\.keptUntil) == [nil])

        play.isArchiveListed = true
        Self.snapshot("new", &play)
        for _ in 0..<5 { play.step() }
        #expect(play.events.count { $0.reason == "LaterWritesFound" } == (hasLaterWrites ? 1 : 0))
        #expect(play.model.snapshots.contains { $0.name == "old" } == hasLaterWrites)
        play.now = play.now + .seconds(7 * 86_400)
        #expect(play.run { $0.status.lastRestore?.skippedBackups == [] && !$0.model.snapshots.contains { $0.name == "old" } })
    }
}

private struct NothingAsked: Error {}
