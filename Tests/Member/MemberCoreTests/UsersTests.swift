import EtcdWire
import Platform
import Store
import Testing

@testable import MemberCore

/// Who may do what, asked of members as clients do.
@Suite("Users")
struct UsersTests {
    private typealias Expected = (anna: StoreError?, bob: StoreError?, nobody: StoreError?, stranger: StoreError?)

    private static let denied: Expected = (.permissionDenied, .permissionDenied, .userEmpty, .invalidAuthToken)
    /// What the Maintenance service says.
    private static let roots: Expected = (
        StoreError.permissionDenied.ofMaintenance, StoreError.permissionDenied.ofMaintenance,
        StoreError.userEmpty.ofMaintenance,
        StoreError.invalidAuthToken.ofMaintenance
    )
    private static let annas: Expected = (nil, .permissionDenied, .userEmpty, .invalidAuthToken)
    private static let users: Expected = (nil, nil, .userEmpty, .invalidAuthToken)

    /// Each kind of call, and what etcd has against it. Root may do all of it.
    private static let calls: [(ClientRequest, Expected)] = {
        let (a, z) = (Array("a".utf8), Array("z".utf8))
        func txn(_ operation: RequestOp) -> ClientRequest { .txn(TxnRequest(success: [operation])) }
        let data: [(ClientRequest, Expected)] = [
            (.range(RangeRequest(key: a)), Self.annas), (.range(RangeRequest(key: a, serializable: true)), Self.annas),
            (.range(RangeRequest(key: a, rangeEnd: z)), Self.denied),
            (.range(RangeRequest(key: a, rangeEnd: [0])), Self.denied),
            (.put(PutRequest(key: a)), Self.annas), (.put(PutRequest(key: z)), Self.denied),
            (.put(PutRequest(key: a, lease: 7)), Self.denied), (.deleteRange(DeleteRangeRequest(key: a)), Self.annas),
            (.deleteRange(DeleteRangeRequest(key: a, rangeEnd: z)), Self.denied),
            (txn(.range(RangeRequest(key: a))), Self.annas), (txn(.range(RangeRequest(key: z))), Self.denied),
            (txn(.put(PutRequest(key: a))), Self.annas), (txn(.put(PutRequest(key: z))), Self.denied),
            // etcd's older releases do not look at these, and members must apply what those do.
            (txn(.txn(TxnRequest(success: [.put(PutRequest(key: a))]))), Self.annas),
            (txn(.txn(TxnRequest(success: [.put(PutRequest(key: z))]))), Self.denied),
            (txn(.put(PutRequest(key: a, lease: 7))), Self.denied),
        ]
        let leases: [(ClientRequest, Expected)] = [
            (.leaseGrant(LeaseGrantRequest(ttl: 60)), Self.users), (.leaseLeases, Self.denied),
            (.leaseTimeToLive(LeaseTimeToLiveRequest(id: 7)), Self.users),
            (.leaseTimeToLive(LeaseTimeToLiveRequest(id: 7, keys: true)), Self.denied),
            (.leaseRevoke(LeaseRevokeRequest(id: 7)), Self.denied),
        ]
        let members: [(ClientRequest, Expected)] = [
            (.memberList(MemberListRequest()), Self.users),
            (.memberRemove(MemberRemoveRequest(id: 99)), Self.denied),
            (.memberUpdate(MemberUpdateRequest(id: 99)), Self.denied),
            (.memberPromote(MemberPromoteRequest(id: 99)), Self.denied),
        ]
        let maintenance: [(ClientRequest, Expected)] = [
            (.status, Self.users), (.alarm(AlarmRequest()), Self.users),
            (.alarm(AlarmRequest(action: .deactivate, alarm: .noSpace)), Self.denied), (.defragment, Self.roots),
            (.hash, Self.roots), (.hashKV(HashKVRequest()), Self.roots),
            (.moveLeader(MoveLeaderRequest(targetID: 99)), Self.denied),
            (.downgrade(DowngradeRequest(version: "3.4")), Self.denied),
            (.compact(CompactionRequest(revision: 1)), Self.denied),
        ]
        let users: [(AuthCall, Expected)] = [
            (.status, Self.denied), (.userList, Self.denied), (.roleList, Self.denied), (.enable, Self.denied),
            (.userGet(AuthUserGetRequest(name: "anna")), Self.annas), (.roleGet(AuthRoleGetRequest(role: "r")), Self.annas),
            (.userGet(AuthUserGetRequest(name: "root")), Self.denied),
            (.userAdd(AuthUserAddRequest(name: "root")), Self.denied),
            (.userDelete(AuthUserDeleteRequest(name: "none")), Self.denied),
            (.roleAdd(AuthRoleAddRequest(name: "r")), Self.denied),
            (.userChangePassword(AuthUserChangePasswordRequest(name: "none")), Self.denied),
            (.userGrantRole(AuthUserGrantRoleRequest(user: "none", role: "r")), Self.denied),
            (.userRevokeRole(AuthUserRevokeRoleRequest(name: "none", role: "r")), Self.denied),
            (.roleDelete(AuthRoleDeleteRequest(role: "none")), Self.denied),
            (.roleGrantPermission(AuthRoleGrantPermissionRequest(name: "none", perm: Permission(key: a))), Self.denied),
            (.roleRevokePermission(AuthRoleRevokePermissionRequest(role: "r", key: z)), Self.denied), (.disable, Self.denied),
        ]
        let ofUsers = users.map { (ClientRequest.auth($0.0), $0.1) }
        return [data, leases, members, maintenance, ofUsers].flatMap { $0 }
    }()

