// v3electionpb and v3lockpb: elections and locks, which a member keeps for its clients in keys on leases.

/// Waits until the caller leads an election.
public struct CampaignRequest: ListedMessage {
    /// The election.
    public var name: [UInt8] = []
    /// The lease of the candidate: who lets it end gives the leadership up.
    public var lease: Int64 = 0
    /// What the leader proclaims.
    public var value: [UInt8] = []

    public init() {}

    public init(name: [UInt8] = [], lease: Int64 = 0, value: [UInt8] = []) {
        self.name = name
        self.lease = lease
        self.value = value
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.int64(2, "lease", &self.lease)
        try fields.bytes(3, "value", &self.value)
    }
}

/// The caller leads.
public struct CampaignResponse: ListedMessage {
    public var header = ResponseHeader()
    /// What the leader proves its leadership by.
    public var leader: LeaderKey?

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), leader: LeaderKey? = nil) {
        self.header = header
        self.leader = leader
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "leader", &self.leader)
    }
}

/// The key that a leader holds.
public struct LeaderKey: ListedMessage {
    /// The election.
    public var name: [UInt8] = []
    public var key: [UInt8] = []
    /// The revision that created the key.
    public var rev: Int64 = 0
    public var lease: Int64 = 0

    public init() {}

    public init(name: [UInt8] = [], key: [UInt8] = [], rev: Int64 = 0, lease: Int64 = 0) {
        self.name = name
        self.key = key
        self.rev = rev
        self.lease = lease
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.bytes(2, "key", &self.key)
        try fields.int64(3, "rev", &self.rev)
        try fields.int64(4, "lease", &self.lease)
    }
}

/// Changes what the leader proclaims.
public struct ProclaimRequest: ListedMessage {
    public var leader: LeaderKey?
    public var value: [UInt8] = []

    public init() {}

    public init(leader: LeaderKey? = nil, value: [UInt8] = []) {
        self.leader = leader
        self.value = value
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "leader", &self.leader)
        try fields.bytes(2, "value", &self.value)
    }
}

/// Asks who leads an election, once or for as long as the stream lasts.
public struct LeaderRequest: ListedMessage {
    /// The election.
    public var name: [UInt8] = []

    public init() {}

    public init(name: [UInt8] = []) {
        self.name = name
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
    }
}

/// The leader's key and what it proclaims.
public struct LeaderResponse: ListedMessage {
    public var header = ResponseHeader()
    public var kv: KeyValue?

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), kv: KeyValue? = nil) {
        self.header = header
        self.kv = kv
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "kv", &self.kv)
    }
}

/// Gives the leadership up.
public struct ResignRequest: ListedMessage {
    public var leader: LeaderKey?

    public init() {}

    public init(leader: LeaderKey? = nil) {
        self.leader = leader
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "leader", &self.leader)
    }
}

/// Waits until the caller has a lock.
public struct LockRequest: ListedMessage {
    /// The lock.
    public var name: [UInt8] = []
    /// The lease of the owner: who lets it end gives the lock up.
    public var lease: Int64 = 0

    public init() {}

    public init(name: [UInt8] = [], lease: Int64 = 0) {
        self.name = name
        self.lease = lease
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.int64(2, "lease", &self.lease)
    }
}

/// The caller has the lock.
public struct LockResponse: ListedMessage {
    public var header = ResponseHeader()
    /// The key that is there for as long as the caller has the lock.
    public var key: [UInt8] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), key: [UInt8] = []) {
        self.header = header
        self.key = key
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.bytes(2, "key", &self.key)
    }
}

/// Gives a lock up.
public struct UnlockRequest: ListedMessage {
    /// The key that the lock's response named.
    public var key: [UInt8] = []

    public init() {}

    public init(key: [UInt8] = []) {
        self.key = key
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
    }
}

public typealias ProclaimResponse = HeaderResponse
public typealias ResignResponse = HeaderResponse
public typealias UnlockResponse = HeaderResponse
