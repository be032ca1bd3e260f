import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A cluster that is older than the default schedule")
struct UpgradedRetentionTests {
    private static let day: Int64 = 86_400

    private static func snapshot(at seconds: Int64, isByDefault: Bool = false, by uid: String = "a") -> SnapshotManifest {
        var labels = SnapshotLabels(cluster: "c", uid: uid, clusterID: "1", member: "m", takenAt: Timestamp(seconds: seconds))
        labels.isByDefaultSchedule = isByDefault
        let contents = SnapshotContents(
            revision: seconds, compactRevision: 0, raftIndex: UInt64(seconds), raftTerm: 1, keys: 0, rows: 0, members: [])
        return SnapshotManifest(
            name: "s\(seconds)", uri: "s\(seconds)", labels: labels, sizeBytes: 0, sha256: "", contents: contents, previous: "",
            number: seconds)
    }

    /// One whose spec has `archive`, and no `schedule`.
    private static func cluster(_ rules: Retention = Retention(), isOld: Bool = true) -> EtcdCluster {
        var cluster = Play { $0.backup = BackupSpec() }.cluster
        cluster.spec.backup?.archive = ArchiveSpec()
        cluster.spec.backup?.retention = rules
        cluster.status.defaults = isOld ? [] : ClusterDefault.allCases
        return cluster
    }

    private static func rules(keepLast: Int, monthly: Int = 0, days: Int64? = nil, limitsWAL: Bool = false) -> Retention {
        var rules = Retention(keepLast: keepLast, monthly: monthly)
        rules.window = days.map { .seconds($0 * Self.day) }
        rules.walOnlyInWindow = limitsWAL
        return rules
    }

    private static let stated = [
        Retention(), Self.rules(keepLast: 1), Self.rules(keepLast: 2, monthly: 3), Self.rules(keepLast: 1, days: 14),
        Self.rules(keepLast: 1, monthly: 3, days: 14, limitsWAL: true),
    ]

    @Test("It keeps the snapshots and the WAL that its rules keep without that schedule, and no older WAL", arguments: stated)
    func keepsAsBefore(stated: Retention) throws {
        let cluster = Self.cluster(stated)
        let rules = RetentionPolicy(try #require(cluster.spec.backup), cluster.status).rules
        var (store, earlier): ([SnapshotManifest], [SnapshotManifest]) = ([], [])
        for run in 1...Int64(150) {
            let now = run * Self.day
            let requested = run % 6 == 1 && run < 100 ? [Self.snapshot(at: now + 60)] : []
            let kept = rules.verdicts(on: store + [Self.snapshot(at: now, isByDefault: true)] + requested).filter(\.isKept)
            let keptEarlier = stated.verdicts(on: earlier + requested).filter(\.isKept)
            (store, earlier) = (kept.map(\.snapshot), keptEarlier.map(\.snapshot))
            try #require(Set(earlier).isSubset(of: store))
            let start = try #require(kept.first { $0.keepsWAL }).snapshot.number
            let earlierStart = try #require(keptEarlier.first { $0.keepsWAL }).snapshot.number
            try #require(start <= earlierStart && (run < 150 || start == earlierStart))
        }
    }

    private static func listing(under cluster: EtcdCluster, writer: String = "a") throws -> SnapshotListing {
        let scheduled = (1...Int64(30)).map { Self.snapshot(at: $0 * Self.day, isByDefault: true, by: writer) }
        var listing = SnapshotListing(snapshots: [Self.snapshot(at: 1)] + scheduled, damaged: [:])
        let policy = RetentionPolicy(try #require(cluster.spec.backup), cluster.status)
        listing.retentionRecords = [writer: .readable(RetentionRecord(policy: policy))]
        return listing
    }

    private static func keepsOldestWAL(_ cluster: EtcdCluster, _ listing: SnapshotListing) throws -> Bool {
        let retention = try #require(StoreRetention(cluster, cluster.status, listing))
        let expired = retention.expired(in: BackupCatalog(StoreContents(snapshots: listing.snapshots)))
        let rest = listing.snapshots.filter { !expired.contains($0) }
        try #require(rest.first?.name == "s1")
        return try #require(retention.walBases(in: BackupCatalog(StoreContents(snapshots: rest)))).first?.name == "s1"
    }

    @Test(
        "The WAL expires in a new cluster, and where the spec has not asked for it", arguments: [true, false], [true, false])
    func walExpiry(isOld: Bool, isStated: Bool) throws {
        var cluster = Self.cluster(isOld: isOld)
        if !isStated { cluster.spec.backup?.statedArchive = nil }
        #expect(try Self.keepsOldestWAL(cluster, Self.listing(under: cluster)) == (isOld && isStated))
    }

    @Test("Removing the archive field lets the WAL expire after a grace period")
    func gracePeriod() throws {
        var cluster = Self.cluster()
        let listing = try Self.listing(under: cluster)
        cluster.spec.backup?.statedArchive = nil
        #expect(try Self.keepsOldestWAL(cluster, listing))
        let retention = try #require(StoreRetention(cluster, cluster.status, listing))
        let pending = try #require(retention.pendingRemoval(in: BackupCatalog(StoreContents(snapshots: listing.snapshots))))
        #expect(pending.summary.walBefore != nil && pending.summary.cause.contains("spec.backup.archive"))
    }

    @Test("It keeps that WAL as the ancestor of a cluster that does not ask for it")
    func ancestor() throws {
        var cluster = Self.cluster()
        let recorded = try Self.listing(under: cluster).retentionRecords?["a"]
        cluster.spec.backup?.statedArchive = nil
        cluster.metadata.creationTimestamp = Timestamp(seconds: 2)
        var listing = try Self.listing(under: cluster, writer: "b")
        listing.retentionRecords?["a"] = recorded
        listing.otherClusters.undeleted = ["a"]
        #expect(try Self.keepsOldestWAL(cluster, listing))
    }

    @Test("A new object keeps the WAL too once it continues such a cluster's backups")
    func continuation() throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec() }
        #expect(play.run { $0.isSettled && !$0.model.snapshots.isEmpty })
        var input = play.input
        #expect(decide(input).status.applies(.walExpiry))
        input.observed.snapshots?.snapshots[0].labels.defaults = []
        #expect(!decide(input).status.applies(.walExpiry))
    }
}
