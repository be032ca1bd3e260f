internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Store
internal import WALArchive

/// The store that members run, over a copy of a database, for a ``Replay``.
final class StoreReplay {
    /// How many rows a compaction removes before the size of the batch is checked again.
    private static let compactionStep = 16
    /// How many bytes of rows a dry run may hold in memory.
    private static let maxDryRunBytes = 256 << 20

    private let path: String
    private let backend: BatchBackend
    private let staleRevokes: StaleRevokes
    private let disputed: DisputedTransactions
    private let batchBytes: Int
    private var store: Store
    /// Whether it borrows the database of another replay, and commits nothing.
    private var isDryRun = false
    /// Whether entries are ``RevisionRecord``s, whose index is their revision.
    var takesRevisionRecords = false

    /// - Parameters:
    ///   - path: The database. It is created if it does not exist.
    ///   - batchBytes: See ``Replay/batchBytes``.
    ///   - options: By default, every commit is durable.
    ///   - indexCache: Where ``saveIndex(to:disk:)`` may have saved the index of this database. Otherwise all rows are read.
    init(
        _ path: String, disk: any Disk, staleRevokes: StaleRevokes, disputed: DisputedTransactions, batchBytes: Int,
        options: BoltDatabase.Options = BoltDatabase.Options(), indexCache: String? = nil, progress: ProgressReport? = nil
    ) throws(RecoveryError) {
        self.path = path
        self.staleRevokes = staleRevokes
        self.disputed = disputed
        self.batchBytes = batchBytes
        let database = try inDatabase { () throws(BoltError) in try BoltDatabase.open(path, disk: disk, options: options) }
        do throws(StoreError) {
            let backend = BatchBackend(try BoltBackend(database))
            let (stamp, total) = (backend.bolt.committedStamp, backend.bolt.inUseBytes)
            let image = indexCache.flatMap { Self.indexFile($0, disk).read(stamp: stamp) { IndexImage(decoding: $0) } }
            backend.onScan = { progress?(RecoveryProgress(.walking, path, done: min($0, total), total: total)) }
            defer { backend.onScan = nil }
            self.backend = backend
            // Members accepted these entries, whatever their limits were. `disputed` applies the newer rules.
            self.store = try Store(backend: backend, options: .init(maximumTxnOps: .max, checksAllOfTxn: false), image: image)
        } catch {
            throw RecoveryError(.damaged, path, error.message)
        }
    }

    private static func indexFile(_ path: String, _ disk: any Disk) -> StampedFile {
        StampedFile(path, format: IndexImage.format, disk: disk)
    }

    /// Continues from where another replay has committed everything, without loading the keys again.
    /// - Parameter isDryRun: Whether the other one can be used again after ``close()``. Otherwise this takes its place.
    init(continuing other: StoreReplay, staleRevokes: StaleRevokes, disputed: DisputedTransactions, isDryRun: Bool) {
        self.path = other.path
        self.staleRevokes = staleRevokes
        self.disputed = disputed
        self.batchBytes = other.batchBytes
        self.backend = other.backend
        self.store = Store(copying: other.store)
        self.isDryRun = isDryRun
        self.backend.recordsUndo = false
    }

    var revision: Int64 { self.store.revision }
    var isAuthEnabled: Bool { self.store.isAuthEnabled }
    var rootPasswordHash: String? { (try? self.store.passwordHash(of: "root")).map { String(decoding: $0, as: UTF8.self) } }
    var appliedIndex: UInt64 { self.takesRevisionRecords ? UInt64(clamping: self.revision) : self.store.appliedIndex }
    /// Whether it is time to commit.
    var isBatchFull: Bool { self.backend.pendingBytes >= self.batchBytes }
    var isCompacting: Bool { self.store.isCompacting }
    var compactRevision: Int64 { self.store.compactRevision }
    var sizeBytes: Int64 { self.backend.bolt.sizeBytes }
    var loadedRows: UInt64 { self.store.counts.loadedRows }

    /// Records how to undo every change from now on.
    func record(in log: UndoLog) { self.backend.undoLog = log }

    /// Keeps the committed pages from being overwritten until the result is released.
    func pin() throws(StoreError) -> BoltReadTransaction { try self.backend.bolt.snapshot() }

