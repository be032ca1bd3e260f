internal import Synchronization

/// Limits how many clusters run a step at once that holds WAL segments in memory. After a restart, all of them need to.
package final class StartupLimiter: Sendable {
    private struct State {
        /// In order of arrival. The first `limit` are running.
        var queue: [(id: Int, start: AsyncStream<Void>.Continuation)] = []
        var lastID = 0
    }

    private let limit: Int
    private let timeout: Duration
    private let state = Mutex(State())

    /// - Parameter timeout: A step that takes longer may be hung, and no longer counts toward the limit.
    package init(limit: Int = 4, timeout: Duration = .seconds(3)) {
        self.limit = limit
        self.timeout = timeout
    }

    /// Runs `step` when it is its turn, or at once when the task is cancelled.
    package func run<Value>(_ step: () async -> Value) async -> Value {
        let (started, start) = AsyncStream.makeStream(of: Void.self)
        let (id, mayStart) = self.state.withLock { state in
            state.lastID += 1
            state.queue.append((state.lastID, start))
            return (state.lastID, state.queue.count <= self.limit)
        }
        if !mayStart { for await _ in started {} }
        let timer = Task {
            try? await Task.sleep(for: self.timeout)
            self.release(id)
        }
        defer { timer.cancel() }
        return await step()
    }

    private func release(_ id: Int) {
        let running = self.state.withLock { state in
            state.queue.removeAll { $0.id == id }
            return state.queue.prefix(self.limit).map(\.start)
        }
        for start in running { start.finish() }
    }
}
