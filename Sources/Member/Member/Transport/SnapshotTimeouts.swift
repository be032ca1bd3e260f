internal import NIOCore
internal import Platform
internal import Synchronization

/// When a snapshot transfer counts as stalled, and when a failed one is retried. There is no limit on a transfer's total time.
struct SnapshotTimeouts: Sendable {
    /// How often both sides check for progress.
    var checkInterval = TimeAmount.seconds(1)
    /// How many checks in a row without progress fail a transfer. Counting checks, not time, keeps a process that was suspended
    /// from blaming its peer.
    var idleChecks: Int64 = 30
    /// The delay after the first failure.
    var firstRetryDelay = TimeAmount.seconds(1)

    /// Bytes per second that a slow disk is assumed to manage.
    static let slowRate: Int64 = 10_000_000

    /// How long to wait before the next attempt. The delay doubles up to 30 times the first one. If repeated attempts fail
    /// late, it also grows with what they sent, up to five minutes: after 2 GB it is 200 s.
    ///
    /// - Parameter failures: Consecutive failures, including this one.
    func retryDelay(afterFailures failures: Int, sentBytes: Int64) -> TimeAmount {
        guard failures > 1 else { return self.firstRetryDelay }
        let first = max(Duration(self.firstRetryDelay), .nanoseconds(1))
        let doubled = TimeAmount(Backoff(base: first, cap: first * 30).longestDelay(after: failures))
        return max(doubled, .seconds(min(sentBytes / Self.slowRate, 300)))
    }
}

/// Detects a snapshot transfer that has stopped making progress.
struct StallDetector {
    private var allowedChecks: Int64
    private var idleChecks: Int64 = 0
    private var hasProgressed = false

    init(_ timeouts: SnapshotTimeouts) { self.allowedChecks = timeouts.idleChecks }

    mutating func recordProgress() { self.hasProgressed = true }

    /// The whole database was transferred. The receiver now syncs and verifies it, which shows no progress and takes longer the
    /// larger it is; etcd syncs nothing before this point.
    mutating func recordEnd(ofBytes bytes: Int64) {
        self.hasProgressed = true
        self.allowedChecks += bytes / SnapshotTimeouts.slowRate
    }

    enum Verdict: Hashable { case progressed, idle, stalled }

    /// To be called once per ``SnapshotTimeouts/checkInterval``.
    mutating func check() -> Verdict {
        defer { self.hasProgressed = false }
        self.idleChecks = self.hasProgressed ? 0 : self.idleChecks + 1
        return self.hasProgressed ? .progressed : self.idleChecks < self.allowedChecks ? .idle : .stalled
    }
}

/// The request header with which a sender asks for `102 Processing` while the receiver makes progress. Socket buffers hide many
/// megabytes, so the sender's own writes cannot tell a slow receiver from a stalled one. etcd ignores the header, and never
/// sends it: Go's HTTP client accepts only a few interim responses.
enum ProgressReports {
    static let header = (name: "Prefer", value: "processing")
}

/// Lets a thread run work on an event loop until the gate is closed. A thread blocked on its disk can outlive the loop.
final class EventLoopGate: Sendable {
    private let loop: Mutex<(any EventLoop)?>

    init(_ loop: any EventLoop) { self.loop = Mutex(loop) }

    func execute(_ body: @escaping @Sendable () -> Void) { self.loop.withLock { $0?.execute(body) } }
    func close() { self.loop.withLock { $0 = nil } }
}
