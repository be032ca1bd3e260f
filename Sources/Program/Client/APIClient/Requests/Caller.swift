internal import Glibc
internal import Platform
package import Resources

/// What a person has typed before a command, and types again for those that this program prints.
package struct Caller: Sendable, Hashable {
    /// Whether kubectl has started this program, as `kubectl quorate`.
    package static let isPlugin = Self.isPlugin(CommandLine.arguments.first ?? "")

    /// Whether sudo has started this program as root, which the controller's socket then needs too.
    package static let isSudo = getuid() == 0 && Self.isProgram(of: ProcessEnvironment.variable("SUDO_COMMAND") ?? "")

    package static let plain = Caller(words: ["quorate"], commands: [])

    /// The program and its options, quoted for a shell.
    package let start: String
    /// The commands that take these options.
    private let commands: Set<String>

    /// - Parameter words: The program, and options that each command takes.
    package init(words: [String], commands: @autoclosure () -> Set<String>) {
        self.start = shellCommand(words)
        self.commands = words == ["quorate"] ? [] : commands()
    }

    package static func isPlugin(_ program: String) -> Bool { program.split(separator: "/").last == "kubectl-quorate" }

    static func isProgram(of commandLine: String) -> Bool {
        commandLine.prefix { $0 != " " }.split(separator: "/").last == "quorate"
    }

    /// The text, with each `quorate get ec` in it as this person has to type it.
    package func adapt(_ text: String) -> String {
        guard self != .plain else { return text }
        var (adapted, rest) = ("", text[...])
        while let found = rest.firstRange(of: "quorate ") {
            adapted += rest[..<found.lowerBound]
            let isProgram = adapted.last.map { $0.isWhitespace || "`'\"(".contains($0) } ?? true
            let command = rest[found.upperBound...].prefix { $0.isLetter || $0 == "-" }
            let isAdapted = isProgram && self.commands.contains(String(command))
            if isAdapted, self.start.hasPrefix("sudo "), adapted.hasSuffix("sudo ") { adapted.removeLast("sudo ".count) }
            adapted += isAdapted ? "\(self.start) " : "quorate "
            rest = rest[found.upperBound...]
        }
        return adapted + rest
    }

    package func adapt(_ error: any Error) -> any Error {
        switch error {
        case let error as CommandError:
            error.isPreview
                ? CommandError.preview(self.adapt(error.message)) : CommandError(error.status, self.adapt(error.message))
        case let error as RefusedRequest:
            RefusedRequest(code: error.code, reason: error.reason, message: self.adapt(error.message))
        default: error
        }
    }

    package func adapt(_ report: BackupReport) -> BackupReport {
        var adapted = report
        adapted.newestCommand = report.newestCommand.map(self.adapt)
        for index in report.stretches.indices { adapted.stretches[index].command = self.adapt(report.stretches[index].command) }
        return adapted
    }
}
