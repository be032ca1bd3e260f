/// A member of a cluster.
public struct Member: ListedMessage {
    public var id: UInt64 = 0
    /// Empty until the member has started.
    public var name: String = ""
    public var peerURLs: [String] = []
    public var clientURLs: [String] = []
    public var isLearner: Bool = false

    public init() {}

    public init(
        id: UInt64 = 0, name: String = "", peerURLs: [String] = [], clientURLs: [String] = [], isLearner: Bool = false
    ) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.string(2, "name", &self.name)
        try fields.string(3, "peerURLs", &self.peerURLs)
        try fields.string(4, "clientURLs", &self.clientURLs)
        try fields.bool(5, "isLearner", &self.isLearner)
    }
}

/// Adds a member.
public struct MemberAddRequest: ListedMessage {
    public var peerURLs: [String] = []
    public var isLearner: Bool = false

    public init() {}

    public init(peerURLs: [String] = [], isLearner: Bool = false) {
        self.peerURLs = peerURLs
        self.isLearner = isLearner
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "peerURLs", &self.peerURLs)
        try fields.bool(2, "isLearner", &self.isLearner)
    }
}

/// Answers an addition.
public struct MemberAddResponse: ListedMessage {
    public var header = ResponseHeader()
    public var member: Member? = nil
    public var members: [Member] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), member: Member? = nil, members: [Member] = []) {
        self.header = header
        self.member = member
        self.members = members
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "member", &self.member)
        try fields.message(3, "members", &self.members)
    }
}

/// Removes a member.
public struct MemberRemoveRequest: ListedMessage {
    public var id: UInt64 = 0

    public init() {}

    public init(id: UInt64 = 0) {
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
    }
}

/// Changes a member's peer URLs.
public struct MemberUpdateRequest: ListedMessage {
    public var id: UInt64 = 0
    public var peerURLs: [String] = []

    public init() {}

    public init(id: UInt64 = 0, peerURLs: [String] = []) {
        self.id = id
        self.peerURLs = peerURLs
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.string(2, "peerURLs", &self.peerURLs)
    }
}

/// Asks for every member.
public struct MemberListRequest: ListedMessage {
    /// Whether the answer must be the cluster's, not what this member last heard.
    public var linearizable: Bool = false

    public init() {}

    public init(linearizable: Bool = false) {
        self.linearizable = linearizable
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "linearizable", &self.linearizable)
    }
}

/// Makes a learner a voter.
public struct MemberPromoteRequest: ListedMessage {
    public var id: UInt64 = 0

    public init() {}

    public init(id: UInt64 = 0) {
        self.id = id
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
    }
}
