/// The hash of a member's whole database.
public struct HashResponse: ListedMessage {
    public var header = ResponseHeader()
    public var hash: UInt32 = 0

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0) {
        self.header = header
        self.hash = hash
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint32(2, "hash", &self.hash)
    }
}

/// Asks for the hash of the keys up to a revision.
public struct HashKVRequest: ListedMessage {
    /// 0 for the current one.
    public var revision: Int64 = 0

    public init() {}

    public init(revision: Int64 = 0) {
        self.revision = revision
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "revision", &self.revision)
    }
}

/// CRC-32C of the keys up to a revision.
public struct HashKVResponse: ListedMessage {
    public var header = ResponseHeader()
    public var hash: UInt32 = 0
    public var compactRevision: Int64 = 0
    public var hashRevision: Int64 = 0

    public init() {}

    public init(
        header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0, compactRevision: Int64 = 0, hashRevision: Int64 = 0
    ) {
        self.header = header
        self.hash = hash
        self.compactRevision = compactRevision
        self.hashRevision = hashRevision
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint32(2, "hash", &self.hash)
        try fields.int64(3, "compact_revision", &self.compactRevision)
        try fields.int64(4, "hash_revision", &self.hashRevision)
    }
}

/// A piece of a member's database; the last 32 bytes of the whole are its SHA-256.
public struct SnapshotResponse: ListedMessage {
    public var header = ResponseHeader()
    public var remainingBytes: UInt64 = 0
    public var blob: [UInt8] = []
    public var version: String = ""

    public init() {}

    public init(
        header: ResponseHeader = ResponseHeader(), remainingBytes: UInt64 = 0, blob: [UInt8] = [], version: String = ""
    ) {
        self.header = header
        self.remainingBytes = remainingBytes
        self.blob = blob
        self.version = version
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint64(2, "remaining_bytes", &self.remainingBytes)
        try fields.bytes(3, "blob", &self.blob)
        try fields.string(4, "version", &self.version)
    }
}

/// Hands leadership to a member.
public struct MoveLeaderRequest: ListedMessage {
    public var targetID: UInt64 = 0

    public init() {}

    public init(targetID: UInt64 = 0) {
        self.targetID = targetID
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "targetID", &self.targetID)
    }
}
