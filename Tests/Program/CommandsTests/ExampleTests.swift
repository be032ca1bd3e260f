internal import ArgumentParser
import Platform
internal import TestSupport
internal import Testing

@testable import Client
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
            let arguments = words.dropFirst().prefix {
                !["|", ">", "#", "&", "&&"].contains($0) && !$0.hasPrefix(">") && !$0.hasPrefix("<<")
            }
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

    @Test("The commands in the manual's code blocks are accepted", arguments: Manual.pages)
    func manual(page: String) {
        let parts = TemporaryDirectory.readText(Repository.path(page)).split(separator: "```", omittingEmptySubsequences: false)
        for (index, block) in parts.enumerated() where index % 2 == 1 {
            // In a transcript, the other lines are output.
            let lines = block.replacing("\\\n", with: " ").split(separator: "\n").map { $0.drop { $0 == " " } }
            let commands = lines.filter { block.hasPrefix("sh") || $0.hasPrefix("$ ") }
            Self.invocations(in: commands.joined(separator: "\n")).forEach(Self.expectAccepted)
        }
    }

    @Test("The manual's links lead to files and headings that exist", arguments: Manual.pages)
    func links(page: String) {
        let text = TemporaryDirectory.readText(Repository.path(page))
        #expect(!text.isEmpty)
        for match in text.matches(of: #/\]\(([^)#:\s]*)(?:#([^)\s]+))?\)/#) {
            let folder = page.prefix(upTo: page.lastIndex(of: "/") ?? page.startIndex)
            let path = Repository.path(match.1.isEmpty ? page : "\(folder)/\(match.1)")
            #expect((try? RealDisk().stat(path)) != nil, "\(match.0)")
            if let anchor = match.2 { #expect(Manual.anchors(in: path).contains(String(anchor)), "\(match.0)") }
        }
    }

    @Test("The example specs are valid together, as the help of validate suggests")
    func specs() {
        let read = ManifestFiles.read([Repository.path("examples")])
        #expect(read.errors == [] && read.objects.count > 10)
    }
}

private enum Manual {
    static let pages =
        ["README.md", "CONTRIBUTING.md", "SECURITY.md"]
        + ["docs", "docs/emergency", "docs/guides", "docs/reference", "docs/internals"].flatMap { folder in
            ((try? RealDisk().list(Repository.path(folder))) ?? []).filter { $0.hasSuffix(".md") }.map { "\(folder)/\($0)" }
        }

    /// The anchors that GitHub gives the headings of a page.
    static func anchors(in path: String) -> [String] {
        TemporaryDirectory.readText(path).split(separator: "\n").filter { $0.hasPrefix("#") }.map { heading in
            let title = heading.drop { $0 == "#" || $0 == " " }.lowercased()
            return title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) }.replacing(" ", with: "-")
        }
    }
}
