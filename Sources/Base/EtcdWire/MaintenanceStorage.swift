/// The hash of a member's whole database.
package struct HashResponse: ListedMessage {
    package var header = ResponseHeader()
    package var hash: UInt32 = 0

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0) {
        self.header = header
        self.hash = hash
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint32(2, "hash", &self.hash)
    }
}

/// Asks for the hash of the keys up to a revision.
package struct HashKVRequest: ListedMessage {
    /// 0 for the current one.
    package var revision: Int64 = 0

    package init() {}

    package init(revision: Int64 = 0) {
        self.revision = revision
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "revision", &self.revision)
    }
}

/// CRC-32C of the keys up to a revision.
package struct HashKVResponse: ListedMessage {
    package var header = ResponseHeader()
    package var hash: UInt32 = 0
    package var compactRevision: Int64 = 0
    package var hashRevision: Int64 = 0

    package init() {}

    package init(
        header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0, compactRevision: Int64 = 0, hashRevision: Int64 = 0
    ) {
        self.header = header
        self.hash = hash
        self.compactRevision = compactRevision
        self.hashRevision = hashRevision
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint32(2, "hash", &self.hash)
        try fields.int64(3, "compact_revision", &self.compactRevision)
        try fields.int64(4, "hash_revision", &self.hashRevision)
    }
}

/// A piece of a member's database; the last 32 bytes of the whole are its SHA-256.
package struct SnapshotResponse: ListedMessage {
    package var header = ResponseHeader()
    package var remainingBytes: UInt64 = 0
    package var blob: [UInt8] = []
    package var version: String = ""

    package init() {}

    package init(
        header: ResponseHeader = ResponseHeader(), remainingBytes: UInt64 = 0, blob: [UInt8] = [], version: String = ""
    ) {
        self.header = header
        self.remainingBytes = remainingBytes
        self.blob = blob
        self.version = version
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.uint64(2, "remaining_bytes", &self.remainingBytes)
        try fields.bytes(3, "blob", &self.blob)
        try fields.string(4, "version", &self.version)
    }
}

/// Hands leadership to a member.
package struct MoveLeaderRequest: ListedMessage {
    package var targetID: UInt64 = 0

    package init() {}

    package init(targetID: UInt64 = 0) {
        self.targetID = targetID
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "targetID", &self.targetID)
    }
}
