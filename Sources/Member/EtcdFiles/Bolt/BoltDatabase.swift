internal import EtcdWire
internal import Platform

/// A bbolt-format file in use: one writer, and readers that each see what was committed when they began.
///
/// Pages are read where they lie in the file's mapping. A transaction writes what it changed to pages that nobody sees, makes
/// that durable, and then writes the one page that says where everything is; so a crash leaves what was committed before, or
/// with it what was being committed. After a failed sync it is unknown what the disk holds: every later call throws the same
/// error, and the process is to stop.
///
/// Owned by one thread. A file may not be opened twice, nor be cut short by others while it is open.
///
/// Format: bbolt, `db.go`, `tx.go`, `internal/freelist`.
package final class BoltDatabase {
    /// How a file is made and written.
    package struct Options: Sendable, Hashable {
        /// Bytes in a page of a file that is made; one that is there keeps its own.
        package var pageSize = 4096
        /// Whether the free pages are written down at each commit. Where not, as etcd on Linux has it, they are found by a walk
        /// over the file when it is opened.
        package var syncFreelist = false
        /// The share of a page that is filled where one is split, from 0.1 to 1, unless a bucket has its own.
        package var fillPercent = 0.5
        /// Whether each commit is made durable. Only for a file that nobody knows of until it is complete.
        package var syncsCommits = true
        /// Whether a commit only writes its pages. It is then visible at once, and durable after the next ``BoltSync``.
        package var defersSyncs = false
        /// Whether the walk that finds the free pages is left to ``BoltDatabase/freePageSearch``. That needs their
        /// number, which only ``BoltDatabase/beginSync()`` records.
        package var defersFreePageSearch = false

        package init(pageSize: Int = 4096, syncFreelist: Bool = false, fillPercent: Double = 0.5) {
            self.pageSize = pageSize
            self.syncFreelist = syncFreelist
            self.fillPercent = fillPercent
        }
    }

    /// Bytes in the longest key.
    static let maximumKeyBytes = 32768
    /// Bytes in the longest value. The format has room for 2 GiB, but a page holds at least two entries, and what is written
    /// here must stay below ``BoltFile/maximumPageBytes``.
    static let maximumValueBytes = 60 << 20

    package let path: String
    let options: Options
    let disk: any Disk
    private var file: any DiskFile
    /// As last committed.
    private(set) var meta: BoltMeta
    /// The ``BoltWriteTransaction/stamp`` of the last commit.
    package private(set) var stamp: UInt64
    private var mapping: DiskMapping
    /// Bytes of the file.
    private var fileBytes: Int64
    private var pages: PageBook
    /// What the owner must run, and pass to ``add(_:)``. Until then commits cannot use the pages that were free at the
    /// opening, and lengthen the file instead.
    package internal(set) var freePageSearch: FreePageSearch?
    private var readers = ReaderTable()
    /// The last transaction that is durable. The pages that it uses are not reused, because a crash returns to it.
    private var durableID: UInt64
    /// The transaction that a ``BoltSync`` is making durable.
    private var syncingID: UInt64?
    var hasWriter = false
    private var isClosed = false
    /// What every later call throws.
    private var failure: BoltError?

    init(_ opened: OpenedFile, path: String, disk: any Disk, options: Options) {
        self.path = path
        self.options = options
        self.disk = disk
        self.file = opened.file
        self.meta = opened.meta
        self.stamp = opened.stamp
        self.durableID = opened.meta.transactionID
        self.mapping = opened.mapping
        self.fileBytes = opened.fileBytes
        self.pages = opened.pages
    }

    /// Bytes of all pages ever allocated: etcd's `dbSize`. The file may be longer, by what it grows ahead of use.
    package var sizeBytes: Int64 { Int64(self.meta.highWaterMark) * Int64(self.meta.pageSize) }

    /// The same without free pages: etcd's `dbSizeInUse`.
    package var inUseBytes: Int64 {
        self.sizeBytes - Int64(self.pages.free.count + self.pages.unlocatedCount) * Int64(self.meta.pageSize)
    }

    /// See ``DiskMapping/yieldMemory()``.
    package func yieldMemory() { self.mapping.yieldMemory() }

    /// The number of the last committed transaction.
    var transactionID: UInt64 { self.meta.transactionID }

    /// The number of the next commit. It decides which of the two meta pages is written, and that must never be the one of the
    /// last sync. So numbers are skipped: after a sync of 4 come 5, 7 and 9, and after a sync of 9 comes 10.
    var nextTransactionID: UInt64 {
        let next = self.meta.transactionID + 1
        return next % 2 == (self.syncingID ?? self.durableID) % 2 && !planted(.overwritesDurableMeta) ? next + 1 : next
    }

    // MARK: Transactions

    /// Begins to write. One at a time.
    package func begin() throws(BoltError) -> BoltWriteTransaction {
        try self.checkUsable()
        precondition(!self.hasWriter, "one transaction writes at a time")
        guard self.meta.transactionID < .max - (self.needsSync ? 1 : 0) else {
            throw BoltError(file: self.path, offset: 0, what: "no transaction comes after number \(self.meta.transactionID)")
        }
        let source = try self.source()
        self.releasePages()
        self.hasWriter = true
        return BoltWriteTransaction(self, source, self.meta, fillPercent: self.options.fillPercent)
    }

    /// What is committed now, to be read at any time and on any thread until it is closed. Pages it shows are not reused
    /// meanwhile.
    package func snapshot() throws(BoltError) -> BoltReadTransaction {
        try self.checkUsable()
        return BoltReadTransaction(try self.source(), self.meta, self.readers)
    }

    /// Ends the use of the file and gives up its lock. Who opens it next does not know of the snapshots that are still read,
    /// and may overwrite what they show: from now on they throw.
    ///
    /// - Parameter isReplaced: Another file has taken its name. Nobody will write to this one: its snapshots can be read on.
    package func close(isReplaced: Bool = false) throws(BoltError) {
        precondition(!self.hasWriter, "a database is closed between transactions")
        precondition(!self.isSyncing, "a database is closed between syncs")
        guard !self.isClosed else { return }
        self.isClosed = true
        // Before the lock is given up: what was read by then is sound.
        if !isReplaced { self.readers.revoke() }
        try onDisk(self.path) { () throws(DiskError) in try self.file.close() }
    }

    func checkUsable() throws(BoltError) {
        precondition(!self.isClosed, "a database is used before it is closed")
        if let failure = self.failure { throw failure }
    }

    private func source() throws(BoltError) -> PageSource {
        if Int64(self.mapping.count) < self.sizeBytes {
            self.mapping = try onDisk(self.path) { () throws(DiskError) in
                try self.file.map(Self.mappedBytes(for: self.sizeBytes))
            }
        }
        return PageSource(
            file: self.path, mapping: self.mapping, pageSize: self.meta.pageSize, highWaterMark: self.meta.highWaterMark)
    }

    /// A power of two from 32 KiB to 1 GiB, or a multiple of that.
    static func mappedBytes(for size: Int64) -> Int64 {
        var bytes: Int64 = 32 << 10
        while bytes < size, bytes < 1 << 30 { bytes *= 2 }
        return bytes >= size ? bytes : (size + bytes - 1) / bytes * bytes
    }

    // MARK: Pages, for the transaction that writes

    /// Pages that hold nothing, or nothing but what readers still see.
    var unusedPages: Int { self.pages.unusedCount }
    var unusedPageIDs: [UInt64] { self.pages.unused }

    /// Ends the search for free pages. The result of a search in another file is ignored.
    package func add(_ found: FreePageSearch.Found) {
        guard found.search === self.freePageSearch else { return }
        self.freePageSearch = nil
        self.pages.free.formUnion(found.pages)
        self.pages.unlocatedCount = 0
        self.releasePages()
    }

    private func releasePages() {
        self.pages.release(self.readers, through: planted(.reusesUnsyncedPages) ? .max : self.durableID)
    }

    func allocate(_ count: Int) -> UInt64? { self.pages.free.allocate(count) }

    func takeBack(_ runs: [PageRun]) {
        for run in runs { self.pages.free.insert(run) }
    }

    func holdsFree(_ run: PageRun) -> Bool {
        run.pages.contains { self.pages.free.contains($0) }
    }

    // MARK: Writing

    /// Writes a transaction's pages, and makes it durable unless syncs are deferred.
    func write(_ transaction: BoltWriteTransaction, _ meta: BoltMeta) throws(BoltError) {
        if meta.highWaterMark > self.meta.highWaterMark { try self.grow(to: meta) }
        // Pages that nobody sees: where this fails the database is as it was.
        try onDisk(self.path) { () throws(DiskError) in try self.write(transaction.placed, pageSize: meta.pageSize) }
        if !self.options.defersSyncs {
            let sync = BoltSync(file: self.file, meta: meta, stamp: transaction.stamp)
            do { try sync.write(syncs: self.options.syncsCommits) } catch { throw self.fail(error) }
        }
        self.pages.commit(transaction, as: meta.transactionID, isRead: !self.readers.isEmpty)
        self.meta = meta
        self.stamp = transaction.stamp
        if !self.options.defersSyncs { self.durableID = meta.transactionID }
    }

    /// Whether there is a commit that no sync has begun for; see ``Options/defersSyncs``.
    package var needsSync: Bool { self.meta.transactionID != self.syncingID ?? self.durableID }
    var isSyncing: Bool { self.syncingID != nil }

    /// Begins to make all commits durable, one sync at a time. Commits can continue while another thread runs it.
    /// - Returns: Nil if they are durable already.
    package func beginSync() -> BoltSync? {
        precondition(!self.isSyncing, "one sync runs at a time")
        guard self.needsSync else { return nil }
        self.syncingID = self.meta.transactionID
        let used = UInt64(clamping: Int(self.meta.highWaterMark) - self.pages.unusedCount - self.pages.unlocatedCount)
        return BoltSync(file: self.file, meta: self.meta, stamp: self.stamp, usedPages: used)
    }

    /// Records that the sync succeeded. After a failed one the database must not be used again.
    package func endSync() {
        guard let id = self.syncingID else { return }
        (self.durableID, self.syncingID) = (id, nil)
        self.releasePages()
    }

    /// Lengthens the file where its new pages need it: by as much as is mapped while that is little, and then by 16 MiB
    /// ahead of use.
    private func grow(to meta: BoltMeta) throws(BoltError) {
        let needed = (Int64(meta.highWaterMark) + 1) * Int64(meta.pageSize)
        guard self.fileBytes < needed else { return }
        let step: Int64 = 16 << 20
        let mapped = Self.mappedBytes(for: needed)
        let size = mapped <= step ? mapped : needed + step
        try onDisk(self.path) { () throws(DiskError) in try self.file.truncate(to: size) }
        if self.options.syncsCommits, !self.options.defersSyncs { try self.sync() }
        self.fileBytes = size
    }

    /// Writes pages in their order, neighbours together.
    private func write(_ placed: [PlacedPart], pageSize: Int) throws(DiskError) {
        let parts = placed.sorted { $0.run.start < $1.run.start }
        let limit = (1 << 20) / pageSize
        var next = 0
        while next < parts.count {
            let first = next
            var count = 0
            repeat {
                count += parts[next].run.count
                next += 1
            } while next < parts.count && parts[next].run.start == parts[next - 1].run.end
                && count + parts[next].run.count <= limit
            var bytes = [UInt8](repeating: 0, count: count * pageSize)
            unsafe bytes.withUnsafeMutableBytes { bytes in
                for part in parts[first..<next] {
                    let start = Int(part.run.start - parts[first].run.start) * pageSize
                    let end = start + part.run.count * pageSize
                    unsafe part.encode(into: UnsafeMutableRawBufferPointer(rebasing: bytes[start..<end]))
                }
            }
            try self.file.write(bytes, at: Int64(parts[first].run.start) * Int64(pageSize))
        }
    }

    /// Gives back what the file grew ahead of use.
    func trim() throws(BoltError) {
        try onDisk(self.path) { () throws(DiskError) in try self.file.truncate(to: self.sizeBytes) }
        self.fileBytes = self.sizeBytes
    }

    /// Goes on with another file that has just taken this one's place, and holds the same.
    func adopt(_ copy: BoltDatabase) throws(BoltError) {
        do {
            try self.disk.syncDirectory(parentDirectory(of: self.path))
        } catch {
            // Which of the two a crash leaves is unknown, and so where to write.
            throw self.fail(error)
        }
        // Of a file without a name the mapping goes last, since that returns at once: see `RealDisk`.
        let (old, oldMapping) = (self.file, self.mapping)
        defer { extendLifetime(oldMapping) }
        self.file = copy.file
        self.meta = copy.meta
        self.stamp = copy.stamp
        self.durableID = copy.durableID
        self.mapping = copy.mapping
        self.fileBytes = copy.fileBytes
        self.pages = copy.pages
        self.freePageSearch = nil
        self.readers = copy.readers
        copy.isClosed = true
        try onDisk(self.path) { () throws(DiskError) in try old.close() }
    }

    /// Makes durable all that was written.
    func sync() throws(BoltError) {
        do {
            try self.file.sync()
        } catch {
            throw self.fail(error)
        }
    }

    /// From now on it is unknown what the disk holds.
    private func fail(_ error: DiskError) -> BoltError {
        let failure = BoltError(file: self.path, offset: 0, what: error.description, cause: error)
        self.failure = failure
        return failure
    }
}
