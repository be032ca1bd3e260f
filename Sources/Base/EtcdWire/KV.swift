/// Asks for the keys of `[key, rangeEnd)`.
///
/// An empty `rangeEnd` means the one key, `[0]` every key from `key` on.
package struct RangeRequest: ListedMessage {
    package var key: [UInt8] = []
    package var rangeEnd: [UInt8] = []
    /// At most so many keys; 0 for all.
    package var limit: Int64 = 0
    /// The revision to read at; 0 or less for the current one.
    package var revision: Int64 = 0
    package var sortOrder: SortOrder = .none
    package var sortTarget: SortTarget = .key
    /// Whether a member may answer from what it has, without asking the others.
    package var serializable: Bool = false
    package var keysOnly: Bool = false
    package var countOnly: Bool = false
    package var minModRevision: Int64 = 0
    package var maxModRevision: Int64 = 0
    package var minCreateRevision: Int64 = 0
    package var maxCreateRevision: Int64 = 0

    package init() {}

    package init(
        key: [UInt8] = [], rangeEnd: [UInt8] = [], limit: Int64 = 0, revision: Int64 = 0, sortOrder: SortOrder = .none,
        sortTarget: SortTarget = .key, serializable: Bool = false, keysOnly: Bool = false, countOnly: Bool = false,
        minModRevision: Int64 = 0, maxModRevision: Int64 = 0, minCreateRevision: Int64 = 0, maxCreateRevision: Int64 = 0
    ) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.limit = limit
        self.revision = revision
        self.sortOrder = sortOrder
        self.sortTarget = sortTarget
        self.serializable = serializable
        self.keysOnly = keysOnly
        self.countOnly = countOnly
        self.minModRevision = minModRevision
        self.maxModRevision = maxModRevision
        self.minCreateRevision = minCreateRevision
        self.maxCreateRevision = maxCreateRevision
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
        try fields.bytes(2, "range_end", &self.rangeEnd)
        try fields.int64(3, "limit", &self.limit)
        try fields.int64(4, "revision", &self.revision)
        try fields.enumeration(5, "sort_order", &self.sortOrder)
        try fields.enumeration(6, "sort_target", &self.sortTarget)
        try fields.bool(7, "serializable", &self.serializable)
        try fields.bool(8, "keys_only", &self.keysOnly)
        try fields.bool(9, "count_only", &self.countOnly)
        try fields.int64(10, "min_mod_revision", &self.minModRevision)
        try fields.int64(11, "max_mod_revision", &self.maxModRevision)
        try fields.int64(12, "min_create_revision", &self.minCreateRevision)
        try fields.int64(13, "max_create_revision", &self.maxCreateRevision)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.key = try reader.bytes()
        case 2: self.rangeEnd = try reader.bytes()
        case 3: self.limit = try reader.int64()
        case 4: self.revision = try reader.int64()
        case 5: self.sortOrder = try reader.enumeration()
        case 6: self.sortTarget = try reader.enumeration()
        case 7: self.serializable = try reader.bool()
        case 8: self.keysOnly = try reader.bool()
        case 9: self.countOnly = try reader.bool()
        case 10: self.minModRevision = try reader.int64()
        case 11: self.maxModRevision = try reader.int64()
        case 12: self.minCreateRevision = try reader.int64()
        case 13: self.maxCreateRevision = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.key)
        writer.bytes(2, self.rangeEnd)
        writer.int64(3, self.limit)
        writer.int64(4, self.revision)
        writer.enumeration(5, self.sortOrder)
        writer.enumeration(6, self.sortTarget)
        writer.bool(7, self.serializable)
        writer.bool(8, self.keysOnly)
        writer.bool(9, self.countOnly)
        writer.int64(10, self.minModRevision)
        writer.int64(11, self.maxModRevision)
        writer.int64(12, self.minCreateRevision)
        writer.int64(13, self.maxCreateRevision)
    }

    /// Ascending or descending; `none` is the order of keys.
    package enum SortOrder: Int32, NamedValue {
        case none = 0
        case ascend, descend

        package static var fullName: String { "etcdserverpb.RangeRequest.SortOrder" }
        package static var names: [String] { ["NONE", "ASCEND", "DESCEND"] }
    }

    /// What to sort by.
    package enum SortTarget: Int32, NamedValue {
        case key = 0
        case version, create, mod, value

        package static var fullName: String { "etcdserverpb.RangeRequest.SortTarget" }
        package static var names: [String] { ["KEY", "VERSION", "CREATE", "MOD", "VALUE"] }
    }
}

