internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The size of the default views")
    struct OutputSizeTests {
        @Test("A healthy cluster's describe, backups and preview fit 100 columns and about one screen", .timeLimit(.minutes(5)))
        func healthyCluster() async throws {
            try await Stage.play(.native) { stage in
                let volume = "./Bob's volumes/" + String(repeating: "a-long-directory/", count: 6)
                for name in ["first", "copy"] { try Files.makeDirectory("\(stage.path)/\(volume)\(name)") }
                var spec = stage.spec()
                spec.store =
                    "{directory: {path: \"\(volume)first\"}}\n"
                    + "    copies: [{name: offsite, store: {directory: {path: \"\(volume)copy\"}}}]"
                spec.schedule = "0 0 1 1 *"
                spec.archive = "1s"
                spec.tls = "{}"
                try stage.write(spec)
                try await stage.awaitsSettled(3)
                for _ in 0..<6 { try #require(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0) }
                try await stage.awaits("the backups and their copy are ready", every: Stage.slowPoll) { cluster in
                    cluster.troubles.isEmpty
                        && cluster.status.backup.recoveryWindow.map { $0.latest - $0.earliest > .seconds(3) } == true
                        && ["Ready", "BackupReady", "BackupCopiesReady"].allSatisfy { cluster.condition($0)?.status == .true }
                }

                let described = try await stage.quorate("describe", "orders").text
                let backups = try await stage.quorate("backups", "orders").text
                let preview = try await stage.quorate("restore", "orders", "--to-end").text
                for text in [described, backups, preview] {
                    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
                    #expect(lines.count <= 32 && lines.allSatisfy { $0.count <= 100 }, "\(text)")
                }
                #expect(!described.contains("BackupCopiesReady"), "\(described)")
                #expect(described.contains("Restorable") && described.contains("offsite"), "\(described)")
                let offer = backups.split(separator: "\n").first { $0.contains("quorate restore") }
                #expect(offer?.hasSuffix("quorate restore orders --to-end") == true, "\(backups)")
                #expect(preview.contains("What will be lost"), "\(preview)")
                for command in ["describe", "backups"] {
                    let wide = try await stage.quorate(command, "orders", "-o", "wide").text
                    #expect(wide.contains(String(repeating: "a-long-directory/", count: 6)), "\(wide)")
                }

                // The remedy for a lost store names the copy, whose path needs quotes.
                let first = "\(stage.path)/\(volume)first"
                try #require(try await Command.run("/bin/mv", [first, "\(first).lost"]).status == 0)
                let advice = try await poll(every: .seconds(1), "the copy is offered") {
                    let text = try await stage.quorate("describe", "orders", "-o", "wide").text
                    return text.firstRange(of: "restore with --from ").map { String(text[$0.upperBound...]) }
                }
                #expect(advice.hasPrefix("'/") && advice.contains(#"/Bob'\''s volumes/"#), "\(advice)")
            }
        }
    }
}
