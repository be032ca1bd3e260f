// membershippb, and the requests by which etcd 3.6 and later keep cluster-wide facts.

/// Where other members reach a member, and whether it votes.
struct RaftAttributes: ListedMessage {
    var peerURLs: [String] = []
    var isLearner: Bool = false

    init() {}

    init(peerURLs: [String] = [], isLearner: Bool = false) {
        self.peerURLs = peerURLs
        self.isLearner = isLearner
    }

    mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "peer_urls", &self.peerURLs)
        try fields.bool(2, "is_learner", &self.isLearner)
    }
}

/// What a member says of itself once it runs (`membershippb.Attributes`).
package struct MemberAttributes: ListedMessage {
    package var name: String = ""
    package var clientURLs: [String] = []

    package init() {}

    package init(name: String = "", clientURLs: [String] = []) {
        self.name = name
        self.clientURLs = clientURLs
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "client_urls", &self.clientURLs)
    }
}

/// A member of a cluster (`membershippb.Member`). Not the API's ``Member``.
struct MembershipMember: ListedMessage {
    var id: UInt64 = 0
    var raftAttributes: RaftAttributes?
    var memberAttributes: MemberAttributes?

    init() {}

    init(id: UInt64 = 0, raftAttributes: RaftAttributes? = nil, memberAttributes: MemberAttributes? = nil) {
        self.id = id
        self.raftAttributes = raftAttributes
        self.memberAttributes = memberAttributes
    }

    mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.message(2, "raft_attributes", &self.raftAttributes)
        try fields.message(3, "member_attributes", &self.memberAttributes)
    }
}

/// Sets the version that all members have at least, such as `3.6.0`.
package struct ClusterVersionSetRequest: ListedMessage {
    package var ver: String = ""

    package init() {}

    package init(ver: String = "") { self.ver = ver }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "ver", &self.ver)
    }
}

/// Publishes a member's name and client URLs.
package struct ClusterMemberAttrSetRequest: ListedMessage {
    package var memberID: UInt64 = 0
    package var memberAttributes: MemberAttributes?

    package init() {}

    package init(memberID: UInt64 = 0, memberAttributes: MemberAttributes? = nil) {
        self.memberID = memberID
        self.memberAttributes = memberAttributes
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "member_ID", &self.memberID)
        try fields.message(2, "member_attributes", &self.memberAttributes)
    }
}

/// Allows a downgrade to a version, or ends it.
package struct DowngradeInfoSetRequest: ListedMessage {
    package var enabled: Bool = false
    package var ver: String = ""

    package init() {}

    package init(enabled: Bool = false, ver: String = "") {
        self.enabled = enabled
        self.ver = ver
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "enabled", &self.enabled)
        try fields.string(2, "ver", &self.ver)
    }
}

/// Says that an entry needs a version; changes nothing.
package struct DowngradeVersionTestRequest: ListedMessage {
    package var ver: String = ""

    package init() {}

    package init(ver: String = "") { self.ver = ver }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "ver", &self.ver)
    }
}

/// Gives a user a token, in every member alike.
package struct InternalAuthenticateRequest: ListedMessage {
    package var name: String = ""
    /// Empty in newer releases: the password was checked before the entry was made.
    package var password: String = ""
    package var simpleToken: String = ""

    package init() {}

    package init(name: String = "", password: String = "", simpleToken: String = "") {
        self.name = name
        self.password = password
        self.simpleToken = simpleToken
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.string(3, "simple_token", &self.simpleToken)
    }
}
