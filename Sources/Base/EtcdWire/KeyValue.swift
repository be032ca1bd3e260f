/// Comes with every response.
package struct ResponseHeader: ListedMessage {
    package var clusterID: UInt64 = 0
    package var memberID: UInt64 = 0
    /// The store's revision when the response was made.
    package var revision: Int64 = 0
    package var raftTerm: UInt64 = 0

    package init() {}

    package init(clusterID: UInt64 = 0, memberID: UInt64 = 0, revision: Int64 = 0, raftTerm: UInt64 = 0) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.revision = revision
        self.raftTerm = raftTerm
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "cluster_id", &self.clusterID)
        try fields.uint64(2, "member_id", &self.memberID)
        try fields.int64(3, "revision", &self.revision)
        try fields.uint64(4, "raft_term", &self.raftTerm)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.clusterID = try reader.uint64()
        case 2: self.memberID = try reader.uint64()
        case 3: self.revision = try reader.int64()
        case 4: self.raftTerm = try reader.uint64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.uint64(1, self.clusterID)
        writer.uint64(2, self.memberID)
        writer.int64(3, self.revision)
        writer.uint64(4, self.raftTerm)
    }
}

/// A key and its value (`mvccpb.KeyValue`).
package struct KeyValue: ListedMessage {
    package var key: [UInt8] = []
    /// Revision of the put that created the key.
    package var createRevision: Int64 = 0
    /// Revision of the last change.
    package var modRevision: Int64 = 0
    /// Puts since the key was created, that one included; 0 for a deletion.
    package var version: Int64 = 0
    package var value: [UInt8] = []
    /// The lease the key hangs on, or 0.
    package var lease: Int64 = 0

    package init() {}

    package init(
        key: [UInt8] = [], createRevision: Int64 = 0, modRevision: Int64 = 0, version: Int64 = 0, value: [UInt8] = [],
        lease: Int64 = 0
    ) {
        self.key = key
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.version = version
        self.value = value
        self.lease = lease
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
        try fields.int64(2, "create_revision", &self.createRevision)
        try fields.int64(3, "mod_revision", &self.modRevision)
        try fields.int64(4, "version", &self.version)
        try fields.bytes(5, "value", &self.value)
        try fields.int64(6, "lease", &self.lease)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.key = try reader.bytes()
        case 2: self.createRevision = try reader.int64()
        case 3: self.modRevision = try reader.int64()
        case 4: self.version = try reader.int64()
        case 5: self.value = try reader.bytes()
        case 6: self.lease = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.key)
        writer.int64(2, self.createRevision)
        writer.int64(3, self.modRevision)
        writer.int64(4, self.version)
        writer.bytes(5, self.value)
        writer.int64(6, self.lease)
    }
}

/// One change of one key (`mvccpb.Event`).
package struct WatchEvent: ListedMessage {
    package var type: EventType = .put
    /// The key as the change left it; of a deletion only `key` and `modRevision`.
    package var kv = KeyValue()
    /// The key before the change, when asked for and not compacted.
    package var prevKv: KeyValue? = nil

    package init() {}

    package init(type: EventType = .put, kv: KeyValue = KeyValue(), prevKv: KeyValue? = nil) {
        self.type = type
        self.kv = kv
        self.prevKv = prevKv
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "type", &self.type)
        try fields.message(2, "kv", &self.kv)
        try fields.message(3, "prev_kv", &self.prevKv)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.type = try reader.enumeration()
        case 2: try reader.merge(into: &self.kv)
        case 3: self.prevKv = try reader.message()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.enumeration(1, self.type)
        writer.message(2, self.kv)
        writer.message(3, self.prevKv)
    }

    /// Put or deleted.
    package enum EventType: Int32, NamedValue {
        case put = 0
        case delete

        package static var fullName: String { "mvccpb.Event.EventType" }
        package static var names: [String] { ["PUT", "DELETE"] }
    }
}

extension ProtoWriter {
    /// Every response's field 1, left out when empty.
    mutating func header(_ header: ResponseHeader) {
        guard header != ResponseHeader() else { return }
        self.message(1, header)
    }
}
