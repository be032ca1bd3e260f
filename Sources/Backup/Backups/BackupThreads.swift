internal import Platform
internal import Synchronization

/// The queues that one backup store works on. No two stores share one, so a store that hangs holds up no other. Long work has
/// its own queues, so that listings do not wait for it.
package struct BackupThreads: Sendable {
    /// How long a caller waits for a backup store before it goes on without the response.
    package static let responseTimeout: Duration = .seconds(2)

    /// For work that must not interleave: lists, removals, and giving a snapshot its name.
    let store = BlockingQueue(named: "backups")
    /// For receiving snapshots.
    let writer = BlockingQueue(named: "backups.write")
    /// For verifying large files.
    let reader = BlockingQueue(named: "backups.read")

    private static let all = Mutex<[String: BackupThreads]>([:])

    /// - Parameter uri: Of a store's files: `file:///srv/backups`, `s3://bucket/prefix`.
    static func of(_ uri: String) -> BackupThreads {
        self.all.withLock { all in
            let threads = all[uri] ?? BackupThreads()
            all[uri] = threads
            return threads
        }
    }
}

/// Runs blocking calls in order, outside the cooperative thread pool. Unlike a `WorkerThread` it has a thread only while it
/// has work, so there can be several for each of many stores.
package final class BlockingQueue: Sendable {
    private let name: String
    /// The calls that wait; nil while no thread is running.
    private let waiting = Mutex<[@Sendable () -> Void]?>(nil)

    package init(named name: String) { self.name = name }

    package func run<Value: Sendable, Failure>(
        _ call: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await withCheckedContinuation { continuation in
            self.submit { continuation.resume(returning: Result { () throws(Failure) in try call() }) }
        }
        return try result.get()
    }

    /// Queues a call without waiting for it.
    func submit(_ call: @escaping @Sendable () -> Void) {
        let needsThread = self.waiting.withLock { waiting in
            defer { waiting = (waiting ?? []) + [call] }
            return waiting == nil
        }
        guard needsThread else { return }
        startThread(named: self.name) { while let calls = self.takeWaiting() { for call in calls { call() } } }
    }

    /// - Returns: Nil if no call waits. The thread must exit then.
    private func takeWaiting() -> [@Sendable () -> Void]? {
        self.waiting.withLock { waiting in
            let calls = waiting?.isEmpty == false ? waiting : nil
            waiting = calls == nil ? nil : []
            return calls
        }
    }
}

/// Runs work that blocks on a thread of its own.
package func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        startThread(named: "restore") { continuation.resume(with: Result { try work() }) }
    }
}
