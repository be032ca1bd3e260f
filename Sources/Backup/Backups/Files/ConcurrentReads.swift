internal import Dispatch
internal import Platform
internal import Synchronization

/// Reads many small files of a backup store. In a bucket each takes a round trip, so several are read at a time.
package enum ConcurrentReads {
    /// How many are read at a time. The HTTP client keeps enough connections to one host for this and for uploads.
    private static let maxConcurrency = 16

    /// Calls `read` for each item, for the first one on the caller's thread. Blocks.
    /// - Parameter path: Of the store, or of anything in it.
    /// - Returns: The results, in the order of the items.
    /// - Throws: The first error. No further read is started after it.
    package static func map<Item: Sendable, Value: Sendable>(
        _ items: [Item], in path: String, _ read: @escaping @Sendable (Item) throws(BackupError) -> Value
    ) throws(BackupError) -> [Value] {
        guard SnapshotLocation.isInBucket(path), items.count > 1 else { return try items.map(read) }
        let (results, group) = (Results<Value>(count: items.count), DispatchGroup())
        for _ in 1..<min(items.count, Self.maxConcurrency) {
            group.enter()
            startThread(named: "backups.fetch") {
                while let index = results.takeIndex() {
                    results.set(Result { () throws(BackupError) in try read(items[index]) }, at: index)
                }
                group.leave()
            }
        }
        results.set(Result { () throws(BackupError) in try read(items[0]) }, at: 0)
        group.wait()
        return try results.all.get()
    }

    private final class Results<Value: Sendable>: Sendable {
        private struct State {
            var values: [Value?]
            var next = 1
            var error: BackupError?
        }

        private let state: Mutex<State>

        init(count: Int) {
            self.state = Mutex(State(values: Array(repeating: nil, count: count)))
        }

        var all: Result<[Value], BackupError> {
            self.state.withLock { state in state.error.map { .failure($0) } ?? .success(state.values.compactMap { $0 }) }
        }

        /// The next item to read; nil when all are taken, or one has failed.
        func takeIndex() -> Int? {
            self.state.withLock { state in
                guard state.error == nil, state.next < state.values.count else { return nil }
                state.next += 1
                return state.next - 1
            }
        }

        func set(_ result: Result<Value, BackupError>, at index: Int) {
            self.state.withLock { state in
                switch result {
                case .success(let value): state.values[index] = .some(value)
                case .failure(let error): state.error = state.error ?? error
                }
            }
        }
    }
}