    /// Discards what was applied since the last commit, and lets the next opening skip its walk over all pages.
    func saveFreelist() throws(RecoveryError) {
        do throws(StoreError) { try self.backend.bolt.saveFreelist() } catch {
            throw RecoveryError(.disk, self.path, error.message)
        }
    }

    /// Lets the next replay or a native member skip its scan of all rows. Everything must be committed, and
    /// ``saveFreelist()`` must follow, which commits the stamp.
    func saveIndex(to path: String, disk: any Disk) {
        guard let image = IndexImage(self.store) else { return }
        let (stamp, file) = (UInt64.random(in: 1 ... .max), Self.indexFile(path, disk))
        // A build that was cancelled may still be reading the old file.
        file.remove()
        file.write(stamp: stamp, freeBytes: { freeBytes(at: path) }, image.encode)
        self.backend.bolt.indexStamp = IndexStamp(stamp, of: image)
    }

    /// Commits the rows that were overwritten, and has the store read them.
    func commitOverwrittenRows() throws {
        try self.commit()
        try self.store.loadAllButKeys(uptime: .zero)
        try self.commit()
    }

    /// Changes or removes a row outside the bucket `key`, without an undo record. ``commitOverwrittenRows()`` must follow.
    func overwrite(_ key: [UInt8], with value: [UInt8]?, in bucket: Bucket) throws(StoreError) {
        if let value {
            try self.backend.bolt.put(key, value, in: bucket)
        } else {
            try self.backend.bolt.remove(key, in: bucket)
        }
    }

    /// Collects the changes of these keys from now on, for ``takeEvents()``.
    func watch(_ keys: KeyRange) {
        var request = WatchCreateRequest()
        request.key = keys.start
        request.rangeEnd = keys.end ?? [0]
        _ = self.store.createWatch(request)
    }

    /// The changes of the watched keys since the last call.
    func takeEvents() throws(RecoveryError) -> [WatchEvent] {
        var events: [WatchEvent] = []
        do throws(StoreError) {
            while self.store.hasWatchResponses { events += try self.store.nextWatchResponses().flatMap(\.events) }
        } catch {
            throw RecoveryError(.damaged, self.path, error.message)
        }
        return events
    }

    /// - Parameter content: The decoded entry; nil if it cannot be decoded.
    func apply(_ entry: RaftEntry, _ content: EntryContent?) throws(RecoveryError) {
        if self.takesRevisionRecords { return try self.applyRevision(entry) }
        var content = content
        if case .request(let request)? = content, case .leaseRevoke(let revoke) = request.operation,
            self.store.isRefusedByOlderReleases(request),
            try self.staleRevokes.isRefused(revoke.id, at: entry.index)
        {
            content = .nothing
        }
        if case .request(let request)? = content, try self.disputed.isRejected(request, at: entry.index, by: self.store) {
            content = .nothing
        }
        // No client waits for a response, and that of one request can be as large as the database.
        var reads = ResponseReads(.nothing)
        let result =
            if let content { self.store.apply(entry, content, uptime: .zero, reads: &reads) } else {
                self.store.apply(entry, uptime: .zero)
            }
        guard case .failure(let error) = result else { return }
        if error.isFatal { throw RecoveryError(.damaged, self.path, "entry \(entry.index): \(error.message)") }
        // A request that a member refused is refused here too; but one that is not understood was carried out there.
        if error == .unknownRequest {
            throw RecoveryError(
                .refused, self.path,
                "entry \(entry.index) holds a request that this version does not support; restore to a point "
                    + "before it, or use a newer version")
        }
    }

    private func applyRevision(_ entry: RaftEntry) throws(RecoveryError) {
        guard let record = try? RevisionRecord(decoding: entry.data) else {
            throw RecoveryError(.damaged, "", "the archived revision \(entry.index) is malformed")
        }
        do throws(StoreError) {
            try self.store.replay(record.events, leases: record.leases, compactRevision: record.compactRevision)
        } catch {
            throw RecoveryError(.damaged, "", "revision \(entry.index) cannot be replayed: \(error.message)")
        }
    }