    @Test("Every kind of call, by root, a user with a role, one without, nobody, and with a token that is none or old")
    func calls() throws {
        let used = try UsedCluster(1)
        let (root, anna, bob) = (try used.credentials("root"), try used.credentials("anna"), try used.credentials("bob"))
        let bad = Credentials(token: "abcdefghijklmnop.1", commonName: nil)
        let old = try used.credentials("bob")
        let password = AuthUserChangePasswordRequest(name: "bob", hashedPassword: Base64.encode(Array("bob".utf8)))
        #expect(used.refusal(.auth(.userChangePassword(password)), root) == nil)
        #expect(used.refusal(Self.calls[0].0, bob) == .invalidAuthToken, "his password changed")
        let bobAgain = try used.credentials("bob")
        #expect(used.refusal(.leaseGrant(LeaseGrantRequest(ttl: 600, id: 7)), root) == nil)
        #expect(used.refusal(.put(PutRequest(key: Array("zz".utf8), lease: 7)), root) == nil)
        // Refusals for want of a user, and no others: root is told of names that are none, and so on.
        let plain: [StoreError] = [.permissionDenied, .userEmpty, .invalidAuthToken, .authOldRevision]
        let ofUsers = plain + plain.map(\.ofMaintenance)
        // Root's would add one that never comes.
        let addition = ClientRequest.memberAdd(MemberAddRequest(peerURLs: ["http://127.0.0.1:1"]))
        #expect(used.refusal(addition, anna) == .permissionDenied && used.refusal(addition, nil) == .userEmpty)
        for (call, expected) in Self.calls {
            let askers: [(Credentials?, StoreError?)] = [
                (anna, expected.anna), (bobAgain, expected.bob), (nil, expected.nobody), (bad, expected.stranger),
                (old, expected.stranger), (root, nil),
            ]
            for (who, wanted) in askers {
                let found = used.refusal(call, who)
                #expect(found.flatMap { ofUsers.contains($0) ? $0 : nil } == wanted, "\(call), \(who?.token ?? "nobody")")
            }
        }
        let isEnabled = used.cluster.machines[0].core.isAuthEnabled
        #expect(!isEnabled, "the last call was root's")
        #expect(used.refusal(Self.calls[0].0, bad) == nil, "nobody is asked who it is any more")
    }

    @Test("Passwords are right or wrong, and nobody logs in where no users are asked for")
    func logins() throws {
        let used = try UsedCluster(1)
        func refusal(_ name: String, _ password: String) -> StoreError? {
            used.refusal(.auth(.authenticate(AuthenticateRequest(name: name, password: password))), nil)
        }
        #expect(refusal("anna", "anna") == nil && refusal("anna", "bob") == .authFailed && refusal("none", "") == .authFailed)
        let connection = AuthUserAddRequest(name: "guest", options: UserAddOptions(noPassword: true))
        #expect(used.refusal(.auth(.userAdd(connection)), try used.credentials("root")) == nil)
        #expect(refusal("guest", "") == .noPasswordUser)
        #expect(used.refusal(.auth(.disable), try used.credentials("root")) == nil)
        #expect(refusal("anna", "anna") == .authNotEnabled)
    }

