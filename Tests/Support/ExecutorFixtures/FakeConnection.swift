import EtcdWire

/// A cluster that answers what a test says; all else it does not know.
struct FakeConnector: EtcdConnector {
    typealias Answer<Request, Response> = @Sendable (Request) throws(EtcdError) -> Response

    /// Answers one watch: created, then whatever there is.
    var tell: @Sendable (WatchCreateRequest) -> [WatchResponse] = { _ in [] }
    /// The error that ends a watch after its responses; nil if it stays open.
    var watchFailure: @Sendable (WatchCreateRequest) -> EtcdError? = { _ in nil }
    var status: Answer<StatusRequest, StatusResponse> = { _ throws(EtcdError) in throw FakeConnection.unknown }
    var range: Answer<RangeRequest, RangeResponse> = { _ throws(EtcdError) in throw FakeConnection.unknown }
    var hashKV: Answer<HashKVRequest, HashKVResponse> = { _ throws(EtcdError) in throw FakeConnection.unknown }
    var authStatus: Answer<AuthStatusRequest, Bool> = { _ throws(EtcdError) in throw FakeConnection.unknown }
    var memberList: Answer<MemberListRequest, MemberListResponse> = { _ throws(EtcdError) in throw FakeConnection.unknown }
    var memberRemove: Answer<MemberRemoveRequest, MemberRemoveResponse> = { _ throws(EtcdError) in
        throw FakeConnection.unknown
    }
    var changeUsers: @Sendable (UserChange) throws(EtcdError) -> Void = { _ throws(EtcdError) in throw FakeConnection.unknown }
    /// Is told of each request that would change the cluster. The request then fails.
    var onChange: @Sendable (_ method: String) -> Void = { _ in }
    /// Answers a range instead, and is told who asks.
    var rangeAs: (@Sendable (UserLogin?) throws(EtcdError) -> RangeResponse)?
    /// What it streams as its snapshot; nil where it has none.
    var image: [UInt8]?
    /// Makes the snapshot when it is requested, instead of `image`.
    var makeImage: (@Sendable () throws -> [UInt8])?

    func connect(
        to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?
    ) -> any EtcdConnection { FakeConnection(answers: self, user: credentials?.user) }
    func close() async {}
}

struct FakeConnection: EtcdConnection {
    let answers: FakeConnector
    var user: UserLogin?

    static let unknown = EtcdError(.unimplemented, "the test does not answer this")

    private func refuseChange(_ method: String = #function) -> EtcdError {
        self.answers.onChange(method)
        return Self.unknown
    }

    /// Stays open, as etcd's does, until it is cancelled.
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        for response in self.answers.tell(request) { await onResponse(response) }
        if let failure = self.answers.watchFailure(request) { throw failure }
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(60)) }
        throw EtcdError(.canceled, "cancelled")
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        if let range = self.answers.rangeAs { return try range(self.user) }
        return try self.answers.range(request)
    }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { throw self.refuseChange() }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse { throw self.refuseChange() }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { throw self.refuseChange() }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse { throw self.refuseChange() }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse { throw self.refuseChange() }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse { throw self.refuseChange() }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        throw self.refuseChange()
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        throw Self.unknown
    }
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        try self.answers.memberList(request)
    }
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse { throw self.refuseChange() }
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse {
        try self.answers.memberRemove(request)
    }
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse {
        throw self.refuseChange()
    }
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse {
        throw self.refuseChange()
    }
    func isAuthEnabled() async throws(EtcdError) -> Bool { try self.answers.authStatus(AuthStatusRequest()) }
    func changeUsers(_ change: UserChange) async throws(EtcdError) { try self.answers.changeUsers(change) }
    func status() async throws(EtcdError) -> StatusResponse { try self.answers.status(StatusRequest()) }
    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse { throw Self.unknown }
    func defragment() async throws(EtcdError) -> DefragmentResponse { throw self.refuseChange() }
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse { try self.answers.hashKV(request) }
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse { throw self.refuseChange() }
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse { throw self.refuseChange() }
    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws {
        guard let image = try self.answers.makeImage?() ?? self.answers.image else { throw Self.unknown }
        try await onChunk(SnapshotResponse(blob: image))
    }
}
