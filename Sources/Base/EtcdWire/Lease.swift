/// Makes a lease.
public struct LeaseGrantRequest: ListedMessage {
    /// Seconds.
    public var ttl: Int64 = 0
    /// 0 to be given one.
    public var id: Int64 = 0

    public init() {}

    public init(ttl: Int64 = 0, id: Int64 = 0) {
        self.ttl = ttl
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "TTL", &self.ttl)
        try fields.int64(2, "ID", &self.id)
    }
}

/// Answers a grant.
public struct LeaseGrantResponse: ListedMessage {
    public var header = ResponseHeader()
    public var id: Int64 = 0
    /// Seconds, as granted.
    public var ttl: Int64 = 0
    public var error: String = ""

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0, error: String = "") {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.error = error
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
        try fields.string(4, "error", &self.error)
    }
}

/// Ends a lease and deletes its keys.
public struct LeaseRevokeRequest: ListedMessage {
    public var id: Int64 = 0

    public init() {}

    public init(id: Int64 = 0) {
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }
}

/// What a lease has left.
public struct LeaseCheckpoint: ListedMessage {
    public var id: Int64 = 0
    /// Seconds.
    public var remainingTTL: Int64 = 0

    public init() {}

    public init(id: Int64 = 0, remainingTTL: Int64 = 0) {
        self.id = id
        self.remainingTTL = remainingTTL
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.int64(2, "remaining_TTL", &self.remainingTTL)
    }
}

/// Writes down what leases have left, so that a restart does not renew them.
public struct LeaseCheckpointRequest: ListedMessage {
    public var checkpoints: [LeaseCheckpoint] = []

    public init() {}

    public init(checkpoints: [LeaseCheckpoint] = []) {
        self.checkpoints = checkpoints
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "checkpoints", &self.checkpoints)
    }
}

/// Renews a lease.
public struct LeaseKeepAliveRequest: ListedMessage {
    public var id: Int64 = 0

    public init() {}

    public init(id: Int64 = 0) {
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }

    public mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.id = try reader.int64()
        default: try reader.skip()
        }
    }

    public func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.id)
    }
}

/// Answers a keep-alive.
public struct LeaseKeepAliveResponse: ListedMessage {
    public var header = ResponseHeader()
    public var id: Int64 = 0
    /// Seconds; 0 when the lease is gone.
    public var ttl: Int64 = 0

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0) {
        self.header = header
        self.id = id
        self.ttl = ttl
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
    }

    public mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.id = try reader.int64()
        case 3: self.ttl = try reader.int64()
        default: try reader.skip()
        }
    }

    public func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.int64(2, self.id)
        writer.int64(3, self.ttl)
    }
}

/// Asks what a lease has left.
public struct LeaseTimeToLiveRequest: ListedMessage {
    public var id: Int64 = 0
    /// Whether to list its keys.
    public var keys: Bool = false

    public init() {}

    public init(id: Int64 = 0, keys: Bool = false) {
        self.id = id
        self.keys = keys
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.bool(2, "keys", &self.keys)
    }
}

/// What a lease has left.
public struct LeaseTimeToLiveResponse: ListedMessage {
    public var header = ResponseHeader()
    public var id: Int64 = 0
    /// Seconds left; -1 when the lease is gone.
    public var ttl: Int64 = 0
    public var grantedTTL: Int64 = 0
    public var keys: [[UInt8]] = []

    public init() {}

    public init(
        header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0, grantedTTL: Int64 = 0, keys: [[UInt8]] = []
    ) {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.grantedTTL = grantedTTL
        self.keys = keys
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
        try fields.int64(4, "grantedTTL", &self.grantedTTL)
        try fields.bytes(5, "keys", &self.keys)
    }
}

/// One lease of a list.
public struct LeaseStatus: ListedMessage {
    public var id: Int64 = 0

    public init() {}

    public init(id: Int64 = 0) {
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }
}

/// Every lease.
public struct LeaseLeasesResponse: ListedMessage {
    public var header = ResponseHeader()
    public var leases: [LeaseStatus] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), leases: [LeaseStatus] = []) {
        self.header = header
        self.leases = leases
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "leases", &self.leases)
    }
}
