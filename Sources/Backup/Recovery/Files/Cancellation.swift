internal import Synchronization

/// Lets another thread end the replay of a restore, which otherwise blocks until it is complete.
package final class Cancellation: Sendable {
    private let isCancelled = Atomic(false)

    package init() {}

    package func cancel() { self.isCancelled.store(true, ordering: .relaxed) }

    /// - Throws: If it was cancelled. The code is `disk`, which says nothing about the backups.
    package func check() throws(RecoveryError) {
        if self.isCancelled.load(ordering: .relaxed) { throw RecoveryError(.disk, "", "the restore was cancelled") }
    }
}
