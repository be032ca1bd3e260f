internal import Platform
internal import Synchronization

/// Decides when a restore stops waiting for a backup store. A bucket's client would retry for over a minute.
package enum StoreOutage {
    /// How long a store has to respond to one small read.
    package static let timeout = Duration.seconds(4)

    /// Runs a read that blocks, and fails with ``BackupError/Code/unavailable`` if it takes too long. The read then goes on.
    package static func probe<Value: Sendable>(
        timeout: Duration = Self.timeout, _ read: @escaping @Sendable () throws(BackupError) -> Value
    ) async -> Result<Value, BackupError> {
        let late = BackupError(.unavailable, "it did not respond within \(timeout.components.seconds) s")
        let result = Mutex<Result<Value, BackupError>>(.failure(late))
        // The read has a thread of its own, so no other clock could measure it.
        await within(timeout, SystemClock()) {
            guard let response = try? await blocking({ Result(catching: read) }) else { return }
            result.withLock { $0 = response }
        }
        return result.withLock { $0 }
    }
}