    @Test("A token is known to all members, good for a while after each use, and ends with its user or the password")
    func tokens() throws {
        let used = try UsedCluster(3)
        for machine in used.cluster.machines { machine.core.tokenLifetime = .seconds(30) }
        let root = try used.credentials("root")
        let token = try used.logIn("anna", at: (used.leader + 1) % 3)
        let anna = Credentials(token: token, commonName: nil)
        let parts = try #require(SimpleTokens.split(token))
        // As a newer release of etcd names it.
        let named = Credentials(token: "\(parts.letters).\(parts.index - 1)", commonName: nil)
        for number in 0..<3 {
            #expect(used.refusal(UsedCluster.range("a", isLocal: true), anna, at: number) == nil)
            #expect(used.refusal(UsedCluster.put("a"), named, at: number) == nil)
        }
        for _ in 0..<3 {
            _ = try used.cluster.run(upTo: .seconds(20)) { false }
            #expect(used.refusal(UsedCluster.range("a"), anna) == nil && used.refusal(.auth(.status), root) == nil)
        }
        _ = try used.cluster.run(upTo: .seconds(31)) { false }
        #expect(used.refusal(UsedCluster.range("a"), anna) == .invalidAuthToken)
        let (again, admin) = (try used.credentials("anna"), try used.credentials("root"))
        #expect(used.refusal(.auth(.userDelete(AuthUserDeleteRequest(name: "anna"))), admin) == nil)
        #expect(used.refusal(UsedCluster.range("a"), again) == .invalidAuthToken)
        #expect(used.refusal(.auth(.disable), admin) == nil && used.refusal(.auth(.enable), nil) == nil)
        #expect(used.refusal(UsedCluster.range("a"), admin) == .invalidAuthToken)
    }

    @Test("A member that has not applied a login yet waits for it instead of refusing the token")
    func pendingAuth() throws {
        let used = try UsedCluster(3)
        let behind = (used.leader + 1) % 3
        used.cluster.cutOff = [behind]
        let anna = try used.credentials("anna")
        let call = used.cluster.call(behind, UsedCluster.range("a", isLocal: true), as: anna)
        _ = try used.cluster.run(upTo: .milliseconds(100)) { false }
        #expect(used.cluster.answers[call] == nil)
        used.cluster.cutOff = []
        #expect(try used.cluster.run { used.cluster.answers[call] != nil })
        guard case .success? = used.cluster.answers[call] else {
            Issue.record("\(String(describing: used.cluster.answers[call]))")
            return
        }
        let never = Credentials(token: "abcdefghijklmnop.\(UInt64.max)", commonName: nil)
        #expect(used.refusal(UsedCluster.range("a", isLocal: true), never) == .invalidAuthToken)
    }

    @Test("A certificate's name is a user only where clients must show one", arguments: [true, false])
    func certificates(isRequired: Bool) throws {
        let used = try UsedCluster(1) { $0.clientSecurity.requiresCertificate = isRequired }
        let anna = Credentials(token: nil, commonName: "anna")
        #expect(used.refusal(UsedCluster.put("a"), anna) == (isRequired ? nil : .userEmpty))
        #expect(used.refusal(UsedCluster.put("z"), anna) == (isRequired ? .permissionDenied : .userEmpty))
        let both = Credentials(token: "none", commonName: "anna")
        #expect(used.refusal(UsedCluster.put("a"), both) == .invalidAuthToken, "a token counts before it")
    }

    /// Tokens that everybody can make: for tests alone.
    private struct PlainTokens: TokenVerifier {
        func sign(user: String, revision: UInt64, now: Timestamp) throws(StoreError) -> String { "\(user)/\(revision)" }
        func read(_ token: String, now: Timestamp) -> (user: String, revision: UInt64)? {
            let parts = token.split(separator: "/")
            return parts.count == 2 ? UInt64(parts[1]).map { (String(parts[0]), $0) } : nil
        }
    }

