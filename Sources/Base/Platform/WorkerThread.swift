/// A thread of its own that runs, in order, the jobs of actors and whatever else is handed to it, so that file and process
/// calls that block never hold up the cooperative pool: two of them would stop every task of a machine with two cores. The
/// thread exits when the last reference to this object is released.
package final class WorkerThread: SerialExecutor {
    private enum Work: Sendable {
        /// With its executor, which must outlive the job even if the job releases its actor.
        case job(UnownedJob, WorkerThread)
        case call(@Sendable () -> Void)
    }

    private let mailbox = Mailbox<Work>()

    /// - Parameter name: See ``startThread(named:_:)``.
    package init(named name: String) {
        startThread(named: name) { [mailbox] in Self.run(mailbox) }
    }

    deinit { self.mailbox.close() }

    package func enqueue(_ job: consuming ExecutorJob) {
        self.mailbox.send(.job(UnownedJob(job), self))
    }

    /// Runs a call that blocks, after all that was handed over before.
    package func run<Value: Sendable, Failure>(
        _ call: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await withCheckedContinuation { continuation in
            self.mailbox.send(.call { continuation.resume(returning: Result { () throws(Failure) in try call() }) })
        }
        return try result.get()
    }

    private static func run(_ mailbox: Mailbox<Work>) {
        while let works = mailbox.receive() {
            for work in works {
                switch work {
                case .job(let job, let executor):
                    withExtendedLifetime(executor) { unsafe job.runSynchronously(on: executor.asUnownedSerialExecutor()) }
                case .call(let call): call()
                }
            }
        }
    }
}
