/// A layer over another store. It implements the calls that it changes, and the rest go to ``upstream()``.
package protocol ForwardingStore: KeyValueClient, WatchClient, LeaseClient {
    /// The store below. An error fails the call.
    func upstream() throws(EtcdError) -> any StoreClient
}

extension ForwardingStore {
    package func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        try await self.upstream().range(request)
    }

    package func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        try await self.upstream().put(request)
    }

    package func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.upstream().deleteRange(request)
    }

    package func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        try await self.upstream().txn(request)
    }

    package func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.upstream().compact(request)
    }

    package func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        try await self.upstream().leaseGrant(request)
    }

    package func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.upstream().leaseRevoke(request)
    }

    package func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.upstream().leaseKeepAlive(request)
    }

    package func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.upstream().leaseTimeToLive(request)
    }

    package func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        try await self.upstream().watch(request, onResponse: onResponse)
    }
}
