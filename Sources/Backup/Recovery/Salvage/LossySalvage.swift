internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// Makes a database of all keys that can be read in a damaged one, and reports what may be wrong in it.
///
/// A history with holes is not one that etcd can serve, so the result has only the last row of each key, and is compacted at
/// its last revision.
struct LossySalvage {
    private typealias Visitor = (IntactRow, _ isCertain: Bool) throws(RecoveryError) -> Void

    private let damaged: DamagedDatabase
    /// The state whose tree is read.
    private let state: DamagedDatabase.State?
    private let tree: TreeSurvey
    private let part: HistoryPart
    /// Whether the WAL can continue the state, or nothing followed it. Otherwise later rows are looked for in all pages.
    private let isPlaced: Bool
    private var report = SalvageReport()

    init(_ damaged: DamagedDatabase, state: DamagedDatabase.State?, tree: TreeSurvey, part: HistoryPart, isPlaced: Bool) {
        self.damaged = damaged
        self.state = state
        self.tree = tree
        self.part = part
        self.isPlaced = isPlaced
    }

    /// - Parameter isLocated: Whether the holes are all the damage that is known. Otherwise any row may be wrong.
    /// - Returns: Nil if there is no row.
    mutating func run(into scratch: DataDirectoryWriter, isLocated: Bool) throws(RecoveryError) -> SalvageReport? {
        var rows = try self.survey(upTo: .max)
        guard rows.last > 0 else { return nil }
        var index = self.state?.meta.consistentIndex ?? 0
        if !self.isPlaced {
            if let anchor = try rows.tail.anchors(in: self.part, upTo: .max).last, anchor.revision >= rows.compacted {
                (index, rows) = (anchor.index, try self.survey(upTo: anchor.revision))
                // No later row confirms the match, which may be with a repetition of the same writes.
                rows.damaged.append(anchor.revision...anchor.revision)
            } else {
                // Entries that may have been applied already are not replayed.
                index = max(self.damaged.lastEntry, self.part.entries?.upperBound ?? 0)
                rows.damaged.append(rows.last...rows.last)
                self.report.endsAfter = rows.last
            }
        }
        let revision = max(rows.last, rows.compacted)
        if !isLocated { rows.damaged.append(1...revision) }
        self.report.compactRevision = revision
        self.report.damagedRevisions = rows.damaged.merged
        self.report.lostRevisions = rows.lost.merged
        // A finished compaction leaves one row of each key, so losing that row leaves no older one behind.
        let finished = isLocated ? self.state?.meta.finishedCompaction ?? 0 : 0
        self.report.staleThrough = rows.damaged.map(\.upperBound).filter { $0 > finished }.max() ?? 0

        var buckets = SalvagedBuckets(self.isPlaced ? self.state : self.damaged.newestState, isPlaced: self.isPlaced)
        try scratch.begin()
        let writer = try SalvageWriter(scratch.database, disk: self.part.disk)
        try self.write(rows, upTo: revision, to: writer, &buckets)
        var finishedBuckets = buckets.finish(grants: try self.part.grants(), into: &self.report.others)
        finishedBuckets.setPosition(index: index, term: self.part.term(at: index))
        for name in ["scheduledCompactRev", "finishedCompactRev"] {
            finishedBuckets["meta", default: [:]][[UInt8](name.utf8)] = NewClusterWriter.key(revision)
        }
        try writer.finish(with: finishedBuckets)
        try self.suspectReplayedKeys(after: index, all: !buckets.isCurrent)
        return self.report
    }

    // MARK: Rows

    private struct Rows {
        /// The last row of each key.
        var table = KeyTable(limit: .max)
        var tail = LogAlignment()
        /// The last revision; 0 if there is no row.
        var last: Int64 = 0
        var compacted: Int64
        var damaged: [ClosedRange<Int64>] = []
        var lost: [ClosedRange<Int64>] = []
    }

    /// Visits the rows of the tree, with those that other databases and stray leaves have in its holes.
    private func forEachRow(_ visit: Visitor, afterHole: (Hole) -> Void = { _ in }) throws(RecoveryError) {
        let compacted = self.state?.meta.compactRevision ?? 0
        var closed = self.tree.closed[...]
        try self.damaged.forEachRow(of: self.state, isOpenEnded: !self.isPlaced) { row throws(RecoveryError) in
            try visit(row, true)
        } hole: { hole throws(RecoveryError) in
            if closed.first?.hole == hole, let donor = closed.popFirst()?.donor {
                try donor.forEachRow(in: hole, compacted: compacted) { row throws(RecoveryError) in try visit(row, true) }
                return
            }
            var rest = hole
            for donor in self.tree.donors {
                try donor.forEachRow(in: rest, compacted: compacted) { row throws(RecoveryError) in
                    rest.after = row.position
                    try visit(row, false)
                }
            }
            try self.damaged.strayLeaves().forEachRow(in: rest) { row throws(RecoveryError) in try visit(row, false) }
            afterHole(hole)
        }
    }

