package import EtcdWire
internal import KubernetesClient
internal import Resources
internal import Synchronization

extension KubernetesBackedStore: ForwardingStore {
    package func upstream() -> any StoreClient { self.store }

    package func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        let writes = request.success.enumerated().compactMap { MirroredWrite($0.element, at: $0.offset) }
        guard writes.isEmpty else {
            return try await self.turns.hold(writes.map(\.key)) { () async throws(EtcdError) in
                try await self.push(request, writes)
            }
        }
        let response = try await self.store.txn(request)
        if response.succeeded { request.success.forEach(self.tell) }
        return response
    }

    package func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        let response = try await self.txn(TxnRequest(success: [.put(request)]))
        guard case .put(var put)? = response.responses.first else { return PutResponse(header: response.header) }
        put.header = response.header
        return put
    }

    package func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        var operations = [RequestOp.deleteRange(request)]
        if !request.rangeEnd.isEmpty {
            // Kubernetes knows no ranges.
            let range = RangeRequest(key: request.key, rangeEnd: request.rangeEnd, keysOnly: true)
            operations = try await self.store.range(range).kvs.map {
                .deleteRange(DeleteRangeRequest(key: $0.key, prevKv: request.prevKv))
            }
        }
        var sum = DeleteRangeResponse()
        for operation in operations {
            let response = try await self.txn(TxnRequest(success: [operation]))
            sum.header = response.header
            guard case .deleteRange(let one)? = response.responses.first else { continue }
            sum.deleted += one.deleted
            sum.prevKvs += one.prevKvs
        }
        return sum
    }

    /// Tells Kubernetes of an event that the store has.
    private func tell(_ operation: RequestOp) {
        guard case .put(let put) = operation, let key = String(validating: put.key, as: UTF8.self),
            case .event(let namespace) = KubernetesObjects.place(of: key), let event = try? Event(json: put.value)
        else { return }
        self.tell(event, namespace: namespace, series: key)
    }

    func tell(_ event: Event, namespace: String, series: String) {
        let parts = event.regarding.split(separator: "/").map(String.init)
        let plural = KubernetesObjects.types.first { $0.kind == parts.first }?.plural
        let key = plural.map { ObjectKey.key(plural: $0, namespace: namespace, name: parts.last ?? "") }
        let uid = self.state.withLock { state in key.flatMap { state.known[$0]?.document.uid } }
        self.events.add(event, namespace: namespace, series: series, uid: uid)
    }
}
