internal import Synchronization

/// Reports once that a member is ready to serve clients. Its conditions are reached by different threads, in any order: a
/// restarted member can find itself published in its own data before its ports are bound.
final class Readiness: Sendable {
    enum Condition: CaseIterable {
        /// The cluster knows the member by its name and client URLs.
        case published
        /// It has reached a quorum and caught up with it.
        case rejoined
        /// Every listener is bound.
        case listening
    }

    private let missing = Mutex(Set(Condition.allCases))
    private let onReady: @Sendable () -> Void

    init(onReady: @escaping @Sendable () -> Void) { self.onReady = onReady }

    func reach(_ condition: Condition) {
        let isLast = self.missing.withLock { $0.remove(condition) != nil && $0.isEmpty }
        if isLast { self.onReady() }
    }
}
