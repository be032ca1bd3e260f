import Backups
import Platform
import Testing

@Suite("A catalog with files in cold storage")
struct ColdStorageTests {
    /// Snapshots that end with the entries 15, 35 and 55, and segments of ten entries each from 10 to 60.
    private static func catalog(coldSnapshots: [UInt64], coldSegments: [UInt64] = [], hasWAL: Bool = true) -> BackupCatalog {
        let snapshots = [15, 35, 55].map { (entry: UInt64) in
            var snapshot = SnapshotManifest(
                name: "s\(entry)", uri: "s3://b/s\(entry).snapshot",
                labels: SnapshotLabels(cluster: "c", clusterID: "a", member: "m", takenAt: Timestamp(seconds: Int64(entry))),
                sizeBytes: 1, sha256: "0",
                contents: SnapshotContents(
                    revision: Int64(entry), compactRevision: 0, raftIndex: entry, raftTerm: 1, keys: 1, rows: 1, members: []),
                previous: "")
            snapshot.coldStorageClass = coldSnapshots.contains(entry) ? "GLACIER" : nil
            return snapshot
        }
        let segments = [10, 20, 30, 40, 50].map { (after: UInt64) in
            var segment = SegmentSummary(
                directory: "s3://b/a", name: "\(after).wal", clusterID: "a", after: after, last: after + 10)
            segment.times = Timestamp(seconds: Int64(after))...Timestamp(seconds: Int64(after + 10))
            segment.coldStorageClass = coldSegments.contains(after) ? "GLACIER" : nil
            return segment
        }
        return BackupCatalog(StoreContents(snapshots: snapshots, segments: hasWAL ? segments : []))
    }

    @Test("Nothing is offered from such snapshots, and they are not damaged")
    func snapshots() {
        let catalog = Self.catalog(coldSnapshots: [15, 35, 55])
        #expect(catalog.usableSnapshots.isEmpty && catalog.paths(to: .latest).isEmpty)
        #expect(catalog.timelines[0].windows.isEmpty && catalog.timelines[0].damagedSnapshots.isEmpty)
        #expect(catalog.coldStorageNotice?.contains("s55.snapshot and 2 older") == true)
        #expect(Self.catalog(coldSnapshots: []).coldStorageNotice == nil)
    }

    @Test("An older snapshot stands in only if the WAL makes up for the difference", arguments: [true, false])
    func olderSnapshot(hasWAL: Bool) {
        let path = Self.catalog(coldSnapshots: [55], hasWAL: hasWAL).paths(to: .latest).first
        #expect(path?.snapshot?.name == "s35")
        #expect(path?.gap?.cause == (hasWAL ? nil : .coldSnapshot))
    }

    @Test("A run of such segments is one gap")
    func segments() {
        let catalog = Self.catalog(coldSnapshots: [], coldSegments: [20, 30])
        #expect(catalog.timelines[0].gaps.map(\.cause) == [.coldArchive])
        #expect(!catalog.timelines[0].windows.contains { $0.contains(Timestamp(seconds: 45)) })
        #expect(catalog.paths(to: .latest).map(\.gap) == [nil])
    }

    @Test("Retention counts them, and keeps the last readable snapshot as well")
    func retention() {
        func kept(_ cold: [UInt64], last: Int) -> [String] {
            let rules = Retention(keepLast: last, hourly: 0, daily: 0, weekly: 0)
            return Self.catalog(coldSnapshots: cold).verdicts(of: rules).filter(\.isKept).map(\.snapshot.name)
        }
        #expect(kept([15, 35], last: 2) == ["s35", "s55"])
        #expect(kept([55], last: 1) == ["s35", "s55"])
    }
}
