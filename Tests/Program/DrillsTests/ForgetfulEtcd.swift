import EtcdWire
import Synchronization

/// A small etcd in memory, which can forget what it has acknowledged.
final class ForgetfulEtcd: EtcdConnector, EtcdConnection {
    private let state = Mutex(State())

    private struct State {
        var clusterID: UInt64 = 1
        var revision: Int64 = 1
        var rows: [[UInt8]: KeyValue] = [:]
        var events: [WatchEvent] = []
        var watches: [Int: AsyncStream<Void>.Continuation] = [:]
        var opened = 0
        var isDown = false

        var header: ResponseHeader { ResponseHeader(clusterID: self.clusterID, revision: self.revision) }
    }

    /// Loses the latest writes, and all connections. Revisions go on above those that were seen.
    /// - Returns: The keys and revisions that are gone.
    func crash(forgetting count: Int) -> [(key: String, revision: Int64)] {
        let (lost, watches) = self.state.withLock { state in
            let lost = state.events.suffix(count)
            state.events.removeLast(lost.count)
            state.rows = Dictionary(state.events.map { ($0.kv.key, $0.kv) }, uniquingKeysWith: { _, last in last })
            state.revision += 1_000
            defer { state.watches = [:] }
            return (Array(lost), Array(state.watches.values))
        }
        for watch in watches { watch.finish() }
        return lost.map { (String(decoding: $0.kv.key, as: UTF8.self), $0.kv.modRevision) }
    }

    func stopAnswering() { self.state.withLock { $0.isDown = true } }

    func connect(
        to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?
    ) -> any EtcdConnection { self }
    func close() async {}

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        try self.answer { state in
            let rows =
                request.rangeEnd.isEmpty
                ? [state.rows[request.key]].compactMap { $0 }
                : state.rows.values.filter {
                    !$0.key.lexicographicallyPrecedes(request.key) && $0.key.lexicographicallyPrecedes(request.rangeEnd)
                }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            let limit = request.limit > 0 ? Int(request.limit) : rows.count
            return RangeResponse(
                header: state.header, kvs: request.countOnly ? [] : Array(rows.prefix(limit)), more: rows.count > limit,
                count: Int64(rows.count))
        }
    }

    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        let (response, watches) = try self.answer { state in
            state.revision += 1
            let previous = state.rows[request.key]
            let row = KeyValue(
                key: request.key, createRevision: previous?.createRevision ?? state.revision, modRevision: state.revision,
                version: (previous?.version ?? 0) + 1, value: request.value)
            state.rows[request.key] = row
            state.events.append(WatchEvent(kv: row))
            let response = PutResponse(header: state.header, prevKv: request.prevKv ? previous : nil)
            return (response, Array(state.watches.values))
        }
        for watch in watches { watch.yield() }
        return response
    }

    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        let (changes, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let number = try self.answer { state in
            state.opened += 1
            state.watches[state.opened] = signal
            return state.opened
        }
        signal.yield()
        defer { _ = self.state.withLock { $0.watches.removeValue(forKey: number) } }
        var next = request.startRevision
        for await _ in changes {
            let (header, events) = self.state.withLock { state in
                (state.header, state.events.reversed().prefix { $0.kv.modRevision >= next }.reversed())
            }
            guard let last = events.last else { continue }
            next = last.kv.modRevision + 1
            await onResponse(WatchResponse(header: header, events: Array(events)))
        }
        throw EtcdError(Task.isCancelled ? .canceled : .unavailable, "the watch is over")
    }

    private func answer<Value>(_ body: (inout State) -> Value) throws(EtcdError) -> Value {
        let value = self.state.withLock { $0.isDown ? nil : body(&$0) }
        guard let value else { throw EtcdError(.unavailable, "nobody answers", isUnsent: true) }
        return value
    }
}

/// What no drill asks.
extension ForgetfulEtcd {
    private func refuse<Value>() throws(EtcdError) -> Value { throw EtcdError(.unimplemented, "not in this etcd") }

    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse { try self.refuse() }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { try self.refuse() }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse { try self.refuse() }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse { try self.refuse() }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse { try self.refuse() }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try self.refuse()
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try self.refuse()
    }
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse { try self.refuse() }
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse { try self.refuse() }
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse { try self.refuse() }
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse { try self.refuse() }
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse { try self.refuse() }
    func status() async throws(EtcdError) -> StatusResponse { try self.refuse() }
    func isAuthEnabled() async throws(EtcdError) -> Bool { try self.refuse() }
    func changeUsers(_ change: UserChange) async throws(EtcdError) { let _: Bool = try self.refuse() }
    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse { try self.refuse() }
    func defragment() async throws(EtcdError) -> DefragmentResponse { try self.refuse() }
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse { try self.refuse() }
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse { try self.refuse() }
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse { try self.refuse() }
    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws {
        throw EtcdError(.unimplemented, "not in this etcd")
    }
}
