internal import Platform
internal import Synchronization

/// Runs tasks one job at a time on a thread of its own, and knows when all of them are suspended. With a ``TestClock`` a test
/// can thus let its tasks finish what one instant asks of them before it moves to the next.
///
/// Child tasks inherit the executor. Unstructured tasks need `Task(executorPreference:)`.
package final class SerialTestExecutor: TaskExecutor {
    private struct State {
        /// Jobs that are queued or running.
        var jobs = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let queue = Mailbox<UnownedJob>()
    private let state = Mutex(State())

    /// The thread lives as long as the process.
    package init() {
        startThread(named: "test-serial") {
            while let jobs = self.queue.receive() {
                for job in jobs { self.run(job) }
            }
        }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        self.state.withLock { $0.jobs += 1 }
        self.queue.send(job)
    }

    /// Returns when no job is queued or running. Call it from a task that does not run on this executor.
    package func waitUntilIdle() async {
        await withCheckedContinuation { continuation in
            self.state.withLock { state in
                if state.jobs == 0 { continuation.resume() } else { state.waiters.append(continuation) }
            }
        }
    }

    private func run(_ job: UnownedJob) {
        unsafe job.runSynchronously(on: self.asUnownedTaskExecutor())
        self.state.withLock { state in
            state.jobs -= 1
            guard state.jobs == 0 else { return }
            for waiter in state.waiters { waiter.resume() }
            state.waiters = []
        }
    }
}

/// Runs code that blocks, such as a client on a blocking socket, outside the cooperative thread pool. The pool has one thread
/// per core, and the server under test needs them.
package func onOwnThread<Value>(_ body: () async throws -> Value) async throws -> Value {
    try await withTaskExecutorPreference(ThreadPerJobExecutor()) {
        // The preference takes effect at the next suspension.
        await Task.yield()
        return try await body()
    }
}

private final class ThreadPerJobExecutor: TaskExecutor {
    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        startThread(named: "test") { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
