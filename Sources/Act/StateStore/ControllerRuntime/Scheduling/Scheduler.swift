package import Platform
internal import Synchronization

/// Files that a task uses. No task starts on them while a cancelled one may still change them.
package struct WorkerFiles: Sendable, Hashable {
    let path: String
    let timeout: Duration?

    /// - Parameter timeout: How long to wait for a cancelled task, which may be blocked on a store that never responds. Set it
    ///   only where that task does no harm when it continues later.
    package init(_ path: String, timeout: Duration? = nil) {
        self.path = path
        self.timeout = timeout
    }
}

/// Runs the background tasks of a controller. Each belongs to one cluster's ``WorkerGroup``.
///
/// A cancelled task is remembered until it has ended. So the next task on its files waits for it, even in a later leadership
/// term, or for a later cluster of the same name.
package final class Scheduler: Sendable {
    struct Entry {
        let group: Int
        let path: String?
        let task: Task<Void, Never>
    }

    private struct State {
        /// The open groups, and their tasks by ID.
        var running: [Int: [Int: Entry]] = [:]
        var cancelled: [Int: Entry] = [:]
        var lastID = 0
    }

    package let clock: any WallClock
    /// Whether all work runs to its end in its caller's task, as a deterministic simulation requires.
    package let isInline: Bool
    private let state = Mutex(State())

    package init(clock: any WallClock, isInline: Bool = false) {
        self.clock = clock
        self.isInline = isInline
    }

    /// Whether no group is open, and every task has ended.
    package var isIdle: Bool { self.state.withLock { $0.running.isEmpty && $0.cancelled.isEmpty } }

    func openGroup() -> Int {
        self.state.withLock { state in
            state.lastID += 1
            state.running[state.lastID] = [:]
            return state.lastID
        }
    }

    func isOpen(_ group: Int) -> Bool { self.state.withLock { $0.running[group] != nil } }

    /// - Returns: Nil if the group is closed.
    func start(
        in group: Int, using files: WorkerFiles?, _ work: @escaping @Sendable () async -> Void
    ) -> (id: Int, task: Task<Void, Never>)? {
        self.state.withLock { state in
            guard state.running[group] != nil else { return nil }
            state.lastID += 1
            let id = state.lastID
            let earlier = state.cancelled.values.filter { files != nil && $0.path == files?.path }.map(\.task)
            let task = Task {
                await self.wait(for: earlier, atMost: files?.timeout)
                await work()
                self.state.withLock { state in
                    state.running[group]?[id] = nil
                    state.cancelled[id] = nil
                }
            }
            state.running[group]?[id] = Entry(group: group, path: files?.path, task: task)
            return (id, task)
        }
    }

    func cancel(in group: Int, closing: Bool = false, where matches: (Int, Entry) -> Bool) {
        let tasks = self.state.withLock { state in
            let entries = state.running[group, default: [:]].filter { matches($0.key, $0.value) }
            for (id, entry) in entries {
                state.running[group]?[id] = nil
                state.cancelled[id] = entry
            }
            if closing { state.running[group] = nil }
            return entries.values.map(\.task)
        }
        for task in tasks { task.cancel() }
    }

    /// The tasks of a group that were cancelled, and have not ended.
    func cancelledTasks(in group: Int) -> [Task<Void, Never>] {
        self.state.withLock { $0.cancelled.values.filter { $0.group == group }.map(\.task) }
    }

    func wait(for tasks: [Task<Void, Never>], atMost limit: Duration?) async {
        guard !tasks.isEmpty else { return }
        let wait: @Sendable () async -> Void = { for task in tasks { await task.value } }
        if let limit { await within(limit, self.clock, wait) } else { await wait() }
    }
}
