import ArgumentParser
import Glibc
import Platform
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
        #expect(wanted.split(separator: "\n").filter { $0.hasPrefix("|") && $0.count > 700 }.isEmpty)
    }

    static func section(_ command: HelpTree) -> String {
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
        let own = command.arguments.filter { !Self.isShared($0) }
        var blocks: [String] = []
        if !own.isEmpty { lines += ["", "| Argument | Meaning |", "| --- | --- |"] }
        for argument in own {
            let usage = [argument.names.joined(separator: ", "), argument.valueName?.uppercased() ?? ""].filter { !$0.isEmpty }
            // A table cell cannot hold several lines.
            let isBlock = argument.discussion.contains("\n")
            if isBlock { blocks += ["", "```text", argument.discussion, "```"] }
            let help = argument.summary + (isBlock || argument.discussion.isEmpty ? "" : " \(argument.discussion)")
            let row = ["`\(usage.joined(separator: " "))`", Self.escaped(help)]
            lines.append(
                "| \(row.map { $0.replacing("|", with: "\\|").replacing("\n", with: " ") }.joined(separator: " | ")) |")
        }
        return (lines + blocks).joined(separator: "\n") + "\n"
    }

    static func isShared(_ argument: HelpTree.Argument) -> Bool {
        !Self.shared.isDisjoint(with: argument.names) || argument.abstract.hasPrefix("The namespace. The")
    }

    private static func escaped(_ text: String) -> String { text.replacing("*", with: "\\*").replacing("<", with: "&lt;") }
}
