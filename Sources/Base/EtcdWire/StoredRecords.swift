// authpb and leasepb: what etcd keeps of users, roles and leases in its backend.

/// A user: the row of the bucket `authUsers`.
package struct User: ListedMessage {
    package var name: [UInt8] = []
    /// A bcrypt hash; empty for a user without a password.
    package var password: [UInt8] = []
    package var roles: [String] = []
    package var options: UserAddOptions?

    package init() {}

    package init(name: [UInt8] = [], password: [UInt8] = [], roles: [String] = [], options: UserAddOptions? = nil) {
        self.name = name
        self.password = password
        self.roles = roles
        self.options = options
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.bytes(2, "password", &self.password)
        try fields.string(3, "roles", &self.roles)
        try fields.message(4, "options", &self.options)
    }
}

/// How a user is made.
package struct UserAddOptions: ListedMessage {
    /// Whether the user proves who it is by a certificate alone.
    package var noPassword: Bool = false

    package init() {}

    package init(noPassword: Bool = false) { self.noPassword = noPassword }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bool(1, "no_password", &self.noPassword)
    }
}

/// What may be done with the keys of `[key, rangeEnd)`; see ``RangeRequest`` for the bounds.
package struct Permission: ListedMessage {
    package var permType: PermissionType = .read
    package var key: [UInt8] = []
    package var rangeEnd: [UInt8] = []

    package init() {}

    package init(permType: PermissionType = .read, key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.permType = permType
        self.key = key
        self.rangeEnd = rangeEnd
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "permType", &self.permType)
        try fields.bytes(2, "key", &self.key)
        try fields.bytes(3, "range_end", &self.rangeEnd)
    }

    /// What may be done.
    package enum PermissionType: Int32, NamedValue {
        case read = 0
        case write, readWrite

        package static var fullName: String { "authpb.Permission.Type" }
        package static var names: [String] { ["READ", "WRITE", "READWRITE"] }
    }
}

/// A role: the row of the bucket `authRoles`.
package struct Role: ListedMessage {
    package var name: [UInt8] = []
    /// Sorted by key.
    package var keyPermission: [Permission] = []

    package init() {}

    package init(name: [UInt8] = [], keyPermission: [Permission] = []) {
        self.name = name
        self.keyPermission = keyPermission
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "name", &self.name)
        try fields.message(2, "keyPermission", &self.keyPermission)
    }
}

/// A lease: the row of the bucket `lease` (`leasepb.Lease`).
package struct LeaseRecord: ListedMessage {
    package var id: Int64 = 0
    /// Seconds, as granted.
    package var ttl: Int64 = 0
    /// Seconds left at the last checkpoint; 0 where there was none.
    package var remainingTTL: Int64 = 0

    package init() {}

    package init(id: Int64 = 0, ttl: Int64 = 0, remainingTTL: Int64 = 0) {
        self.id = id
        self.ttl = ttl
        self.remainingTTL = remainingTTL
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "ID", &self.id)
        try fields.int64(2, "TTL", &self.ttl)
        try fields.int64(3, "RemainingTTL", &self.remainingTTL)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.id = try reader.int64()
        case 2: self.ttl = try reader.int64()
        case 3: self.remainingTTL = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.id)
        writer.int64(2, self.ttl)
        writer.int64(3, self.remainingTTL)
    }
}
