package import EtcdAPI
internal import EtcdWire
internal import Synchronization

/// The store of an operator, open only while it holds the lease: before, it has not read what Kubernetes has; afterwards,
/// another one writes there.
package final class HeldStore: ForwardingStore {
    private let store: any StoreClient
    private let isHeld = Mutex<(@Sendable () -> Bool)?>(nil)

    init(_ store: any StoreClient) { self.store = store }

    /// Lets everybody in as long as `isHeld` says so; nobody with nil.
    func open(while isHeld: (@Sendable () -> Bool)?) { self.isHeld.withLock { $0 = isHeld } }

    package var isOpen: Bool { self.isHeld.withLock { $0 }?() ?? false }

    package func upstream() throws(EtcdError) -> any StoreClient {
        guard self.isOpen else {
            throw EtcdError(
                .unavailable, "this operator does not hold the lease: another one leads, or an election is under way")
        }
        return self.store
    }
}
