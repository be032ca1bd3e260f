/// Makes a lease.
package struct LeaseGrantRequest: ListedMessage {
    /// Seconds.
    package var ttl: Int64 = 0
    /// 0 to be given one.
    package var id: Int64 = 0

    package init() {}

    package init(ttl: Int64 = 0, id: Int64 = 0) {
        self.ttl = ttl
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "TTL", &self.ttl)
        try fields.int64(2, "ID", &self.id)
    }
}

/// Answers a grant.
package struct LeaseGrantResponse: ListedMessage {
    package var header = ResponseHeader()
    package var id: Int64 = 0
    /// Seconds, as granted.
    package var ttl: Int64 = 0
    package var error: String = ""

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0, error: String = "") {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.error = error
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
        try fields.string(4, "error", &self.error)
    }
}

/// Ends a lease and deletes its keys.
package struct LeaseRevokeRequest: ListedMessage {
    package var id: Int64 = 0

    package init() {}

    package init(id: Int64 = 0) {
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }
}

/// What a lease has left.
package struct LeaseCheckpoint: ListedMessage {
    package var id: Int64 = 0
    /// Seconds.
    package var remainingTTL: Int64 = 0

    package init() {}

    package init(id: Int64 = 0, remainingTTL: Int64 = 0) {
        self.id = id
        self.remainingTTL = remainingTTL
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.int64(2, "remaining_TTL", &self.remainingTTL)
    }
}

/// Writes down what leases have left, so that a restart does not renew them.
package struct LeaseCheckpointRequest: ListedMessage {
    package var checkpoints: [LeaseCheckpoint] = []

    package init() {}

    package init(checkpoints: [LeaseCheckpoint] = []) {
        self.checkpoints = checkpoints
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "checkpoints", &self.checkpoints)
    }
}

/// Renews a lease.
package struct LeaseKeepAliveRequest: ListedMessage {
    package var id: Int64 = 0

    package init() {}

    package init(id: Int64 = 0) {
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.id = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.id)
    }
}

/// Answers a keep-alive.
package struct LeaseKeepAliveResponse: ListedMessage {
    package var header = ResponseHeader()
    package var id: Int64 = 0
    /// Seconds; 0 when the lease is gone.
    package var ttl: Int64 = 0

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0) {
        self.header = header
        self.id = id
        self.ttl = ttl
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.id = try reader.int64()
        case 3: self.ttl = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.int64(2, self.id)
        writer.int64(3, self.ttl)
    }
}

/// Asks what a lease has left.
package struct LeaseTimeToLiveRequest: ListedMessage {
    package var id: Int64 = 0
    /// Whether to list its keys.
    package var keys: Bool = false

    package init() {}

    package init(id: Int64 = 0, keys: Bool = false) {
        self.id = id
        self.keys = keys
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.bool(2, "keys", &self.keys)
    }
}

/// What a lease has left.
package struct LeaseTimeToLiveResponse: ListedMessage {
    package var header = ResponseHeader()
    package var id: Int64 = 0
    /// Seconds left; -1 when the lease is gone.
    package var ttl: Int64 = 0
    package var grantedTTL: Int64 = 0
    package var keys: [[UInt8]] = []

    package init() {}

    package init(
        header: ResponseHeader = ResponseHeader(), id: Int64 = 0, ttl: Int64 = 0, grantedTTL: Int64 = 0, keys: [[UInt8]] = []
    ) {
        self.header = header
        self.id = id
        self.ttl = ttl
        self.grantedTTL = grantedTTL
        self.keys = keys
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "ID", &self.id)
        try fields.int64(3, "TTL", &self.ttl)
        try fields.int64(4, "grantedTTL", &self.grantedTTL)
        try fields.bytes(5, "keys", &self.keys)
    }
}

/// One lease of a list.
package struct LeaseStatus: ListedMessage {
    package var id: Int64 = 0

    package init() {}

    package init(id: Int64 = 0) {
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
    }
}

/// Every lease.
package struct LeaseLeasesResponse: ListedMessage {
    package var header = ResponseHeader()
    package var leases: [LeaseStatus] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), leases: [LeaseStatus] = []) {
        self.header = header
        self.leases = leases
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "leases", &self.leases)
    }
}
