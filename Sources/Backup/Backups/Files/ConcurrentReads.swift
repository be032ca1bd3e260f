internal import Dispatch
internal import Platform
internal import Synchronization

/// Reads many small files of a backup store. In a bucket each takes a round trip, so several are read at a time.
/// It also suits small writes that do not depend on each other.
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
        let (work, group) = (Work<Value>(), DispatchGroup())
        work.state.withLock { $0.waiting = items.indices.dropFirst().reversed() }
        @Sendable func run(_ index: Int) {
            let result = Result { () throws(BackupError) in try read(items[index]) }
            work.state.withLock { state in
                state.results[index] = result
                if case .failure = result { state.waiting = [] }
            }
        }
        for _ in 1..<min(items.count, Self.maxConcurrency) {
            group.enter()
            startThread(named: "backups.fetch") {
                while let index = work.state.withLock({ $0.waiting.popLast() }) { run(index) }
                group.leave()
            }
        }
        run(0)
        group.wait()
        let results = work.state.withLock { $0.results }
        return try results.keys.sorted().compactMap { results[$0] }.map { result throws(BackupError) in try result.get() }
    }

    private final class Work<Value: Sendable>: Sendable {
        /// The positions of the items that no thread has taken, in reverse, and the results of those that are done.
        let state = Mutex<(waiting: [Int], results: [Int: Result<Value, BackupError>])>(([], [:]))
    }
}
