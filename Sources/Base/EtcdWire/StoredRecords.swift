// authpb and leasepb: what etcd keeps of users, roles and leases in its backend.

/// A user: the row of the bucket `authUsers`.
public struct User: ListedMessage {
    public var name: [UInt8] = []
    /// A bcrypt hash; empty for a user without a password.
    public var password: [UInt8] = []
    public var roles: [String] = []
    public var options: UserAddOptions?

    public init() {}

    public init(name: [UInt8] = [], password: [UInt8] = [], roles: [String] = [], options: UserAddOptions? = nil) {
        self.name = name
        self.password = password
        self.roles = roles
        self.options = options
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.bytes(2, "password", &self.password)
        try fields.string(3, "roles", &self.roles)
        try fields.message(4, "options", &self.options)
    }
}

/// How a user is made.
public struct UserAddOptions: ListedMessage {
    /// Whether the user proves who it is by a certificate alone.
    public var noPassword: Bool = false

    public init() {}

    public init(noPassword: Bool = false) { self.noPassword = noPassword }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "no_password", &self.noPassword)
    }
}

/// What may be done with the keys of `[key, rangeEnd)`; see ``RangeRequest`` for the bounds.
public struct Permission: ListedMessage {
    public var permType: PermissionType = .read
    public var key: [UInt8] = []
    public var rangeEnd: [UInt8] = []

    public init() {}

    public init(permType: PermissionType = .read, key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.permType = permType
        self.key = key
        self.rangeEnd = rangeEnd
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "permType", &self.permType)
        try fields.bytes(2, "key", &self.key)
        try fields.bytes(3, "range_end", &self.rangeEnd)
    }

    /// What may be done.
    public enum PermissionType: Int32, NamedValue {
        case read = 0
        case write, readWrite

        public static var fullName: String { "authpb.Permission.Type" }
        public static var names: [String] { ["READ", "WRITE", "READWRITE"] }
    }
}

/// A role: the row of the bucket `authRoles`.
public struct Role: ListedMessage {
    public var name: [UInt8] = []
    /// Sorted by key.
    public var keyPermission: [Permission] = []

    public init() {}

    public init(name: [UInt8] = [], keyPermission: [Permission] = []) {
        self.name = name
        self.keyPermission = keyPermission
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.message(2, "keyPermission", &self.keyPermission)
    }
}

/// A lease: the row of the bucket `lease` (`leasepb.Lease`).
public struct LeaseRecord: ListedMessage {
    public var id: Int64 = 0
    /// Seconds, as granted.
    public var ttl: Int64 = 0
    /// Seconds left at the last checkpoint; 0 where there was none.
    public var remainingTTL: Int64 = 0

    public init() {}

    public init(id: Int64 = 0, ttl: Int64 = 0, remainingTTL: Int64 = 0) {
        self.id = id
        self.ttl = ttl
        self.remainingTTL = remainingTTL
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.int64(2, "TTL", &self.ttl)
        try fields.int64(3, "RemainingTTL", &self.remainingTTL)
    }

    public mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.id = try reader.int64()
        case 2: self.ttl = try reader.int64()
        case 3: self.remainingTTL = try reader.int64()
        default: try reader.skip()
        }
    }

    public func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.id)
        writer.int64(2, self.ttl)
        writer.int64(3, self.remainingTTL)
    }
}
