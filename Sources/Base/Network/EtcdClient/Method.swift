internal import EtcdWire

/// One RPC of etcd: its name, its messages, and what may be done when it fails.
struct Method<Request: WireMessage, Response: WireMessage>: Sendable {
    /// As in `/etcdserverpb.KV/Range`.
    let path: String
    let kind: MethodKind

    init(_ service: String, _ name: String, _ kind: MethodKind, package: String = "etcdserverpb") {
        self.path = "/\(package).\(service)/\(name)"
        self.kind = kind
    }

    /// Whether members tell this to everybody, or most releases do. It is asked without a login first: that takes a quorum, and
    /// how a member is matters most where there is none.
    var isForEverybody: Bool { self.path == Methods.status.path }

    /// Whether it is a bidirectional stream that is used for one request and one response.
    var staysOpenUntilResponse: Bool { self.path == Methods.leaseKeepAlive.path }
}

/// Which members a call may go to, and whether it may be repeated.
enum MethodKind: Sendable {
    /// Any member can respond, and a repeated call does no harm.
    case read
    /// Any member may carry it out, at most once.
    case write
    /// Is about the member it is sent to, and may be repeated.
    case memberRead
    /// Acts on the member it is sent to, at most once.
    case memberWrite

    var isRepeatable: Bool { self == .read || self == .memberRead }
    var speaksOfOneMember: Bool { self == .memberRead || self == .memberWrite }
}

/// Source: etcd's `api/etcdserverpb/rpc.proto`.
enum Methods {
    static let range = Method<RangeRequest, RangeResponse>("KV", "Range", .read)
    static let put = Method<PutRequest, PutResponse>("KV", "Put", .write)
    static let deleteRange = Method<DeleteRangeRequest, DeleteRangeResponse>("KV", "DeleteRange", .write)
    static let txn = Method<TxnRequest, TxnResponse>("KV", "Txn", .write)
    static let compact = Method<CompactionRequest, CompactionResponse>("KV", "Compact", .write)

    static let watch = Method<WatchRequest, WatchResponse>("Watch", "Watch", .read)

    static let leaseGrant = Method<LeaseGrantRequest, LeaseGrantResponse>("Lease", "LeaseGrant", .write)
    static let leaseRevoke = Method<LeaseRevokeRequest, LeaseRevokeResponse>("Lease", "LeaseRevoke", .write)
    static let leaseKeepAlive = Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
        "Lease", "LeaseKeepAlive", .read)
    static let leaseTimeToLive = Method<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>("Lease", "LeaseTimeToLive", .read)

    static let memberList = Method<MemberListRequest, MemberListResponse>("Cluster", "MemberList", .read)
    static let memberAdd = Method<MemberAddRequest, MemberAddResponse>("Cluster", "MemberAdd", .write)
    static let memberRemove = Method<MemberRemoveRequest, MemberRemoveResponse>("Cluster", "MemberRemove", .write)
    static let memberUpdate = Method<MemberUpdateRequest, MemberUpdateResponse>("Cluster", "MemberUpdate", .write)
    static let memberPromote = Method<MemberPromoteRequest, MemberPromoteResponse>("Cluster", "MemberPromote", .write)

    static let status = Method<StatusRequest, StatusResponse>("Maintenance", "Status", .memberRead)
    static let alarm = Method<AlarmRequest, AlarmResponse>("Maintenance", "Alarm", .memberWrite)
    static let defragment = Method<DefragmentRequest, DefragmentResponse>("Maintenance", "Defragment", .memberWrite)
    static let hashKV = Method<HashKVRequest, HashKVResponse>("Maintenance", "HashKV", .memberRead)
    static let moveLeader = Method<MoveLeaderRequest, MoveLeaderResponse>("Maintenance", "MoveLeader", .memberWrite)
    static let downgrade = Method<DowngradeRequest, DowngradeResponse>("Maintenance", "Downgrade", .write)
    static let snapshot = Method<SnapshotRequest, SnapshotResponse>(
        "Maintenance", "Snapshot", .memberRead)

    static let authStatus = Method<AuthStatusRequest, AuthStatusResponse>("Auth", "AuthStatus", .read)
    static let userList = Method<AuthUserListRequest, AuthUserListResponse>("Auth", "UserList", .read)
    static let roleList = Method<AuthRoleListRequest, AuthRoleListResponse>("Auth", "RoleList", .read)
    static let userGet = Method<AuthUserGetRequest, AuthUserGetResponse>("Auth", "UserGet", .read)
    static let roleGet = Method<AuthRoleGetRequest, AuthRoleGetResponse>("Auth", "RoleGet", .read)
    static let authEnable = Method<AuthEnableRequest, HeaderResponse>("Auth", "AuthEnable", .write)
    static let userAdd = Method<AuthUserAddRequest, HeaderResponse>("Auth", "UserAdd", .write)
    static let userDelete = Method<AuthUserDeleteRequest, HeaderResponse>("Auth", "UserDelete", .write)
    static let userGrantRole = Method<AuthUserGrantRoleRequest, HeaderResponse>("Auth", "UserGrantRole", .write)
    static let userChangePassword = Method<AuthUserChangePasswordRequest, HeaderResponse>("Auth", "UserChangePassword", .write)
    static let roleAdd = Method<AuthRoleAddRequest, HeaderResponse>("Auth", "RoleAdd", .write)
    static let authenticate = Method<AuthenticateRequest, AuthenticateResponse>("Auth", "Authenticate", .read)
}
