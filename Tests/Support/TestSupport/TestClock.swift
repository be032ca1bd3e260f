package import Platform
internal import Synchronization

/// A clock that moves only when the test moves it. Tasks that sleep on it wake when it reaches their deadline.
package final class TestClock: WallClock {
    private struct Sleeper {
        var deadline: Duration
        var continuation: CheckedContinuation<Void, Never>
    }

    private struct State {
        /// The wall-clock time at which the uptime was zero.
        var epoch: Timestamp
        var uptime: Duration
        var sleepers: [Int: Sleeper] = [:]
        var lastID = 0
    }

    private let state: Mutex<State>
    private let skipsSleep: @Sendable (Duration) throws -> Bool

    /// - Parameter skipsSleep: Whether a sleep of this length advances the clock and returns instead of waiting for the test.
    ///   An error is thrown to the task that sleeps.
    package init(
        now: Timestamp = Timestamp(seconds: 1_800_000_000), uptime: Duration = .zero,
        skipsSleep: @escaping @Sendable (Duration) throws -> Bool = { _ in false }
    ) {
        self.state = Mutex(State(epoch: now - uptime, uptime: uptime))
        self.skipsSleep = skipsSleep
    }

    /// A clock on which every sleep advances the time and returns, for code that only pauses between attempts.
    package static func skippingSleeps(uptime: Duration = .zero) -> TestClock {
        TestClock(uptime: uptime) { _ in true }
    }

    package func now() -> Timestamp { self.state.withLock { $0.epoch + $0.uptime } }

    package func uptime() -> Duration { self.state.withLock { $0.uptime } }

    package func sleep(for duration: Duration) async throws {
        try Task.checkCancellation()
        if try self.skipsSleep(duration) {
            self.advance(by: duration)
            return await Task.yield()
        }
        let id = self.state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waits = self.state.withLock { state in
                    guard !Task.isCancelled, duration > .zero else { return false }
                    state.sleepers[id] = Sleeper(deadline: state.uptime + duration, continuation: continuation)
                    return true
                }
                if !waits { continuation.resume() }
            }
        } onCancel: {
            self.state.withLock { $0.sleepers.removeValue(forKey: id) }?.continuation.resume()
        }
        try Task.checkCancellation()
    }

    /// Moves the clock forward and wakes the tasks whose deadline has come, earliest first.
    package func advance(by duration: Duration) {
        self.state.withLock { $0.uptime += duration }
        self.wake(dueWithin: .zero)
    }

    /// Changes the wall-clock time but not the uptime, as NTP or an administrator would.
    package func shiftWallTime(by offset: Duration) {
        self.state.withLock { $0.epoch = $0.epoch + offset }
    }

    /// Waits until exactly this many tasks sleep on the clock.
    package func waitForSleepers(_ count: Int) async throws {
        try await waitUntil("\(count) tasks sleep on the clock") { self.state.withLock { $0.sleepers.count } == count }
    }

    /// Runs `body`, and meanwhile keeps ending sleeps of at most `limit` without moving the clock. Loops that pause between
    /// rounds make progress, and no deadline that is compared with the clock expires, however slow the machine is.
    package func endingSleeps<Value>(upTo limit: Duration, during body: () async throws -> Value) async rethrows -> Value {
        let waker = Task {
            while (try? await Task.sleep(for: .milliseconds(2))) != nil { self.wake(dueWithin: limit) }
        }
        defer { waker.cancel() }
        return try await body()
    }

    private func wake(dueWithin margin: Duration) {
        let due = self.state.withLock { state in
            let due = state.sleepers.filter { $0.value.deadline <= state.uptime + margin }
            for id in due.keys { state.sleepers[id] = nil }
            return due.sorted { ($0.value.deadline, $0.key) < ($1.value.deadline, $1.key) }
        }
        for (_, sleeper) in due { sleeper.continuation.resume() }
    }
}
