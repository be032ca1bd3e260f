internal import EtcdAPI
internal import EtcdWire
internal import Synchronization

/// The store of an operator, open only while it holds the lease: before, it has not read what Kubernetes has; afterwards,
/// another one writes there.
final class HeldStore: StoreClient {
    private let store: any StoreClient
    private let isHeld = Mutex<(@Sendable () -> Bool)?>(nil)

    init(_ store: any StoreClient) { self.store = store }

    /// Lets everybody in as long as `isHeld` says so; nobody with nil.
    func open(while isHeld: (@Sendable () -> Bool)?) { self.isHeld.withLock { $0 = isHeld } }

    var isOpen: Bool { self.isHeld.withLock { $0 }?() ?? false }

    private func open() throws(EtcdError) -> any StoreClient {
        guard self.isOpen else {
            throw EtcdError(
                .unavailable, "this operator does not hold the lease: another one leads, or an election is under way")
        }
        return self.store
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.open().range(request) }

    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { try await self.open().put(request) }

    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.open().deleteRange(request)
    }

    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { try await self.open().txn(request) }

    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.open().compact(request)
    }

    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        try await self.open().watch(request, onResponse: onResponse)
    }

    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        try await self.open().leaseGrant(request)
    }

    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.open().leaseRevoke(request)
    }

    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.open().leaseKeepAlive(request)
    }

    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.open().leaseTimeToLive(request)
    }
}
