/// Where time comes from. Only the shell asks it; pure modules are handed the answer.
package protocol WallClock: Sendable {
    /// The wall-clock time, for people and schedules.
    func now() -> Timestamp
    /// Time since some fixed point that never goes back, for time-outs and leases.
    func uptime() -> Duration
    /// Waits. Throws `CancellationError` when the task is cancelled.
    func sleep(for duration: Duration) async throws
}

/// The machine's own clock.
package struct SystemClock: WallClock {
    /// One for all of them: what one clock began another may end.
    private static let start = ContinuousClock.now

    package init() {}

    package func now() -> Timestamp {
        let (seconds, nanoseconds) = realTime()
        return Timestamp(nanoseconds: seconds &* 1_000_000_000 &+ nanoseconds)
    }

    package func uptime() -> Duration {
        // Before the time that it is compared with: the first who asks sets it.
        let start = Self.start
        return ContinuousClock.now - start
    }

    package func sleep(for duration: Duration) async throws {
        try await Task.sleep(for: duration)
    }
}
