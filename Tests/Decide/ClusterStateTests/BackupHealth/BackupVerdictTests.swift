import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning

@Suite("The findings about a cluster's backups")
struct BackupVerdictTests {
    /// The input of a cluster with one snapshot and no findings.
    private var input: DecisionInput

    init() {
        let now = Timestamp(seconds: 1_800_000_000)
        let snapshot = SnapshotManifest(
            name: "s", uri: "file:///b/s.snapshot",
            labels: SnapshotLabels(cluster: "c", clusterID: "a", member: "m", takenAt: now),
            sizeBytes: 1, sha256: "0",
            contents: SnapshotContents(
                revision: 5, compactRevision: 0, raftIndex: 5, raftTerm: 1, keys: 1, rows: 1, members: []),
            previous: "", number: 2)
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "c"), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec.onRequest
        cluster.status.clusterID = "a"
        cluster.status.backup.lastSnapshot = snapshot.artifact
        var observed = ObservedCluster()
        observed.snapshots = SnapshotListing(snapshots: [snapshot], damaged: [:])
        self.input = DecisionInput(
            cluster: cluster, requests: Requests(), observed: observed, memory: ClusterMemory(), now: now)
        #expect(self.findings == [])
    }

    private var findings: [BackupFinding] {
        DecisionBuilder(self.input).backupFindings(self.input.cluster.status)
    }

    @Test("The snapshot of an emptied store is not offered")
    mutating func emptiedStore() {
        self.input.observed.snapshots?.snapshots = []
        #expect(self.findings.first?.severity == .critical && self.findings.first?.preventsRestore == true)
    }

    @Test("A store that does not respond is a failure before a condition reports it")
    mutating func briefOutage() {
        self.input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "slow"))
        self.input.observed.storeTrouble?.since = self.input.now
        #expect(self.findings.map(\.severity) == [.unknown, .info] && self.findings.first?.condition == nil)
    }

    @Test("Missing keys for the Secrets are a failure")
    mutating func encryptionKeys() {
        self.input.observed.external = ExternalObservation()
        self.input.observed.external?.missingEncryptionKeys = "No backup has key1."
        #expect(self.findings.contains { $0.reason == "NotBackedUp" && $0.severity.isFailure })
    }

    /// The first store has a snapshot for the key "new". Its copy also has an older one for "old".
    private mutating func changeKeys() throws {
        var newest = try #require(self.input.observed.snapshots?.snapshots.last)
        newest.stored = StoredForm(sizeBytes: 1, sha256: "", recipientIDs: ["new", "spare"])
        var older = newest
        older.name = "older"
        older.number -= 1
        older.labels.takenAt = newest.labels.takenAt - .seconds(60)
        older.stored?.recipientIDs = ["old"]
        self.input.observed.snapshots?.snapshots = [newest]
        self.input.cluster.spec.backup?.copies = ["offsite", "down"].map { name in
            var copy = BackupCopySpec(name: name)
            copy.store.s3 = S3StoreSpec(bucket: name)
            return copy
        }
        self.input.observed.copies = [CopyObservation(name: "offsite")]
        self.input.observed.copies[0].snapshots = SnapshotListing(snapshots: [older, newest], damaged: [:])
    }

    @Test("A missing identity is critical for the latest backup and for a pin, and otherwise a warning")
    mutating func missingIdentity() throws {
        try self.changeKeys()
        #expect(self.findings == [], "identities may be kept offline")
        self.input.observed.identityIDs = ["new", "old"]
        #expect(self.findings == [] && BackupAccount.report(self.input).newestMissingIdentities == [])
        self.input.observed.identityIDs = ["new"]
        #expect(self.findings.map(\.severity) == [.warning] && self.findings.first?.copy == "offsite")
        self.input.observed.copies[0].snapshots?.pinned = ["older"]
        #expect(self.findings.map(\.severity) == [.critical])
        self.input.observed.identityIDs = ["old"]
        #expect(self.findings.map(\.severity) == [.critical, .critical])
        #expect(BackupAccount.report(self.input).newestMissingIdentities == ["new", "spare"])
    }

    @Test("An identity that the spec names, and that cannot be read, is a failure if new backups are encrypted")
    mutating func unreadableIdentity() {
        self.input.cluster.spec.backup?.encryption = .init(recipients: [])
        self.input.cluster.spec.backup?.encryption?.identityFile = "/key.txt"
        #expect(self.findings.map(\.reason) == ["IdentityMissing"] && self.findings.map(\.severity) == [.info])
        self.input.cluster.spec.backup?.encryption?.recipients = ["age1new"]
        #expect(self.findings.map(\.reason) == ["IdentityMissing"] && self.findings.map(\.severity.isFailure) == [true])
    }

    @Test("Each store's recipients are reported, and unknown ones differ from none")
    mutating func recipients() throws {
        try self.changeKeys()
        let segments = zip([UInt64(0), 5], ["old", "new"]).map { after, key in
            var segment = SegmentSummary(directory: "d", name: "\(after)", clusterID: "1", after: after, last: after + 5)
            segment.recipientIDs = [key]
            return segment
        }
        self.input.observed.copies[0].archives.segments = segments.mergingRuns(except: [])
        var report = BackupReport(time: self.input.now)
        report.recipients = BackupAccount.recipients(self.input, isArchiveListed: true)
        let stores = try BackupReport(document: report.document, file: "").recipients
        #expect(stores.map(\.snapshots) == [["new", "spare"], ["new", "old", "spare"], nil])
        #expect(stores.map(\.wal) == [[], ["new", "old"], nil])
    }

    @Test("A standby reports a missing pinned snapshot, and what it does not check")
    mutating func standby() {
        self.input.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        #expect(self.findings.map(\.severity) == [.info])
        self.input.observed.snapshots?.brokenPins = ["audit"]
        #expect(self.findings.map(\.reason) == ["PinnedSnapshotUnusable", "Standby"])
    }

    @Test("A writer warns that it cannot renew its lease")
    mutating func leaseRenewal() {
        self.input.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: false)
        self.input.observed.external = ExternalObservation()
        self.input.observed.external?.electionFailure = "access denied"
        #expect(self.findings.contains { $0.reason == "LeaseRenewalFailed" && $0.severity == .warning })
    }

    @Test("A damaged pinned snapshot is a failure, however old it is")
    mutating func damagedPin() {
        self.input.observed.snapshots?.damaged["audit.manifest.json"] = "it is truncated"
        self.input.memory.snapshotAtDamage["audit.manifest.json"] = "an earlier one"
        #expect(self.findings.map(\.severity) == [.warning])
        self.input.cluster.metadata.annotations[PinRequest.pinAnnotation] = "audit"
        #expect(self.findings.first?.reason == "PinnedSnapshotUnusable" && self.findings.first?.severity == .critical)
    }
}
