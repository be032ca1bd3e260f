internal import Synchronization

/// How long no controller has called.
final class Silence: Sendable {
    private let since: Mutex<Duration>

    /// - Parameter since: An uptime.
    init(since: Duration) {
        self.since = Mutex(since)
    }

    func end(now: Duration) { self.since.withLock { $0 = now } }

    func duration(now: Duration) -> Duration { self.since.withLock { now - $0 } }
}
