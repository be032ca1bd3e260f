internal import EtcdFiles
package import EtcdWire
package import Platform

/// The keys of a cluster at one revision, read from a database that has it in its history. Every call blocks.
package struct PastState: Sendable {
    /// Where a value is stored.
    package struct Row: Sendable, Hashable {
        var id: [UInt8]
        /// Bytes of the key, the value and their revisions.
        package var size: Int
    }

    let file: DatabaseFile
    package private(set) var revision: Int64
    /// The database has no earlier state than this one.
    let compactRevision: Int64
    let disk: any Disk
    /// For the state before a deletion: when the WAL archive saw the deletion, if it has it.
    package var deletionTime: Timestamp?
    /// Applies to ``read(_:_:)`` and ``forEachChangeSinceCompaction(_:)``.
    var decryption: ValueDecryption?
    /// Whether it has only the keys that were asked for, because key lists stood in for a replay.
    var isPartial = false

    /// The last state of a database.
    init(_ database: DatabaseSummary, disk: any Disk) {
        (self.file, self.disk) = (database.file, disk)
        (self.revision, self.compactRevision) = (database.revision, database.compactRevision)
    }

    /// The last state of a snapshot or a data directory.
    package init(path: String, disk: any Disk) throws(RecoveryError) {
        self.init(try .open(path, disk: disk), disk: disk)
    }

    /// - Parameter file: Has the revision in its history.
    init(_ file: DatabaseFile, revision: Int64, disk: any Disk) throws(RecoveryError) {
        self.compactRevision = try file.read(on: disk) { database throws(BoltError) in try MetaBucket(database).compactRevision
        }
        (self.file, self.revision, self.disk) = (file, revision, disk)
    }

    /// The same database at an earlier revision; nil if that is compacted, or not earlier.
    func at(_ revision: Int64) -> PastState? {
        guard self.compactRevision <= revision, revision <= self.revision else { return nil }
        var state = self
        state.revision = revision
        return state
    }

    /// The rows of the matching keys that exist. Memory grows with their number.
    package func rows(where isWanted: ([UInt8]) -> Bool) throws(RecoveryError) -> [[UInt8]: Row] {
        var rows: [[UInt8]: Row] = [:]
        try self.scan { row, entry in
            let key = Array(row.key)
            if isWanted(key) { rows[key] = row.revision.isTombstone ? nil : Row(id: Array(entry.key), size: row.size) }
        }
        return rows
    }

    /// Reads rows in the given order.
    package func read(_ rows: [Row], _ body: (KeyValue) -> Void) throws(RecoveryError) {
        try self.values(rows.map(\.id)) { body(self.decryption?($1) ?? $1) }
    }

    /// Reads the rows that have these keys in bucket `key`, in the given order.
    func values(_ ids: [[UInt8]], _ body: (_ place: Int, KeyValue) -> Void) throws(RecoveryError) {
        try self.file.read(on: self.disk) { database throws(BoltError) in
            guard let bucket = try database.root.bucket("key") else { return }
            for (place, id) in ids.enumerated() {
                guard let entry = try bucket.entry(id), let value = try? KeyValue(decoding: entry.value) else {
                    throw BoltError(file: self.file.path, offset: 0, what: "a row disappeared while the database was read")
                }
                body(place, value)
            }
        }
    }

    /// The IDs of the database's leases.
    func leases() throws(RecoveryError) -> Set<Int64> {
        try self.file.read(on: self.disk) { database throws(BoltError) in try database.leaseIDs() }
    }

    /// Visits the changes of all keys since the last compaction, oldest first.
    package func forEachChangeSinceCompaction(_ body: (WatchEvent) -> Void) throws(RecoveryError) {
        try self.forEachVersion(in: KeyRange(prefix: []), after: self.compactRevision) { stored in
            var event = stored
            event.kv = self.decryption?(stored.kv) ?? stored.kv
            body(event)
        }
    }

    /// Visits the versions that are not compacted, oldest first.
    package func forEachVersion(
        in keys: KeyRange, after revision: Int64 = 0, _ body: (WatchEvent) -> Void
    ) throws(RecoveryError) {
        try self.scan(after: revision) { row, entry throws(BoltError) in
            guard keys.contains(row.key) else { return }
            var event = try entry.event(row.revision, of: self.file.path)
            event.kv.modRevision = row.revision.main
            body(event)
        }
    }

    /// Visits the rows up to the revision, oldest first.
    func scan(after first: Int64 = 0, _ body: (KeyRow, BoltEntry) throws(BoltError) -> Void) throws(RecoveryError) {
        try self.file.read(on: self.disk) { database throws(BoltError) in
            guard let bucket = try database.root.bucket("key") else { return }
            var cursor = bucket.cursor()
            var next = try cursor.seek(ClusterIdentity.bigEndian(UInt64(clamping: first) + 1))
            while let entry = next {
                let row = try KeyRow(entry, of: self.file.path)
                if row.revision.main > self.revision { return }
                if !row.isBump { try body(row, entry) }
                next = try cursor.next()
            }
        }
    }
}

extension WatchEvent {
    /// Nil for a deletion.
    package var value: [UInt8]? { self.type == .delete ? nil : self.kv.value }
}
