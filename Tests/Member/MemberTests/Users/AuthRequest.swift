import Platform

@testable import EtcdWire
@testable import Network

/// A call of etcd's Auth service that changes or tells users, roles and permissions.
enum AuthRequest: Sendable {
    case enable, disable, status, userList, roleList
    case userAdd(AuthUserAddRequest)
    case userGet(String)
    case userDelete(String)
    case userChangePassword(AuthUserChangePasswordRequest)
    case userGrantRole(AuthUserGrantRoleRequest)
    case userRevokeRole(AuthUserRevokeRoleRequest)
    case roleAdd(String)
    case roleGet(String)
    case roleDelete(String)
    case roleGrantPermission(AuthRoleGrantPermissionRequest)
    case roleRevokePermission(AuthRoleRevokePermissionRequest)
}

extension RemoteMember {
    func ask(_ request: AuthRequest, _ names: MemberNames) async -> Answer {
        do throws(EtcdError) {
            return try await self.answer(request, names)
        } catch {
            return .failure(error.code, error.message)
        }
    }

    private func answer(_ request: AuthRequest, _ names: MemberNames) async throws(EtcdError) -> Answer {
        switch request {
        case .enable: return try await self.change("AuthEnable", AuthEnableRequest(), names)
        case .disable: return try await self.change("AuthDisable", AuthDisableRequest(), names)
        case .userAdd(let request): return try await self.change("UserAdd", request, names)
        case .userDelete(let name): return try await self.change("UserDelete", AuthUserDeleteRequest(name: name), names)
        case .userChangePassword(let request): return try await self.change("UserChangePassword", request, names)
        case .userGrantRole(let request): return try await self.change("UserGrantRole", request, names)
        case .userRevokeRole(let request): return try await self.change("UserRevokeRole", request, names)
        case .roleAdd(let name): return try await self.change("RoleAdd", AuthRoleAddRequest(name: name), names)
        case .roleDelete(let name): return try await self.change("RoleDelete", AuthRoleDeleteRequest(role: name), names)
        case .roleGrantPermission(let request): return try await self.change("RoleGrantPermission", request, names)
        case .roleRevokePermission(let request): return try await self.change("RoleRevokePermission", request, names)
        case .status:
            let response: AuthStatusResponse = try await self.call(Self.auth("AuthStatus"), AuthStatusRequest())
            return Answer(response, names, \.header)
        case .userList:
            let response: AuthUserListResponse = try await self.call(Self.auth("UserList"), AuthUserListRequest())
            return Answer(response, names, \.header)
        case .roleList:
            let response: AuthRoleListResponse = try await self.call(Self.auth("RoleList"), AuthRoleListRequest())
            return Answer(response, names, \.header)
        case .userGet(let name):
            let response: AuthUserGetResponse = try await self.call(Self.auth("UserGet"), AuthUserGetRequest(name: name))
            return Answer(response, names, \.header)
        case .roleGet(let name):
            let response: AuthRoleGetResponse = try await self.call(Self.auth("RoleGet"), AuthRoleGetRequest(role: name))
            return Answer(response, names, \.header)
        }
    }

    private func change<Request: WireMessage>(
        _ name: String, _ request: Request, _ names: MemberNames
    ) async throws(EtcdError) -> Answer {
        let response: HeaderResponse = try await self.call(Self.auth(name), request)
        return Answer(response, names, \.header)
    }

    private static func auth<Request: WireMessage, Response: WireMessage>(_ name: String) -> Method<Request, Response> {
        Method("Auth", name, .write)
    }
}

/// Draws changes of users, roles and permissions: a few names, so that they meet.
struct AuthRequests {
    var random: SeededRandom

    static let users = ["one", "two", "three", "four"]
    static let roles = ["reads", "writes", "both"]
    static let passwords = ["first", "second"]

    init(seed: UInt64) { self.random = SeededRandom(seed: seed) }

    /// - Parameter isOn: Whether users count. While they do not, root and its role stay, so that they can count again.
    mutating func draw(isOn: Bool) -> AuthRequest {
        switch self.roll(100) {
        case 0..<12:
            let options = self.pick([nil, nil, UserAddOptions(), UserAddOptions(noPassword: true)])
            return .userAdd(.init(name: self.pick(Self.users + [""]), password: self.pick(Self.passwords), options: options))
        case 12..<16: return .userDelete(self.pick(isOn ? Self.users + ["root"] : Self.users))
        case 16..<22:
            return .userChangePassword(.init(name: self.pick(Self.users), password: self.pick(Self.passwords)))
        case 22..<42: return .userGrantRole(.init(user: self.pick(Self.users), role: self.role()))
        case 42..<47:
            let request = AuthUserRevokeRoleRequest(name: self.pick(Self.users), role: self.role())
            return .userRevokeRole(isOn && self.roll(5) == 0 ? .init(name: "root", role: "root") : request)
        case 47..<52: return .roleAdd(self.pick(Self.roles + [""]))
        case 52..<55: return .roleDelete(self.pick(isOn ? Self.roles + ["root"] : Self.roles))
        case 55..<77:
            let (key, rangeEnd) = self.bounds()
            let permission = Permission(
                permType: self.pick(Permission.PermissionType.allCases), key: key, rangeEnd: rangeEnd)
            return .roleGrantPermission(.init(name: self.pick(Self.roles), perm: permission))
        case 77..<84:
            let (key, rangeEnd) = self.bounds()
            return .roleRevokePermission(.init(role: self.pick(Self.roles), key: key, rangeEnd: rangeEnd))
        case 84..<89: return .userGet(self.pick(Self.users + ["root"]))
        case 89..<94: return .roleGet(self.role())
        case 94: return .userList
        case 95: return .roleList
        case 96, 97: return .status
        case 98: return .enable
        default: return .disable
        }
    }

    /// Few, so that what is revoked was often granted. The last is empty.
    private mutating func bounds() -> (key: [UInt8], rangeEnd: [UInt8]) {
        let bounds = [("a", ""), ("a", "b"), ("b", ""), ("/registry/", "/registry0"), ("/registry/pods/one", ""), ("b", "a")]
            .map { (Array($0.utf8), Array($1.utf8)) }
        return self.pick(bounds + [([0], [0]), (Array("b".utf8), [0])])
    }

    private mutating func role() -> String { self.roll(25) == 0 ? "root" : self.pick(Self.roles) }
    mutating func roll(_ count: Int) -> Int { Int.random(in: 0..<count, using: &self.random) }
    mutating func pick<Value>(_ values: [Value]) -> Value { values[self.roll(values.count)] }
}
