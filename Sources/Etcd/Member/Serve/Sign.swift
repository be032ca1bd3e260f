internal import Synchronization

/// What event loops must know of a member's state at every call: said by its thread.
final class Sign: Sendable {
    private let flag = Atomic(false)

    var isUp: Bool { self.flag.load(ordering: .relaxed) }

    func show(_ isUp: Bool) {
        if self.isUp != isUp { self.flag.store(isUp, ordering: .relaxed) }
    }
}
