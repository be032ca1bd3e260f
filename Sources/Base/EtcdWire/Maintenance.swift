/// What can be wrong with a member.
package enum AlarmType: Int32, NamedValue {
    case none = 0
    case noSpace, corrupt

    package static var fullName: String { "etcdserverpb.AlarmType" }
    package static var names: [String] { ["NONE", "NOSPACE", "CORRUPT"] }
}

/// Lists, raises or disarms alarms.
package struct AlarmRequest: ListedMessage {
    package var action: AlarmAction = .get
    /// 0 for every member.
    package var memberID: UInt64 = 0
    package var alarm: AlarmType = .none

    package init() {}

    package init(action: AlarmAction = .get, memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.action = action
        self.memberID = memberID
        self.alarm = alarm
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "action", &self.action)
        try fields.uint64(2, "memberID", &self.memberID)
        try fields.enumeration(3, "alarm", &self.alarm)
    }

    /// What to do.
    package enum AlarmAction: Int32, NamedValue {
        case get = 0
        case activate, deactivate

        package static var fullName: String { "etcdserverpb.AlarmRequest.AlarmAction" }
        package static var names: [String] { ["GET", "ACTIVATE", "DEACTIVATE"] }
    }
}

/// An alarm of a member.
package struct AlarmMember: ListedMessage {
    package var memberID: UInt64 = 0
    package var alarm: AlarmType = .none

    package init() {}

    package init(memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.memberID = memberID
        self.alarm = alarm
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "memberID", &self.memberID)
        try fields.enumeration(2, "alarm", &self.alarm)
    }
}

/// The alarms asked for.
package struct AlarmResponse: ListedMessage {
    package var header = ResponseHeader()
    package var alarms: [AlarmMember] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), alarms: [AlarmMember] = []) {
        self.header = header
        self.alarms = alarms
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "alarms", &self.alarms)
    }
}

/// How a member is.
package struct StatusResponse: ListedMessage {
    package var header = ResponseHeader()
    package var version: String = ""
    /// Bytes of the database file.
    package var dbSize: Int64 = 0
    /// 0 when there is none.
    package var leader: UInt64 = 0
    package var raftIndex: UInt64 = 0
    package var raftTerm: UInt64 = 0
    package var raftAppliedIndex: UInt64 = 0
    package var errors: [String] = []
    /// Bytes of the database file that hold data.
    package var dbSizeInUse: Int64 = 0
    package var isLearner: Bool = false
    package var storageVersion: String = ""
    package var dbSizeQuota: Int64 = 0
    package var downgradeInfo: DowngradeInfo? = nil

    package init() {}

    package init(
        header: ResponseHeader = ResponseHeader(), version: String = "", dbSize: Int64 = 0, leader: UInt64 = 0,
        raftIndex: UInt64 = 0, raftTerm: UInt64 = 0, raftAppliedIndex: UInt64 = 0, errors: [String] = [],
        dbSizeInUse: Int64 = 0, isLearner: Bool = false, storageVersion: String = "", dbSizeQuota: Int64 = 0,
        downgradeInfo: DowngradeInfo? = nil
    ) {
        self.header = header
        self.version = version
        self.dbSize = dbSize
        self.leader = leader
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
        self.raftAppliedIndex = raftAppliedIndex
        self.errors = errors
        self.dbSizeInUse = dbSizeInUse
        self.isLearner = isLearner
        self.storageVersion = storageVersion
        self.dbSizeQuota = dbSizeQuota
        self.downgradeInfo = downgradeInfo
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "version", &self.version)
        try fields.int64(3, "dbSize", &self.dbSize)
        try fields.uint64(4, "leader", &self.leader)
        try fields.uint64(5, "raftIndex", &self.raftIndex)
        try fields.uint64(6, "raftTerm", &self.raftTerm)
        try fields.uint64(7, "raftAppliedIndex", &self.raftAppliedIndex)
        try fields.string(8, "errors", &self.errors)
        try fields.int64(9, "dbSizeInUse", &self.dbSizeInUse)
        try fields.bool(10, "isLearner", &self.isLearner)
        try fields.string(11, "storageVersion", &self.storageVersion)
        try fields.int64(12, "dbSizeQuota", &self.dbSizeQuota)
        try fields.message(13, "downgradeInfo", &self.downgradeInfo)
    }
}

/// The downgrade under way.
package struct DowngradeInfo: ListedMessage {
    package var enabled: Bool = false
    package var targetVersion: String = ""

    package init() {}

    package init(enabled: Bool = false, targetVersion: String = "") {
        self.enabled = enabled
        self.targetVersion = targetVersion
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "enabled", &self.enabled)
        try fields.string(2, "targetVersion", &self.targetVersion)
    }
}

/// Checks, starts or ends a downgrade.
package struct DowngradeRequest: ListedMessage {
    package var action: DowngradeAction = .validate
    package var version: String = ""

    package init() {}

    package init(action: DowngradeAction = .validate, version: String = "") {
        self.action = action
        self.version = version
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "action", &self.action)
        try fields.string(2, "version", &self.version)
    }

    /// What to do.
    package enum DowngradeAction: Int32, NamedValue {
        case validate = 0
        case enable, cancel

        package static var fullName: String { "etcdserverpb.DowngradeRequest.DowngradeAction" }
        package static var names: [String] { ["VALIDATE", "ENABLE", "CANCEL"] }
    }
}

/// Answers a downgrade.
package struct DowngradeResponse: ListedMessage {
    package var header = ResponseHeader()
    package var version: String = ""

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), version: String = "") {
        self.header = header
        self.version = version
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "version", &self.version)
    }
}
