internal import EtcdFiles
internal import Platform
internal import Store

/// Fills a database with salvaged rows, in transactions of bounded size. It is never synced.
final class SalvageWriter {
    /// Bytes of rows that one transaction holds in memory.
    private static let batchBytes = 8 << 20

    private let database: BoltDatabase
    private var transaction: BoltWriteTransaction
    private var keys: BoltWriteBucket
    private var bytes = 0

    /// Opens the database, or creates it.
    init(_ path: String, disk: any Disk) throws(RecoveryError) {
        var options = BoltDatabase.Options.unsynced
        options.fillPercent = 0.9
        let database = try inDatabase { () throws(BoltError) in try BoltDatabase.open(path, disk: disk, options: options) }
        (self.transaction, self.keys) = try inDatabase { () throws(BoltError) in try Self.begin(database) }
        self.database = database
    }

    private static func begin(_ database: BoltDatabase) throws(BoltError) -> (BoltWriteTransaction, BoltWriteBucket) {
        let transaction = try database.begin()
        return (transaction, try transaction.createBucketIfMissing(Array("key".utf8)))
    }

    func append(_ row: IntactRow) throws(RecoveryError) {
        try inDatabase { () throws(BoltError) in
            try self.keys.put(Array(row.entry.key), Array(row.entry.value))
            self.bytes += row.fields.size + 128
            guard self.bytes >= Self.batchBytes else { return }
            try self.transaction.commit()
            self.database.yieldMemory()
            (self.transaction, self.keys) = try Self.begin(self.database)
            self.bytes = 0
        }
    }

    /// Replaces the content of all other buckets, and closes the database.
    func finish(with buckets: DamagedDatabase.SmallBuckets) throws(RecoveryError) {
        try inDatabase { () throws(BoltError) in
            for name in Set(Bucket.allCases.map(\.rawValue)).union(buckets.keys).sorted() where name != "key" {
                let bucket = try self.transaction.createBucketIfMissing(Array(name.utf8))
                var old: [[UInt8]] = []
                try self.transaction.forEach(in: Array(name.utf8)) { (key, _) throws(BoltError) in
                    old.append([UInt8](copying: key))
                    return true
                }
                for key in old { try bucket.remove(key) }
                for (key, value) in (buckets[name] ?? [:]).sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
                    try bucket.put(key, value)
                }
            }
            try self.transaction.commit()
            try self.database.close()
        }
    }
}

extension DamagedDatabase.SmallBuckets {
    /// Records the last entry that the rows include. Without a term, the database matches any WAL.
    mutating func setPosition(index: UInt64, term: UInt64?) {
        self["meta", default: [:]][[UInt8]("consistent_index".utf8)] = ClusterIdentity.bigEndian(index)
        self["meta", default: [:]][[UInt8]("term".utf8)] = term.map(ClusterIdentity.bigEndian)
    }
}
