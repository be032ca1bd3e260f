/// One operation of a client, as the client saw it.
package struct ClientOperation<Input: Sendable, Output: Sendable>: Sendable {
    package var client: Int
    package var input: Input
    /// When it was invoked: any number that rises with time. Operations that touch in one point overlap.
    package var invoked: Int
    package var outcome: Outcome

    package init(client: Int, input: Input, invoked: Int, outcome: Outcome = .unknown) {
        self.client = client
        self.input = input
        self.invoked = invoked
        self.outcome = outcome
    }

    /// What came back.
    package enum Outcome: Sendable {
        case returned(Output, at: Int)
        /// Nothing: it took effect at some time after it was invoked, or it never will.
        case unknown
    }

    package var output: Output? {
        if case .returned(let output, _) = self.outcome { output } else { nil }
    }

    package var returned: Int? {
        if case .returned(_, let time) = self.outcome { time } else { nil }
    }
}

extension ClientOperation: CustomStringConvertible {
    package var description: String {
        switch self.outcome {
        case .returned(let output, let time): "[\(self.invoked), \(time)] client \(self.client): \(self.input) -> \(output)"
        case .unknown: "[\(self.invoked), ?] client \(self.client): \(self.input) -> unknown"
        }
    }
}

/// Records operations in the order in which they are invoked and answered.
package struct OperationHistory<Input: Sendable, Output: Sendable>: Sendable {
    private var all: [ClientOperation<Input, Output>?] = []
    private var now = 0

    package init() {}

    /// All that may have taken effect, in the order of their invocation.
    package var operations: [ClientOperation<Input, Output>] { self.all.compactMap { $0 } }

    /// Returns the number by which the operation is answered.
    package mutating func invoke(client: Int, _ input: Input) -> Int {
        self.now += 1
        self.all.append(ClientOperation(client: client, input: input, invoked: self.now))
        return self.all.count - 1
    }

    package mutating func complete(_ operation: Int, _ output: Output) {
        self.now += 1
        self.all[operation]?.outcome = .returned(output, at: self.now)
    }

    /// Takes out an operation that surely took no effect, such as one that was refused.
    package mutating func discard(_ operation: Int) {
        self.all[operation] = nil
    }
}
