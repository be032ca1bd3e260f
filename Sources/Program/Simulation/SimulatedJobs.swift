internal import ClusterState
internal import Controller
internal import Synchronization

/// Runs the controller's background jobs between its turns, so that every run of a seed is the same.
final class SimulatedJobs: JobExecutor {
    private struct Pending {
        var number: Int
        var action: Action
        var work: @Sendable () async -> Void
    }

    private struct Handle: JobHandle {
        let jobs: SimulatedJobs
        let number: Int

        func cancel() { self.jobs.state.withLock { $0.pending.removeAll { $0.number == self.number } } }
        func wait() async {}
    }

    private let state = Mutex<(pending: [Pending], count: Int)>(([], 0))

    func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle {
        self.state.withLock { state in
            state.count += 1
            state.pending.append(Pending(number: state.count, action: action, work: work))
            return Handle(jobs: self, number: state.count)
        }
    }

    /// Runs the pending jobs to their end, oldest first.
    /// - Parameter isHung: Whether a job stays pending, without any progress.
    /// - Returns: Whether any ran.
    func run(except isHung: (Action) -> Bool) async -> Bool {
        let due = self.state.withLock { state in
            defer { state.pending.removeAll { !isHung($0.action) } }
            return state.pending.filter { !isHung($0.action) }
        }
        for job in due { await job.work() }
        return !due.isEmpty
    }
}
