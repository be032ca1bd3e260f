internal import Backups
internal import EtcdFiles
internal import Platform

/// Writes a database without its free pages, and with only the last row of each live key.
///
/// That is what a compaction at the bumped revision and a defragmentation would leave, so the copy must be marked as compacted
/// before it is served; see ``NewClusterWriter``. etcd then starts without indexing history that no client can read.
struct DenseCopy {
    let source: DatabaseFile
    private let deadRows: RowSet
    private let facts: DatabaseFacts

    /// - Parameter facts: Of a survey of the source. Keys are told apart by a hash, and the survey reports two with the same
    ///   one as damage, so it must have found none.
    /// - Returns: Nil otherwise.
    init?(_ source: DatabaseFile, _ facts: DatabaseFacts) {
        guard facts.isSound, let deadRows = facts.deadRows else { return nil }
        self.source = source
        self.deadRows = deadRows
        self.facts = facts
    }

    /// - Parameter hasAlarm: The database may then be full, and any saving lets it take writes again.
    private static func isWorthwhile(_ size: Double, of original: Int64, hasAlarm: Bool) -> Bool {
        hasAlarm || size <= Double(original) * 0.9
    }

    /// Estimates from a few hundred leaves whether a copy is worthwhile. If it is not, the file is better copied as it is,
    /// which reads it once and in order. A wrong estimate costs only time.
    /// - Parameter directory: Where the copy is written.
    static func seemsWorthwhile(for source: DatabaseFile, in directory: String, on disk: any Disk) -> Bool {
        // There must be room to drop the history afterwards.
        guard FreeSpaceReserve.standard.shortage(writing: 2 * source.imageSize, at: directory) == nil else { return true }
        // Each key that lives has one row that is its oldest, and no tombstone after that.
        var (keys, bytes, tombstones) = (0.0, 0.0, 0.0)
        var hasAlarm = false
        // The check that follows reports what cannot be read.
        try? source.read(on: disk) { database throws(BoltError) in
            try database.forEach(in: "alarm") { _ in hasAlarm = true }
            let compacted = try MetaBucket(database).finishedCompaction
            try database.root.bucket("key")?.sample(descents: 256) { entry, count, size throws(BoltError) in
                let row = try KeyRow(entry, of: source.path)
                if row.revision.isTombstone {
                    if row.revision.main > compacted { tombstones += count }
                } else if row.version == 1 || row.revision.main <= compacted {
                    keys += count
                    bytes += size
                }
            }
        }
        return keys == 0 || Self.isWorthwhile(bytes * (1 - tombstones / keys), of: source.imageSize, hasAlarm: hasAlarm)
    }

    /// Blocks. The copy is not durable yet, and is removed after an error.
    func write(to path: String, disk: any Disk, progress: ProgressReport?) throws(RecoveryError) {
        try RecoveryError.onDisk { () throws(DiskError) in try disk.deleteTree(path) }
        do throws(RecoveryError) {
            let checksum = try WriteBack.run(path, disk) { didWrite throws(RecoveryError) in
                try self.copy(to: path, disk, didWrite, progress)
            }
            // A job may have replaced a user's file with a newer snapshot, or a failing disk may return other bytes.
            guard checksum == self.facts.checksum else {
                throw RecoveryError(
                    .refused, self.source.path, "this file changed while it was read; restore from a copy of it")
            }
        } catch {
            try? disk.remove(path)
            throw error
        }
    }

    /// Writes the copy beside a database that the restore owns.
    /// - Returns: Its path; nil if it is not worthwhile, or the disk has no room for both. The source can be served as it is.
    func writeBesideSource(disk: any Disk, progress: ProgressReport?) throws(RecoveryError) -> String? {
        let size = self.facts.sizeInUse - self.deadRows.bytes
        guard Self.isWorthwhile(Double(size), of: self.facts.size, hasAlarm: !self.facts.alarms.isEmpty),
            FreeSpaceReserve.standard.shortage(writing: size, at: parentDirectory(of: self.source.path)) == nil
        else { return nil }
        let path = self.source.path + BoltCopy.suffix
        do throws(RecoveryError) { try self.write(to: path, disk: disk, progress: progress) } catch  where error.isOutOfSpace {
            return nil
        }
        return path
    }

    /// - Returns: The checksum of all that was read.
    private func copy(
        to path: String, _ disk: any Disk, _ didWrite: @escaping @Sendable (Int64) -> Void, _ progress: ProgressReport?
    ) throws(RecoveryError) -> UInt32 {
        let (keyBucket, size) = ([Array("key".utf8)], self.source.imageSize)
        var (position, checksum): (Int64, UInt32) = (0, 0)
        func isKept(_ buckets: [[UInt8]], _ entry: BoltEntry) -> Bool {
            checksum = entry.checksum(continuing: checksum)
            guard buckets == keyBucket else { return true }
            defer { position += 1 }
            if position % 256 == 0 {
                let share: Double = min(1, Double(position) / Double(max(1, self.facts.rows)))
                progress?(RecoveryProgress(.copying, self.source.path, done: Int64(Double(size) * share), total: size))
            }
            // An empty row holds the revision of an earlier restore.
            return !self.deadRows.contains(position) && !entry.value.isEmpty
        }
        try self.source.read(on: disk) { database throws(BoltError) in
            try database.copy(to: path, disk: disk, keeping: isKept, didWrite: didWrite)
        }
        progress?(RecoveryProgress(.copying, self.source.path, done: size, total: size))
        return checksum
    }
}
