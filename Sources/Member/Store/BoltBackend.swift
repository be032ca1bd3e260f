package import EtcdFiles
internal import EtcdWire

/// A backend in a bbolt file, as etcd's own. Changes pile up in one transaction, which reads what it has changed itself,
/// until whoever owns the store commits it.
package final class BoltBackend: Backend {
    private let database: BoltDatabase
    private var transaction: BoltWriteTransaction
    /// Those of the transaction, by their place.
    private var buckets: [BoltWriteBucket] = []
    /// What was put or removed since the last commit: how many rows, and their bytes.
    package private(set) var changes = 0
    package private(set) var changedBytes = 0
    /// Bytes of the pages that removals have changed since the last commit. One key of 17 bytes can change a megabyte.
    package private(set) var rewrittenBytes = 0
    /// Bytes of all rows that were committed since the backend was opened.
    package private(set) var committedBytes = 0

    /// The saved ``IndexImage`` that fits the rows. Each commit records it, until a row is removed that is newer than it.
    package var indexStamp: IndexStamp?

    /// Set while the file is copied.
    var changed: ChangedKeys?

    /// Rows come in the order of their revisions, so their pages can be filled: nothing is ever put between them. As etcd
    /// has it.
    private static let rowFill = 0.9

    /// Makes the buckets that are missing.
    package init(_ database: BoltDatabase) throws(StoreError) {
        self.database = database
        do throws(BoltError) { self.transaction = try database.begin() } catch { throw .fatal(error.description) }
        try self.openBuckets()
    }

    /// The last log entry that a database holds; 0 for none.
    package static func appliedIndex(of database: BoltDatabase) throws(StoreError) -> UInt64 {
        do throws(BoltError) {
            let snapshot = try database.snapshot()
            defer { snapshot.close() }
            let row = try snapshot.value(Meta.consistentIndex, in: Array(Bucket.meta.rawValue.utf8)) ?? []
            return row.count == 8 ? row.reduce(0) { $0 << 8 | UInt64($1) } : 0
        } catch {
            throw .fatal(error.description)
        }
    }

    private func openBuckets() throws(StoreError) {
        do throws(BoltError) {
            self.buckets = []
            for bucket in Bucket.allCases {
                self.buckets.append(try self.transaction.createBucketIfMissing(Array(bucket.rawValue.utf8)))
            }
            self.buckets[Bucket.key.place].fillPercent = Self.rowFill
        } catch {
            throw .fatal(error.description)
        }
    }

    /// Commits all changes, together or not at all. They are durable on return, unless the database defers its syncs.
    package func commit() throws(StoreError) {
        self.transaction.stamp = self.indexStamp?.id ?? 0
        do throws(BoltError) {
            try self.transaction.commit()
            self.transaction = try self.database.begin()
        } catch {
            throw .fatal(error.description)
        }
        try self.openBuckets()
        self.buckets[Bucket.key.place].expectedAppendBytes = min(self.changedBytes + self.changedBytes / 4, 16 << 20)
        self.committedBytes += self.changedBytes
        self.changes = 0
        self.changedBytes = 0
        self.rewrittenBytes = 0
    }

    /// Forgets what was not committed. A store that has made those changes must not be used again.
    package func rollback() throws(StoreError) {
        if self.transaction.isOpen { self.transaction.rollback() }
        do throws(BoltError) { self.transaction = try self.database.begin() } catch { throw .fatal(error.description) }
        try self.openBuckets()
        self.changes = 0
        self.changedBytes = 0
        self.rewrittenBytes = 0
    }

    /// Forgets what was not committed, and writes the free pages down; see ``BoltWriteTransaction/savesFreelist``.
    package func saveFreelist() throws(StoreError) {
        try self.rollback()
        self.transaction.savesFreelist = true
        try self.commit()
    }

    /// The ``IndexStamp/id`` in the last commit; 0 for none.
    package var committedStamp: UInt64 { self.database.stamp }

    package func yieldMemory() { self.database.yieldMemory() }

    /// See ``BoltDatabase/freePageSearch``.
    package var freePageSearch: FreePageSearch? { self.database.freePageSearch }
    package func add(_ found: FreePageSearch.Found) { self.database.add(found) }

    /// See ``BoltDatabase/beginSync()``.
    package func beginSync() -> BoltSync? { self.database.beginSync() }
    package func endSync() { self.database.endSync() }
    package var needsSync: Bool { self.database.needsSync }

    /// Commits, and says what of that a copy is to be given.
    func step(_ copy: BoltCopy?) throws(StoreError) -> DefragmentationStep {
        try self.commit()
        let last = self.changed
        self.changed = ChangedKeys()
        self.changed?.rounds = (last?.rounds ?? 0) + 1
        let copyBytes = self.inUseBytes + self.inUseBytes / 8
        do throws(BoltError) {
            return DefragmentationStep(
                step: try self.database.copyStep(copy, changed: last?.names ?? []),
                neededBytes: copyBytes + min(copyBytes, 128 << 20))
        } catch {
            throw .fatal(error.description)
        }
    }

    /// Commits, and goes on with a copy that lacks `changed` alone.
    func replace(with copy: BoltCopy, _ changed: [BoltCopy.Key]) throws(StoreError) {
        self.changed = nil
        try self.commit()
        let snapshot = try self.snapshot()
        defer { snapshot.close() }
        do throws(BoltError) { try copy.update(changed, from: snapshot) } catch {
            copy.discard()
            throw .notDefragmented(error)
        }
        self.buckets = []
        self.transaction.rollback()
        do throws(BoltError) {
            try self.database.replace(with: copy)
            self.transaction = try self.database.begin()
        } catch {
            throw .fatal(error.description)
        }
        try self.openBuckets()
    }

    /// What was committed last, to be read while the store goes on.
    package func snapshot() throws(StoreError) -> BoltReadTransaction {
        do throws(BoltError) { return try self.database.snapshot() } catch { throw .fatal(error.description) }
    }

    /// Bytes of the file's pages, as last committed; of them, those in use.
    package var sizeBytes: Int64 { self.database.sizeBytes }
    package var inUseBytes: Int64 { self.database.inUseBytes }

    /// Forgets what was not committed, and closes the file; see ``BoltDatabase/close(isReplaced:)``.
    package func close(isReplaced: Bool = false) throws(StoreError) {
        if self.transaction.isOpen { self.transaction.rollback() }
        do throws(BoltError) { try self.database.close(isReplaced: isReplaced) } catch { throw .fatal(error.description) }
    }

    package func value(_ key: [UInt8], in bucket: Bucket) throws(StoreError) -> [UInt8]? {
        do throws(BoltError) { return try self.buckets[bucket.place].value(key) } catch {
            throw .fatal(error.description)
        }
    }

    package func forEach(
        in bucket: Bucket, from start: [UInt8], to end: [UInt8]?,
        _ body: (_ key: RawSpan, _ value: RawSpan) throws(StoreError) -> Bool
    ) throws(StoreError) {
        var failure: StoreError?
        do throws(BoltError) {
            try self.buckets[bucket.place].forEach(from: start, to: end) { (key, value) throws(BoltError) in
                do throws(StoreError) {
                    return try body(key, value)
                } catch {
                    failure = error
                    return false
                }
            }
        } catch {
            throw .fatal(error.description)
        }
        if let failure { throw failure }
    }

    package func put(_ key: [UInt8], _ value: [UInt8], in bucket: Bucket) throws(StoreError) {
        self.note(key, key.count + value.count, in: bucket)
        do throws(BoltError) { try self.buckets[bucket.place].put(key, value) } catch { throw .fatal(error.description) }
    }

    package func remove(_ key: [UInt8], in bucket: Bucket) throws(StoreError) {
        if bucket == .key, let stamp = self.indexStamp, unsafe RowID(key.span.bytes)?.main ?? .max > stamp.revision,
            !planted(.keepsIndexCacheAfterCompaction)
        {
            self.indexStamp = nil
        }
        self.note(key, key.count, in: bucket)
        let copied = self.transaction.copiedBytes
        do throws(BoltError) { try self.buckets[bucket.place].remove(key) } catch { throw .fatal(error.description) }
        self.rewrittenBytes += self.transaction.copiedBytes - copied
    }

    private func note(_ key: [UInt8], _ bytes: Int, in bucket: Bucket) {
        self.changed?.note(key, bytes, in: bucket)
        self.changes += 1
        self.changedBytes += bytes
    }
}
