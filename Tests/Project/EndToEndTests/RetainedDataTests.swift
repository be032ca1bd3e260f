internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Retained data", .enabled(if: EtcdVersion.v35.isEnabled))
    struct RetainedDataTests {
        @Test("It resumes if it is current, and an older copy of it waits for a decision", .timeLimit(.minutes(5)))
        func olderCopy() async throws {
            try await Stage.play(.native, specs: []) { stage in
                func apply(_ fields: [String] = []) async throws {
                    var spec = stage.spec(replicas: 1)
                    spec.fields = fields
                    try stage.write(spec)
                    let applied = try await stage.quorate("apply", "-f", spec.path)
                    try #require(applied.exitCode == 0, "\(applied.text)")
                }
                let (data, copy) = ("\(stage.path)/data/orders", "\(stage.path)/copy")
                for value in ["older", "newer"] {
                    try await apply()
                    _ = try await stage.etcdctl(try await stage.awaitsSettled(1).endpoints, "put", "key", value)
                    try #require(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)
                    try #require(try await stage.quorate("delete", "ec", "orders", "--approve").exitCode == 0)
                    if value == "older" { try #require(try await Command.run("/bin/cp", ["-a", data, copy]).status == 0) }
                }
                try Files.remove(data)
                try #require(try await Command.run("/bin/mv", [copy, data]).status == 0)

                try await apply()
                let waiting = try await stage.awaits("it waits") { $0.condition("Available")?.reason == "ExistingBackups" }
                #expect(waiting.pids.isEmpty && waiting.condition("Available")?.message.contains("are newer") == true)
                try await apply(["bootstrap: {restore: {from: \"\(stage.path)/backups/orders\"}}"])
                let restored = try await stage.awaitsSettled(1)
                #expect(try await stage.etcdctl(restored.endpoints, "get", "key").contains("newer"))
            }
        }
    }
}