    private func survey(upTo limit: Int64) throws(RecoveryError) -> Rows {
        var rows = Rows(compacted: self.state?.meta.compactRevision ?? 0)
        // Without a state, it is not known which revisions a compaction has removed.
        let countsGaps = self.state != nil
        var (seen, hasFoundRows, gaps) = (1 as Int64, false, [ClosedRange<Int64>]())
        try self.forEachRow { row, isCertain in
            guard row.revision <= limit else { return }
            if !isCertain {
                hasFoundRows = true
                let first = max(seen, rows.compacted) + 1
                if countsGaps, !row.fields.isBump, first < row.revision { gaps.append(first...row.revision - 1) }
            }
            (seen, rows.last) = (row.revision, row.revision)
            guard !row.fields.isBump else { return }
            rows.tail.add(row)
            let previous = rows.table.update(KeyTable.hash(row.fields.key), row.fields.latest)
            // A row that does not follow its key's previous row shows damage between the two. Usually a hole is known there.
            let since = previous?.revision ?? 1
            if isCertain, row.revision > rows.compacted, row.fields.contradiction(after: previous) != nil,
                rows.damaged.last.map({ $0.upperBound < since }) ?? true
            {
                rows.damaged.append(since...row.revision)
            }
        } afterHole: { hole in
            defer { (hasFoundRows, gaps) = (false, []) }
            let last = min(hole.isAtEnd ? seen : hole.lastRevision, limit)
            guard hole.after.main <= last, hasFoundRows || !hole.isAtEnd else { return }
            rows.damaged.append(hole.after.main...last)
            let first = (hasFoundRows ? max(seen, rows.compacted) : seen) + 1
            let lastLost = min(last, hole.before.main - 1)
            rows.lost += gaps + (first <= lastLost ? [first...lastLost] : [])
        }
        return rows
    }

    /// Writes the last row of each key that lives.
    private mutating func write(
        _ rows: Rows, upTo revision: Int64, to writer: SalvageWriter, _ buckets: inout SalvagedBuckets
    ) throws(RecoveryError) {
        var report = self.report
        let finished = self.state?.meta.finishedCompaction ?? 0
        try self.forEachRow { row, isCertain throws(RecoveryError) in
            guard row.revision <= revision, !row.fields.isBump,
                rows.table.latest(KeyTable.hash(row.fields.key)) == row.fields.latest
            else { return }
            let key = KeyRange(key: Array(row.fields.key))
            if row.isTombstone {
                // A compaction leaves no tombstone, so this one may be from a history that a restore has rolled back.
                if !isCertain, row.revision < finished { report.add(key, .fromOldCopy) }
                return
            }
            guard buckets.keeps(keyWithLease: row.fields.lease) else { return report.add(key, .leaseEnded) }
            if !isCertain {
                report.add(key, .fromOldCopy)
            } else if row.revision <= report.staleThrough {
                report.add(key, .mayBeStale)
            } else if row.hasLostSector(showing: 1) {
                report.add(key, .hasZeros)
            }
            try writer.append(row)
        }
        self.report = report
    }

    // MARK: The WAL

    /// A request that compares keys, or needs a key or a lease, may fail on salvaged data although it had succeeded, or the
    /// other way round.
    /// - Parameter all: Whether any request may, because leases, users or alarms are not as they were.
    private mutating func suspectReplayedKeys(after index: UInt64, all: Bool) throws(RecoveryError) {
        guard self.part.entries?.contains(index + 1) == true else { return }
        var (stream, listed) = (EntryStream(self.part, after: index), Set<KeyRange>())
        while let entry = try stream.nextEntry() {
            guard case .request(let request)? = try? EntryContent(entry) else { continue }
            var keys: [KeyRange] = []
            switch request.operation {
            case .put(let put) where all || put.lease != 0 || put.ignoreValue || put.ignoreLease:
                keys = [KeyRange(key: put.key)]
            case .deleteRange(let delete) where all: keys = [KeyRange(delete.key, delete.rangeEnd)]
            case .txn(let txn): keys = txn.writtenKeys
            default: continue
            }
            for range in keys where listed.count >= SalvageReport.suspectLimit || listed.insert(range).inserted {
                self.report.add(range, .replayedOnDamage)
            }
        }
    }
}

extension TxnRequest {
    /// The keys that either branch writes.
    fileprivate var writtenKeys: [KeyRange] {
        (self.success + self.failure).flatMap { operation -> [KeyRange] in
            switch operation {
            case .put(let put): [KeyRange(key: put.key)]
            case .deleteRange(let delete): [KeyRange(delete.key, delete.rangeEnd)]
            case .txn(let txn): txn.writtenKeys
            case .range: []
            }
        }
    }
}
