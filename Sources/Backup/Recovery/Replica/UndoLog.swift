internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// Writes a replica's history: the previous content of every row that it changes, in any bucket. Applying the records in
/// reverse gives exactly an earlier state, with its leases, its users and the revisions that were compacted since.
///
/// The log is committed before the database, so after a crash it can only be ahead; see ``resume(at:revision:)``.
final class UndoLog {
    private static let chunkBytes = 64 << 10
    /// How many bytes of chunks are dropped before the memory of their pages is given back.
    private static let yieldBytes = 4 << 20

    var metadata: ReplicaMetadata
    /// The entry that is being applied.
    var entry: UInt64 = 0
    var now = Timestamp(seconds: 0)
    /// Chunks are dropped once they are older than this, or the file has more bytes in use.
    var limit: (age: Duration, bytes: Int64)?

    private let database: BoltDatabase
    private var revision: Int64 = 0
    private var records: [UndoRecord] = []
    private var recordBytes = 0
    /// Encoded chunks that have not been committed.
    private var pending: [[UInt8]] = []
    private var droppedBytes = 0

    /// - Parameter metadata: For a new file; nil to read it.
    init(_ path: String, disk: any Disk, metadata: ReplicaMetadata? = nil) throws(BoltError) {
        let database = try BoltDatabase.open(path, disk: disk)
        do throws(BoltError) {
            let snapshot = try database.snapshot()
            defer { snapshot.close() }
            self.metadata =
                if let metadata { metadata } else {
                    try ReplicaMetadata.checked(try snapshot.value(ReplicaMetadata.name, in: ReplicaMetadata.name), in: path)
                }
        } catch {
            try? database.close()
            throw error
        }
        self.database = database
    }

    var sizeBytes: Int64 { self.database.sizeBytes }

    func close() { try? self.database.close() }

    /// Drops the records of entries that the database did not commit.
    func resume(at entry: UInt64, revision: Int64) throws(BoltError) {
        self.entry = entry
        self.revision = revision
        self.metadata.oldestEntry = min(self.metadata.oldestEntry, entry)
        self.metadata.oldestRevision = min(self.metadata.oldestRevision, revision)
        try self.update { transaction throws(BoltError) in
            while self.hasChunks, try self.chunk(self.metadata.nextChunk - 1, transaction).entry > entry {
                self.metadata.nextChunk -= 1
                try transaction.remove(ClusterIdentity.bigEndian(self.metadata.nextChunk), in: UndoChunk.bucket)
            }
        }
    }

    func add(_ record: UndoRecord) {
        self.revision = record.createdRevision ?? self.revision
        self.records.append(record)
        self.recordBytes += 16 + record.key.count + (record.value?.count ?? 0)
        if self.recordBytes >= Self.chunkBytes { self.endChunk() }
    }

    /// Makes the records and the metadata durable, and drops what is beyond the limit.
    func commit() throws(BoltError) {
        self.endChunk()
        try self.update { transaction throws(BoltError) in
            try self.trim(transaction)
            // Otherwise the last leaf is copied each time that it grows. A chunk's key has 8 bytes.
            let bytes = self.pending.reduce(0) { $0 + 8 + $1.count }
            try transaction.createBucketIfMissing(UndoChunk.bucket).expectedAppendBytes = bytes
            for chunk in self.pending {
                try transaction.put(ClusterIdentity.bigEndian(self.metadata.nextChunk), chunk, in: UndoChunk.bucket)
                self.metadata.nextChunk += 1
            }
        }
        self.pending = []
        // Each chunk is read when it is dropped, so in time the whole file would be resident.
        guard self.droppedBytes >= Self.yieldBytes else { return }
        self.droppedBytes = 0
        self.database.yieldMemory()
    }

    /// Changes what the history says that some buckets held after an entry, for the rows that later committed entries have changed.
    ///
    /// For example, a snapshot at entry 10 has a lease without keys, which the replica first saw at entry 12. The record that
    /// removes it moves to entry 10, so that a rewind to entry 11 keeps the lease, as a replay from the snapshot does.
    /// - Returns: The keys of those rows, by bucket. Their current values stand.
    func amend(after entry: UInt64, to buckets: [String: [[UInt8]: [UInt8]]]) throws(BoltError) -> [String: Set<[UInt8]>] {
        var changed: [String: Set<[UInt8]>] = [:]
        try self.database.write { transaction throws(BoltError) in
            var first = self.metadata.nextChunk
            while first > self.metadata.firstChunk, try self.chunk(first - 1, transaction).entry > entry { first -= 1 }
            for number in first..<self.metadata.nextChunk {
                var chunk = try self.chunk(number, transaction)
                let records = chunk.records.flatMap { record -> [UndoRecord] in
                    guard record.entry > entry, let rows = buckets[record.bucket],
                        changed[record.bucket, default: []].insert(record.key).inserted, record.value != rows[record.key]
                    else { return [record] }
                    var (earlier, later) = (record, record)
                    earlier.entry = entry
                    later.value = rows[record.key]
                    return [earlier, later]
                }
                guard records.count > chunk.records.count else { continue }
                chunk.records = records
                try transaction.put(ClusterIdentity.bigEndian(number), chunk.checksummed, in: UndoChunk.bucket)
            }
        }
        return changed
    }

    private var hasChunks: Bool { self.metadata.firstChunk < self.metadata.nextChunk }

    private func endChunk() {
        guard !self.records.isEmpty else { return }
        let chunk = UndoChunk(records: self.records, entry: self.entry, revision: self.revision, seconds: self.now.seconds)
        self.pending.append(chunk.checksummed)
        self.records = []
        self.recordBytes = 0
    }

    private func trim(_ transaction: BoltWriteTransaction) throws(BoltError) {
        guard let limit else { return }
        var excess = self.database.inUseBytes - limit.bytes
        // Removing a row copies its page into memory, so a long backlog takes several commits.
        for _ in 0..<self.pending.count + 256 where self.hasChunks {
            let key = ClusterIdentity.bigEndian(self.metadata.firstChunk)
            let row = try transaction.value(key, in: UndoChunk.bucket)
            let chunk = try UndoChunk.checked(row, in: self.database.path)
            guard excess > 0 || chunk.seconds < (self.now - limit.age).seconds else { return }
            try transaction.remove(key, in: UndoChunk.bucket)
            excess -= Int64(row?.count ?? 0)
            self.droppedBytes += row?.count ?? 0
            self.metadata.firstChunk += 1
            self.metadata.oldestEntry = chunk.entry
            self.metadata.oldestRevision = chunk.revision
        }
    }

    private func chunk(_ number: UInt64, _ transaction: BoltWriteTransaction) throws(BoltError) -> UndoChunk {
        try .checked(try transaction.value(ClusterIdentity.bigEndian(number), in: UndoChunk.bucket), in: self.database.path)
    }

    private func update(_ body: (BoltWriteTransaction) throws(BoltError) -> Void) throws(BoltError) {
        try self.database.write { transaction throws(BoltError) in
            try transaction.createBucketIfMissing(UndoChunk.bucket).fillPercent = 0.9
            try transaction.createBucketIfMissing(ReplicaMetadata.name)
            try body(transaction)
            try transaction.put(ReplicaMetadata.name, self.metadata.checksummed, in: ReplicaMetadata.name)
        }
    }
}

extension BoltDatabase {
    /// Commits what `body` changes, unless it throws.
    func write(_ body: (BoltWriteTransaction) throws(BoltError) -> Void) throws(BoltError) {
        let transaction = try self.begin()
        defer { if transaction.isOpen { transaction.rollback() } }
        try body(transaction)
        try transaction.commit()
    }
}
