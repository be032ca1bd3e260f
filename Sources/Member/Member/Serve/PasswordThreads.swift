internal import Platform
internal import Synchronization

/// Threads for passwords: to hash one takes 50 ms on purpose, in which nothing else may wait. They start with the first one.
///
/// However many clients log in at once, each is told within a few seconds: a password that has waited for longer is not looked
/// at, for its client is about to ask again.
final class PasswordThreads: Sendable {
    /// - Parameter isInTime: False where there was no room for it, or no time.
    typealias Work = @Sendable (_ isInTime: Bool) -> Void

    /// What may wait.
    struct Limits: Sendable {
        var time = Duration.seconds(3)
        var count = 4_000
        var bytes = 16 << 20
    }

    private struct Job: Sendable {
        let bytes: Int
        let since: Duration
        let work: Work
    }

    private struct State {
        var threads: [Mailbox<Job>] = []
        var next = 0
        var count = 0
        var bytes = 0
        var isClosed = false
    }

    private let number: Int
    private let limits: Limits
    private let clock: any WallClock
    private let state = Mutex(State())

    init(number: Int, limits: Limits = Limits(), clock: any WallClock = SystemClock()) {
        self.number = number
        self.limits = limits
        self.clock = clock
    }

    /// - Parameters:
    ///   - bytes: What it holds while it waits.
    ///   - work: Run once, by one of the threads; or at once by this one, where there is no room.
    func run(bytes: Int, _ work: @escaping Work) {
        let thread = self.state.withLock { state -> Mailbox<Job>? in
            let hasRoom = state.count < self.limits.count && state.bytes + bytes <= self.limits.bytes
            guard hasRoom, !state.isClosed else { return nil }
            state.count += 1
            state.bytes += bytes
            if state.threads.isEmpty { state.threads = (0..<self.number).map { _ in self.start() } }
            state.next = (state.next + 1) % self.number
            return state.threads[state.next]
        }
        let isTaken = thread?.send(Job(bytes: bytes, since: self.clock.uptime(), work: work)) ?? false
        if !isTaken { work(false) }
    }

    private func start() -> Mailbox<Job> {
        let jobs = Mailbox<Job>()
        startThread(named: "password") {
            while let waiting = jobs.receive() {
                for job in waiting {
                    let isClosed = self.state.withLock { state in
                        state.count -= 1
                        state.bytes -= job.bytes
                        return state.isClosed
                    }
                    job.work(!isClosed && self.clock.uptime() - job.since < self.limits.time)
                }
            }
        }
        return jobs
    }

    /// No password is looked at any more.
    func close() {
        let threads = self.state.withLock { state in
            state.isClosed = true
            return state.threads
        }
        for thread in threads { thread.close() }
    }
}
