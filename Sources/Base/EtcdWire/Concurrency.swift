// v3electionpb and v3lockpb: elections and locks, which a member keeps for its clients in keys on leases.

/// Waits until the caller leads an election.
package struct CampaignRequest: ListedMessage {
    /// The election.
    package var name: [UInt8] = []
    /// The lease of the candidate: who lets it end gives the leadership up.
    package var lease: Int64 = 0
    /// What the leader proclaims.
    package var value: [UInt8] = []

    package init() {}

    package init(name: [UInt8] = [], lease: Int64 = 0, value: [UInt8] = []) {
        self.name = name
        self.lease = lease
        self.value = value
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.int64(2, "lease", &self.lease)
        try fields.bytes(3, "value", &self.value)
    }
}

/// The caller leads.
package struct CampaignResponse: ListedMessage {
    package var header = ResponseHeader()
    /// What the leader proves its leadership by.
    package var leader: LeaderKey?

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), leader: LeaderKey? = nil) {
        self.header = header
        self.leader = leader
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "leader", &self.leader)
    }
}

/// The key that a leader holds.
package struct LeaderKey: ListedMessage {
    /// The election.
    package var name: [UInt8] = []
    package var key: [UInt8] = []
    /// The revision that created the key.
    package var rev: Int64 = 0
    package var lease: Int64 = 0

    package init() {}

    package init(name: [UInt8] = [], key: [UInt8] = [], rev: Int64 = 0, lease: Int64 = 0) {
        self.name = name
        self.key = key
        self.rev = rev
        self.lease = lease
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.bytes(2, "key", &self.key)
        try fields.int64(3, "rev", &self.rev)
        try fields.int64(4, "lease", &self.lease)
    }
}

/// Changes what the leader proclaims.
package struct ProclaimRequest: ListedMessage {
    package var leader: LeaderKey?
    package var value: [UInt8] = []

    package init() {}

    package init(leader: LeaderKey? = nil, value: [UInt8] = []) {
        self.leader = leader
        self.value = value
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "leader", &self.leader)
        try fields.bytes(2, "value", &self.value)
    }
}

/// Asks who leads an election, once or for as long as the stream lasts.
package struct LeaderRequest: ListedMessage {
    /// The election.
    package var name: [UInt8] = []

    package init() {}

    package init(name: [UInt8] = []) {
        self.name = name
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
    }
}

/// The leader's key and what it proclaims.
package struct LeaderResponse: ListedMessage {
    package var header = ResponseHeader()
    package var kv: KeyValue?

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), kv: KeyValue? = nil) {
        self.header = header
        self.kv = kv
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "kv", &self.kv)
    }
}

/// Gives the leadership up.
package struct ResignRequest: ListedMessage {
    package var leader: LeaderKey?

    package init() {}

    package init(leader: LeaderKey? = nil) {
        self.leader = leader
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "leader", &self.leader)
    }
}

/// Waits until the caller has a lock.
package struct LockRequest: ListedMessage {
    /// The lock.
    package var name: [UInt8] = []
    /// The lease of the owner: who lets it end gives the lock up.
    package var lease: Int64 = 0

    package init() {}

    package init(name: [UInt8] = [], lease: Int64 = 0) {
        self.name = name
        self.lease = lease
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.int64(2, "lease", &self.lease)
    }
}

/// The caller has the lock.
package struct LockResponse: ListedMessage {
    package var header = ResponseHeader()
    /// The key that is there for as long as the caller has the lock.
    package var key: [UInt8] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), key: [UInt8] = []) {
        self.header = header
        self.key = key
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.bytes(2, "key", &self.key)
    }
}

/// Gives a lock up.
package struct UnlockRequest: ListedMessage {
    /// The key that the lock's response named.
    package var key: [UInt8] = []

    package init() {}

    package init(key: [UInt8] = []) {
        self.key = key
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
    }
}

package typealias ProclaimResponse = HeaderResponse
package typealias ResignResponse = HeaderResponse
package typealias UnlockResponse = HeaderResponse
