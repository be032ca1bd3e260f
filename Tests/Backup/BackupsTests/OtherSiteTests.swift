import Platform
import Testing

@testable import Backups

@Suite struct OtherSiteTests {
    private func snapshot(of id: String, at seconds: Int64, ancestors: [String]) -> SnapshotManifest {
        var labels = SnapshotLabels(cluster: "orders", clusterID: id, member: "m", takenAt: Timestamp(seconds: seconds))
        labels.ancestorClusterIDs = ancestors
        let contents = SnapshotContents(
            revision: 5, compactRevision: 0, raftIndex: 5, raftTerm: 2, keys: 0, rows: 0, members: [], isAuthEnabled: false)
        return SnapshotManifest(
            name: id, uri: "file:///b/\(id).snapshot", labels: labels, sizeBytes: 1, sha256: "00", contents: contents,
            previous: "")
    }

    @Test("A time between two timelines is refused if the cluster ran at another site then", arguments: [false, true])
    func between(hasRunElsewhere: Bool) {
        var segment = SegmentSummary(directory: "/b/archive/a", name: "0.wal", clusterID: "a", after: 0, last: 9)
        segment.times = Timestamp(seconds: 100)...Timestamp(seconds: 200)
        let snapshots = [
            self.snapshot(of: "a", at: 150, ancestors: []),
            self.snapshot(of: "c", at: 900, ancestors: hasRunElsewhere ? ["a", "b"] : ["a"]),
        ]
        let catalog = BackupCatalog(StoreContents(snapshots: snapshots, segments: [segment]))
        func refusal(at seconds: Int64, timeline: String? = nil) -> String? {
            var options = RecoveryOptions()
            options.timeline = timeline
            let planner = RestorePlanner(catalog, current: "c", divergences: [], options: options)
            return planner.plan(to: .time(Timestamp(seconds: seconds))).refusal?.message
        }
        #expect(refusal(at: 500)?.contains("no backups of cluster b") == (hasRunElsewhere ? true : nil))
        #expect(refusal(at: 200) == nil && refusal(at: 500, timeline: "a") == nil)
    }
}
