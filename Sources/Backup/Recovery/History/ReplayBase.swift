internal import Backups
internal import Domain

/// The database that a replay starts from.
struct ReplayBase: Hashable {
    /// Its position among the databases; nil for an empty store.
    var database: Int?
    /// Whether the WAL has entries after it. If not, a database beyond the goal is rolled back. Leases, users and members have
    /// no history, and then stay as they are.
    var replays: Bool

    /// Enters opened databases and a WAL in a catalog, whose paths then apply to members' files as they do to backups.
    /// - Parameters:
    ///   - entries: The first and last entry of the WAL; nil if there is none.
    ///   - term: The term of an entry in that WAL. A database with another term there has a different history.
    /// - Returns: The bases that may reach the goal, best first.
    static func choose(
        _ databases: [SnapshotContents], entries: ClosedRange<UInt64>?, goal: Replay.Goal, term: (UInt64) -> UInt64?
    ) -> [ReplayBase] {
        let matching = databases.enumerated().filter { $1.raftTerm == 0 || term($1.raftIndex) ?? $1.raftTerm == $1.raftTerm }
        if goal == .latest, matching.isEmpty, !databases.isEmpty { return [] }
        // Of equal databases, the catalog takes the last, and that must be the first source.
        let snapshots = matching.sorted { ($0.element.revision, $1.offset) < ($1.element.revision, $0.offset) }.map {
            SnapshotManifest(unlabelled: "\($0.offset)", uri: "\($0.offset)", $0.element)
        }
        let segments = entries.map {
            [SegmentSummary(directory: "", name: "", clusterID: "", after: max($0.lowerBound, 1) - 1, last: $0.upperBound)]
        }
        let catalog = BackupCatalog(StoreContents(snapshots: snapshots, segments: segments ?? []))
        let planner = RestorePlanner(catalog, current: nil, divergences: [])
        var paths: [RecoveryPath] = []
        switch goal {
        case .latest: if case .files(let path) = planner.plan(to: .latest) { paths = [path] }
        case .index(let index): paths = catalog.timelines.compactMap { $0.path(toEntry: index) }.filter { $0.gap == nil }
        case .revision(let revision):
            while let path = planner.plan(to: .revision(revision), skipping: paths.contains).path { paths.append(path) }
            paths = paths.filter { $0.replays || $0.snapshot?.contents.reached ?? 0 >= revision }
        }
        return paths.map { ReplayBase(database: $0.snapshot.flatMap { Int($0.name) }, replays: $0.replays) }
    }

    /// Why no base reaches a goal.
    /// - Parameter reached: The revision at which a replay ended, if there was one.
    static func refusal(
        _ databases: [SnapshotContents], entries: ClosedRange<UInt64>?, goal: Replay.Goal, reached: Int64 = 0
    ) -> String {
        switch goal {
        case .latest:
            guard let first = entries?.lowerBound else { return "there is neither a database nor a WAL entry to start from" }
            guard let newest = databases.map(\.raftIndex).max() else {
                return "there is no database, and the WAL starts at entry \(first), not at the first entry"
            }
            return first - min(first, newest) > 1
                ? "the WAL starts at entry \(first), after the newest database, which is at entry \(newest)"
                : "no database that the WAL continues shares its history: their entries have other terms"
        case .index(let index):
            return "no database is at or before entry \(index), and the WAL does not start at the first entry"
        case .revision(let revision):
            if let lowest = databases.map(\.compactRevision).filter({ $0 > revision }).min() {
                return "revision \(revision) was compacted: the oldest restorable revision is \(lowest)"
            }
            return "revision \(revision) is not available: the sources end at \(databases.map(\.revision).reduce(reached, max))"
        }
    }
}
