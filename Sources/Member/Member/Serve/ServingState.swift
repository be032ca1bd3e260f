internal import Synchronization

/// The member's state that event loops need for every call. The member's thread updates it.
final class ServingState: Sendable {
    private let flag = Atomic(false)

    var isUp: Bool { self.flag.load(ordering: .relaxed) }

    func show(_ isUp: Bool) {
        if self.isUp != isUp { self.flag.store(isUp, ordering: .relaxed) }
    }
}
