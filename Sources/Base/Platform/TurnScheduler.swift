internal import Synchronization

/// Passes the messages of a mailbox to a state machine, in order and one turn at a time.
///
/// Under load, the thread that calls ``run(_:)`` takes all turns, so that messages are batched and senders work in parallel
/// with it. Waking that thread costs more than a short turn, so while the machine is idle, a sender that calls ``deliver()``
/// takes the turn itself.
package final class TurnScheduler<Message: Sendable>: @unchecked Sendable {
    /// What the machine needs after a turn.
    package enum Demand: Sendable {
        /// Nothing until the next message, whose sender may take the turn.
        case idle
        /// Nothing until the next message, but that turn may be long.
        case busy
        /// Another turn at once, with any messages that are waiting.
        case turn
        /// No more turns. Messages that are waiting stay in the mailbox.
        case stop
    }

    package let mailbox = Mailbox<Message>()
    private let wakeUp: Message
    private let isShort: @Sendable ([Message]) -> Bool
    // Sendable: `turn` and `demand` are only accessed with `lock` held. Taking messages under it keeps their order.
    private let lock = Mutex(())
    private var turn: (([Message]) -> Demand)?
    private var demand = Demand.turn
    /// False during a turn, so that a sender within it does not try the lock again.
    private let isIdle = Atomic(false)

    /// - Parameters:
    ///   - wakeUp: A message that the machine ignores.
    ///   - isShort: Whether a sender may take the turn for these messages.
    package init(wakeUp: Message, isShort: @escaping @Sendable ([Message]) -> Bool) {
        self.wakeUp = wakeUp
        self.isShort = isShort
    }

    /// Blocks until the machine stops, or the mailbox is closed and empty. No turn runs after that.
    package func run(_ turn: ([Message]) -> Demand) {
        withoutActuallyEscaping(turn) { turn in
            self.lock.withLock { _ in self.turn = turn }
            while true {
                let demand = self.lock.withLock { _ in self.takeOwnTurn() }
                if demand == .stop { break }
                if demand == .idle || demand == .busy { self.mailbox.wait() }
            }
            self.lock.withLock { _ in self.turn = nil }
        }
    }

    /// Has the waiting messages handled, on this thread or another. Never waits for another thread's turn.
    package func deliver() {
        guard self.isIdle.load(ordering: .relaxed), self.lock.withLockIfAvailable({ _ in self.takeSendersTurn() }) == true
        else {
            return self.mailbox.wake()
        }
    }

    /// Sends a message, and delivers it.
    package func deliver(_ message: consuming Message) {
        self.mailbox.send(message, wakes: false)
        self.deliver()
    }

    private func takeOwnTurn() -> Demand {
        if self.demand != .stop, let messages = self.mailbox.receive(blocking: false) {
            self.takeTurn(messages)
        } else {
            self.demand = .stop
        }
        return self.demand
    }

    private func takeSendersTurn() -> Bool {
        guard self.demand == .idle, let messages = self.mailbox.receive(if: self.isShort) else { return false }
        self.takeTurn(messages)
        if self.demand != .idle, self.demand != .busy { self.mailbox.send(self.wakeUp) }
        return true
    }

    private func takeTurn(_ messages: [Message]) {
        self.isIdle.store(false, ordering: .relaxed)
        self.demand = self.turn?(messages) ?? .stop
        self.isIdle.store(self.demand == .idle, ordering: .relaxed)
    }
}
