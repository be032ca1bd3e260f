import Platform
import ArgumentParser
import Glibc
import TestSupport
import Testing

@testable import Commands

@Suite("The command reference")
struct CommandReferenceTests {
    private static let marker =
        "<!-- The rest is generated from the help by `UPDATE=1 scripts/test --filter CommandReferenceTests`. -->\n"
    /// The page explains these once.
    private static let shared: Set = [
        "--server", "--cacert", "--cert", "--key", "--kubernetes", "--kubeconfig", "--context", "--operator-namespace",
        "--help",
        "--version", "--identity", "--spec", "--copy", "--s3-endpoint", "--s3-cacert", "--s3-credentials",
    ]

    @Test("It has the help of every command")
    func isCurrent() throws {
        let path = Repository.path("docs/reference/commands.md")
        let page = TemporaryDirectory.readText(path)
        let end = try #require(page.firstRange(of: Self.marker)).upperBound
        let index = HelpTree.all.map { "[`\($0.path)`](#quorate-\($0.path.replacing(" ", with: "-")))" }.joined(
            separator: " ·\n")
        let wanted = page[..<end] + "\n\(index)\n" + HelpTree.all.map(Self.section).joined()
        if unsafe getenv("UPDATE") != nil {
            let file = try RealDisk().open(path, .readWrite)
            try file.truncate(to: 0)
            try file.write(Array(wanted.utf8), at: 0)
            try file.close()
        }
        #expect(TemporaryDirectory.readText(path) == wanted, "run again with UPDATE=1")
    }

    private static func section(_ command: HelpTree) -> String {
        let configuration = command.type.configuration
        var lines = ["", "### quorate \(command.path)", "", configuration.abstract]
        for paragraph in configuration.discussion.split(separator: "\n\n") {
            let rows = paragraph.split(separator: "\n")
            if rows.first?.hasPrefix("Example") == true {
                lines += ["", "```sh"] + rows.dropFirst().map { String($0.dropFirst(2)) } + ["```"]
            } else if rows.contains(where: { $0.hasPrefix("  ") }) {
                lines += ["", "```text", String(paragraph), "```"]
            } else {
                lines += ["", Self.escaped(String(paragraph))]
            }
        }
        let own = command.arguments.filter {
            Self.shared.isDisjoint(with: $0.names) && !$0.help.hasPrefix("The namespace. The")
        }
        if !own.isEmpty { lines += ["", "| Argument | Meaning |", "| --- | --- |"] }
        for argument in own {
            let usage = [argument.names.joined(separator: ", "), argument.valueName?.uppercased() ?? ""].filter { !$0.isEmpty }
            let row = ["`\(usage.joined(separator: " "))`", Self.escaped(argument.help)]
            lines.append(
                "| \(row.map { $0.replacing("|", with: "\\|").replacing("\n", with: " ") }.joined(separator: " | ")) |")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func escaped(_ text: String) -> String { text.replacing("*", with: "\\*").replacing("<", with: "&lt;") }
}
