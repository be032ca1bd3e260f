import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Findings about backups in a decision")
struct BackupFindingsTests {
    /// The input of a cluster with one snapshot and no findings.
    private var input: DecisionInput

    init() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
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

    private func condition(_ type: String) -> Condition? {
        decide(self.input).status.conditions.first { $0.type == type }
    }

    @Test("A bucket's limitations are reported together, and missing conditional writes give the reason")
    mutating func limitedStore() {
        #expect(self.condition("BackupStoreLimited") == nil)
        self.input.observed.snapshots?.versionListingFailure = "access denied"
        #expect(self.condition("BackupStoreLimited")?.reason == "NoVersionListing")
        self.input.observed.snapshots?.limitation = "It ignores If-Match."
        let limited = self.condition("BackupStoreLimited")
        #expect(limited?.status == .true && limited?.reason == "NoConditionalWrites")
        #expect(limited?.message.contains("If-Match") == true && limited?.message.contains("access denied") == true)
    }

    @Test("A store with another or an unknown owner is not ready")
    mutating func owner() {
        self.input.observed.snapshots?.conflict = .otherCluster(uid: "other")
        #expect(self.condition("BackupReady")?.reason == "StoreNotOwned")
        self.input.observed.snapshots?.conflict = .unknown("access denied")
        #expect(self.condition("BackupReady")?.reason == "StoreOwnerUnknown")
    }

    @Test("Backups are not ready while the only snapshot is in cold storage")
    mutating func coldStorage() {
        self.input.observed.snapshots?.snapshots[0].coldStorageClass = "GLACIER"
        #expect(self.condition("BackupReady")?.reason == "InColdStorage")
    }

    @Test("A snapshot that keeps failing is reported with its error")
    func failedSnapshot() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        play.failing = [.takeSnapshot]
        play.requestSnapshot("a")
        #expect(play.run { $0.status.conditions[.backupReady]?.reason == "SnapshotFailed" })
        #expect(play.status.conditions[.backupReady]?.message.contains("injected") == true)
    }

    @Test("A copy is behind once it has lacked the newest snapshot for too long")
    mutating func laggingCopy() throws {
        var older = try #require(self.input.observed.snapshots?.snapshots.last)
        older.name = "older"
        older.number -= 1
        older.contents.raftIndex -= 1
        older.labels.takenAt = older.labels.takenAt - .seconds(60)
        var copy = BackupCopySpec(name: "offsite")
        copy.store.s3 = S3StoreSpec(bucket: "offsite")
        self.input.cluster.spec.backup?.copies = [copy]
        self.input.observed.copies = [CopyObservation(name: "offsite")]
        self.input.observed.copies[0].snapshots = SnapshotListing(snapshots: [older], damaged: [:])
        #expect(self.condition("BackupCopiesReady")?.reason == "UpToDate")
        self.input.now = self.input.now + .seconds(3 * 3600)
        #expect(self.condition("BackupCopiesReady")?.reason == "Behind")
    }

    @Test("A failed heartbeat has a condition of its own")
    mutating func failedHeartbeat() {
        self.input.observed.heartbeatFailure = "timeout"
        #expect(self.condition("HeartbeatSent")?.status == .false && self.condition("HeartbeatSent")?.reason == "RequestFailed")
        #expect(self.condition("BackupReady")?.status == .true)
    }

    @Test("Encryption keys that no backup has are at risk")
    mutating func encryptionKeys() {
        self.input.cluster.spec.external = ExternalSpec()
        self.input.observed.external = ExternalObservation()
        #expect(self.condition("EncryptionKeysAtRisk") == nil)
        self.input.observed.external?.missingEncryptionKeys = "No backup has key1."
        let condition = self.condition("EncryptionKeysAtRisk")
        #expect(condition?.status == .true && condition?.reason == "NotBackedUp")
    }

    @Test("A standby warns only if it retains less than the writer", arguments: [false, true])
    mutating func shorterRetention(isShorter: Bool) throws {
        self.input.cluster.spec.external = ExternalSpec()
        self.input.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        var writers = try #require(self.input.cluster.spec.backup)
        if isShorter { writers.retention.yearly = 100 }
        let record = RetentionRecord(policy: RetentionPolicy(writers, self.input.cluster.status, copy: nil))
        let records: [String: RetentionRecord] = ["u": record, self.input.cluster.metadata.uid: record]
        self.input.observed.snapshots?.retentionRecords = records.mapValues { .readable($0) }
        #expect(self.condition("RetentionDiffers")?.reason == (isShorter ? "ShorterThanWriter" : nil))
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