    @Test("A token that names an older revision of the users is refused once they changed")
    func revisions() throws {
        let used = try UsedCluster(1)
        used.cluster.machines[0].core.tokenVerifier = PlainTokens()
        let (root, anna) = (try used.credentials("root"), try used.credentials("anna"))
        #expect(anna.token?.hasPrefix("anna/") == true && used.refusal(UsedCluster.put("a"), anna) == nil)
        #expect(used.refusal(.auth(.roleAdd(AuthRoleAddRequest(name: "s"))), root) == nil)
        #expect(used.refusal(UsedCluster.put("a"), anna) == .authOldRevision)
        #expect(used.refusal(UsedCluster.range("a"), anna) == .authOldRevision)
        #expect(used.refusal(UsedCluster.range("a"), try used.credentials("anna")) == nil)
    }

    @Test("Watches are created for who may read, and canceled for others with etcd's reason")
    func watches() throws {
        let used = try UsedCluster(1)
        let (anna, cluster) = (try used.credentials("anna"), used.cluster)
        let streams: [Credentials?] = [anna, nil, Credentials(token: "bad", commonName: nil)]
        for (number, who) in streams.enumerated() { cluster.watch(0, UInt64(number), nil, as: who) }
        let a = Array("a".utf8)
        let requests = [(0, a, []), (0, a, [0]), (0, [], [0]), (1, a, []), (2, a, [])] as [(UInt64, [UInt8], [UInt8])]
        for (stream, key, end) in requests { cluster.watch(0, stream, WatchCreateRequest(key: key, rangeEnd: end)) }
        try cluster.step()
        let denied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        #expect(
            cluster.watched.map(\.cancelReason) == [
                "", denied, denied, "rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
                "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
            ])
        #expect(cluster.watched.dropFirst().allSatisfy { $0.created && $0.canceled && $0.watchID == -1 })
    }

    @Test("Leases end by themselves while users are asked for")
    func leases() throws {
        let used = try UsedCluster(3)
        let root = try used.credentials("root")
        #expect(used.refusal(.leaseGrant(LeaseGrantRequest(ttl: 2, id: 7)), root) == nil)
        #expect(used.refusal(.put(PutRequest(key: Array("z".utf8), lease: 7)), root) == nil)
        #expect(try used.cluster.run { used.cluster.machines.allSatisfy { $0.leases.isEmpty } })
    }

    @Test("Data with users opens, and who may read what stays the same")
    func reopened() throws {
        let used = try UsedCluster(1)
        #expect(used.refusal(UsedCluster.put("a"), try used.credentials("anna")) == nil)
        try used.cluster.restart(0)
        #expect(try used.cluster.run { used.cluster.leader != nil })
        #expect(used.refusal(UsedCluster.range("a"), nil) == .userEmpty)
        #expect(used.refusal(UsedCluster.range("a"), try used.credentials("anna")) == nil)
        #expect(used.refusal(UsedCluster.range("a"), try used.credentials("bob")) == .permissionDenied)
    }

    @Test("A member that is sent the database has its users, and forgets tokens of passwords that changed")
    func installed() throws {
        let used = try UsedCluster(3) { ($0.snapshotCount, $0.snapshotCatchUpEntries) = (20, 5) }
        let (behind, root, anna) = ((used.leader + 1) % 3, try used.credentials("root"), try used.credentials("anna"))
        #expect(used.refusal(UsedCluster.range("a", isLocal: true), anna, at: behind) == nil)
        used.cluster.cutOff = [behind]
        let password = AuthUserChangePasswordRequest(name: "anna", hashedPassword: Base64.encode(Array("new".utf8)))
        #expect(used.refusal(.auth(.userChangePassword(password)), root) == nil)
        for _ in 0..<60 { #expect(used.refusal(UsedCluster.put("z"), root) == nil) }
        used.cluster.cutOff = []
        #expect(try used.cluster.run { used.cluster.snapshotsSent > 0 && used.cluster.machines[behind].revision > 60 })
        #expect(used.refusal(UsedCluster.range("a", isLocal: true), anna, at: behind) == .invalidAuthToken)
        #expect(used.refusal(UsedCluster.range("z", isLocal: true), root, at: behind) == nil)
    }
}
