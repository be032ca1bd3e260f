internal import Codecs
internal import EtcdWire
internal import MemberCore

/// Connects to the members of a simulated machine.
struct SimulatedConnector: EtcdConnector {
    let machine: Machine

    func connect(
        to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?
    ) -> any EtcdConnection {
        SimulatedConnection(machine: self.machine, endpoints: endpoints, timeout: timeout)
    }

    func close() async {}
}

/// Calls to members of a simulated machine. Their answers come as bytes, as they do over a network.
struct SimulatedConnection: EtcdConnection {
    let machine: Machine
    let endpoints: [String]
    let timeout: Duration

    private func call<Response: WireMessage>(_ request: ClientRequest) async throws(EtcdError) -> Response {
        let bytes = try await self.machine.call(self.endpoints, request, timeout: self.timeout)
        do throws(WireError) { return try Response(decoding: bytes[...]) } catch { throw EtcdError(.internal, "\(error)") }
    }

    private static let unused = EtcdError(.unimplemented, "the controller never asks a cluster for it")

    // MARK: KV

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.call(.range(request)) }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { try await self.call(.put(request)) }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.call(.deleteRange(request))
    }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { try await self.call(.txn(request)) }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.call(.compact(request))
    }

    // MARK: Watch, Lease

    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) { throw Self.unused }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        try await self.call(.leaseGrant(request))
    }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.call(.leaseRevoke(request))
    }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        throw Self.unused
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.call(.leaseTimeToLive(request))
    }

    // MARK: Cluster

    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        try await self.call(.memberList(request))
    }
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse {
        try await self.call(.memberAdd(request))
    }
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse {
        try await self.call(.memberRemove(request))
    }
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse {
        try await self.call(.memberUpdate(request))
    }
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse {
        try await self.call(.memberPromote(request))
    }

    // MARK: Maintenance

    func status() async throws(EtcdError) -> StatusResponse { try await self.machine.status(self.endpoints) }
    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse { try await self.call(.alarm(request)) }
    func defragment() async throws(EtcdError) -> DefragmentResponse { try await self.call(.defragment) }
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse { try await self.call(.hashKV(request)) }
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse {
        try await self.call(.moveLeader(request))
    }
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse {
        try await self.call(.downgrade(request))
    }

    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws {
        let image = try await self.machine.database(self.endpoints)
        try await onChunk(SnapshotResponse(blob: image))
        try await onChunk(SnapshotResponse(blob: SHA256.hash(image)))
    }

    // MARK: Auth

    /// No simulated client makes users.
    func isAuthEnabled() async throws(EtcdError) -> Bool {
        _ = try await self.status()
        return false
    }

    func changeUsers(_ change: UserChange) async throws(EtcdError) {
        throw EtcdError(.unimplemented, "no simulated client can \(change)", isUnsent: true)
    }
}
