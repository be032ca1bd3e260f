internal import APIClient
internal import ArgumentParser
internal import Domain
internal import Glibc
internal import Platform

/// What a person has typed before a command, and types again for those that this program prints.
struct Caller: Sendable, Hashable {
    /// Whether kubectl has started this program, as `kubectl quorate`.
    static let isPlugin = Self.isPlugin(CommandLine.arguments.first ?? "")

    /// Whether sudo has started this program as root, which the controller's socket then needs too.
    static let isSudo = getuid() == 0 && Self.isProgram(of: ProcessEnvironment.variable("SUDO_COMMAND") ?? "")

    static let plain = Caller(words: ["quorate"])

    /// The program and its options, quoted for a shell.
    let start: String

    /// - Parameter words: The program, and options that each command takes.
    init(words: [String]) {
        self.start = words.map(UndeleteCommand.quoted).joined(separator: " ")
    }

    static func isPlugin(_ program: String) -> Bool { program.split(separator: "/").last == "kubectl-quorate" }

    static func isProgram(of commandLine: String) -> Bool {
        commandLine.prefix { $0 != " " }.split(separator: "/").last == "quorate"
    }

    /// The commands that talk to a controller.
    private static let commands: Set<String> = {
        let all = Quorate.configuration.groupedSubcommands.flatMap(\.subcommands).filter { $0 is any ControllerCommand.Type }
        let others: [any ParsableCommand.Type] = [
            CertificatesCommand.self, Dashboard.self, DrillCommand.self, HostCommand.self,
        ]
        return Set((all + others).map { $0._commandName })
    }()

    /// The text, with each `quorate get ec` in it as this person has to type it.
    func adapt(_ text: String) -> String {
        guard self != .plain else { return text }
        var (adapted, rest) = ("", text[...])
        while let found = rest.firstRange(of: "quorate ") {
            adapted += rest[..<found.lowerBound]
            let isProgram = adapted.last.map { $0.isWhitespace || "`'\"(".contains($0) } ?? true
            let command = rest[found.upperBound...].prefix { $0.isLetter || $0 == "-" }
            let isAdapted = isProgram && Self.commands.contains(String(command))
            if isAdapted, self.start.hasPrefix("sudo "), adapted.hasSuffix("sudo ") { adapted.removeLast("sudo ".count) }
            adapted += isAdapted ? "\(self.start) " : "quorate "
            rest = rest[found.upperBound...]
        }
        return adapted + rest
    }

    func adapt(_ error: any Error) -> any Error {
        switch error {
        case let error as CommandError:
            error.isPreview
                ? CommandError.preview(self.adapt(error.message)) : CommandError(error.status, self.adapt(error.message))
        case let error as RefusedRequest:
            RefusedRequest(code: error.code, reason: error.reason, message: self.adapt(error.message))
        default: error
        }
    }
}

extension ServerOptions {
    /// Whether an operator in Kubernetes is asked.
    var meansOperator: Bool { self.kubernetes || Caller.isPlugin && self.server == nil }

    func caller(isPlugin: Bool = Caller.isPlugin, isSudo: Bool = Caller.isSudo) -> Caller {
        guard self.kubernetes || isPlugin else {
            return Caller(words: (isSudo ? ["sudo"] : []) + ["quorate"] + (self.namespace.map { ["-n", $0] } ?? []))
        }
        var words = isPlugin ? ["kubectl", "quorate"] : ["quorate", "--kubernetes"]
        if let kubeconfig { words += ["--kubeconfig", kubeconfig] }
        if let context { words += ["--context", context] }
        if let operatorNamespace { words += ["--operator-namespace", operatorNamespace] }
        if let namespace { words += ["-n", namespace] }
        return Caller(words: words)
    }
}
