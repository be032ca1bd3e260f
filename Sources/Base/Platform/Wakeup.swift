internal import Synchronization

/// Lets one task sleep until there is work for it. A signal that arrives while it is awake ends its next wait.
package final class Wakeup: Sendable {
    private enum State {
        case idle
        case signaled
        case waiting(CheckedContinuation<Void, Never>)
    }

    private let state = Mutex(State.idle)

    package init() {}

    package func signal() {
        let waiter = self.state.withLock { state -> CheckedContinuation<Void, Never>? in
            guard case .waiting(let continuation) = state else {
                state = .signaled
                return nil
            }
            state = .idle
            return continuation
        }
        waiter?.resume()
    }

    /// Returns when it is signaled, or when the task is cancelled. Only one task may wait at a time.
    package func wait() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let resumesNow = self.state.withLock { state -> Bool in
                    switch state {
                    case .idle where !Task.isCancelled:
                        state = .waiting(continuation)
                        return false
                    case .idle: return true
                    case .signaled:
                        state = .idle
                        return true
                    case .waiting: preconditionFailure("two tasks wait for one signal")
                    }
                }
                if resumesNow { continuation.resume() }
            }
        } onCancel: {
            // This signal wakes the cancelled waiter. A later one checks whether it is cancelled itself.
            self.signal()
        }
    }

    /// Like ``wait()``, but returns after `limit` at the latest.
    package func wait(atMost limit: Duration, _ clock: any WallClock) async {
        // A wait that ends at once needs no timer.
        let isSignaled = self.state.withLock { if case .signaled = $0 { true } else { false } }
        if isSignaled { return await self.wait() }
        await race({ await self.wait() }, { try? await clock.sleep(for: limit) })
    }
}
