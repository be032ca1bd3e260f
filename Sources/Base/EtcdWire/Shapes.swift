// Messages that differ in their names alone share one shape, and are aliases of it.

/// A message without fields.
package struct EmptyMessage: ListedMessage {
    package init() {}

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {}
}

package typealias StatusRequest = EmptyMessage
package typealias DefragmentRequest = EmptyMessage
package typealias HashRequest = EmptyMessage
package typealias SnapshotRequest = EmptyMessage
package typealias WatchProgressRequest = EmptyMessage
package typealias LeaseLeasesRequest = EmptyMessage
package typealias AuthEnableRequest = EmptyMessage
package typealias AuthDisableRequest = EmptyMessage
package typealias AuthStatusRequest = EmptyMessage
package typealias AuthUserListRequest = EmptyMessage
package typealias AuthRoleListRequest = EmptyMessage

/// A response that says no more than that it was done.
package struct HeaderResponse: ListedMessage {
    package var header = ResponseHeader()

    package init() {}

    package init(header: ResponseHeader) { self.header = header }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
    }
}

package typealias CompactionResponse = HeaderResponse
package typealias LeaseRevokeResponse = HeaderResponse
package typealias LeaseCheckpointResponse = HeaderResponse
package typealias DefragmentResponse = HeaderResponse
package typealias MoveLeaderResponse = HeaderResponse
typealias AuthEnableResponse = HeaderResponse
typealias AuthDisableResponse = HeaderResponse
typealias AuthUserAddResponse = HeaderResponse
typealias AuthUserDeleteResponse = HeaderResponse
typealias AuthUserChangePasswordResponse = HeaderResponse
typealias AuthUserGrantRoleResponse = HeaderResponse
typealias AuthUserRevokeRoleResponse = HeaderResponse
typealias AuthRoleAddResponse = HeaderResponse
typealias AuthRoleDeleteResponse = HeaderResponse
typealias AuthRoleGrantPermissionResponse = HeaderResponse
typealias AuthRoleRevokePermissionResponse = HeaderResponse

/// A response with every member, as they are after the change asked for.
package struct MembersResponse: ListedMessage {
    package var header = ResponseHeader()
    package var members: [Member] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), members: [Member] = []) {
        self.header = header
        self.members = members
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.message(2, "members", &self.members)
    }
}

package typealias MemberRemoveResponse = MembersResponse
package typealias MemberUpdateResponse = MembersResponse
package typealias MemberListResponse = MembersResponse
package typealias MemberPromoteResponse = MembersResponse

/// A request about one thing by its name.
package struct NameRequest: ListedMessage {
    package var name: String = ""

    package init() {}

    package init(name: String) { self.name = name }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "name", &self.name)
    }
}

package typealias AuthUserGetRequest = NameRequest
package typealias AuthUserDeleteRequest = NameRequest
package typealias AuthRoleAddRequest = NameRequest

/// A request about one role.
package struct RoleRequest: ListedMessage {
    package var role: String = ""

    package init() {}

    package init(role: String) { self.role = role }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.string(1, "role", &self.role)
    }
}

package typealias AuthRoleGetRequest = RoleRequest
package typealias AuthRoleDeleteRequest = RoleRequest
