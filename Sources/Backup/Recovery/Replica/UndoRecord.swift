internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// A row of a replica's database as it was before an entry changed it.
struct UndoRecord: WireMessage {
    var entry: UInt64 = 0
    var bucket = ""
    var key: [UInt8] = []
    /// Nil if the entry created the row.
    var value: [UInt8]?

    /// The revision that the entry made, if this row is of it.
    var createdRevision: Int64? { self.value == nil && self.bucket == "key" ? self.rowRevision : nil }
    /// The revision of a row in the bucket `key`.
    var rowRevision: Int64 { self.key.prefix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) } }

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.entry = try reader.uint64()
        case 2: self.bucket = try reader.string()
        case 3: self.key = try reader.bytes()
        case 4: self.value = try reader.bytes()
        default: try reader.skip()
        }
    }

    func encode(into writer: inout ProtoWriter) {
        writer.uint64(1, self.entry)
        writer.string(2, self.bucket)
        writer.bytes(3, self.key)
        if let value { writer.bytes(4, value, always: true) }
    }
}

/// Consecutive undo records, which are stored as one row.
struct UndoChunk: WireMessage {
    /// The bucket of a replica's history file that has the chunks, by their numbers, which are consecutive.
    static let bucket = Array("undo".utf8)

    var records: [UndoRecord] = []
    /// The replica's last entry and revision when the chunk was complete, and the time in seconds.
    var entry: UInt64 = 0
    var revision: Int64 = 0
    var seconds: Int64 = 0

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.records.append(try reader.message())
        case 2: self.entry = try reader.uint64()
        case 3: self.revision = try reader.int64()
        case 4: self.seconds = try reader.int64()
        default: try reader.skip()
        }
    }

    func encode(into writer: inout ProtoWriter) {
        writer.message(1, self.records)
        writer.uint64(2, self.entry)
        writer.int64(3, self.revision)
        writer.int64(4, self.seconds)
    }
}

/// What a replica was built from, and how far back its history goes. Its position is in its database.
struct ReplicaMetadata: WireMessage {
    /// The name of its bucket and of its row. A new format takes a new name, and a replica without the row is rebuilt.
    static let name = Array("replica-v1".utf8)

    var timeline = ""
    var hasRevisionRecords = false
    /// The last entry of the snapshot that it was built from.
    var baseEntry: UInt64 = 0
    /// The newest snapshot whose users and roles it has.
    var snapshot = ""
    var snapshotEntry: UInt64 = 0
    /// See ``Swift/Array/lastDivergenceSeconds``.
    var divergenceSeconds: Int64 = 0
    /// The earliest state that the undo records lead back to.
    var oldestEntry: UInt64 = 0
    var oldestRevision: Int64 = 0
    /// The number of the first chunk, and the number that the next one gets.
    var firstChunk: UInt64 = 0
    var nextChunk: UInt64 = 0
    /// See ``ReplicaPosition/sourceTime``: in seconds since the epoch, or 0.
    var sourceSeconds: Int64 = 0
    /// The last entry before that time.
    var sourceEntry: UInt64 = 0
    /// See ``ReplicaPosition/isSuspect``.
    var isSuspect = false

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.timeline = try reader.string()
        case 2: self.hasRevisionRecords = try reader.bool()
        case 3: self.baseEntry = try reader.uint64()
        case 4: self.snapshot = try reader.string()
        case 5: self.snapshotEntry = try reader.uint64()
        case 6: self.divergenceSeconds = try reader.int64()
        case 7: self.oldestEntry = try reader.uint64()
        case 8: self.oldestRevision = try reader.int64()
        case 9: self.firstChunk = try reader.uint64()
        case 10: self.nextChunk = try reader.uint64()
        case 11: self.sourceSeconds = try reader.int64()
        case 12: self.sourceEntry = try reader.uint64()
        case 13: self.isSuspect = try reader.bool()
        default: try reader.skip()
        }
    }

    func encode(into writer: inout ProtoWriter) {
        writer.string(1, self.timeline)
        writer.bool(2, self.hasRevisionRecords)
        writer.uint64(3, self.baseEntry)
        writer.string(4, self.snapshot)
        writer.uint64(5, self.snapshotEntry)
        writer.int64(6, self.divergenceSeconds)
        writer.uint64(7, self.oldestEntry)
        writer.int64(8, self.oldestRevision)
        writer.uint64(9, self.firstChunk)
        writer.uint64(10, self.nextChunk)
        writer.int64(11, self.sourceSeconds)
        writer.uint64(12, self.sourceEntry)
        writer.bool(13, self.isSuspect)
    }

    /// Whether a restore from this snapshot could have other users or roles. An external cluster's archive has none.
    func lacksUsers(of snapshot: SnapshotManifest) -> Bool {
        self.hasRevisionRecords && snapshot.name != self.snapshot && snapshot.lastEntry >= self.snapshotEntry
    }
}

extension WireMessage {
    /// The encoding, followed by its CRC-32C. Pages of a database have no checksums.
    var checksummed: [UInt8] {
        let bytes = self.encoded()
        return bytes + ClusterIdentity.bigEndian(UInt64(CRC32C.checksum(bytes)))
    }

    static func checked(_ row: (some Sequence<UInt8>)?, in path: String) throws(BoltError) -> Self {
        var bytes = row.map { Array($0) } ?? []
        let checksum = Array(bytes.suffix(8))
        bytes.removeLast(checksum.count)
        guard checksum == ClusterIdentity.bigEndian(UInt64(CRC32C.checksum(bytes))), let message = try? Self(decoding: bytes)
        else { throw BoltError(file: path, offset: 0, what: "a row of the replica's history is missing or damaged") }
        return message
    }
}

extension [SnapshotManifest] {
    /// When a member's data was last found to differ; 0 if never. A replica that was built without knowing it is not trusted.
    var lastDivergenceSeconds: Int64 { self.divergences.map(\.foundAt.seconds).max() ?? 0 }
}
