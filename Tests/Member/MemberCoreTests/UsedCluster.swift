import EtcdWire
import Platform
import Store
import Testing

@testable import MemberCore

/// Members with authentication: `root`; `anna`, who may read and write `a` to `c`; and `bob`, who has no role. Their names are
/// their passwords.
struct UsedCluster {
    let cluster: CoreCluster
    let leader: Int

    init(_ count: Int, _ adjust: (inout MemberConfiguration) -> Void = { _ in }) throws {
        self.cluster = try CoreCluster(count, adjust)
        let cluster = self.cluster
        #expect(try cluster.run { cluster.leader != nil })
        self.leader = try #require(cluster.leader)
        let permission = Permission(permType: .readWrite, key: Array("a".utf8), rangeEnd: Array("d".utf8))
        var calls: [AuthCall] = ["root", "anna", "bob"].map { .userAdd(Self.user($0, password: $0)) }
        calls += [
            .userGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")), .roleAdd(AuthRoleAddRequest(name: "r")),
            .roleGrantPermission(AuthRoleGrantPermissionRequest(name: "r", perm: permission)),
            .userGrantRole(AuthUserGrantRoleRequest(user: "anna", role: "r")), .enable,
        ]
        for call in calls {
            let refusal = self.refusal(.auth(call), nil)
            #expect(refusal == nil)
        }
        let machines = cluster.machines
        #expect(try cluster.run { machines.allSatisfy { $0.core.isAuthEnabled } })
    }

    static func user(_ name: String, password: String) -> AuthUserAddRequest {
        AuthUserAddRequest(name: name, hashedPassword: Base64.encode(Array(password.utf8)))
    }

    /// What a call is refused with; nil when it is not.
    func refusal(_ request: ClientRequest, _ who: Credentials?, at number: Int? = nil) -> StoreError? {
        guard case .failure(let error)? = try? self.cluster.ask(number ?? self.leader, request, as: who) else { return nil }
        return error
    }

    /// - Returns: The user's token.
    func logIn(_ name: String, password: String? = nil, at number: Int? = nil) throws -> String {
        let request = AuthenticateRequest(name: name, password: password ?? name)
        let answer = try #require(try self.cluster.ask(number ?? self.leader, .auth(.authenticate(request))))
        guard case .other(let response) = try answer.get() else { return "" }
        return try #require(response as? AuthenticateResponse).token
    }

    func credentials(_ name: String, at number: Int? = nil) throws -> Credentials {
        Credentials(token: try self.logIn(name, at: number), commonName: nil)
    }

    static func put(_ key: String) -> ClientRequest { .put(PutRequest(key: Array(key.utf8))) }
    static func range(_ key: String, isLocal: Bool = false) -> ClientRequest {
        .range(RangeRequest(key: Array(key.utf8), serializable: isLocal))
    }
}
