public import ClusterState

/// Runs the work of background jobs: as tasks in production, at a chosen time in a simulation.
public protocol JobExecutor: Sendable {
    /// Schedules `work`, and returns without running any of it.
    func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle
}

/// The work of one job.
public protocol JobHandle: Sendable {
    func cancel()
    /// Returns when the work has ended.
    func wait() async
}

/// Runs each job as a task.
public struct TaskJobExecutor: JobExecutor {
    private struct Handle: JobHandle {
        let task: Task<Void, Never>

        func cancel() { self.task.cancel() }
        func wait() async { await self.task.value }
    }

    public init() {}

    public func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle {
        Handle(task: Task { await work() })
    }
}