    /// Finishes any compaction, and commits everything. A large compaction takes several transactions.
    func commit() throws(RecoveryError) {
        guard !self.isDryRun else {
            guard self.backend.pendingBytes > Self.maxDryRunBytes else { return }
            throw RecoveryError.needingCopy("the replica lacks too many writes")
        }
        // A compaction may read every page, and a replica would keep them resident.
        let wasCompacting = self.store.isCompacting
        defer { if wasCompacting { self.backend.bolt.yieldMemory() } }
        while self.store.isCompacting {
            do throws(StoreError) { try self.store.compactionStep(limit: Self.compactionStep) } catch {
                throw RecoveryError(.damaged, self.path, error.message)
            }
            if self.store.isCompacting, self.isBatchFull { try self.commitBatch() }
        }
        try self.commitBatch()
    }

    private func commitBatch() throws(RecoveryError) {
        do throws(StoreError) {
            try self.store.prepareCommit()
            try self.backend.commit()
        } catch {
            // A full disk must not make the backups look damaged.
            throw RecoveryError(.disk, self.path, error.message)
        }
    }

    /// Discards what was applied since the last commit.
    func close() throws(RecoveryError) {
        do throws(StoreError) {
            if self.isDryRun { try self.backend.endDryRun() } else { try self.backend.bolt.close() }
        } catch {
            throw RecoveryError(.disk, self.path, error.message)
        }
    }
}

extension RecoveryError {
    static func needingCopy(_ reason: String) -> RecoveryError {
        var error = RecoveryError(.refused, "", reason)
        error.needsCopy = true
        return error
    }
}

/// A backend that estimates how much memory its open transaction holds.
private final class BatchBackend: Backend {
    /// Bytes that a changed row takes besides its key and value.
    private static let rowOverhead = 128
    /// Bytes of rows after which a scan gives back the memory of the pages that it has read.
    private static let scanStretch = 64 << 20

    let bolt: BoltBackend
    var undoLog: UndoLog?
    var recordsUndo = true
    /// Is told after each stretch how many bytes a scan has read.
    var onScan: ((Int64) -> Void)?
    var pendingBytes: Int { self.bolt.changedBytes + self.bolt.rewrittenBytes + Self.rowOverhead * self.bolt.changes }

    init(_ bolt: BoltBackend) {
        self.bolt = bolt
    }

    func commit() throws(StoreError) {
        do { if self.recordsUndo { try self.undoLog?.commit() } } catch { throw .fatal(error.description) }
        try self.bolt.commit()
    }

    func endDryRun() throws(StoreError) {
        self.recordsUndo = true
        try self.bolt.rollback()
    }

    func put(_ key: [UInt8], _ value: [UInt8], in bucket: Bucket) throws(StoreError) {
        // The row of a revision is written only once.
        try self.recordUndo(of: key, in: bucket, isNew: bucket == .key)
        try self.bolt.put(key, value, in: bucket)
    }

    func remove(_ key: [UInt8], in bucket: Bucket) throws(StoreError) {
        try self.recordUndo(of: key, in: bucket, isNew: false)
        try self.bolt.remove(key, in: bucket)
    }

    private func recordUndo(of key: [UInt8], in bucket: Bucket, isNew: Bool) throws(StoreError) {
        guard self.recordsUndo, let undoLog else { return }
        let old = isNew ? nil : try self.bolt.value(key, in: bucket)
        guard isNew || old != nil || bucket != .key else { return }
        undoLog.add(UndoRecord(entry: undoLog.entry, bucket: bucket.rawValue, key: key, value: old))
    }

    func value(_ key: [UInt8], in bucket: Bucket) throws(StoreError) -> [UInt8]? { try self.bolt.value(key, in: bucket) }

    func forEach(
        in bucket: Bucket, from start: [UInt8], to end: [UInt8]?,
        _ body: (_ key: RawSpan, _ value: RawSpan) throws(StoreError) -> Bool
    ) throws(StoreError) {
        var (bytes, total) = (0, Int64(0))
        try self.bolt.forEach(in: bucket, from: start, to: end) { (key, value) throws(StoreError) in
            bytes += value.byteCount
            if bytes >= Self.scanStretch {
                total += Int64(exchange(&bytes, with: 0))
                self.bolt.yieldMemory()
                self.onScan?(total)
            }
            return try body(key, value)
        }
    }
}
