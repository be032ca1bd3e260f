import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A cluster beside another one that was never deleted")
struct SignOfLifeTests {
    enum Way: CaseIterable { case auto, restore, supersedes }

    private static func snapshot(by uid: String, atMinute minute: Int64) -> SnapshotManifest {
        var labels = SnapshotLabels(
            cluster: "orders", uid: uid, clusterID: uid == "a" ? "1" : "2", member: "m",
            takenAt: Timestamp(seconds: minute * 60)
        )
        labels.mark(as: uid)
        return SnapshotManifest(
            name: "\(uid)\(minute)", uri: "file:///\(uid)\(minute).snapshot", labels: labels, sizeBytes: 1, sha256: "\(minute)",
            contents: SnapshotContents(
                revision: minute, compactRevision: 0, raftIndex: 1, raftTerm: 1, keys: 1, rows: 1, members: []),
            previous: "")
    }

    /// A new cluster whose store has a snapshot and a fresh sign of life of the cluster `a`.
    private static func newCluster(_ way: Way) -> DecisionInput {
        var input = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.supersedes = way == .supersedes ? "a" : nil
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.mode = way == .auto ? .auto : nil
            spec.bootstrap?.restore = way == .restore ? RestoreSource(from: "/backups") : nil
        }.input
        input.observed.snapshots?.others = [Self.snapshot(by: "a", atMinute: 1)]
        input.observed.snapshots?.conflict = way == .auto ? .otherCluster(uid: "a") : nil
        input.observed.snapshots?.otherClusters.isTaking = way != .auto
        input.observed.snapshots?.otherClusters.holder = SignOfLife(uid: "a")
        return input
    }

    @Test("It waits quietly for an answer, reports one, and goes on without a sign", arguments: Way.allCases)
    func waits(way: Way) throws {
        var input = Self.newCluster(way)
        var decision = decide(input)
        #expect(decision.action == nil && decision.status.token == nil && decision.events.isEmpty)
        #expect(decision.status.blocked.contains { $0.goesOnByItself && $0.unblockedWhen.hasSuffix("30 s") })
        let creating = try #require(decision.status.conditions[.available])
        #expect(creating.reason == "Creating" && creating.message.contains("whether it still runs"), "\(creating.message)")

        input.observed.snapshots?.otherClusters.holder?.ask(as: input.cluster.metadata.uid)
        input.observed.snapshots?.otherClusters.holder?.renew(at: Timestamp(seconds: 0))
        decision = decide(input)
        let available = try #require(decision.status.conditions[.available])
        #expect(decision.action == nil && available.reason == "ExistingBackups" && available.message.contains("has answered"))
        #expect(decision.status.backup.findings.contains { $0.severity == .critical && $0.reason == "ExistingBackups" })

        input.observed.snapshots?.otherClusters = OtherClusters()
        #expect(decide(input).action != nil)
    }

    @Test("A store that refuses writes is restored from, and lets no cluster start empty", arguments: Way.allCases)
    func unwritable(way: Way) {
        var input = Self.newCluster(way)
        input.observed.snapshots?.otherClusters.askFailure = "no space left"
        #expect((decide(input).action == nil) == (way == .supersedes))
    }

    /// How many of its three snapshots `a` still has, some hours after `b` was created. `b` keeps one snapshot.
    private static func inherited(
        afterHours hours: Int64, rules: Retention = Retention(keepLast: 3), schedule: String? = "0 * * * *",
        _ edit: (inout OtherClusters) -> Void = { _ in }
    ) throws -> Int {
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        cluster.spec.backup?.retention = Retention(keepLast: 1)
        // The clock of `a` was a month behind.
        let start: Int64 = 30 * 24 * 60
        cluster.metadata.creationTimestamp = Timestamp(seconds: start * 60)
        let own = (1...12).map { Self.snapshot(by: "b", atMinute: start + hours * 60 + $0) }
        var listing = SnapshotListing(
            snapshots: [60, 120, 180].map { Self.snapshot(by: "a", atMinute: $0) } + own, damaged: [:])
        listing.retentionRecords = [
            "a": .readable(RetentionRecord(policy: RetentionPolicy(rules: rules, hasArchive: false, schedule: schedule))),
            "b": .readable(RetentionRecord(policy: RetentionPolicy(try #require(cluster.spec.backup), cluster.status))),
        ]
        listing.otherClusters.undeleted = ["a"]
        edit(&listing.otherClusters)
        let retention = try #require(StoreRetention(cluster, cluster.status, listing))
        let expired = retention.expired(in: BackupCatalog(StoreContents(snapshots: listing.snapshots), VerificationResults()))
        #expect(expired.count { $0.labels.uid == "b" } == 11)
        return 3 - expired.count { $0.labels.uid == "a" }
    }

    @Test("An ancestor's snapshots last as long as its own rules and schedule would have kept them")
    func ancestor() throws {
        #expect(try [0, 2, 3].map { try Self.inherited(afterHours: $0) } == [3, 3, 0])
        #expect(try Self.inherited(afterHours: 9000, schedule: nil) == 3)
        var rules = Retention(keepLast: 1)
        rules.window = .seconds(7 * 86_400)
        #expect(try [168, 170].map { try Self.inherited(afterHours: $0, rules: rules) } == [3, 0])
        rules = Retention(keepLast: 3)
        rules.daily = 2
        #expect(try [47, 48].map { try Self.inherited(afterHours: $0, rules: rules) } == [1, 0])
    }

    @Test(
        "An ancestor keeps none of its descendant's WAL, and under the default schedule its requested snapshots",
        arguments: [false, true])
    func wal(isByDefault: Bool) throws {
        var cluster = Play { $0.backup = BackupSpec() }.cluster
        var rules = Retention(keepLast: 1)
        cluster.spec.backup?.retention = rules
        cluster.metadata.creationTimestamp = Timestamp(seconds: 0)
        var snapshots = [("a", 1), ("a", 2), ("b", 3), ("b", 9000), ("b", 9001)].map { Self.snapshot(by: $0.0, atMinute: $0.1) }
        snapshots[1].labels.isByDefaultSchedule = isByDefault
        var listing = SnapshotListing(snapshots: snapshots, damaged: [:])
        listing.pinned = ["b3", "b9000"]
        rules.keepLast = 2
        let policy = RetentionPolicy(rules: rules, hasArchive: true, schedule: isByDefault ? BackupSpec.defaultSchedule : nil)
        listing.retentionRecords = [
            "a": .readable(RetentionRecord(policy: policy)),
            "b": .readable(RetentionRecord(policy: RetentionPolicy(try #require(cluster.spec.backup), cluster.status))),
        ]
        listing.otherClusters.undeleted = ["a"]
        let retention = try #require(StoreRetention(cluster, cluster.status, listing))
        var catalog = BackupCatalog(StoreContents(snapshots: snapshots))
        #expect(retention.expired(in: catalog).map(\.name) == (isByDefault ? ["a2"] : []))
        if isByDefault { catalog = BackupCatalog(StoreContents(snapshots: snapshots.filter { $0.name != "a2" })) }
        #expect(retention.expired(in: catalog) == [])
        #expect(retention.walBases(in: catalog)?.map(\.name) == (isByDefault ? ["b9001"] : ["a1", "a2", "b9001"]))
    }

    @Test("An ancestor that the spec names becomes a predecessor, with what it had inherited itself")
    func named() {
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        cluster.status.clusterID = "2"
        cluster.status.lastRestore = LastRestore(name: "", startRevision: 1)
        cluster.status.lastRestore?.sourceClusterID = "1"
        var snapshots = [("z", 1), ("a", 2), ("b", 3)].map { Self.snapshot(by: $0.0, atMinute: $0.1) }
        snapshots[0].labels.clusterID = "1"
        var listing = SnapshotListing(snapshots: snapshots, damaged: [:])
        listing.otherClusters.undeleted = ["a"]
        #expect(SnapshotLineage(cluster, cluster.status, listing).predecessors == [])
        cluster.spec.backup?.supersedes = "a"
        let lineage = SnapshotLineage(cluster, cluster.status, listing)
        #expect(lineage.own.map(\.name) == ["b3"] && lineage.predecessors.map(\.name) == ["z1", "a2"])
        #expect(lineage.ancestorClusterIDs == ["1"])
    }

    @Test("An ancestor that had disabled its schedule keeps what it had only inherited, until the spec names it")
    func withoutSnapshot() throws {
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        cluster.spec.backup?.retention = Retention(keepLast: 1)
        cluster.status.clusterID = "2"
        cluster.status.lastRestore = LastRestore(name: "", startRevision: 1)
        cluster.status.lastRestore?.sourceClusterID = "1"
        let snapshots = [("a", 1), ("a", 2), ("b", 9000), ("b", 9001)].map { Self.snapshot(by: $0.0, atMinute: $0.1) }
        var listing = SnapshotListing(snapshots: Array(snapshots.prefix(2)), damaged: [:])
        var policy = RetentionPolicy(rules: Retention(keepLast: 2), hasArchive: false, schedule: "0 * * * *")
        listing.retentionRecords = ["a": .readable(RetentionRecord(policy: policy))]
        policy.schedule = nil
        listing.retentionRecords = [
            "heir": .readable(listing.retentionRecord(under: policy)),
            "b": .readable(RetentionRecord(policy: RetentionPolicy(try #require(cluster.spec.backup), cluster.status))),
        ]
        listing.snapshots = snapshots
        listing.otherClusters.undeleted = ["heir"]
        listing.otherClusters.inherited = ["heir": ["a1", "a2"]]
        let retention = try #require(StoreRetention(cluster, cluster.status, listing))
        #expect(retention.expired(in: BackupCatalog(StoreContents(snapshots: snapshots))).map(\.name) == ["b9000"])
        cluster.spec.backup?.supersedes = "heir"
        #expect(SnapshotLineage(cluster, cluster.status, listing).predecessors.map(\.name) == ["a1", "a2"])
    }

    @Test("Those of an ancestor that runs stay, and those of a deleted one follow the new cluster's rules")
    func runningOrDeleted() throws {
        #expect(try Self.inherited(afterHours: 9000) { $0.freshSigns["a"] = SignOfLife(uid: "a") } == 3)
        #expect(try Self.inherited(afterHours: 0) { $0.undeleted = [] } == 0)
    }
}
