/// Asks for a token.
public struct AuthenticateRequest: ListedMessage {
    public var name: String = ""
    public var password: String = ""

    public init() {}

    public init(name: String = "", password: String = "") {
        self.name = name
        self.password = password
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
    }
}

/// Makes a user.
public struct AuthUserAddRequest: ListedMessage {
    public var name: String = ""
    /// Empty in log entries since etcd 3.5: see ``hashedPassword``.
    public var password: String = ""
    public var options: UserAddOptions?
    /// Base 64 of the password's bcrypt hash.
    public var hashedPassword: String = ""

    public init() {}

    public init(name: String = "", password: String = "", options: UserAddOptions? = nil, hashedPassword: String = "") {
        self.name = name
        self.password = password
        self.options = options
        self.hashedPassword = hashedPassword
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.message(3, "options", &self.options)
        try fields.string(4, "hashedPassword", &self.hashedPassword)
    }
}

/// Changes a user's password.
public struct AuthUserChangePasswordRequest: ListedMessage {
    public var name: String = ""
    /// Empty in log entries since etcd 3.5: see ``hashedPassword``.
    public var password: String = ""
    /// Base 64 of the password's bcrypt hash.
    public var hashedPassword: String = ""

    public init() {}

    public init(name: String = "", password: String = "", hashedPassword: String = "") {
        self.name = name
        self.password = password
        self.hashedPassword = hashedPassword
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.string(3, "hashedPassword", &self.hashedPassword)
    }
}

/// Gives a user a role.
public struct AuthUserGrantRoleRequest: ListedMessage {
    public var user: String = ""
    public var role: String = ""

    public init() {}

    public init(user: String = "", role: String = "") {
        self.user = user
        self.role = role
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "user", &self.user)
        try fields.string(2, "role", &self.role)
    }
}

/// Takes a role from a user.
public struct AuthUserRevokeRoleRequest: ListedMessage {
    public var name: String = ""
    public var role: String = ""

    public init() {}

    public init(name: String = "", role: String = "") {
        self.name = name
        self.role = role
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "role", &self.role)
    }
}

/// Gives a role a permission.
public struct AuthRoleGrantPermissionRequest: ListedMessage {
    /// The role.
    public var name: String = ""
    public var perm: Permission?

    public init() {}

    public init(name: String = "", perm: Permission? = nil) {
        self.name = name
        self.perm = perm
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.message(2, "perm", &self.perm)
    }
}

/// Takes a permission from a role.
public struct AuthRoleRevokePermissionRequest: ListedMessage {
    public var role: String = ""
    public var key: [UInt8] = []
    public var rangeEnd: [UInt8] = []

    public init() {}

    public init(role: String = "", key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.role = role
        self.key = key
        self.rangeEnd = rangeEnd
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "role", &self.role)
        try fields.bytes(2, "key", &self.key)
        try fields.bytes(3, "range_end", &self.rangeEnd)
    }
}

/// Whether requests need a user.
public struct AuthStatusResponse: ListedMessage {
    public var header = ResponseHeader()
    public var enabled: Bool = false
    /// Counts the changes of users and roles.
    public var authRevision: UInt64 = 0

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), enabled: Bool = false, authRevision: UInt64 = 0) {
        self.header = header
        self.enabled = enabled
        self.authRevision = authRevision
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.bool(2, "enabled", &self.enabled)
        try fields.uint64(3, "authRevision", &self.authRevision)
    }
}

/// A token to send with requests.
public struct AuthenticateResponse: ListedMessage {
    public var header = ResponseHeader()
    public var token: String = ""

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), token: String = "") {
        self.header = header
        self.token = token
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "token", &self.token)
    }
}

/// The roles of a user.
public struct AuthUserGetResponse: ListedMessage {
    public var header = ResponseHeader()
    public var roles: [String] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "roles", &self.roles)
    }
}

/// Every user.
public struct AuthUserListResponse: ListedMessage {
    public var header = ResponseHeader()
    public var users: [String] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), users: [String] = []) {
        self.header = header
        self.users = users
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "users", &self.users)
    }
}

/// The permissions of a role.
public struct AuthRoleGetResponse: ListedMessage {
    public var header = ResponseHeader()
    public var perm: [Permission] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), perm: [Permission] = []) {
        self.header = header
        self.perm = perm
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "perm", &self.perm)
    }
}

/// Every role.
public struct AuthRoleListResponse: ListedMessage {
    public var header = ResponseHeader()
    public var roles: [String] = []

    public init() {}

    public init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "roles", &self.roles)
    }
}
