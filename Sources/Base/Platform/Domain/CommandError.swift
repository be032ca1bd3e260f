/// How the command ends.
package enum CommandStatus: Int32, Sendable {
    case done = 0
    case failed = 1
    /// The command line or a file is wrong.
    case usage = 2
    /// Refused because it would be unsafe.
    case unsafe = 3
}

/// Why the command could not do what it was asked to, for the person who asked.
package struct CommandError: Error, Hashable, CustomStringConvertible {
    package var status: CommandStatus
    /// What happened, and where it helps, what to do; may have several lines.
    package var message: String
    /// Whether the command showed what it would do, as asked. That is no error, though scripts see the status of a refusal.
    package private(set) var isPreview = false

    package init(_ status: CommandStatus, _ message: String) {
        self.status = status
        self.message = message
    }

    package var description: String { self.message }

    /// Ends a preview, and says how to carry it out.
    package static func preview(_ message: String) -> CommandError {
        var ending = CommandError(.unsafe, message)
        ending.isPreview = true
        return ending
    }

    /// Ends with a status and nothing more to say.
    package static func quietly(_ status: CommandStatus) -> CommandError {
        CommandError(status, "")
    }
}
