package import EtcdWire
internal import Synchronization

/// A store whose transactions can be lost, before or after they happened.
package final class FaultyStore: ForwardingStore {
    package enum Fault: Sendable { case request, reply }

    private let store: any StoreClient
    private let fault = Mutex<Fault?>(nil)

    package init(_ store: any StoreClient) { self.store = store }

    package func failNext(_ fault: Fault) { self.fault.withLock { $0 = fault } }

    package func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        let fault = self.fault.withLock { fault -> Fault? in
            // A question is not what was meant.
            guard !request.success.isEmpty else { return nil }
            defer { fault = nil }
            return fault
        }
        let lost = EtcdError(.unavailable, "connection lost")
        if fault == .request { throw lost }
        let response = try await self.store.txn(request)
        if fault == .reply { throw lost }
        return response
    }

    package func upstream() -> any StoreClient { self.store }
}
