package import Platform
internal import Synchronization

/// All background tasks of one cluster. Once it is closed, it starts none.
///
/// Unlike Swift's `TaskGroup`, it outlives the turn that adds a task, and its end need not wait for a call that hangs.
package final class WorkerGroup: Sendable {
    private let scheduler: Scheduler
    private let id: Int

    package init(_ scheduler: Scheduler) {
        self.scheduler = scheduler
        self.id = scheduler.openGroup()
    }

    deinit { self.close() }

    package var clock: any WallClock { self.scheduler.clock }
    /// See ``Scheduler/isInline``.
    package var isInline: Bool { self.scheduler.isInline }
    /// For blocking code, which has no task whose cancellation it could check.
    package var isClosed: Bool { !self.scheduler.isOpen(self.id) }

    /// Starts work, unless it is cancelled while it waits for its files.
    /// - Parameter limit: How long to wait for its end. It continues by itself then. Nil runs it in the caller's task.
    package func start(
        using files: WorkerFiles? = nil, waitingAtMost limit: Duration? = .zero, _ work: @escaping @Sendable () async -> Void
    ) async {
        guard let limit, !self.isInline else { return self.isClosed ? () : await work() }
        let timer = limit > .zero ? Task { [clock] in _ = try? await clock.sleep(for: limit) } : nil
        let started = self.scheduler.start(in: self.id, using: files) {
            if !Task.isCancelled { await work() }
            timer?.cancel()
        }
        guard let timer else { return }
        if started == nil { timer.cancel() }
        await withTaskCancellationHandler(operation: { await timer.value }, onCancel: { timer.cancel() })
    }

    /// Runs work to its end. It is cancelled with the caller, and with the group.
    /// - Throws: Its error, or `CancellationError` if it never began.
    package func run<Value: Sendable>(
        using files: WorkerFiles? = nil, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        if self.isInline, !self.isClosed { return try await work() }
        let result = Mutex<Result<Value, any Error>>(.failure(CancellationError()))
        let started = self.scheduler.start(in: self.id, using: files) {
            do {
                try Task.checkCancellation()
                let value = try await work()
                result.withLock { $0 = .success(value) }
            } catch {
                result.withLock { $0 = .failure(error) }
            }
        }
        await withTaskCancellationHandler {
            await started?.task.value
        } onCancel: {
            self.scheduler.cancel(in: self.id) { id, _ in id == started?.id }
        }
        return try result.withLock { $0 }.get()
    }

    /// Cancels the tasks that use these files.
    package func cancel(using files: WorkerFiles) { self.scheduler.cancel(in: self.id) { $1.path == files.path } }

    /// Cancels all tasks.
    package func close() { self.scheduler.cancel(in: self.id, closing: true) { _, _ in true } }

    /// Waits for the cancelled tasks, also those that were cancelled before ``close()``.
    package func wait(atMost limit: Duration) async {
        await self.scheduler.wait(for: self.scheduler.cancelledTasks(in: self.id), atMost: limit)
    }
}
