internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// A file with kine's table, in which K3s keeps Kubernetes' objects without etcd, as the source of a restore: a database of
/// etcd's is made of it first, beside the new data directory.
struct KineSource {
    /// Rows, and bytes of them, that one commit takes: so many are in memory.
    private static let batch = (rows: 20_000, bytes: 16 << 20)

    let path: String
    /// What is worth knowing of the file: a sentence each.
    private(set) var notes: [String]
    private let scratch: DataDirectoryWriter
    private let disk: any Disk

    /// The database that was made.
    var database: String { self.scratch.database }
    var alias: SourceAlias { SourceAlias(path: self.path, database: self.database) }

    /// Whether a path is a file of SQLite's, such as kine's.
    static func isOne(_ path: String, disk: any Disk) throws(DiskError) -> Bool {
        try KineFile.isSQLite(path, disk: disk)
    }

    /// Nil where no source is such a file.
    init?(_ sources: [String], beside dataDirectory: String, disk: any Disk, progress: ProgressReport?) throws(RecoveryError) {
        let found = try RecoveryError.onDisk { () throws(DiskError) in
            for source in sources where try Self.isOne(source, disk: disk) { return source as String? }
            return nil
        }
        guard let found else { return nil }
        guard sources.count == 1 else {
            throw RecoveryError(
                .refused, found, "this is a kine database, which cannot be combined with other sources")
        }
        self.path = found
        self.disk = disk
        self.scratch = try DataDirectoryWriter(RecoverySource.withoutTrailingSlash(dataDirectory) + ".kine", disk: disk)
        self.notes = []
        try self.scratch.begin()
        do throws(RecoveryError) {
            try self.fill(progress)
        } catch {
            self.remove()
            throw error
        }
    }

    /// Removes what was made. What cannot be removed now is by the next restore into the same directory.
    func remove() {
        try? self.scratch.abandon()
    }

    private mutating func fill(_ progress: ProgressReport?) throws(RecoveryError) {
        let (path, copy) = (self.path, "\(self.scratch.temporary)/table")
        do throws(KineTableError) {
            self.notes = try KineFile(path).copy(to: copy, disk: self.disk) { done, total in
                progress?(RecoveryProgress(.copying, path, done: done, total: total))
            }
        } catch {
            throw RecoveryError(error)
        }
        try self.convert(copy, progress)
        // The copy is as large as all that follows.
        for suffix in ["", "-wal", "-shm", "-journal"] {
            try RecoveryError.onDisk { () throws(DiskError) in
                if try self.disk.stat(copy + suffix) != nil { try self.disk.remove(copy + suffix) }
            }
        }
    }

    private mutating func convert(_ copy: String, _ progress: ProgressReport?) throws(RecoveryError) {
        let table: KineTable
        do throws(KineTableError) { table = try KineTable(copy, of: self.path) } catch { throw RecoveryError(error) }
        var history = KineHistory(compactRevision: table.compactRevision)
        guard table.compactRevision >= 0, table.compactRevision <= table.revision else {
            throw RecoveryError(
                .damaged, self.path,
                "its table kine was compacted at revision \(table.compactRevision), and ends at \(table.revision)")
        }
        let database = try inDatabase { () throws(BoltError) in
            try BoltDatabase.open(self.database, disk: self.disk, options: .init(fillPercent: 0.9))
        }
        var batch = try Batch(database)
        while true {
            let row: KineRow?
            do throws(KineTableError) { row = try table.next() } catch { throw RecoveryError(error) }
            guard let row else { break }
            try batch.put(history.rows(for: row))
            guard batch.rows >= Self.batch.rows || batch.bytes >= Self.batch.bytes else { continue }
            try batch.commit()
            progress?(RecoveryProgress(.writing, self.path, done: row.id, total: table.revision, unit: .revisions))
            batch = try Batch(database)
        }
        try batch.put(history.end(at: table.revision))
        try batch.finish(history)
        try inDatabase { () throws(BoltError) in try database.close() }
        if history.orphans > 0 {
            self.notes.append(
                "\(history.orphans) changes follow on rows that are missing: history up to revision \(history.compactRevision) "
                    + "counts as compacted")
        }
    }

    /// Rows that are written together.
    private struct Batch {
        private let transaction: BoltWriteTransaction
        private(set) var rows = 0
        private(set) var bytes = 0

        init(_ database: BoltDatabase) throws(RecoveryError) {
            self.transaction = try inDatabase { () throws(BoltError) in
                let transaction = try database.begin()
                for name in [
                    "key", "meta", "lease", "alarm", "cluster", "members", "members_removed", "auth", "authUsers", "authRoles",
                ] {
                    try transaction.createBucketIfMissing(Array(name.utf8))
                }
                return transaction
            }
        }

        mutating func put(_ rows: [(key: [UInt8], value: [UInt8])]) throws(RecoveryError) {
            for row in rows {
                try inDatabase { () throws(BoltError) in try self.transaction.put(row.key, row.value, in: Array("key".utf8)) }
                self.rows += 1
                self.bytes += row.key.count + row.value.count
            }
        }

        func commit() throws(RecoveryError) {
            try inDatabase { () throws(BoltError) in try self.transaction.commit() }
        }

        /// Adds what is known at the end alone.
        func finish(_ history: KineHistory) throws(RecoveryError) {
            try inDatabase { () throws(BoltError) in
                for lease in history.leases {
                    let key = ClusterIdentity.bigEndian(UInt64(bitPattern: lease.id))
                    try self.transaction.put(key, lease.encoded(), in: Array("lease".utf8))
                }
                if history.compactRevision > 0 {
                    let revision = NewClusterWriter.key(history.compactRevision)
                    // A member that starts finishes what was only scheduled.
                    for name in ["scheduledCompactRev"] + (history.isCompacted ? ["finishedCompactRev"] : []) {
                        try self.transaction.put(Array(name.utf8), revision, in: Array("meta".utf8))
                    }
                }
                try self.transaction.commit()
            }
        }
    }
}

extension RecoveryError {
    fileprivate init(_ error: KineTableError) {
        if let cause = error.cause {
            self.init(cause)
        } else {
            let code: Code =
                switch error.code {
                case .otherSchema: .notFound
                case .damaged: .damaged
                case .inUse: .refused
                case .disk: .disk
                }
            self.init(code, error.file, error.what)
        }
    }
}
