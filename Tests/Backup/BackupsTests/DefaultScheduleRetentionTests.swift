import Backups
import Platform
import Testing

@Suite struct DefaultScheduleRetentionTests {
    private static let day: Int64 = 86_400

    private static func manifest(at seconds: Int64, isScheduled: Bool) -> SnapshotManifest {
        var labels = SnapshotLabels(cluster: "c", clusterID: "1", member: "m", takenAt: Timestamp(seconds: seconds))
        labels.isByDefaultSchedule = isScheduled
        let contents = SnapshotContents(
            revision: seconds, compactRevision: 0, raftIndex: UInt64(seconds), raftTerm: 1, keys: 0, rows: 0, members: [])
        return SnapshotManifest(
            name: "s\(seconds)", uri: "", labels: labels, sizeBytes: 0, sha256: "", contents: contents, previous: "",
            number: seconds)
    }

    @Test("The default schedule removes no requested snapshot that the rules would keep without it, and the WAL stays bounded")
    func requestedSnapshotsStay() throws {
        var rules = Retention()
        rules.window = .seconds(7 * Self.day)
        var (store, requested): ([SnapshotManifest], [SnapshotManifest]) = ([], [])
        for run in 1...Int64(4 * 100) {
            let now = run * Self.day / 4
            store.append(Self.manifest(at: now, isScheduled: true))
            if run % 28 == 1 {
                requested.append(Self.manifest(at: now + 60, isScheduled: false))
                store += requested.suffix(1)
            }
            let kept = rules.verdicts(on: store).filter(\.isKept)
            store = kept.map(\.snapshot)
            try #require(Set(requested.suffix(10)).isSubset(of: store))
            let walStart = try #require(kept.first { $0.keepsWAL }).snapshot.labels.takenAt.seconds
            try #require(run < 32 || (7 * Self.day...8 * Self.day).contains(now - walStart))
        }
        #expect(store.count { !$0.labels.isByDefaultSchedule } == 10)
    }
}
