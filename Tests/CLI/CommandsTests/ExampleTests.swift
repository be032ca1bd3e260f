@testable import APIClient
internal import ArgumentParser
internal import TestSupport
internal import Testing

@testable internal import Commands

/// The command lines in `--help` and in the manual can be pasted, and are accepted.
@Suite("Examples")
struct ExampleTests {
    private static func commands(under command: any ParsableCommand.Type = Quorate.self) -> [any ParsableCommand.Type] {
        let configuration = command.configuration
        let children = configuration.subcommands + configuration.groupedSubcommands.flatMap(\.subcommands)
        return [command] + children.flatMap { self.commands(under: $0) }
    }

    /// The arguments of each line that calls quorate, up to the first pipe, redirection or comment.
    private static func invocations(in text: String) -> [[String]] {
        text.replacing("\\\n", with: " ").split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ").drop { ["$", "sudo", "kubectl"].contains($0) }
            guard words.first == "quorate" || words.first == "scripts/quorate" else { return nil }
            let arguments = words.dropFirst().prefix { !["|", ">", "#", "&", "&&"].contains($0) }
            return arguments.map { $0.filter { $0 != "'" && $0 != "\"" } }
        }
    }

    private static func expectAccepted(_ arguments: [String]) {
        #expect(throws: Never.self, "quorate \(arguments.joined(separator: " "))") {
            _ = try Quorate.parseAsRoot(KubectlAliases.parted(KubectlAliases.ordered(arguments)))
        }
    }

    @Test("Every command's help has examples, which are not wrapped at 80 columns")
    func help() {
        for command in Self.commands() where command.configuration.subcommands.isEmpty {
            let discussion = command.configuration.discussion
            let examples = discussion.split(separator: "\n").filter { $0.hasPrefix("  ") }
            let shown = Quorate.helpMessage(for: command, columns: 80).split(separator: "\n")
            #expect(!examples.isEmpty && examples.filter { !shown.contains($0) } == [], "\(command)")
            Self.invocations(in: examples.joined(separator: "\n")).forEach(Self.expectAccepted)
        }
    }

    @Test("The help of member lists its flags, although the argument parser does not know them")
    func memberFlags() {
        #expect(Quorate.helpMessage(for: MemberCommand.self, columns: 80).contains("--initial-cluster-state STATE"))
    }

    @Test("The commands in the README's code blocks are accepted")
    func readme() {
        let parts = TemporaryDirectory.readText(Repository.path("README.md")).split(separator: "```")
        let invocations = parts.enumerated().filter { $0.offset % 2 == 1 }.flatMap { Self.invocations(in: String($0.element)) }
        #expect(invocations.count >= 5)
        invocations.forEach(Self.expectAccepted)
    }

    @Test("The example specs are valid together, as the help of validate suggests")
    func specs() {
        let read = ManifestFiles.read([Repository.path("examples")])
        #expect(read.errors == [] && read.objects.count > 10)
    }
}
