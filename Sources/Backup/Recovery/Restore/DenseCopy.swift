internal import Backups
internal import Dispatch
internal import EtcdFiles
internal import Platform
internal import Synchronization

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

    /// Blocks. The copy is not durable yet, and is removed after an error.
    func write(to path: String, disk: any Disk, progress: ProgressReport?) throws(RecoveryError) {
        try RecoveryError.onDisk { () throws(DiskError) in try disk.deleteTree(path) }
        let writeBack = WriteBack(path, disk)
        do throws(RecoveryError) {
            let copied = Result { () throws(RecoveryError) in try self.copy(to: path, disk, writeBack, progress) }
            try RecoveryError.onDisk { () throws(DiskError) in try writeBack.finish() }
            // A job may have replaced a user's file with a newer snapshot, or a failing disk may return other bytes.
            guard try copied.get() == self.facts.checksum else {
                throw RecoveryError(
                    .refused, self.source.path, "this file changed while it was read; restore from a copy of it")
            }
        } catch {
            try? disk.remove(path)
            throw error
        }
    }

    /// Writes the copy beside a database that the restore owns.
    /// - Returns: Its path; nil if it saves less than a tenth, or the disk has no room for both. The source can be served as it is.
    func writeBesideSource(disk: any Disk, progress: ProgressReport?) throws(RecoveryError) -> String? {
        let size = self.facts.sizeInUse - self.deadRows.bytes
        guard size <= self.facts.size / 10 * 9,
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
        to path: String, _ disk: any Disk, _ writeBack: WriteBack, _ progress: ProgressReport?
    ) throws(RecoveryError) -> UInt32 {
        let (keyBucket, size) = ([Array("key".utf8)], self.source.imageSize)
        var (position, checksum): (Int64, UInt32) = (0, 0)
        try self.source.read(on: disk) { database throws(BoltError) in
            try database.copy(to: path, disk: disk) { buckets, entry in
                checksum = entry.checksum(continuing: checksum)
                guard buckets == keyBucket else { return true }
                defer { position += 1 }
                // An empty row holds the revision of an earlier restore.
                return !self.deadRows.contains(position) && !entry.value.isEmpty
            } didWrite: { written in
                writeBack.advance(to: written)
                let share: Double = min(1, Double(position) / Double(max(1, self.facts.rows)))
                let done = Int64(Double(size) * share)
                progress?(RecoveryProgress(.copying, self.source.path, done: done, total: size))
            }
        }
        progress?(RecoveryProgress(.copying, self.source.path, done: size, total: size))
        return checksum
    }
}

/// Syncs a growing file on another thread, so that the disk writes while the copy continues, and the last sync has little to do.
private final class WriteBack: Sendable {
    /// Bytes that are written between two syncs, at least.
    private static let step: Int64 = 32 << 20

    private let path: String
    private let disk: any Disk
    private let group = DispatchGroup()
    private let state = Mutex<(size: Int64, failure: DiskError?)>((0, nil))

    init(_ path: String, _ disk: any Disk) {
        self.path = path
        self.disk = disk
    }

    func advance(to size: Int64) {
        guard size - self.state.withLock({ $0.size }) >= Self.step, self.group.wait(timeout: .now()) == .success else { return }
        self.state.withLock { $0.size = size }
        DispatchQueue.global().async(group: self.group) {
            do throws(DiskError) { try self.disk.syncFile(at: self.path) } catch {
                self.state.withLock { $0.failure = $0.failure ?? error }
            }
        }
    }

    /// - Throws: The first failure of a sync. The kernel does not report it to a later one.
    func finish() throws(DiskError) {
        self.group.wait()
        if let failure = self.state.withLock({ $0.failure }) { throw failure }
    }
}
