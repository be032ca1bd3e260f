internal import CLITestSupport
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

@Suite("Printed commands are quoted for the shell")
struct ShellQuotingTests {
    /// The arguments that a shell reads from a command line.
    private static func words(of line: String) async throws -> [String] {
        let text = try await Command.run("/bin/sh", ["-c", #"printf '%s\n' "# + line]).text
        return text.utf8.split(separator: 0x0A, omittingEmptySubsequences: false).dropLast().map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    @Test("A shell reads every word back")
    func roundTrip() async throws {
        let words = [
            "plain", "", "a b", "it's", "\"", "$HOME", "`id`", "*", "~", "a;b", "\\", "#", "'\u{301}", "http://[::1]:1",
        ]
        #expect(try await Self.words(of: shellCommand(words)) == words)
        #expect(shellCommand(["--from", "s3://b@2026-01-01T00:00:00Z/a_b"]) == "--from s3://b@2026-01-01T00:00:00Z/a_b")
    }

    @Test("A remedy names a store with a space and a quote as one word")
    func remedy() async throws {
        let store = "/srv/Bob's backups"
        let command = Samples.cluster().howTo(.restore(from: store))
        #expect(try await Self.words(of: command) == ["quorate", "restore", "orders", "--from", store])
    }
}
