internal import EtcdFiles

/// The leaves of the bucket `key` that a scan of the whole file has found. Their keys are revisions, so they can be put in
/// order without a tree. Nothing tells which of them are free, and hold rows that a compaction has removed since.
struct StrayLeaves {
    /// How many leaves with the same revisions are read. It bounds the memory that a hostile file takes.
    private static let maximumOverlap = 64

    private let remains: BoltRemains
    /// By their first rows.
    private let leaves: [DamagedDatabase.Leaf]
    /// For each leaf, the last row of it or of any leaf before it.
    private let reach: [RowPosition]

    /// 0 if there is no leaf.
    var lastRevision: Int64 { self.reach.last?.main ?? 0 }

    init(_ leaves: [DamagedDatabase.Leaf], in remains: BoltRemains) {
        self.remains = remains
        self.leaves = leaves.sorted { ($0.first, $1.last, $0.page) < ($1.first, $0.last, $1.page) }
        var last = RowPosition.start
        self.reach = self.leaves.map {
            last = max(last, $0.last)
            return last
        }
    }

    /// Visits the rows that they have in a hole, in order. Rows are only ever appended or removed, so a row is left out if
    /// another leaf has rows on both sides of it: that leaf is the later one.
    func forEachRow(in hole: Hole, _ visit: (IntactRow) throws(RecoveryError) -> Void) throws(RecoveryError) {
        var (next, end) = (0, self.reach.count)
        while next < end {
            let middle = (next + end) / 2
            if self.reach[middle] > hole.after { end = middle } else { next = middle + 1 }
        }
        // What is left of the leaves that have begun.
        var open: [ArraySlice<IntactRow>] = []
        while true {
            let position = open.compactMap { $0.first?.position }.min() ?? .end
            if next < self.leaves.count, case let leaf = self.leaves[next], leaf.first <= position, leaf.first < hole.before {
                next += 1
                guard leaf.last > hole.after, open.count < Self.maximumOverlap else { continue }
                let entries = try inDatabase { () throws(BoltError) in try self.remains.leaf(leaf.page) }
                let rows = entries.compactMap(IntactRow.init)
                if !rows.isEmpty { open.append(rows[...]) }
                continue
            }
            guard position < hole.before else { return }
            var (row, holders) = (nil as IntactRow?, 0)
            for index in open.indices where open[index].first?.position == position {
                row = open[index].popFirst()
                holders += 1
            }
            if let row, holders == open.count, hole.contains(position) { try visit(row) }
            open.removeAll { $0.isEmpty }
        }
    }
}
