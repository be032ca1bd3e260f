// membershippb, and the requests by which etcd 3.6 and later keep cluster-wide facts.

/// Where other members reach a member, and whether it votes.
public struct RaftAttributes: ListedMessage {
    public var peerURLs: [String] = []
    public var isLearner: Bool = false

    public init() {}

    public init(peerURLs: [String] = [], isLearner: Bool = false) {
        self.peerURLs = peerURLs
        self.isLearner = isLearner
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "peer_urls", &self.peerURLs)
        try fields.bool(2, "is_learner", &self.isLearner)
    }
}

/// What a member says of itself once it runs (`membershippb.Attributes`).
public struct MemberAttributes: ListedMessage {
    public var name: String = ""
    public var clientURLs: [String] = []

    public init() {}

    public init(name: String = "", clientURLs: [String] = []) {
        self.name = name
        self.clientURLs = clientURLs
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "client_urls", &self.clientURLs)
    }
}

/// A member of a cluster (`membershippb.Member`). Not the API's ``Member``.
public struct MembershipMember: ListedMessage {
    public var id: UInt64 = 0
    public var raftAttributes: RaftAttributes?
    public var memberAttributes: MemberAttributes?

    public init() {}

    public init(id: UInt64 = 0, raftAttributes: RaftAttributes? = nil, memberAttributes: MemberAttributes? = nil) {
        self.id = id
        self.raftAttributes = raftAttributes
        self.memberAttributes = memberAttributes
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.message(2, "raft_attributes", &self.raftAttributes)
        try fields.message(3, "member_attributes", &self.memberAttributes)
    }
}

/// Sets the version that all members have at least, such as `3.6.0`.
public struct ClusterVersionSetRequest: ListedMessage {
    public var ver: String = ""

    public init() {}

    public init(ver: String = "") { self.ver = ver }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "ver", &self.ver)
    }
}

/// Publishes a member's name and client URLs.
public struct ClusterMemberAttrSetRequest: ListedMessage {
    public var memberID: UInt64 = 0
    public var memberAttributes: MemberAttributes?

    public init() {}

    public init(memberID: UInt64 = 0, memberAttributes: MemberAttributes? = nil) {
        self.memberID = memberID
        self.memberAttributes = memberAttributes
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "member_ID", &self.memberID)
        try fields.message(2, "member_attributes", &self.memberAttributes)
    }
}

/// Allows a downgrade to a version, or ends it.
public struct DowngradeInfoSetRequest: ListedMessage {
    public var enabled: Bool = false
    public var ver: String = ""

    public init() {}

    public init(enabled: Bool = false, ver: String = "") {
        self.enabled = enabled
        self.ver = ver
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "enabled", &self.enabled)
        try fields.string(2, "ver", &self.ver)
    }
}

/// Says that an entry needs a version; changes nothing.
public struct DowngradeVersionTestRequest: ListedMessage {
    public var ver: String = ""

    public init() {}

    public init(ver: String = "") { self.ver = ver }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "ver", &self.ver)
    }
}

/// Gives a user a token, in every member alike.
public struct InternalAuthenticateRequest: ListedMessage {
    public var name: String = ""
    /// Empty in newer releases: the password was checked before the entry was made.
    public var password: String = ""
    public var simpleToken: String = ""

    public init() {}

    public init(name: String = "", password: String = "", simpleToken: String = "") {
        self.name = name
        self.password = password
        self.simpleToken = simpleToken
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.string(3, "simple_token", &self.simpleToken)
    }
}
