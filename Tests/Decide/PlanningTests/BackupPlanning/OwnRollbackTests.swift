import Backups
import ClusterState
import Platform
import Resources
import Testing

@testable import Planning

@Suite("A rollback that restore-host has made")
struct OwnRollbackTests {
    enum Restore: CaseIterable {
        case toPoint, toEnd, ownData
    }

    private var play = ExternalPlay()
    private var restores: [RecordedRestore] = []
    private let first: String

    init() {
        self.first = self.play.cluster.status.timelineID ?? ""
        self.record()
    }

    private var hasPaged: Bool { self.play.isRaised || self.play.events.contains("RollbackDetected") }
    private var message: String { self.play.cluster.status.conditions[.rollbackDetected]?.message ?? "" }

    /// Why a restore of the latest point is refused if it reads only the store.
    private var refusal: RestoreRefusal? {
        let catalog = BackupCatalog(StoreContents(snapshots: self.play.snapshots, segments: self.play.segments))
        return RestorePlanner(catalog, current: nil, divergences: []).plan(to: .latest).refusal
    }

    /// The election's next step, which makes the cluster the store's current one.
    private mutating func record() {
        var lease = ElectionObservation.Lease(BackupWriter(uid: "0f3d", term: 0, host: "m1", isPassive: false))
        lease.lineage = RestoreLineage(clusterID: "\(self.play.clusterID)", restores: self.restores)
        self.play.election = .elected(lease)
    }

    private mutating func replace(with id: UInt64, target: String, _ parameters: [String: String] = [:]) {
        var restore = RecordedRestore(clusterID: "\(id)", replacedClusterID: "\(self.play.clusterID)", host: "m1")
        (restore.target, restore.parameters) = (target, parameters)
        self.restores.insert(restore, at: 0)
        self.play.clusterID = id
    }

    private mutating func restore(_ kind: Restore, at revision: Int64? = nil, from timeline: String? = nil) {
        let revision = revision ?? (kind == .toPoint ? self.play.revision - 50 : self.play.revision)
        var parameters = ["revision": "\(revision)"]
        if kind != .ownData { parameters.merge(["snapshot": "s", "timeline": timeline ?? self.first]) { $1 } }
        if kind == .toEnd { parameters[RecordedRestore.endOfBackups] = "true" }
        self.replace(with: self.play.clusterID + 1, target: "any", parameters)
        (self.play.revision, self.play.raftIndex) = (revision + 1_000_000, 4)
    }

    /// The controller sees the cluster before the election has read who made it.
    private mutating func settle() {
        self.play.run(for: .milliseconds(100))
        self.record()
        self.play.run(for: .seconds(self.play.storesSnapshots ? 15 : 1))
    }

    @Test("It pages nobody, leaves no choice, and retention applies", arguments: Restore.allCases)
    mutating func quiet(kind: Restore) {
        self.play.cluster.spec.backup?.retention = Retention(keepLast: 4)
        self.restore(kind)
        self.settle()
        #expect(self.play.timelines.contains(self.first) && self.refusal == nil && self.play.cluster.status.rollbackID == nil)
        #expect(BackupAccount.report(self.play.input).newestCommand?.contains("--timeline") == false)
        self.play.election = nil
        self.play.loseStatus()
        self.play.run(for: .seconds(240))
        #expect(!self.hasPaged && !self.play.timelines.contains(self.first))
    }

    @Test("While the store is down, it is followed, not backed up, and pages nobody", arguments: [false, true])
    mutating func withoutStore(isRestarted: Bool) {
        self.restore(.ownData)
        if isRestarted { self.play.election = nil }
        self.play.isRestoreUnrecorded = true
        self.play.run()
        let status = self.play.cluster.status
        #expect(status.clusterID == "8" && status.conditions.has(.available, .true) && !self.hasPaged)
        #expect(self.play.timelines == [self.first] && !status.conditions.has(.backupReady, .true))
        self.play.isRestoreUnrecorded = false
        self.record()
        self.play.run(for: .seconds(15))
        #expect(self.play.timelines.contains(status.timelineID) && !self.hasPaged && self.refusal == nil)
        #expect(self.play.cluster.status.rollbackID == nil)
    }

    @Test("A standby follows it without a lease")
    mutating func standbyWithoutStore() {
        self.play.cluster.status.backup.writer = BackupWriter(uid: "0f3d", term: 0, host: "m2", isPassive: true)
        self.play.election = nil
        self.restore(.ownData)
        self.play.isRestoreUnrecorded = true
        self.play.run(for: .seconds(30))
        #expect(self.play.cluster.status.clusterID == "8" && self.play.cluster.status.isPassive && !self.hasPaged)
    }

