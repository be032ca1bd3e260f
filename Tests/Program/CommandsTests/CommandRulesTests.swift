import ArgumentParser
import Platform
import Testing

@testable import Commands

/// The rules of `docs/reference/commands.md`, checked on every command.
@Suite("Commands follow one set of rules")
struct CommandRulesTests {
    private static let commands = HelpTree.all

    private static func command(_ path: String) throws -> HelpTree { try #require(Self.commands.first { $0.path == path }) }

    private static func parse(_ line: String) throws -> String {
        "\(try Quorate.parseAsRoot(KubectlAliases.parted(line.split(separator: " ").map(String.init))))"
    }

    @Test("The top-level help has at most five groups, and begins with the everyday commands")
    func groups() {
        let groups = Quorate.configuration.groupedSubcommands
        #expect(groups.count <= 5 && groups.first?.subcommands.first?._commandName == "get")
    }

    @Test("Where an argument is a cluster, ec/NAME means the same as NAME")
    func clusterNames() throws {
        let required = [
            "replace": "--member a", "scale": "--replicas 3", "adopt": "--endpoints http://a:1", "certificates forget": "aa11",
        ]
        // These name a host, or a member too, or resolve the word when they run.
        let others: Set = ["cordon", "uncordon", "drain", "logs", "report"]
        let named = Self.commands.filter { ["name", "cluster-or-store"].contains($0.positionals.first) }
        #expect(named.count > 15)
        for command in named where !others.contains(command.path) {
            let rest = required[command.path] ?? ""
            #expect(try Self.parse("\(command.path) ec/orders \(rest)") == Self.parse("\(command.path) orders \(rest)"))
            #expect(throws: (any Error).self) { try clusterName("es/orders") }
        }
    }

    @Test("A word is a cluster, and a path or URI is a store")
    func clusterOrStore() throws {
        for word in ["orders", "ec/orders"] { #expect(try ClusterOrStore(word) == .cluster("orders")) }
        for word in ["./orders", "backups/orders", "/", ".", "s3://backups/orders"] {
            #expect(try ClusterOrStore(word) == .store(word))
        }
        for path in ["backups", "verify", "rehearse", "check"] {
            #expect(try Self.command(path).options.isSuperset(of: ["--server", "--identity"]), "\(path)")
        }
    }

    @Test("Every command takes -o json, unless it prints no report")
    func output() {
        let withoutReport: Set = [
            "describe", "apply", "scale", "endpoints", "logs", "dashboard", "run", "validate", "protect", "adopt", "agent",
            "certificates client", "certificates rotate", "host token", "release", "delete", "wait", "compact", "defragment",
            "replace", "restart", "pause", "resume", "cordon", "drain", "uncordon", "report", "restore-host", "member",
            "simulate", "install-agent", "version", "completions", "certificates forget",
        ]
        for command in Self.commands {
            #expect(withoutReport.contains(command.path) || command.options.contains("-o"), "\(command.path)")
            #expect(!command.options.contains("--json"), "\(command.path)")
        }
    }

    @Test("Whatever asks for confirmation or shows a plan is approved with --approve or -y")
    func approval() {
        for command in Self.commands where !command.options.isDisjoint(with: ["--approve", "--yes", "--plan"]) {
            #expect(command.options.isSuperset(of: ["--approve", "-y", "--yes"]), "\(command.path)")
        }
    }

    @Test(
        "Whatever starts an operation can wait for it or not, in the old spellings too",
        arguments: [
            "apply -f a", "scale a --replicas 3", "snapshot a", "restore a", "restart a", "delete ec a", "drain a", "compact a",
            "defragment a", "replace a --member b", "adopt a --endpoints http://a:1", "certificates rotate a",
        ])
    func waiting(line: String) throws {
        let (waits, returns) = (try Self.parse("\(line) --wait"), try Self.parse("\(line) --no-wait"))
        #expect(waits != returns)
        #expect(try Self.parse("\(line) --wait --no-wait") == returns)
        #expect(try Self.parse("\(line) --wait=true") == waits && Self.parse("\(line) --wait false") == returns)
    }

    @Test("Every time and duration is read by the same parser")
    func times() throws {
        let instants: Set = ["--to-time", "--at-time", "--since", "--until"]
        var count = 0
        for command in Self.commands {
            for option in command.timeOptions {
                let value = instants.contains(option) ? "2026-11-22 15:03:22 +0100" : "1d12h"
                let words = command.path.split(separator: " ").map(String.init) + [option, value]
                count += 1
                // Other arguments may be missing, which is found later than an invalid value.
                do { _ = try Quorate.parseAsRoot(words) } catch {
                    #expect(!Quorate.message(for: error).contains(value), "\(words)")
                }
            }
        }
        #expect(count > 20)
    }

    @Test("describe names the command that prints JSON")
    func describeOutput() {
        let error = #expect(throws: (any Error).self) { try Self.parse("describe orders -o json") }
        #expect(error.map(Quorate.message(for:))?.contains("quorate get ec NAME -o json") == true)
    }

    @Test(
        "restore-host prints a protect command that parses, for the same store and cluster",
        arguments: [
            ("control-plane", ["--s3-endpoint", "https://s3.example.com", "--identity", "key"]), ("cp", ["--spec", "cp.yaml"]),
        ])
    func protectAfterRestore(name: String, options: [String]) throws {
        let words = try RestoreHost.parse(options).protectCommand(store: "s3://backups/a", name: name)
        let protect = try #require(try Quorate.parseAsRoot(Array(words.dropFirst(2))) as? Protect)
        #expect(protect.store == "s3://backups/a" && protect.name == name && protect.approve)
        #expect(protect.keyring.words == (options.contains("--spec") ? [] : options))
    }
}
