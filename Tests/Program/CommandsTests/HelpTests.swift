import ArgumentParser
import Glibc
import TestSupport
import Testing

@testable import Commands

@Suite("Help, man pages and completions")
struct HelpTests {
    private static func quorate(_ arguments: [String]) async throws -> String {
        let output = try await Command.run(QuorateBinary.path, arguments)
        try #require(output.status == 0, "\(output.text)")
        return output.text
    }

    /// Only the letters and digits, since each format wraps and quotes in its own way.
    private static func letters(_ text: some StringProtocol) -> String {
        String(decoding: text.utf8.filter { $0 < 0x80 && isalnum(Int32($0)) != 0 }, as: UTF8.self)
    }

    @Test("The top-level help fits one screen", arguments: [[], ["help"], ["--help"]])
    func short(arguments: [String]) async throws {
        let lines = try await Self.quorate(arguments).split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 24 && lines.allSatisfy { $0.count < 80 })
        let listed = lines.filter { $0.hasPrefix("  ") }.compactMap { $0.split(separator: " ").first { $0 != "quorate" } }
        let known = Quorate.configuration.subcommands.map { $0._commandName }
        #expect(!listed.isEmpty && listed.allSatisfy { known.contains(String($0)) })
    }

    @Test("help --all lists every command")
    func all() async throws {
        let text = try await Self.quorate(["help", "--all"])
        for command in Quorate.configuration.subcommands where command.configuration.shouldDisplay {
            #expect(text.contains("\n  \(command._commandName) "))
        }
    }

    @Test("No two options of a command have the same description")
    func distinct() {
        for command in HelpTree.all {
            let texts = command.arguments.map(\.abstract)
            #expect(Set(texts).count == texts.count, "\(command.path)")
        }
    }

    @Test("Each option has the text of --help in the reference, the man pages and the completions")
    func sameText() async throws {
        let directory = try TemporaryDirectory()
        let output = try await Command.run(
            Repository.path("scripts/packaging/man-pages"), [QuorateBinary.path, directory.path])
        try #require(output.status == 0, "\(output.text)")
        // Bash shows no descriptions.
        let fish = Quorate.completionScript(for: .fish).split(separator: "\n").map { Self.letters($0) }
        let zsh = Quorate.completionScript(for: .zsh).split(separator: "\n_quorate_")
        for command in HelpTree.all where command.type.configuration.shouldDisplay {
            let help = Self.letters(Quorate.helpMessage(for: command.type, columns: 1000))
            let reference = Self.letters(CommandReferenceTests.section(command).replacing("&lt;", with: ""))
            let roff = directory.read("quorate-\(command.path.replacing(" ", with: "-")).1")
            let man = Self.letters(["\\(aq", "\\(ga", "\\e", "\\[u2026]"].reduce(roff) { $0.replacing($1, with: "") })
            let prefix = Self.letters(
                "complete -c quorate -n __quorate_should_offer_completions_for_flags_or_options quorate \(command.path)")
            let function = "\(command.path.replacing(" ", with: "_"))()"
            let completions = [
                fish.filter { $0.hasPrefix(prefix) }.joined(), Self.letters(zsh.first { $0.hasPrefix(function) } ?? ""),
            ]
            for option in command.arguments {
                guard let name = option.names.last else { continue }
                let place: Comment = "\(command.path) \(name)"
                let (value, text) = (option.valueName ?? "", option.summary + option.discussion)
                // --help sorts the names.
                #expect(option.names.contains { help.contains(Self.letters($0 + value + text)) }, place)
                let entry = Self.letters(name + value.uppercased() + text)
                #expect(man.contains(entry), place)
                #expect(CommandReferenceTests.isShared(option) || reference.contains(entry), place)
                #expect(completions[0].contains(Self.letters("\(name) -d \(option.abstract)")), place)
                #expect(completions[1].contains(Self.letters(name + option.abstract)), place)
            }
        }
    }
}
