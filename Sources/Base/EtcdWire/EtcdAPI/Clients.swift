/// What the etcd `KV` service tells, for those who change nothing.
package protocol KeyValueReader: Sendable {
    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse
}

/// Keys and values, as the etcd `KV` service offers them.
package protocol KeyValueClient: KeyValueReader {
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse
}

/// Change streams, as the etcd `Watch` service offers them.
package protocol WatchClient: Sendable {
    /// Opens one watch and hands each response to `onResponse`, in order, until the server cancels it (the response with
    /// `canceled` is delivered first, then the call returns), the connection is lost (throws), or the task is cancelled
    /// (throws an error whose code is `canceled`).
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError)
}

/// Leases, as the etcd `Lease` service offers them.
package protocol LeaseClient: Sendable {
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse
    /// One keep-alive. The response's TTL is 0 when the lease is gone.
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse
}

/// The store of the controller's own state: the embedded one, or any etcd cluster.
package typealias StoreClient = KeyValueClient & WatchClient & LeaseClient

/// Membership, as the etcd `Cluster` service offers it.
package protocol ClusterClient: Sendable {
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse
}

/// Maintenance of one member, as the etcd `Maintenance` service offers it. Each call concerns the member it is sent to.
package protocol MaintenanceClient: Sendable {
    func status() async throws(EtcdError) -> StatusResponse
    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse
    func defragment() async throws(EtcdError) -> DefragmentResponse
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse
    /// Concerns the whole cluster, whichever member it is sent to.
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse
    /// Streams the member's database; `onChunk` gets each blob in order, the trailing 32-byte SHA-256 included, and is
    /// awaited before the next is read. An error it throws ends the stream and is thrown on.
    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws
}

/// What the etcd `Auth` service tells of a cluster's users.
package protocol AuthReader: Sendable {
    /// Whether authentication is enabled, so that etcd asks everybody for a user. The question may become an entry of the log.
    func isAuthEnabled() async throws(EtcdError) -> Bool
}

/// A change of a cluster's users that the etcd `Auth` service makes.
package enum UserChange: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    case addUser(String, password: String)
    case deleteUser(String)
    case addRole(String)
    case grantRole(String, to: String)
    case changePassword(of: String, to: String)
    case enableAuthentication

    /// Without the password, as the mirror.
    package var description: String {
        switch self {
        case .addUser(let name, _): "add the user \(name)"
        case .deleteUser(let name): "delete the user \(name)"
        case .addRole(let name): "add the role \(name)"
        case .grantRole(let role, let user): "grant the role \(role) to \(user)"
        case .changePassword(let name, _): "change the password of \(name)"
        case .enableAuthentication: "enable authentication"
        }
    }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

/// Users and roles, as the etcd `Auth` service keeps them.
package protocol AuthClient: AuthReader {
    func changeUsers(_ change: UserChange) async throws(EtcdError)
}

/// All calls to a cluster, through client URLs of its members.
package typealias EtcdConnection = KeyValueClient & WatchClient & LeaseClient & ClusterClient & MaintenanceClient & AuthClient

/// Opens connections. The gRPC one in production; a simulated one in tests.
package protocol EtcdConnector: Sendable {
    /// A connection that tries the given client URLs in order and fails over among them. Opening does no I/O; the first
    /// call does. Each call ends within `timeout`, streams excepted.
    /// - Parameter credentials: Its certificates are for `https` URLs; nil shows none and trusts what the system trusts.
    func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection
    /// Ends every connection this connector opened.
    func close() async
}

extension EtcdConnector {
    package func connect(to endpoints: [String], timeout: Duration) -> any EtcdConnection {
        self.connect(to: endpoints, timeout: timeout, as: nil)
    }
}

/// A connection that can tell which kind of token a cluster issues.
package protocol AuthTokenSource: Sendable {
    /// Logs in if necessary. Nil without a user, or if authentication is not enabled.
    func authToken() async throws(EtcdError) -> String?
}
