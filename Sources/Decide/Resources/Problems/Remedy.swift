/// What a person should do about a problem.
package struct Remedy: Sendable, Hashable {
    /// Sentences. Before a command, the last one has no full stop. Empty where the problem's message says what to do.
    package let advice: String
    /// One that can be copied and run as it is.
    package let command: String?

    package init(_ advice: String = "", command: String? = nil) {
        self.advice = advice
        self.command = command
    }

    /// The advice as it stands before the command.
    package var introduction: String { self.command == nil ? self.advice : "\(self.advice): " }

    /// The advice and the command on one line.
    package var text: String { self.introduction + (self.command ?? "") }
}
