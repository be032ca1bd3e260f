internal import Synchronization

/// Signals that the client of an HTTP request has disconnected, so that its handler can stop.
package final class ClientDisconnect: Sendable {
    private enum State {
        case present([@Sendable () -> Void])
        case gone
    }

    private let state = Mutex(State.present([]))

    package init() {}

    /// Calls the function once, from any thread, when the client goes before it has the whole answer; at once if it is gone.
    package func whenGone(_ body: @escaping @Sendable () -> Void) {
        let isGone = self.state.withLock { state in
            guard case .present(let others) = state else { return true }
            state = .present(others + [body])
            return false
        }
        if isGone { body() }
    }

    func happen() {
        let waiting: [@Sendable () -> Void] = self.state.withLock { state in
            guard case .present(let waiting) = state else { return [] }
            state = .gone
            return waiting
        }
        for body in waiting { body() }
    }
}
