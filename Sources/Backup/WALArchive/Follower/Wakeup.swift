internal import Platform
internal import Synchronization

/// Lets one task sleep until there is work for it. A signal that arrives while it is awake ends its next wait.
final class Wakeup: Sendable {
    private let state = Mutex<(isSignalled: Bool, timer: Task<Void, Never>?)>((false, nil))

    func signal() {
        let timer = self.state.withLock { state in
            state.isSignalled = true
            return state.timer
        }
        timer?.cancel()
    }

    /// Returns at a signal, after `limit`, or when the task is cancelled.
    func wait(atMost limit: Duration, _ clock: any WallClock) async {
        let timer = self.state.withLock { state in
            if !state.isSignalled { state.timer = Task { _ = try? await clock.sleep(for: limit) } }
            return state.timer
        }
        await withTaskCancellationHandler {
            if let timer { await timer.value }
        } onCancel: {
            timer?.cancel()
        }
        self.state.withLock { $0 = (false, nil) }
    }
}
