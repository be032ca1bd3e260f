internal import Backups
internal import EtcdFiles
internal import Platform

/// Another database of the same cluster, such as a member's or a backup, which may have the rows that a damaged one lacks.
final class RowDonor {
    let summary: DatabaseSummary
    private let file: any DiskFile
    private let keys: BoltBucket?
    private let finishedCompaction: Int64
    /// The last row of each key up to a compacted revision.
    private var survivors: (compacted: Int64, table: KeyTable?)?

    /// Nil if it is a snapshot with a wrong hash.
    init?(_ summary: DatabaseSummary, disk: any Disk) throws(RecoveryError) {
        let path = summary.file.path
        if summary.file.hasHash {
            let hash = try RecoveryError.onDisk { () throws(DiskError) in try TrailingHash(of: path, disk, progress: nil) }
            guard hash.damage == nil else { return nil }
        }
        let file = try RecoveryError.onDisk { () throws(DiskError) in try disk.open(path, .read) }
        (self.keys, self.finishedCompaction) = try inDatabase { () throws(BoltError) in
            let database = try BoltFile(file, size: summary.file.imageSize)
            return (try database.root.bucket("key"), try MetaBucket(database).finishedCompaction)
        }
        self.summary = summary
        self.file = file
    }

    deinit { try? self.file.close() }

    /// Whether it has this very row. Two databases that share a row have the same history up to it.
    func has(_ row: IntactRow) -> Bool {
        (try? self.keys?.entry(Array(row.entry.key)))?.value == row.entry.value
    }

    /// Whether its rows in a hole are exactly those that are missing.
    ///
    /// A compaction removes the rows of deleted keys without a trace. So it is not enough to have had the rows once: a donor
    /// from before the damaged database's compaction cannot tell whether their keys were deleted in between.
    func closes(_ hole: Hole, of meta: MetaBucket) throws(RecoveryError) -> Bool {
        let (first, compacted) = (hole.after.main, meta.compactRevision)
        guard !hole.isAtEnd, self.summary.revision >= hole.before.main,
            first > self.summary.compactRevision || self.summary.compactRevision <= compacted,
            first > compacted || meta.isCompacted && self.summary.revision >= compacted
        else { return false }
        return try self.forEachRow(in: hole, compacted: compacted) { _ in }
    }

    /// Visits its rows in a hole, but for those that it knows a compaction at that revision to have removed.
    /// - Returns: False if it is damaged too, and may have left rows out.
    @discardableResult
    func forEachRow(
        in hole: Hole, compacted: Int64, _ visit: (IntactRow) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> Bool {
        guard hole.after.main <= compacted, self.finishedCompaction < compacted else {
            return try self.forEachRow(in: hole, visit)
        }
        guard let table = try self.lastRows(upTo: compacted) else { return false }
        return try self.forEachRow(in: hole) { row throws(RecoveryError) in
            guard row.revision > compacted || table.latest(KeyTable.hash(row.fields.key)) == row.fields.latest else { return }
            try visit(row)
        }
    }

    /// Nil if some cannot be read.
    private func lastRows(upTo compacted: Int64) throws(RecoveryError) -> KeyTable? {
        if let survivors, survivors.compacted == compacted { return survivors.table }
        var table = KeyTable(limit: .max)
        let isWhole = try self.forEachRow(in: Hole(after: .start, before: RowPosition(main: compacted + 1, sub: 0))) {
            _ = table.update(KeyTable.hash($0.fields.key), $0.fields.latest)
        }
        self.survivors = (compacted, isWhole ? table : nil)
        return self.survivors?.table
    }

    private func forEachRow(in hole: Hole, _ visit: (IntactRow) throws(RecoveryError) -> Void) throws(RecoveryError) -> Bool {
        guard var cursor = self.keys?.cursor() else { return false }
        var start: [UInt8]? = NewClusterWriter.key(hole.after.main)
        while true {
            let entry: BoltEntry?
            do throws(BoltError) {
                entry = if let key = start.take() { try cursor.seek(key) } else { try cursor.next() }
            } catch {
                guard error.cause == nil else { throw RecoveryError(error) }
                return false
            }
            guard let entry else { return true }
            guard let row = IntactRow(entry) else { return false }
            guard row.position < hole.before else { return true }
            if hole.contains(row.position) { try visit(row) }
        }
    }
}
