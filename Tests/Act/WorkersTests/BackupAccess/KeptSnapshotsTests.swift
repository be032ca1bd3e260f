import Backups
import Platform
import Resources
import Testing
import WALArchive

@testable import ClusterState
@testable import PlanningTestSupport
@testable internal import Workers

@Suite("The WAL that snapshots hold back")
struct KeptSnapshotsTests {
    /// One snapshot a day, of the given timelines. They end with the entries 10, 20, and so on.
    private static func listing(_ timelines: [String], damaged: [String: String] = [:]) -> SnapshotListing {
        let snapshots = zip(Int64(1)..., timelines).map { day, id in
            let time = Timestamp(seconds: 1_800_000_000 + day * 86_400)
            return SnapshotManifest(
                name: "s\(day)", uri: "file:///s\(day).snapshot",
                labels: SnapshotLabels(cluster: "orders", clusterID: id, member: "m", takenAt: time), sizeBytes: 1, sha256: "0",
                contents: SnapshotContents(
                    revision: day, compactRevision: 0, raftIndex: UInt64(day * 10), raftTerm: 1, keys: 1, rows: 1, members: []),
                previous: "", number: day)
        }
        return SnapshotListing(snapshots: snapshots, damaged: damaged)
    }

    private static func oldest(_ listing: SnapshotListing, keepLast: Int = 1, daily: Int = 0) -> [UInt64: UInt64]? {
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        cluster.spec.backup?.retention = Retention(keepLast: keepLast, hourly: 0, daily: daily, weekly: 0)
        return KeptSnapshots(listing, cluster, retention: StoreRetention(cluster, cluster.status, listing))?.oldest
    }

    @Test("Damage holds back WAL only until intact snapshots fill every rule")
    func damage() {
        let listing = Self.listing(["a", "a"], damaged: ["x.snapshot": "it has no manifest"])
        #expect(Self.oldest(listing, keepLast: 3) == nil)
        #expect(Self.oldest(listing, daily: 3) == nil)
        #expect(Self.oldest(listing, keepLast: 2, daily: 2) == [0xa: 10])
        #expect(Self.oldest(Self.listing(["a", "a"]), daily: 3) == [0xa: 10])
    }

    @Test("A damaged snapshot may be the first of a later timeline")
    func laterTimeline() {
        let listing = Self.listing(["a", "b"], damaged: ["x.snapshot": "it has no manifest"])
        #expect(Self.oldest(listing, keepLast: 2) == [0xa: 10, 0xb: 0])
    }

    @Test("An unreadable manifest holds back all WAL")
    func unreadable() {
        var listing = Self.listing(["a", "a"], damaged: ["x.manifest.json": "Input/output error"])
        listing.unreadable = ["x.manifest.json"]
        #expect(Self.oldest(listing) == nil)
    }

    @Test("A snapshot in cold storage keeps its WAL")
    func cold() {
        var listing = Self.listing(["a", "a"])
        listing.snapshots[0].coldStorageClass = "GLACIER"
        #expect(Self.oldest(listing, keepLast: 2) == [0xa: 10])
    }
}
