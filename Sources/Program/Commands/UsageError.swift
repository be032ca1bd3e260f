internal import ArgumentParser
internal import Platform
internal import Resources

/// Formats a command line error. A misspelled word gets a one-line suggestion, and a missing argument gets the usage.
enum UsageError {
    static func text(of error: any Error, in arguments: [String]) -> String {
        if let text = Self.unknownCommand(in: arguments) { return text }
        let (whole, message) = (Quorate.fullMessage(for: error), Quorate.message(for: error))
        if message.isEmpty || message.hasPrefix("Missing expected argument") { return whole }
        if message.contains("id you mean ") { return "Error: \(message)" }
        let help = whole.split(separator: "\n").last { $0.hasPrefix("  See '") }
        return "Error: \(message)" + (help.map { "\n\($0)" } ?? "")
    }

    /// The parser knows such a word only as one argument too many.
    private static func unknownCommand(in arguments: [String]) -> String? {
        var (command, path): (any ParsableCommand.Type, String) = (Quorate.self, "quorate")
        for word in arguments {
            let configuration = command.configuration
            let commands = configuration.subcommands + configuration.groupedSubcommands.flatMap(\.subcommands)
            guard !commands.isEmpty, !word.hasPrefix("-"), word != "help" else { return nil }
            guard let next = commands.first(where: { $0._commandName == word }) else {
                let known = path == "quorate" ? KubectlAliases.commands[word] : nil
                let near = known ?? OneTimeRequests.nearest(word, in: commands.map { $0._commandName })
                let listing = path == "quorate" ? "help --all" : "--help"
                let remedy = near.map { "did you mean \($0)?" } ?? "\(path) \(listing) lists the commands."
                return "Error: There is no command \(quoted(word)); \(remedy)"
            }
            (command, path) = (next, "\(path) \(word)")
        }
        return nil
    }
}