/// The keys of a range.
package struct RangeResponse: ListedMessage {
    package var header = ResponseHeader()
    package var kvs: [KeyValue] = []
    /// Whether the limit left keys out.
    package var more: Bool = false
    /// Keys in the range, whatever the limit and filters.
    package var count: Int64 = 0

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), kvs: [KeyValue] = [], more: Bool = false, count: Int64 = 0) {
        self.header = header
        self.kvs = kvs
        self.more = more
        self.count = count
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "kvs", &self.kvs)
        try fields.bool(3, "more", &self.more)
        try fields.int64(4, "count", &self.count)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.kvs.append(try reader.message())
        case 3: self.more = try reader.bool()
        case 4: self.count = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.message(2, self.kvs)
        writer.bool(3, self.more)
        writer.int64(4, self.count)
    }
}

/// Sets a key.
package struct PutRequest: ListedMessage {
    package var key: [UInt8] = []
    package var value: [UInt8] = []
    /// The lease to hang the key on; 0 for none.
    package var lease: Int64 = 0
    /// Whether to return the key as it was.
    package var prevKv: Bool = false
    /// Keep the value the key has.
    package var ignoreValue: Bool = false
    /// Keep the lease the key has.
    package var ignoreLease: Bool = false

    package init() {}

    package init(
        key: [UInt8] = [], value: [UInt8] = [], lease: Int64 = 0, prevKv: Bool = false, ignoreValue: Bool = false,
        ignoreLease: Bool = false
    ) {
        self.key = key
        self.value = value
        self.lease = lease
        self.prevKv = prevKv
        self.ignoreValue = ignoreValue
        self.ignoreLease = ignoreLease
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
        try fields.bytes(2, "value", &self.value)
        try fields.int64(3, "lease", &self.lease)
        try fields.bool(4, "prev_kv", &self.prevKv)
        try fields.bool(5, "ignore_value", &self.ignoreValue)
        try fields.bool(6, "ignore_lease", &self.ignoreLease)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.key = try reader.bytes()
        case 2: self.value = try reader.bytes()
        case 3: self.lease = try reader.int64()
        case 4: self.prevKv = try reader.bool()
        case 5: self.ignoreValue = try reader.bool()
        case 6: self.ignoreLease = try reader.bool()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.key)
        writer.bytes(2, self.value)
        writer.int64(3, self.lease)
        writer.bool(4, self.prevKv)
        writer.bool(5, self.ignoreValue)
        writer.bool(6, self.ignoreLease)
    }
}

/// Answers a put.
package struct PutResponse: ListedMessage {
    package var header = ResponseHeader()
    package var prevKv: KeyValue? = nil

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), prevKv: KeyValue? = nil) {
        self.header = header
        self.prevKv = prevKv
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "prev_kv", &self.prevKv)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.prevKv = try reader.message()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.message(2, self.prevKv)
    }
}

/// Deletes the keys of `[key, rangeEnd)`; see ``RangeRequest`` for the bounds.
package struct DeleteRangeRequest: ListedMessage {
    package var key: [UInt8] = []
    package var rangeEnd: [UInt8] = []
    /// Whether to return the keys as they were.
    package var prevKv: Bool = false

    package init() {}

    package init(key: [UInt8] = [], rangeEnd: [UInt8] = [], prevKv: Bool = false) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.prevKv = prevKv
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
        try fields.bytes(2, "range_end", &self.rangeEnd)
        try fields.bool(3, "prev_kv", &self.prevKv)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.key = try reader.bytes()
        case 2: self.rangeEnd = try reader.bytes()
        case 3: self.prevKv = try reader.bool()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.key)
        writer.bytes(2, self.rangeEnd)
        writer.bool(3, self.prevKv)
    }
}

/// Answers a deletion.
package struct DeleteRangeResponse: ListedMessage {
    package var header = ResponseHeader()
    package var deleted: Int64 = 0
    package var prevKvs: [KeyValue] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), deleted: Int64 = 0, prevKvs: [KeyValue] = []) {
        self.header = header
        self.deleted = deleted
        self.prevKvs = prevKvs
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "deleted", &self.deleted)
        try fields.message(3, "prev_kvs", &self.prevKvs)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.deleted = try reader.int64()
        case 3: self.prevKvs.append(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.int64(2, self.deleted)
        writer.message(3, self.prevKvs)
    }
}

/// Forgets what was overwritten or deleted at or before a revision.
package struct CompactionRequest: ListedMessage {
    package var revision: Int64 = 0
    /// Whether to wait until the space is given back.
    package var physical: Bool = false

    package init() {}

    package init(revision: Int64 = 0, physical: Bool = false) {
        self.revision = revision
        self.physical = physical
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "revision", &self.revision)
        try fields.bool(2, "physical", &self.physical)
    }
}
