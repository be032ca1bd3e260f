internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Store

/// Reads what an ``UndoLog`` has committed.
struct UndoReader {
    private static let consistentIndex = Array("consistent_index".utf8)

    let metadata: ReplicaMetadata
    private let file: BoltFile

    init(_ file: BoltFile) throws(BoltError) {
        // The transaction before the last may lack records of entries that the database has.
        if let problem = file.metaProblem { throw problem }
        self.file = file
        self.metadata = try .checked(
            try file.root.bucket(ReplicaMetadata.name)?.entry(ReplicaMetadata.name)?.value, in: file.path)
    }

    private func chunk(_ number: UInt64) throws(BoltError) -> UndoChunk {
        let row = try self.file.root.bucket(UndoChunk.bucket)?.entry(ClusterIdentity.bigEndian(number))
        return try .checked(row?.value, in: self.file.path)
    }

    func entry(making revision: Int64) throws(BoltError) -> UInt64? {
        var (low, high) = (self.metadata.firstChunk, self.metadata.nextChunk)
        while low < high {
            let middle = low + (high - low) / 2
            if try self.chunk(middle).revision < revision { low = middle + 1 } else { high = middle }
        }
        guard low < self.metadata.nextChunk else { return nil }
        return try self.chunk(low).records.first { $0.createdRevision == revision }?.entry
    }

    /// Whether the replica can stand in for the snapshot of a plan.
    func agrees(with plan: RecoveryPath, head: DatabaseSummary) throws(BoltError) -> Bool {
        guard self.metadata.timeline == plan.clusterID else { return false }
        guard let snapshot = plan.snapshot else { return true }
        guard self.metadata.divergenceSeconds >= [snapshot].lastDivergenceSeconds, !self.metadata.lacksUsers(of: snapshot),
            head.index >= snapshot.lastEntry, head.revision >= plan.startRevision
        else { return false }
        // A replica that had another revision at the snapshot's entry has another history, even if no comparison has run yet.
        let (last, next) = (try self.entry(making: plan.startRevision), try self.entry(making: plan.startRevision + 1))
        return last ?? 0 <= snapshot.lastEntry && snapshot.lastEntry < next ?? .max
    }

    /// - Parameter entry: The database's last. It still has the rows that later entries removed.
    func forEachCompactedVersion(in keys: KeyRange, through entry: UInt64, _ body: (WatchEvent) -> Void) throws {
        for number in stride(from: self.metadata.firstChunk, to: self.metadata.nextChunk, by: 1) {
            for record in try self.chunk(number).records where record.bucket == "key" && record.entry <= entry {
                guard let value = record.value, case var stored = try KeyValue(decoding: value), keys.contains(stored.key)
                else {
                    continue
                }
                stored.modRevision = record.rowRevision
                // A revision takes 17 bytes, and a tombstone has a marker after them.
                body(WatchEvent(type: record.key.count > 17 ? .delete : .put, kv: stored))
            }
        }
    }

    /// Writes a database that has the small buckets as they were after an entry, and one row that marks the revision.
    /// - Parameter head: The replica's database.
    func writeOutline(of head: DatabaseSummary, at target: UInt64, to path: String, disk: any Disk) throws {
        var rows: [String: [[UInt8]: [UInt8]]] = [:]
        for bucket in [Bucket.meta, .auth, .cluster, .members, .membersRemoved] {
            rows[bucket.rawValue] = try head.file.rows(of: bucket, on: disk)
        }
        var (revision, number) = (head.revision, self.metadata.nextChunk)
        while target < head.index, number > self.metadata.firstChunk, case let chunk = try self.chunk(number - 1),
            chunk.entry > target
        {
            number -= 1
            for record in chunk.records.reversed() where record.entry > target {
                if let created = record.createdRevision { revision = min(revision, created - 1) }
                rows[record.bucket]?[record.key] = record.value
            }
        }
        rows[Bucket.key.rawValue] = [NewClusterWriter.key(revision): []]
        if !self.metadata.hasRevisionRecords {
            rows[Bucket.meta.rawValue]?[Self.consistentIndex] = ClusterIdentity.bigEndian(target)
        }
        let database = try BoltDatabase.open(path, disk: disk, options: .unsynced)
        defer { try? database.close() }
        try database.write { transaction throws(BoltError) in
            for (bucket, rows) in rows {
                try transaction.createBucketIfMissing(Array(bucket.utf8))
                for (key, value) in rows { try transaction.set(key, to: value, in: bucket) }
            }
        }
    }

    /// Undoes every entry after `target` in a copy of the database.
    func rewind(_ path: String, to target: UInt64, disk: any Disk) throws(BoltError) {
        let database = try BoltDatabase.open(path, disk: disk, options: .replicaCopy)
        defer { try? database.close() }
        var number = self.metadata.nextChunk
        var isDone = false
        while !isDone {
            try database.write { transaction throws(BoltError) in
                var bytes = 0
                while bytes < 32 << 20 {
                    guard number > self.metadata.firstChunk, case let chunk = try self.chunk(number - 1), chunk.entry > target
                    else {
                        isDone = true
                        break
                    }
                    number -= 1
                    for record in chunk.records.reversed() where record.entry > target {
                        try transaction.set(record.key, to: record.value, in: record.bucket)
                        // A changed row keeps its page in memory.
                        bytes += 4096 + (record.value?.count ?? 0)
                    }
                }
                // The index is written with each commit, not with each entry.
                guard isDone, !self.metadata.hasRevisionRecords else { return }
                try transaction.set(Self.consistentIndex, to: ClusterIdentity.bigEndian(target), in: "meta")
            }
        }
    }
}

extension BoltDatabase.Options {
    /// For changes to a restore's copy of the replica.
    static var replicaCopy: Self {
        var options = Self.unsynced
        // Otherwise the restore's next step would walk the whole tree again to find the free pages.
        options.syncFreelist = true
        return options
    }
}

extension BoltWriteTransaction {
    /// - Parameter value: Nil to remove the row.
    fileprivate func set(_ key: [UInt8], to value: [UInt8]?, in bucket: String) throws(BoltError) {
        if let value { try self.put(key, value, in: Array(bucket.utf8)) } else { try self.remove(key, in: Array(bucket.utf8)) }
    }
}
