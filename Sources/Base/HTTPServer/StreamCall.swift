internal import Synchronization

/// A streaming call as its writer sees it: what to address messages to, and how much is still on its way. Any thread.
package final class StreamCall: Sendable {
    package let context: CallContext
    package var id: CallID { self.context.id }
    private let highMark: Int
    private let lowMark: Int
    /// Bytes that writers have handed over and the connection has not sent. One counter, so that a message on its way from a
    /// writer to the connection's queue is never counted twice or not at all.
    private let pending = Atomic<Int>(0)
    /// The part of `pending` that has reached the event loop. Only the event loop uses it.
    let atEventLoop = Atomic<Int>(0)
    /// A writer was told to wait and is to be told when it may go on.
    private let isAwaited = Atomic<Bool>(false)

    init(context: CallContext, marks: HTTPServerConfiguration.Limits) {
        self.context = context
        self.highMark = marks.streamHighMark
        self.lowMark = marks.streamLowMark
    }

    /// Bytes handed over that the connection has not sent.
    var pendingBytes: Int { self.pending.load(ordering: .sequentiallyConsistent) }

    /// Whether the client reads fast enough. Once this has been false, ``StreamHandler/becameWritable()`` follows when what
    /// is under way has sunk below the low mark. A writer that goes on regardless is ended at the configured limit.
    package var canWrite: Bool {
        if self.pendingBytes < self.highMark { return true }
        // Said first and looked at again, so that the event loop either sees that someone waits or is seen to be done.
        self.isAwaited.store(true, ordering: .sequentiallyConsistent)
        return self.pendingBytes < self.highMark
    }

    func handedOver(_ count: Int) {
        self.pending.add(count, ordering: .sequentiallyConsistent)
    }

    /// Called on the event loop. The bytes stay pending until ``waiting(_:)`` reports how many are still queued.
    func arrived(_ count: Int) {
        self.atEventLoop.add(count, ordering: .relaxed)
    }

    /// On the event loop: so much waits there.
    /// - Returns: Whether a writer that waits may go on.
    func waiting(_ count: Int) -> Bool {
        self.pending.add(count - self.atEventLoop.exchange(count, ordering: .relaxed), ordering: .sequentiallyConsistent)
        guard self.isAwaited.load(ordering: .sequentiallyConsistent), self.pendingBytes <= self.lowMark else { return false }
        return self.isAwaited.exchange(false, ordering: .sequentiallyConsistent)
    }
}
