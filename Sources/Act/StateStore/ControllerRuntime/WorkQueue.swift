package import Platform
internal import Synchronization

/// Runs work by key: one task at a time for each key, several keys at once. A key that failed runs again after a wait.
package final class WorkQueue: Sendable {
    package typealias Outcome = WorkQueueState.Outcome

    private struct State {
        var queue: WorkQueueState
        var isShutDown = false
    }

    private let clock: any WallClock
    private let state: Mutex<State>
    /// Signaled when there may be work to start.
    private let changed = Wakeup()

    /// - Parameter seed: For the jitter of waits.
    package init(concurrency: Int = 4, backoff: Backoff = Backoff(), clock: any WallClock, seed: UInt64) {
        self.clock = clock
        self.state = Mutex(State(queue: WorkQueueState(concurrency: concurrency, backoff: backoff, seed: seed)))
    }

    /// - Parameter slowThreshold: See ``WorkQueueState/slowThreshold``.
    package convenience init(workers: Int, slowThreshold: Duration, clock: any WallClock, seed: UInt64) {
        self.init(concurrency: workers, clock: clock, seed: seed)
        self.state.withLock { $0.queue.slowThreshold = slowThreshold }
    }

    /// Keys that wait for their turn.
    package var depth: Int { self.state.withLock { $0.queue.depth } }

    var runningCount: Int { self.state.withLock { $0.queue.runningCount } }

    /// How often in a row the key's processing failed.
    package func failures(of key: String) -> Int { self.state.withLock { $0.queue.failures(of: key) } }

    /// Adds a key, unless it waits already.
    package func add(_ key: String) {
        self.state.withLock { $0.queue.add(key) }
        self.changed.signal()
    }

    /// Adds a key later. Of two such calls for one key the earlier time counts.
    package func add(_ key: String, after delay: Duration) {
        let now = self.clock.uptime()
        self.state.withLock { $0.queue.add(key, at: now + delay) }
        self.changed.signal()
    }

    /// Starts no more work. ``run(_:)`` returns once all that runs has ended.
    package func shutDown() {
        self.state.withLock { $0.isShutDown = true }
        self.changed.signal()
    }

    /// Runs work until ``shutDown()``, then waits for what is running. When the calling task is cancelled, so are the
    /// running ones, and they are waited for just the same.
    package func run(_ process: @escaping @Sendable (String) async -> Outcome) async {
        await withDiscardingTaskGroup { group in
            while let turn = self.turn() {
                switch turn {
                case .run(let key):
                    group.addTask {
                        let outcome = await process(key)
                        let now = self.clock.uptime()
                        self.state.withLock { $0.queue.complete(key, outcome, now: now) }
                        self.changed.signal()
                    }
                case .wait(let limit?): await self.changed.wait(atMost: limit, self.clock)
                case .wait(nil): await self.changed.wait()
                }
            }
        }
    }

    private enum Turn {
        case run(String)
        case wait(Duration?)
    }

    /// What to do next; nil when no more work is to be started.
    private func turn() -> Turn? {
        if Task.isCancelled { return nil }
        let now = self.clock.uptime()
        return self.state.withLock { state in
            if state.isShutDown { return nil }
            if let key = state.queue.next(now: now) { return .run(key) }
            return .wait(state.queue.nextAlarm.map { $0 - now })
        }
    }
}
