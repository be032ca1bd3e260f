import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable import ClusterModel
@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Findings about backups in a decision")
struct BackupFindingsTests {
    /// The input of a cluster with one snapshot and no findings.
    private var input: DecisionInput

    init() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec()
            spec.backup?.schedule = "0 */4 * * *"
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        #expect(play.status.backup.findings == [])
        self.input = play.input
    }

    private var findings: [BackupFinding] {
        DecisionBuilder(self.input).backupFindings(self.input.cluster.status)
    }

    @Test("A pause of retention reaches the status, the problems and the report without a condition")
    mutating func retentionPause() {
        self.input.cluster.metadata.annotations[PinRequest.pinAnnotation] = "misspelled"
        self.input.cluster.status = decide(self.input).status
        #expect(BackupAccount.report(self.input).findings.map(\.severity) == [.warning])
        #expect(!BackupAccount.report(self.input).notes.contains { $0.contains("misspelled") })
        #expect(self.input.cluster.troubles.contains { $0.what == "Backups: RetentionPaused" })
    }

    @Test("A standby remembers another store only once the writer has taken a snapshot there")
    mutating func swappedStore() {
        self.input.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        self.input.cluster.status.backup.storeID = "own"
        self.input.observed.snapshots?.storeID = "other"
        #expect(decide(self.input).status.backup.storeID == "own")
        self.input.cluster.status.backup.lastSnapshot?.takenAt = Timestamp(seconds: 1)
        #expect(decide(self.input).status.backup.storeID == "other")
    }

    @Test("A new writer and a standby know of the damage that the last writer found")
    mutating func inheritedDamage() throws {
        let snapshot = try #require(self.input.observed.snapshots?.snapshots.last)
        let (name, files) = (self.input.cluster.metadata.name, MemoryFiles(uri: "s3://b"))
        var known = VerificationStatus()
        known.proofs = [SnapshotVerification(snapshot, .damaged, at: self.input.now)]
        var record = VerificationRecord(snapshot: snapshot.name, time: self.input.now, damage: nil)
        record.results = known.document
        record.writer = "another/1"
        try record.write(of: name, to: files)
        self.input.observed.snapshots?.verifications[name] = try VerificationRecord(of: name, in: files)
        self.input.cluster.spec.backup?.verification = VerificationSpec(schedule: "0 5 * * *")
        #expect(decide(self.input).status.backup.findings.contains { $0.reason == "SnapshotDamaged" })
        self.input.observed.snapshots?.pinned = [snapshot.name]
        self.input.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        #expect(self.findings.first?.reason == "PinnedSnapshotUnusable")
    }
}
