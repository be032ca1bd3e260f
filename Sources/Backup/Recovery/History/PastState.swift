internal import Bolt
package import EtcdWire
internal import KubernetesStorage
package import Platform

/// The keys of a cluster at one revision, read from a database that has it in its history. Every call blocks.
package struct PastState: Sendable {
    /// Where a value is stored.
    package struct Row: Sendable, Hashable {
        fileprivate var id: [UInt8]
        /// Bytes of the key, the value and their revisions.
        package var size: Int
    }

    struct Trace {
        var tracker: DeletionTracker
        /// Whether the last version has a lease.
        var isLeased = false
        /// The create revision of the last object that was seen terminating. An earlier deletion is not the last one.
        var earliestDeletion: Int64 = 0
    }

    let file: DatabaseFile
    package let revision: Int64
    let disk: any Disk
    /// For the state before a deletion: when the WAL archive saw the deletion, if it has it.
    package var deletionTime: Timestamp?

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
        try OpenedPoint(self.file, revision: self.revision, disk: self.disk).values(rows.map(\.id)) { body($1) }
    }

    /// Visits the changes of all keys since the last compaction, oldest first.
    package func forEachChangeSinceCompaction(_ body: (WatchEvent) -> Void) throws(RecoveryError) {
        let compacted = try OpenedPoint(self.file, revision: self.revision, disk: self.disk).compactRevision()
        try self.forEachVersion(in: KeyRange(prefix: []), after: compacted, body)
    }

    /// Visits the versions that are not compacted, oldest first.
    func forEachVersion(in keys: KeyRange, after revision: Int64 = 0, _ body: (WatchEvent) -> Void) throws(RecoveryError) {
        try self.scan(after: revision) { row, entry throws(BoltError) in
            guard keys.contains(row.key) else { return }
            guard var value = try? KeyValue(decoding: entry.value) else {
                throw BoltError(file: self.file.path, offset: entry.valueOffset, what: "this row is not a key and value")
            }
            value.modRevision = row.revision.main
            body(WatchEvent(type: row.revision.isTombstone ? .delete : .put, kv: value))
        }
    }

    /// What the history shows of the deletions of a key.
    func trace(_ key: [UInt8]) throws(RecoveryError) -> Trace {
        var trace = Trace(tracker: DeletionTracker(key: key))
        var isFirst = true
        try self.forEachVersion(in: KeyRange(key: key)) { event in
            trace.tracker.add(event.value, at: event.kv.modRevision, followsGap: isFirst)
            if trace.tracker.isTerminating { trace.earliestDeletion = event.kv.createRevision }
            trace.isLeased = event.kv.lease != 0
            isFirst = false
        }
        return trace
    }

    private func scan(after first: Int64 = 0, _ body: (KeyRow, BoltEntry) throws(BoltError) -> Void) throws(RecoveryError) {
        let opened = try RecoveryError.onDisk { () throws(DiskError) in try self.disk.open(self.file.path, .read) }
        defer { try? opened.close() }
        try inDatabase { () throws(BoltError) in
            guard let bucket = try BoltFile(opened, size: self.file.imageSize).root.bucket("key") else { return }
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
