package import Platform
internal import Synchronization

/// Time that passes only when the simulation says so.
package final class VirtualClock: WallClock {
    private let elapsed = Mutex<Duration>(.zero)
    private let epoch: Timestamp

    package init(epoch: Timestamp = Timestamp(seconds: 1_800_000_000)) {
        self.epoch = epoch
    }

    package func now() -> Timestamp {
        self.epoch + self.uptime()
    }

    package func uptime() -> Duration {
        self.elapsed.withLock { $0 }
    }

    func advance(by duration: Duration) {
        self.elapsed.withLock { $0 += duration }
    }

    /// In the simulation waiting is what the runner does: the caller goes on at once, later.
    package func sleep(for duration: Duration) async throws {
        self.advance(by: duration)
    }
}
