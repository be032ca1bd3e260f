internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

extension KeyListReader {
    /// Writes a database that has only the selected keys, as they were at a revision.
    /// - Parameter file: A path that does not exist.
    func state(
        of keys: KeySelection, at revision: Int64, along listed: ListedPath, in file: String, disk: any Disk
    ) throws(RecoveryError) -> PastState {
        var newest: [[UInt8]: KeyList.Change] = [:]
        try listed.forEachChange(where: keys.contains) { key, change in
            if change.revision <= revision { newest[key] = change }
        }
        let writer = try PartialDatabase(file, disk: disk)
        try self.readValues(of: newest.map { HistoryReader.Change($0, $1, timeline: listed.path.clusterID) }) { writer.add($1) }
        var needsSnapshot = true
        if case .keys(let wanted) = keys { needsSnapshot = wanted.count > newest.count }
        if needsSnapshot, let snapshot = try self.snapshot(of: listed.path) {
            let rows = try snapshot.rows { newest[$0] == nil && keys.contains($0) }
            try snapshot.read(rows.values.sorted { $0.id.lexicographicallyPrecedes($1.id) }, writer.add)
        }
        var state = try writer.finish(at: revision)
        state.isPartial = true
        return state
    }
}

/// A scratch database with one version of each key, and no history.
private final class PartialDatabase {
    /// Bytes of values that a transaction holds in memory.
    private static let batchBytes = 8 << 20
    private static let (keyBucket, metaBucket) = (Array("key".utf8), Array("meta".utf8))

    private let path: String
    private let disk: any Disk
    private let database: BoltDatabase
    private var batch: [KeyValue] = []
    private var bytes = 0
    private var count: Int64 = 0
    private var failure: BoltError?

    init(_ path: String, disk: any Disk) throws(RecoveryError) {
        self.path = path
        self.disk = disk
        self.database = try inDatabase { () throws(BoltError) in try BoltDatabase.open(path, disk: disk) }
    }

    /// ``finish(at:)`` throws any error.
    func add(_ stored: KeyValue) {
        guard self.failure == nil else { return }
        self.batch.append(stored)
        self.bytes += stored.key.count + stored.value.count
        guard self.bytes >= Self.batchBytes else { return }
        do throws(BoltError) { try self.commit { _ in } } catch { self.failure = error }
    }

    func finish(at revision: Int64) throws(RecoveryError) -> PastState {
        try inDatabase { () throws(BoltError) in
            if let failure = self.failure { throw failure }
            try self.commit { transaction throws(BoltError) in
                for name in ["scheduledCompactRev", "finishedCompactRev"] {
                    try transaction.put(Array(name.utf8), NewClusterWriter.key(revision), in: Self.metaBucket)
                }
            }
            try self.database.close()
        }
        guard let info = try RecoveryError.onDisk({ () throws(DiskError) in try self.disk.stat(self.path) }) else {
            throw RecoveryError(.disk, self.path, "the database is gone")
        }
        let file = DatabaseFile(path: self.path, imageSize: info.size, hasHash: false, modified: info.modified)
        return try PastState(file, revision: revision, disk: self.disk)
    }

    private func commit(_ addMore: (BoltWriteTransaction) throws(BoltError) -> Void) throws(BoltError) {
        let transaction = try self.database.begin()
        for name in [Self.keyBucket, Self.metaBucket] { try transaction.createBucketIfMissing(name) }
        for stored in self.batch {
            self.count += 1
            let id = NewClusterWriter.key(max(0, stored.modRevision), sub: self.count)
            try transaction.put(id, stored.encoded(), in: Self.keyBucket)
        }
        try addMore(transaction)
        try transaction.commit()
        self.batch = []
        self.bytes = 0
    }
}
