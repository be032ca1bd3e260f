/// A method of etcd's client API: its path, and the messages that it takes and answers.
package struct APIMethod: Sendable {
    /// gRPC's: `/etcdserverpb.KV/Range`.
    package let path: String
    /// What follows `/v3/` in the JSON gateway: `kv/range`.
    package let gatewayPath: String
    package let request: any ListedMessage.Type
    package let response: any ListedMessage.Type
    package let form: Form

    /// Who speaks more than once.
    package enum Form: Sendable, Hashable {
        case unary
        /// One request, many answers.
        case answers
        /// Many requests, many answers.
        case conversation
    }

    private init(
        _ path: String, _ gatewayPath: String, _ request: any ListedMessage.Type, _ response: any ListedMessage.Type,
        _ form: Form = .unary
    ) {
        self.path = path
        self.gatewayPath = gatewayPath
        self.request = request
        self.response = response
        self.form = form
    }

    package static let all: [APIMethod] = keys + leases + cluster + users + concurrency

    private static let keys: [APIMethod] = [
        APIMethod("/etcdserverpb.KV/Range", "kv/range", RangeRequest.self, RangeResponse.self),
        APIMethod("/etcdserverpb.KV/Put", "kv/put", PutRequest.self, PutResponse.self),
        APIMethod("/etcdserverpb.KV/DeleteRange", "kv/deleterange", DeleteRangeRequest.self, DeleteRangeResponse.self),
        APIMethod("/etcdserverpb.KV/Txn", "kv/txn", TxnRequest.self, TxnResponse.self),
        APIMethod("/etcdserverpb.KV/Compact", "kv/compaction", CompactionRequest.self, CompactionResponse.self),
        APIMethod("/etcdserverpb.Watch/Watch", "watch", WatchRequest.self, WatchResponse.self, .conversation),
    ]

    private static let leases: [APIMethod] = [
        APIMethod("/etcdserverpb.Lease/LeaseGrant", "lease/grant", LeaseGrantRequest.self, LeaseGrantResponse.self),
        APIMethod("/etcdserverpb.Lease/LeaseRevoke", "lease/revoke", LeaseRevokeRequest.self, LeaseRevokeResponse.self),
        APIMethod(
            "/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", LeaseKeepAliveRequest.self,
            LeaseKeepAliveResponse.self, .conversation),
        APIMethod(
            "/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", LeaseTimeToLiveRequest.self,
            LeaseTimeToLiveResponse.self),
        APIMethod("/etcdserverpb.Lease/LeaseLeases", "lease/leases", LeaseLeasesRequest.self, LeaseLeasesResponse.self),
    ]

    private static let cluster: [APIMethod] = [
        APIMethod("/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", MemberAddRequest.self, MemberAddResponse.self),
        APIMethod(
            "/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", MemberRemoveRequest.self, MemberRemoveResponse.self),
        APIMethod(
            "/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", MemberUpdateRequest.self, MemberUpdateResponse.self),
        APIMethod("/etcdserverpb.Cluster/MemberList", "cluster/member/list", MemberListRequest.self, MemberListResponse.self),
        APIMethod(
            "/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", MemberPromoteRequest.self,
            MemberPromoteResponse.self),
        APIMethod("/etcdserverpb.Maintenance/Alarm", "maintenance/alarm", AlarmRequest.self, AlarmResponse.self),
        APIMethod("/etcdserverpb.Maintenance/Status", "maintenance/status", StatusRequest.self, StatusResponse.self),
        APIMethod(
            "/etcdserverpb.Maintenance/Defragment", "maintenance/defragment", DefragmentRequest.self, DefragmentResponse.self),
        APIMethod("/etcdserverpb.Maintenance/Hash", "maintenance/hash", HashRequest.self, HashResponse.self),
        APIMethod("/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv", HashKVRequest.self, HashKVResponse.self),
        APIMethod(
            "/etcdserverpb.Maintenance/Snapshot", "maintenance/snapshot", SnapshotRequest.self,
            SnapshotResponse.self, .answers),
        APIMethod(
            "/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", MoveLeaderRequest.self,
            MoveLeaderResponse.self),
        APIMethod(
            "/etcdserverpb.Maintenance/Downgrade", "maintenance/downgrade", DowngradeRequest.self, DowngradeResponse.self),
    ]

    private static let users: [APIMethod] = [
        APIMethod("/etcdserverpb.Auth/AuthEnable", "auth/enable", AuthEnableRequest.self, AuthEnableResponse.self),
        APIMethod("/etcdserverpb.Auth/AuthDisable", "auth/disable", AuthDisableRequest.self, AuthDisableResponse.self),
        APIMethod("/etcdserverpb.Auth/AuthStatus", "auth/status", AuthStatusRequest.self, AuthStatusResponse.self),
        APIMethod("/etcdserverpb.Auth/Authenticate", "auth/authenticate", AuthenticateRequest.self, AuthenticateResponse.self),
        APIMethod("/etcdserverpb.Auth/UserAdd", "auth/user/add", AuthUserAddRequest.self, AuthUserAddResponse.self),
        APIMethod("/etcdserverpb.Auth/UserGet", "auth/user/get", AuthUserGetRequest.self, AuthUserGetResponse.self),
        APIMethod("/etcdserverpb.Auth/UserList", "auth/user/list", AuthUserListRequest.self, AuthUserListResponse.self),
        APIMethod("/etcdserverpb.Auth/UserDelete", "auth/user/delete", AuthUserDeleteRequest.self, AuthUserDeleteResponse.self),
        APIMethod(
            "/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", AuthUserChangePasswordRequest.self,
            AuthUserChangePasswordResponse.self),
        APIMethod(
            "/etcdserverpb.Auth/UserGrantRole", "auth/user/grant", AuthUserGrantRoleRequest.self,
            AuthUserGrantRoleResponse.self),
        APIMethod(
            "/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke", AuthUserRevokeRoleRequest.self,
            AuthUserRevokeRoleResponse.self),
        APIMethod("/etcdserverpb.Auth/RoleAdd", "auth/role/add", AuthRoleAddRequest.self, AuthRoleAddResponse.self),
        APIMethod("/etcdserverpb.Auth/RoleGet", "auth/role/get", AuthRoleGetRequest.self, AuthRoleGetResponse.self),
        APIMethod("/etcdserverpb.Auth/RoleList", "auth/role/list", AuthRoleListRequest.self, AuthRoleListResponse.self),
        APIMethod("/etcdserverpb.Auth/RoleDelete", "auth/role/delete", AuthRoleDeleteRequest.self, AuthRoleDeleteResponse.self),
        APIMethod(
            "/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant", AuthRoleGrantPermissionRequest.self,
            AuthRoleGrantPermissionResponse.self),
        APIMethod(
            "/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke", AuthRoleRevokePermissionRequest.self,
            AuthRoleRevokePermissionResponse.self),
    ]

    private static let concurrency: [APIMethod] = [
        APIMethod("/v3electionpb.Election/Campaign", "election/campaign", CampaignRequest.self, CampaignResponse.self),
        APIMethod("/v3electionpb.Election/Proclaim", "election/proclaim", ProclaimRequest.self, ProclaimResponse.self),
        APIMethod("/v3electionpb.Election/Leader", "election/leader", LeaderRequest.self, LeaderResponse.self),
        APIMethod("/v3electionpb.Election/Observe", "election/observe", LeaderRequest.self, LeaderResponse.self, .answers),
        APIMethod("/v3electionpb.Election/Resign", "election/resign", ResignRequest.self, ResignResponse.self),
        APIMethod("/v3lockpb.Lock/Lock", "lock/lock", LockRequest.self, LockResponse.self),
        APIMethod("/v3lockpb.Lock/Unlock", "lock/unlock", UnlockRequest.self, UnlockResponse.self),
    ]
}
