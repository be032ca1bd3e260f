/// Asks for a token.
package struct AuthenticateRequest: ListedMessage {
    package var name: String = ""
    package var password: String = ""

    package init() {}

    package init(name: String = "", password: String = "") {
        self.name = name
        self.password = password
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
    }
}

/// Makes a user.
package struct AuthUserAddRequest: ListedMessage {
    package var name: String = ""
    /// Empty in log entries since etcd 3.5: see ``hashedPassword``.
    package var password: String = ""
    package var options: UserAddOptions?
    /// Base 64 of the password's bcrypt hash.
    package var hashedPassword: String = ""

    package init() {}

    package init(name: String = "", password: String = "", options: UserAddOptions? = nil, hashedPassword: String = "") {
        self.name = name
        self.password = password
        self.options = options
        self.hashedPassword = hashedPassword
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.message(3, "options", &self.options)
        try fields.string(4, "hashedPassword", &self.hashedPassword)
    }
}

/// Changes a user's password.
package struct AuthUserChangePasswordRequest: ListedMessage {
    package var name: String = ""
    /// Empty in log entries since etcd 3.5: see ``hashedPassword``.
    package var password: String = ""
    /// Base 64 of the password's bcrypt hash.
    package var hashedPassword: String = ""

    package init() {}

    package init(name: String = "", password: String = "", hashedPassword: String = "") {
        self.name = name
        self.password = password
        self.hashedPassword = hashedPassword
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "password", &self.password)
        try fields.string(3, "hashedPassword", &self.hashedPassword)
    }
}

/// Gives a user a role.
package struct AuthUserGrantRoleRequest: ListedMessage {
    package var user: String = ""
    package var role: String = ""

    package init() {}

    package init(user: String = "", role: String = "") {
        self.user = user
        self.role = role
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "user", &self.user)
        try fields.string(2, "role", &self.role)
    }
}

/// Takes a role from a user.
package struct AuthUserRevokeRoleRequest: ListedMessage {
    package var name: String = ""
    package var role: String = ""

    package init() {}

    package init(name: String = "", role: String = "") {
        self.name = name
        self.role = role
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.string(2, "role", &self.role)
    }
}

/// Gives a role a permission.
package struct AuthRoleGrantPermissionRequest: ListedMessage {
    /// The role.
    package var name: String = ""
    package var perm: Permission?

    package init() {}

    package init(name: String = "", perm: Permission? = nil) {
        self.name = name
        self.perm = perm
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
        try fields.message(2, "perm", &self.perm)
    }
}

/// Takes a permission from a role.
package struct AuthRoleRevokePermissionRequest: ListedMessage {
    package var role: String = ""
    package var key: [UInt8] = []
    package var rangeEnd: [UInt8] = []

    package init() {}

    package init(role: String = "", key: [UInt8] = [], rangeEnd: [UInt8] = []) {
        self.role = role
        self.key = key
        self.rangeEnd = rangeEnd
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "role", &self.role)
        try fields.bytes(2, "key", &self.key)
        try fields.bytes(3, "range_end", &self.rangeEnd)
    }
}

/// Whether requests need a user.
package struct AuthStatusResponse: ListedMessage {
    package var header = ResponseHeader()
    package var enabled: Bool = false
    /// Counts the changes of users and roles.
    package var authRevision: UInt64 = 0

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), enabled: Bool = false, authRevision: UInt64 = 0) {
        self.header = header
        self.enabled = enabled
        self.authRevision = authRevision
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.bool(2, "enabled", &self.enabled)
        try fields.uint64(3, "authRevision", &self.authRevision)
    }
}

/// A token to send with requests.
package struct AuthenticateResponse: ListedMessage {
    package var header = ResponseHeader()
    package var token: String = ""

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), token: String = "") {
        self.header = header
        self.token = token
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "token", &self.token)
    }
}

/// The roles of a user.
package struct AuthUserGetResponse: ListedMessage {
    package var header = ResponseHeader()
    package var roles: [String] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "roles", &self.roles)
    }
}

/// Every user.
package struct AuthUserListResponse: ListedMessage {
    package var header = ResponseHeader()
    package var users: [String] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), users: [String] = []) {
        self.header = header
        self.users = users
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "users", &self.users)
    }
}

/// The permissions of a role.
package struct AuthRoleGetResponse: ListedMessage {
    package var header = ResponseHeader()
    package var perm: [Permission] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), perm: [Permission] = []) {
        self.header = header
        self.perm = perm
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "perm", &self.perm)
    }
}

/// Every role.
package struct AuthRoleListResponse: ListedMessage {
    package var header = ResponseHeader()
    package var roles: [String] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), roles: [String] = []) {
        self.header = header
        self.roles = roles
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.string(2, "roles", &self.roles)
    }
}
