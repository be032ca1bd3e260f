package import EtcdWire
internal import Synchronization

/// Refuses all calls unless this operator holds the Lease. Before that it has not loaded the state from Kubernetes, and
/// afterwards another operator writes there.
package final class LeaseGatedStore: ForwardingStore {
    private let store: any StoreClient
    private let isHeld = Mutex<(@Sendable () -> Bool)?>(nil)

    init(_ store: any StoreClient) { self.store = store }

    /// Lets everybody in as long as `isHeld` says so; nobody with nil.
    func open(while isHeld: (@Sendable () -> Bool)?) { self.isHeld.withLock { $0 = isHeld } }

    package var isOpen: Bool { self.isHeld.withLock { $0 }?() ?? false }

    package func upstream() throws(EtcdError) -> any StoreClient {
        guard self.isOpen else {
            throw EtcdError(
                .unavailable, "this operator does not hold the lease: another one is the leader, or an election is in progress")
        }
        return self.store
    }
}
