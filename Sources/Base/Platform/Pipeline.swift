/// Hands elements to a consumer on a thread of its own, so that producing and consuming them use two cores. For one producer,
/// whose calls block.
package final class Pipeline<Element: Sendable, Outcome: Sendable> {
    /// How many elements may wait for the consumer.
    private static var capacity: Int { 8 }

    private let elements = Mailbox<Element>()
    /// One for each element that the consumer has taken. Closed when it has ended.
    private let receipts = Mailbox<Void>()
    private let outcome = Mailbox<Outcome>()
    private var waiting = 0

    /// - Parameter consume: Calls its argument for each element, in order. That returns nil after the last.
    package init(named name: String, _ consume: @escaping @Sendable (_ next: () -> Element?) -> Outcome) {
        startThread(named: name) { [elements, receipts, outcome] in
            var batch: [Element] = []
            let result = consume {
                if batch.isEmpty { batch = (elements.receive() ?? []).reversed() }
                receipts.send(())
                return batch.popLast()
            }
            elements.close()
            receipts.close()
            outcome.send(result)
        }
    }

    deinit { self.elements.close() }

    /// - Returns: False if the consumer has ended early.
    @discardableResult
    package func send(_ element: Element) -> Bool {
        if self.waiting >= Self.capacity { self.waiting -= self.receipts.receive()?.count ?? 0 }
        self.waiting += 1
        return self.elements.send(element)
    }

    /// Waits until the consumer has ended. Call it once.
    package func finish() -> Outcome {
        self.elements.close()
        guard let outcome = self.outcome.receive()?.first else { preconditionFailure("the consumer sends its outcome") }
        return outcome
    }
}
