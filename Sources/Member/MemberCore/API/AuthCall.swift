package import EtcdWire

/// A call of etcd's Auth service.
package enum AuthCall: Sendable {
    case authenticate(AuthenticateRequest)
    case enable
    case disable
    case status
    /// With the password's hash and no password: whoever takes the call hashes it first. So with ``userChangePassword(_:)``.
    case userAdd(AuthUserAddRequest)
    case userGet(AuthUserGetRequest)
    case userList
    case userDelete(AuthUserDeleteRequest)
    case userChangePassword(AuthUserChangePasswordRequest)
    case userGrantRole(AuthUserGrantRoleRequest)
    case userRevokeRole(AuthUserRevokeRoleRequest)
    case roleAdd(AuthRoleAddRequest)
    case roleGet(AuthRoleGetRequest)
    case roleList
    case roleDelete(AuthRoleDeleteRequest)
    case roleGrantPermission(AuthRoleGrantPermissionRequest)
    case roleRevokePermission(AuthRoleRevokePermissionRequest)

    /// The methods by their path.
    static let methods: [String: @Sendable (ArraySlice<UInt8>) throws(WireError) -> ClientRequest] = [
        "/etcdserverpb.Auth/Authenticate": Self.decoded(AuthenticateRequest.self) { .authenticate($0) },
        "/etcdserverpb.Auth/AuthEnable": Self.decoded(AuthEnableRequest.self) { _ in .enable },
        "/etcdserverpb.Auth/AuthDisable": Self.decoded(AuthDisableRequest.self) { _ in .disable },
        "/etcdserverpb.Auth/AuthStatus": Self.decoded(AuthStatusRequest.self) { _ in .status },
        "/etcdserverpb.Auth/UserAdd": Self.decoded(AuthUserAddRequest.self) { .userAdd($0) },
        "/etcdserverpb.Auth/UserGet": Self.decoded(AuthUserGetRequest.self) { .userGet($0) },
        "/etcdserverpb.Auth/UserList": Self.decoded(AuthUserListRequest.self) { _ in .userList },
        "/etcdserverpb.Auth/UserDelete": Self.decoded(AuthUserDeleteRequest.self) { .userDelete($0) },
        "/etcdserverpb.Auth/UserChangePassword": Self.decoded(AuthUserChangePasswordRequest.self) { .userChangePassword($0) },
        "/etcdserverpb.Auth/UserGrantRole": Self.decoded(AuthUserGrantRoleRequest.self) { .userGrantRole($0) },
        "/etcdserverpb.Auth/UserRevokeRole": Self.decoded(AuthUserRevokeRoleRequest.self) { .userRevokeRole($0) },
        "/etcdserverpb.Auth/RoleAdd": Self.decoded(AuthRoleAddRequest.self) { .roleAdd($0) },
        "/etcdserverpb.Auth/RoleGet": Self.decoded(AuthRoleGetRequest.self) { .roleGet($0) },
        "/etcdserverpb.Auth/RoleList": Self.decoded(AuthRoleListRequest.self) { _ in .roleList },
        "/etcdserverpb.Auth/RoleDelete": Self.decoded(AuthRoleDeleteRequest.self) { .roleDelete($0) },
        "/etcdserverpb.Auth/RoleGrantPermission": Self.decoded(AuthRoleGrantPermissionRequest.self) {
            .roleGrantPermission($0)
        },
        "/etcdserverpb.Auth/RoleRevokePermission": Self.decoded(AuthRoleRevokePermissionRequest.self) {
            .roleRevokePermission($0)
        },
    ]

    private static func decoded<Request: WireMessage>(
        _ type: Request.Type, _ call: @escaping @Sendable (Request) -> AuthCall
    ) -> @Sendable (ArraySlice<UInt8>) throws(WireError) -> ClientRequest {
        { (bytes) throws(WireError) in .auth(call(try Request(decoding: bytes))) }
    }

    /// What is proposed for it; nil for ``authenticate(_:)``, whose password is checked first.
    var operation: InternalRaftRequest.Operation? {
        switch self {
        case .authenticate: nil
        case .enable: .authEnable(AuthEnableRequest())
        case .disable: .authDisable(AuthDisableRequest())
        case .status: .authStatus(AuthStatusRequest())
        case .userAdd(let request):
            // A password never stands in the log.
            .authUserAdd(
                AuthUserAddRequest(name: request.name, options: request.options, hashedPassword: request.hashedPassword))
        case .userGet(let request): .authUserGet(request)
        case .userList: .authUserList(AuthUserListRequest())
        case .userDelete(let request): .authUserDelete(request)
        case .userChangePassword(let request):
            .authUserChangePassword(
                AuthUserChangePasswordRequest(name: request.name, hashedPassword: request.hashedPassword))
        case .userGrantRole(let request): .authUserGrantRole(request)
        case .userRevokeRole(let request): .authUserRevokeRole(request)
        case .roleAdd(let request): .authRoleAdd(request)
        case .roleGet(let request): .authRoleGet(request)
        case .roleList: .authRoleList(AuthRoleListRequest())
        case .roleDelete(let request): .authRoleDelete(request)
        case .roleGrantPermission(let request): .authRoleGrantPermission(request)
        case .roleRevokePermission(let request): .authRoleRevokePermission(request)
        }
    }
}