    @Test("A standby leaves a restore from a timeline without a snapshot to the writer")
    mutating func standbyWithoutSnapshot() {
        let writer = BackupWriter(uid: "0f3d", term: 0, host: "m2", isPassive: true)
        self.play.cluster.status.backup.writer = writer
        let parameters = ["revision": "5", "snapshot": "s", "timeline": "b", RecordedRestore.parentTimeline: "b"]
        self.replace(with: 8, target: "any", parameters.merging([RecordedRestore.endOfBackups: "true"]) { $1 })
        var lease = ElectionObservation.Lease(writer)
        lease.clusterID = "8"
        lease.lineage = RestoreLineage(clusterID: "8", restores: self.restores)
        self.play.election = .elected(lease)
        self.play.run(for: .seconds(30))
        #expect(self.play.cluster.status.clusterID == "8" && self.play.cluster.status.isPassive && !self.hasPaged)
    }

    @Test("Neither does a second recovery, nor an undo", arguments: [false, true], [false, true])
    mutating func repeated(isUndo: Bool, isBackedUpBetween: Bool) {
        self.play.cluster.spec.backup?.retention = Retention(keepLast: 20)
        self.play.storesSnapshots = isBackedUpBetween
        self.restore(.ownData)
        self.settle()
        self.play.storesSnapshots = true
        if isUndo {
            self.replace(with: 7, target: RecordedRestore.undoTarget)
            (self.play.revision, self.play.raftIndex) = (900, 1001)
        } else {
            self.restore(.ownData)
        }
        self.settle()
        #expect(!self.hasPaged && self.refusal == nil && self.play.cluster.status.rollbackID == nil)
    }

    @Test(
        "Later writes that nobody has seen are kept and reported, also if they reach the store late",
        arguments: [Restore.toEnd, .ownData], [false, true])
    mutating func unseenWrites(kind: Restore, areLate: Bool) {
        self.play.cluster.spec.backup?.retention = Retention(keepLast: 4)
        let segments = [SegmentSummary(directory: "d", name: "n", clusterID: self.first, after: 900, last: 950)]
        if !areLate { self.play.segments = segments }
        self.restore(kind)
        self.settle()
        #expect(self.hasPaged == !areLate)
        self.play.segments = segments
        self.play.run(for: .seconds(240))
        #expect(self.message.contains("lacks revisions 901 to 950 of timeline \(self.first)."))
        #expect(self.message.contains("--timeline \(self.first) (from 2027-"))
        #expect(self.play.isRaised && self.play.timelines.contains(self.first) && self.refusal?.reason == .rolledBack)
        self.play.accept(self.play.cluster.status.rollbackID)
        self.play.run(for: .seconds(70))
        #expect(!self.play.isRaised && !self.play.timelines.contains(self.first))
    }

    @Test("It settles another's rollback only with data from before that", arguments: [false, true])
    mutating func afterOther(isFromBefore: Bool) {
        (self.play.revision, self.play.raftIndex) = (100, 4)
        self.play.run(for: .seconds(5))
        self.restore(.toPoint, from: isFromBefore ? self.first : self.play.cluster.status.timelineID)
        self.settle()
        #expect(self.play.isRaised == !isFromBefore && self.play.timelines.contains(self.first) == !isFromBefore)
    }

    @Test("It does not hide that the restored cluster goes back", arguments: [false, true])
    mutating func reverted(isBackedUpBetween: Bool) {
        self.play.storesSnapshots = isBackedUpBetween
        self.restore(.toPoint)
        self.settle()
        self.play.storesSnapshots = true
        self.play.revision -= 10
        self.play.run(for: .seconds(5))
        #expect(self.play.isRaised && self.refusal?.reason == .rolledBack)
    }

    @Test("It does not hide that the old cluster returns")
    mutating func returned() {
        self.play.cluster.spec.backup?.retention = Retention(keepLast: 20)
        self.restore(.toPoint)
        self.settle()
        let restored = self.play.cluster.status.timelineID
        self.replace(with: 7, target: "")
        self.settle()
        #expect(self.play.isRaised && self.play.timelines.contains(restored))
        // The user has given up the first timeline already.
        for text in [self.message, self.refusal?.message ?? ""] {
            #expect(text.contains(restored ?? "") && !text.contains(self.first), "\(text)")
        }
    }
}
