package import EtcdFiles
package import EtcdWire
package import Platform

/// What bucket `meta` says: how far the log was applied, and how far history was compacted.
struct MetaBucket {
    var consistentIndex: UInt64 = 0
    /// Absent before etcd 3.5.
    var term: UInt64 = 0
    var finishedCompaction: Int64 = 0
    var scheduledCompaction: Int64 = 0

    /// The compacted revision once the database is opened, which finishes what was scheduled.
    var compactRevision: Int64 { max(self.finishedCompaction, self.scheduledCompaction) }

    /// Whether each key has at most one row left at or before the compacted revision.
    var isCompacted: Bool { self.scheduledCompaction <= self.finishedCompaction }

    init(_ file: BoltFile) throws(BoltError) {
        guard let bucket = try file.root.bucket("meta") else {
            throw BoltError(file: file.path, offset: 0, what: "there is no bucket \"meta\": this is not an etcd database")
        }
        try self.init(of: file.path) { name throws(BoltError) in try bucket.entry(name) }
    }

    /// - Parameter rows: Returns the bucket's row of a name.
    init(of file: String, rows: (String) throws(BoltError) -> BoltEntry?) throws(BoltError) {
        if let entry = try rows("consistent_index") { self.consistentIndex = try Self.number(entry, file) }
        if let entry = try rows("term") { self.term = try Self.number(entry, file) }
        if let entry = try rows("finishedCompactRev") {
            self.finishedCompaction = try Revision(entry.value, at: entry.valueOffset, of: file).main
        }
        if let entry = try rows("scheduledCompactRev") {
            self.scheduledCompaction = try Revision(entry.value, at: entry.valueOffset, of: file).main
        }
    }

    /// Whether members of this cluster version keep the term of the entry applied last. Releases before 3.5 leave one that is
    /// there as it is.
    static func keepsTerm(_ clusterVersion: String?) -> Bool {
        clusterVersion.flatMap { EtcdLevel($0) }.map { $0 >= EtcdLevel(3, 5) } ?? false
    }

    private static func number(_ entry: BoltEntry, _ file: String) throws(BoltError) -> UInt64 {
        guard entry.value.count == 8 else {
            let name = String(decoding: entry.key, as: UTF8.self)
            throw BoltError(file: file, offset: entry.valueOffset, what: "\(name) has \(entry.value.count) bytes, not 8")
        }
        return entry.value.reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension BoltEntry {
    /// Where the value stands in the file.
    var valueOffset: Int64 { self.offset + Int64(self.key.count) }

    /// Adds the key and the value to a CRC-32C.
    func checksum(continuing crc: UInt32) -> UInt32 {
        CRC32C.checksum(self.value, continuing: CRC32C.checksum(self.key, continuing: crc))
    }

    /// A row of bucket `key` as a watch reports it.
    package func event(_ revision: Revision, of file: String) throws(BoltError) -> WatchEvent {
        do { return WatchEvent(type: revision.isTombstone ? .delete : .put, kv: try KeyValue(decoding: self.value)) } catch {
            throw BoltError(file: file, offset: self.valueOffset, what: "this row is not a key and value: \(error)")
        }
    }
}

/// A revision as etcd writes it: the number of the transaction, `_`, the number of the change in it, and `t` on a tombstone.
///
/// Format: etcd, `server/storage/mvcc/revision.go`.
package struct Revision {
    var main: Int64
    var sub: Int64
    var isTombstone: Bool

    init(main: Int64, sub: Int64, isTombstone: Bool = false) {
        self.main = main
        self.sub = sub
        self.isTombstone = isTombstone
    }

    package init(_ bytes: ArraySlice<UInt8>, at offset: Int64, of file: String) throws(BoltError) {
        let start = bytes.startIndex
        guard bytes.count == 17 || bytes.count == 18 && bytes[start + 17] == UInt8(ascii: "t"),
            bytes[start + 8] == UInt8(ascii: "_")
        else { throw BoltError(file: file, offset: offset, what: "this is not a valid revision") }
        let main = bytes[start..<start + 8].reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
        let sub = bytes[start + 9..<start + 17].reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
        guard main <= UInt64(Int64.max), sub <= UInt64(Int64.max) else {
            throw BoltError(file: file, offset: offset, what: "etcd would read revision \(main).\(sub) as negative")
        }
        self.main = Int64(main)
        self.sub = Int64(sub)
        self.isTombstone = bytes.count == 18
    }
}

extension EtcdLevel {
    /// The first version that is recorded in the row `storageVersion` of the bucket `meta`.
    static let first36 = EtcdLevel(3, 6)

    /// The value of a version row, such as `3.6.0`.
    package var row: [UInt8] { Array("\(self).0".utf8) }
}

extension BoltFile {
    /// Visits the entries of a top-level bucket, if it exists.
    package func forEach(in bucket: String, _ body: (BoltEntry) -> Void) throws(BoltError) {
        var cursor = try self.root.bucket(bucket)?.cursor()
        while let entry = try cursor?.next() { body(entry) }
    }

    func leaseIDs() throws(BoltError) -> Set<Int64> {
        var ids: Set<Int64> = []
        try self.forEach(in: "lease") { ids.insert(Int64(bitPattern: $0.key.reduce(0) { $0 << 8 | UInt64($1) })) }
        return ids
    }
}
