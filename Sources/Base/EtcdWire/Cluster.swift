/// A member of a cluster.
package struct Member: ListedMessage {
    package var id: UInt64 = 0
    /// Empty until the member has started.
    package var name: String = ""
    package var peerURLs: [String] = []
    package var clientURLs: [String] = []
    package var isLearner: Bool = false

    package init() {}

    package init(
        id: UInt64 = 0, name: String = "", peerURLs: [String] = [], clientURLs: [String] = [], isLearner: Bool = false
    ) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.string(2, "name", &self.name)
        try fields.string(3, "peerURLs", &self.peerURLs)
        try fields.string(4, "clientURLs", &self.clientURLs)
        try fields.bool(5, "isLearner", &self.isLearner)
    }
}

/// Adds a member.
package struct MemberAddRequest: ListedMessage {
    package var peerURLs: [String] = []
    package var isLearner: Bool = false

    package init() {}

    package init(peerURLs: [String] = [], isLearner: Bool = false) {
        self.peerURLs = peerURLs
        self.isLearner = isLearner
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "peerURLs", &self.peerURLs)
        try fields.bool(2, "isLearner", &self.isLearner)
    }
}

/// Answers an addition.
package struct MemberAddResponse: ListedMessage {
    package var header = ResponseHeader()
    package var member: Member? = nil
    package var members: [Member] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), member: Member? = nil, members: [Member] = []) {
        self.header = header
        self.member = member
        self.members = members
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "member", &self.member)
        try fields.message(3, "members", &self.members)
    }
}

/// Removes a member.
package struct MemberRemoveRequest: ListedMessage {
    package var id: UInt64 = 0

    package init() {}

    package init(id: UInt64 = 0) {
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
    }
}

/// Changes a member's peer URLs.
package struct MemberUpdateRequest: ListedMessage {
    package var id: UInt64 = 0
    package var peerURLs: [String] = []

    package init() {}

    package init(id: UInt64 = 0, peerURLs: [String] = []) {
        self.id = id
        self.peerURLs = peerURLs
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
        try fields.string(2, "peerURLs", &self.peerURLs)
    }
}

/// Asks for every member.
package struct MemberListRequest: ListedMessage {
    /// Whether the answer must be the cluster's, not what this member last heard.
    package var linearizable: Bool = false

    package init() {}

    package init(linearizable: Bool = false) {
        self.linearizable = linearizable
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "linearizable", &self.linearizable)
    }
}

/// Makes a learner a voter.
package struct MemberPromoteRequest: ListedMessage {
    package var id: UInt64 = 0

    package init() {}

    package init(id: UInt64 = 0) {
        self.id = id
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "ID", &self.id)
    }
}
