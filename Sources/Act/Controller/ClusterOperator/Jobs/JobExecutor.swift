package import ClusterState

/// Runs the work of background jobs: as tasks in production, at a chosen time in a simulation.
package protocol JobExecutor: Sendable {
    /// Schedules `work`, and returns without running any of it.
    func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle
}

/// The work of one job.
package protocol JobHandle: Sendable {
    func cancel()
    /// Returns when the work has ended.
    func wait() async
}

/// Runs each job as a task.
package struct TaskJobExecutor: JobExecutor {
    private struct Handle: JobHandle {
        let task: Task<Void, Never>

        func cancel() { self.task.cancel() }
        func wait() async { await self.task.value }
    }

    package init() {}

    package func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle {
        Handle(task: Task { await work() })
    }
}
