internal import Glibc
package import Platform
internal import Synchronization

/// The share of the disk's time that all background work of a controller may take together.
///
/// It counts time and not bytes, so it needs no knowledge of the disk, and work slows down by itself when etcd keeps that busy.
package final class IOBudget: Sendable {
    let clock: any WallClock
    let isMemoryScarce: @Sendable () -> Bool
    private let sleep: @Sendable (Duration) -> Void
    private let schedule = Mutex(IOSchedule())

    /// - Parameter sleep: Blocks the calling thread.
    package init(
        clock: any WallClock, isMemoryScarce: @escaping @Sendable () -> Bool, sleep: @escaping @Sendable (Duration) -> Void
    ) {
        self.clock = clock
        self.isMemoryScarce = isMemoryScarce
        self.sleep = sleep
    }

    /// The budget for this host's disks and memory.
    package convenience init() {
        self.init(clock: SystemClock(), isMemoryScarce: Platform.isMemoryScarce) { usleep(UInt32($0 / .microseconds(1))) }
    }

    /// Reduces the share for a while, because the syncs of a member have become slow.
    package func backOff() { self.schedule.withLock { $0.backOff(at: self.clock.uptime()) } }

    /// Accounts for I/O that has just ended, and blocks until more may follow, or the job no longer has to wait.
    func spend(_ duration: Duration, for job: IOJob) {
        let end = self.schedule.withLock { $0.spend(duration, at: self.clock.uptime()) }
        while job.priority == .background, !job.isCancelled, case let rest = end - self.clock.uptime(), rest > .zero {
            self.sleep(min(rest, .milliseconds(50)))
        }
    }
}

/// Decides when background I/O may continue. Times are uptimes.
///
/// For example, at a share of one half, a batch that took 16 ms is followed by a pause of 16 ms. If two jobs run, each also
/// waits for the other's batch and pause.
struct IOSchedule {
    /// Work that takes less after an idle time is not delayed at all.
    private static let burst = Duration.milliseconds(100)
    /// The most that one batch counts for. A file server that hangs says nothing about the local disk.
    private static let maxBatch = Duration.milliseconds(500)
    /// How often the share can be halved, and for how long each halving lasts. Members are scraped every 15 s.
    private static let maxBackoffs = 2
    private static let backoffDuration = Duration.seconds(30)

    private var nextStart: Duration?
    private var backoff: (count: Int, since: Duration)?

    /// The inverse of the share: 2, 4 or 8.
    func slowdown(at now: Duration) -> Int {
        2 << (self.backoff.map { max(0, $0.count - Int((now - $0.since) / Self.backoffDuration)) } ?? 0)
    }

    mutating func backOff(at now: Duration) {
        // The members of one cluster report the same event.
        if let backoff, now - backoff.since < .seconds(10) { return }
        self.backoff = (min(self.slowdown(at: now).trailingZeroBitCount, Self.maxBackoffs), now)
    }

    /// - Parameter duration: Of I/O that ended now.
    /// - Returns: When its job may continue.
    mutating func spend(_ duration: Duration, at now: Duration) -> Duration {
        let duration = min(duration, Self.maxBatch)
        let earliest = now - duration - Self.burst
        let next = max(self.nextStart ?? earliest, earliest) + duration * self.slowdown(at: now)
        self.nextStart = next
        return next
    }
}

/// The file I/O of one piece of work, which another thread can hurry or end. See ``Disk/paced(for:)``.
package final class IOJob: Sendable {
    package enum Priority: Sendable {
        /// Stays within the ``IOBudget``, and leaves no pages in the cache while memory is scarce.
        case background
        /// Never pauses, but keeps few pages dirty, so that a member's sync does not wait for them.
        case prompt
        /// Runs at full speed, because a cluster is down until it ends.
        case outage
    }

    private let state: Mutex<(priority: Priority, isCancelled: Bool)>

    package init(_ priority: Priority) {
        self.state = Mutex((priority, false))
    }

    package var priority: Priority {
        get { self.state.withLock { $0.priority } }
        set { self.state.withLock { $0.priority = newValue } }
    }

    var isCancelled: Bool { self.state.withLock { $0.isCancelled } }

    /// From now on, opening, reading and writing its files fails with `ECANCELED`. They can still be removed.
    package func cancel() { self.state.withLock { $0.isCancelled = true } }
}
