internal import EtcdWire
internal import GRPCCore

/// One RPC of etcd: its name, its messages, and what may be done when it fails.
struct Method<Request: WireMessage, Response: WireMessage>: Sendable {
    let descriptor: MethodDescriptor
    let kind: MethodKind

    /// - Parameter type: Where there is but one request, its end is sent with it. A server that answers before the end has come
    ///   resets the stream, and swift-nio-http2 takes more than 200 resets in 30 s for an attack and closes the connection.
    init(
        _ service: String, _ name: String, _ kind: MethodKind, _ type: MethodDescriptor.RPCType = .unary,
        package: String = "etcdserverpb"
    ) {
        self.descriptor = MethodDescriptor(fullyQualifiedService: "\(package).\(service)", method: name, type: type)
        self.kind = kind
    }

    /// Whether members tell this to everybody, or most releases do. It is asked without a login first: that takes a quorum, and
    /// how a member is matters most where there is none.
    var isForEverybody: Bool { self.descriptor.method == "Status" }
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

    static let watch = Method<WatchRequest, WatchResponse>("Watch", "Watch", .read, .bidirectionalStreaming)

    static let leaseGrant = Method<LeaseGrantRequest, LeaseGrantResponse>("Lease", "LeaseGrant", .write)
    static let leaseRevoke = Method<LeaseRevokeRequest, LeaseRevokeResponse>("Lease", "LeaseRevoke", .write)
    static let leaseKeepAlive = Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
        "Lease", "LeaseKeepAlive", .read, .bidirectionalStreaming)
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
        "Maintenance", "Snapshot", .memberRead, .serverStreaming)

    static let authStatus = Method<AuthStatusRequest, AuthStatusResponse>("Auth", "AuthStatus", .read)
    static let authEnable = Method<AuthEnableRequest, HeaderResponse>("Auth", "AuthEnable", .write)
    static let userAdd = Method<AuthUserAddRequest, HeaderResponse>("Auth", "UserAdd", .write)
    static let userDelete = Method<AuthUserDeleteRequest, HeaderResponse>("Auth", "UserDelete", .write)
    static let userGrantRole = Method<AuthUserGrantRoleRequest, HeaderResponse>("Auth", "UserGrantRole", .write)
    static let userChangePassword = Method<AuthUserChangePasswordRequest, HeaderResponse>("Auth", "UserChangePassword", .write)
    static let roleAdd = Method<AuthRoleAddRequest, HeaderResponse>("Auth", "RoleAdd", .write)
    static let authenticate = Method<AuthenticateRequest, AuthenticateResponse>("Auth", "Authenticate", .read)
}
