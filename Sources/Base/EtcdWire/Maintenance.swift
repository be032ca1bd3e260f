/// What can be wrong with a member.
public enum AlarmType: Int32, NamedValue {
    case none = 0
    case noSpace, corrupt

    public static var fullName: String { "etcdserverpb.AlarmType" }
    public static var names: [String] { ["NONE", "NOSPACE", "CORRUPT"] }
}

/// Lists, raises or disarms alarms.
public struct AlarmRequest: ListedMessage {
    public var action: AlarmAction = .get
    /// 0 for every member.
    public var memberID: UInt64 = 0
    public var alarm: AlarmType = .none

    public init() {}

    public init(action: AlarmAction = .get, memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.action = action
        self.memberID = memberID
        self.alarm = alarm
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "action", &self.action)
        try fields.uint64(2, "memberID", &self.memberID)
        try fields.enumeration(3, "alarm", &self.alarm)
    }

    /// What to do.
    public enum AlarmAction: Int32, NamedValue {
        case get = 0
        case activate, deactivate

        public static var fullName: String { "etcdserverpb.AlarmRequest.AlarmAction" }
        public static var names: [String] { ["GET", "ACTIVATE", "DEACTIVATE"] }
    }
}

/// An alarm of a member.
public struct AlarmMember: ListedMessage {
    public var memberID: UInt64 = 0
    public var alarm: AlarmType = .none

    public init() {}

    public init(memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.memberID = memberID
        self.alarm = alarm
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.uint64(1, "memberID", &self.memberID)
        try fields.enumeration(2, "alarm", &self.alarm)
    }
}

/// The alarms asked for.
public struct AlarmResponse: ListedMessage {
    public var header = ResponseHeader()
    public var alarms: [AlarmMember] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), alarms: [AlarmMember] = []) {
        self.header = header
        self.alarms = alarms
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "alarms", &self.alarms)
    }
}

/// How a member is.
public struct StatusResponse: ListedMessage {
    public var header = ResponseHeader()
    public var version: String = ""
    /// Bytes of the database file.
    public var dbSize: Int64 = 0
    /// 0 when there is none.
    public var leader: UInt64 = 0
    public var raftIndex: UInt64 = 0
    public var raftTerm: UInt64 = 0
    public var raftAppliedIndex: UInt64 = 0
    public var errors: [String] = []
    /// Bytes of the database file that hold data.
    public var dbSizeInUse: Int64 = 0
    public var isLearner: Bool = false
    public var storageVersion: String = ""
    public var dbSizeQuota: Int64 = 0
    public var downgradeInfo: DowngradeInfo? = nil

    public init() {}

    public init(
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

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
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
public struct DowngradeInfo: ListedMessage {
    public var enabled: Bool = false
    public var targetVersion: String = ""

    public init() {}

    public init(enabled: Bool = false, targetVersion: String = "") {
        self.enabled = enabled
        self.targetVersion = targetVersion
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "enabled", &self.enabled)
        try fields.string(2, "targetVersion", &self.targetVersion)
    }
}

/// Checks, starts or ends a downgrade.
public struct DowngradeRequest: ListedMessage {
    public var action: DowngradeAction = .validate
    public var version: String = ""

    public init() {}

    public init(action: DowngradeAction = .validate, version: String = "") {
        self.action = action
        self.version = version
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "action", &self.action)
        try fields.string(2, "version", &self.version)
    }

    /// What to do.
    public enum DowngradeAction: Int32, NamedValue {
        case validate = 0
        case enable, cancel

        public static var fullName: String { "etcdserverpb.DowngradeRequest.DowngradeAction" }
        public static var names: [String] { ["VALIDATE", "ENABLE", "CANCEL"] }
    }
}

/// Answers a downgrade.
public struct DowngradeResponse: ListedMessage {
    public var header = ResponseHeader()
    public var version: String = ""

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), version: String = "") {
        self.header = header
        self.version = version
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "version", &self.version)
    }
}
