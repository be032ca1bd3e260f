internal import Synchronization

/// Wakes one waiting task. One signal is kept while no one waits.
final class Signal: Sendable {
    private enum State {
        case idle
        case signaled
        case waiting(CheckedContinuation<Void, Never>)
    }

    private let state = Mutex(State.idle)

    func signal() {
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
    func wait() async {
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
}
