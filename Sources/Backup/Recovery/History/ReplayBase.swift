internal import Backups

/// The database that a replay starts from.
struct ReplayBase: Hashable {
    /// Its position among the databases; nil for an empty store.
    var database: Int?
    /// Whether the WAL has entries after it. If not, a database beyond the goal is rolled back. Leases, users and members have
    /// no history, and then stay as they are.
    var replays: Bool

    /// Chooses among opened databases: a planned snapshot, and the files of members, which no catalog lists.
    /// - Parameters:
    ///   - entries: The first and last entry of the WAL; nil if there is none.
    ///   - term: The term of an entry in that WAL. A database with another term there has a different history.
    ///   - earlier: What the WAL lacks, although it has entry 1.
    /// - Returns: The bases that may reach the goal, best first.
    static func choose(
        _ databases: [SnapshotContents], entries: ClosedRange<UInt64>?, goal: Replay.Goal, earlier: EarlierData? = nil,
        term: (UInt64) -> UInt64?
    ) -> [ReplayBase] {
        let matching = databases.enumerated().filter { $1.raftTerm == 0 || term($1.raftIndex) ?? $1.raftTerm == $1.raftTerm }
        if goal == .latest, matching.isEmpty, !databases.isEmpty { return [] }
        // Oldest first. Of equal databases, the first source counts as the newest.
        let ordered = matching.sorted {
            ($0.element.raftIndex, $0.element.revision, $1.offset) < ($1.element.raftIndex, $1.element.revision, $0.offset)
        }
        let start = ordered.last { _, database in
            switch goal {
            case .latest: true
            case .index(let index): database.raftIndex <= index
            case .revision(let revision): database.reached <= revision
            }
        }
        // Without a database, the replay starts from an empty store, at entry 0.
        let applied = start?.element.raftIndex ?? 0
        let hasGap = entries.map { applied < max(max($0.lowerBound, 1) - 1, earlier?.lastEntry ?? 0) } ?? false
        let base = ReplayBase(database: start?.offset, replays: !hasGap && applied < entries?.upperBound ?? 0)
        guard case .revision(let revision) = goal else { return base.replays || start != nil && !hasGap ? [base] : [] }
        var bases = base.replays || start?.element.reached == revision ? [base] : []
        // Only the replay shows whether the WAL reaches the revision. If not, a later database is rolled back.
        if let later = ordered.first(where: { $1.reached > revision && $1.compactRevision <= revision }) {
            bases.append(ReplayBase(database: later.offset, replays: false))
        }
        return bases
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
