internal import EtcdWire
internal import Network
import Platform
import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Deleted keys come back", .enabled(if: !EtcdVersion.enabled.isEmpty))
    struct UndeleteCommandTests {
        /// The keys of a cluster, as the test writes and expects them.
        private struct Keys {
            let connection: any EtcdConnection

            func put(_ key: String, _ value: [UInt8]) async throws {
                _ = try await self.connection.put(PutRequest(key: Array(key.utf8), value: value))
            }

            /// - Returns: The revision that did.
            @discardableResult
            func delete(_ key: String, to end: String = "") async throws -> Int64 {
                try await self.connection.deleteRange(DeleteRangeRequest(key: Array(key.utf8), rangeEnd: Array(end.utf8)))
                    .header.revision
            }

            func all() async throws -> [[UInt8]: [UInt8]] {
                let found = try await self.connection.range(RangeRequest(key: [0], rangeEnd: [0])).kvs
                return Dictionary(uniqueKeysWithValues: found.map { ($0.key, $0.value) })
            }
        }

        /// The command that a listing ends with, as a shell would take it.
        private static func approval(_ answer: Quorate.Answer) throws -> [String] {
            let line = try #require(
                answer.text.split(separator: "\n").last { $0.contains("--approve --plan") }, "\(answer.text)")
            return line.split(separator: " ").drop { $0 != "quorate" }.dropFirst().map(String.init)
        }

        @Test(
            "Some keys are deleted and others written: those come back, and these stay", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.native, .etcd35))
        func bringBack(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                var spec = stage.spec()
                spec.archive = "1s"
                try stage.write(spec)
                let cluster = try await stage.awaitsSettled(3)
                let keys = Keys(connection: stage.connector.connect(to: cluster.endpoints, timeout: .seconds(5)))
                for number in 1...300 { try await keys.put("/orders/\(number)", [0xFF, 0xC3, UInt8(number % 7)]) }
                try await keys.put("/orders/large", [UInt8](repeating: 1, count: 1_400_000))
                let before = try await keys.all()

                let mistake = try await keys.delete("/orders/2", to: "/orders/3")
                try await keys.delete("/orders/large")
                try await keys.put("/orders/1", [1])
                try await keys.put("/orders/new", [2])
                let damaged = try await keys.all()

                let shown = try await stage.quorate("restore", "orders", "--prefix", "/orders/", "--before-delete", "/orders/7")
                #expect(shown.exitCode == 1 && shown.text.contains("/orders/7"), "it was never deleted: \(shown.text)")
                let asked = try await stage.quorate(
                    "restore", "orders", "--prefix", "/orders/", "--before-delete", "/orders/217")
                #expect(asked.exitCode == 3, "\(asked.text)")
                for words in [
                    "112 keys to restore, 1.3 MiB in total", "by revision \(mistake)", "1 changed key and 1 new key",
                ] {
                    #expect(asked.text.contains(words), "\(words): \(asked.text)")
                }
                #expect(try await keys.all() == damaged, "nothing was written yet")

                // The world moves: more would be written than was shown.
                let old = try Self.approval(asked)
                try await keys.put("/orders/22", [3])
                try await keys.delete("/orders/5")
                let refused = try await Quorate.run(old, in: stage.path, server: stage.controller.url)
                #expect(
                    refused.exitCode == 3 && refused.text.contains("nothing was written: the list now has keys"),
                    "\(refused.text)")
                // And less: a key that somebody writes stays as it is.
                try await keys.put("/orders/23", [4])
                let done = try await Quorate.run(Self.approval(refused), in: stage.path, server: stage.controller.url)
                #expect(done.exitCode == 0 && done.text.contains("restored: 111 keys"), "\(done.text)")
                var expected = before.merging(damaged) { $1 }
                (expected[Array("/orders/22".utf8)], expected[Array("/orders/23".utf8)]) = ([3], [4])
                #expect(try await keys.all() == expected)
                let again = try await stage.quorate(
                    "restore", "orders", "--prefix", "/orders/", "--before-delete", "/orders/217", "--approve")
                #expect(again.exitCode == 0 && again.text.contains("Nothing to restore"), "\(again.text)")
                #expect(try await stage.awaitsSettled(3).pids == cluster.pids, "nothing was stopped")
                try await Self.afterCompaction(stage, keys)
                try await Self.afterRestore(stage, keys)
            }
        }

        /// A deletion from before a restore is in the earlier timeline.
        private static func afterRestore(_ stage: Stage, _ keys: Keys) async throws {
            try await keys.put("/early/1", [1])
            try #require(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)
            let time = SystemClock().now()
            try await keys.put("/later", [])
            try await stage.awaits("that time is archived") { $0.status.backup.recoveryWindow.map { $0.latest > time } == true }
            try await keys.delete("/early/1")
            try #require(try await stage.quorate("restore", "orders", "--to-end", "--approve").exitCode == 0)
            let request = ["restore", "orders", "--prefix", "/early/", "--approve"]
            func undelete(_ target: String...) async throws -> Quorate.Answer {
                try await Quorate.run(request + target, in: stage.path, server: stage.controller.url)
            }
            let refused = try await undelete("--before-delete", "/early/1")
            #expect(refused.exitCode != 0 && refused.text.contains("with --to-time"), "\(refused.text)")
            let done = try await undelete("--to-time", time.rfc3339)
            #expect(done.exitCode == 0 && done.text.contains("restored: 1 key"), "\(done.text)")
        }

        /// What the cluster has compacted is in the archive alone: no snapshot was taken since.
        private static func afterCompaction(_ stage: Stage, _ keys: Keys) async throws {
            try await keys.put("/late/1", [1])
            try await keys.put("/late/2", [])
            let deleted = try await keys.delete("/late/", to: "/late0")
            try await keys.put("/late/3", [3])
            _ = try await keys.connection.compact(CompactionRequest(revision: deleted + 1))
            let preview = try await stage.quorate(
                "restore", "orders", "--prefix", "/late/", "--before-delete", "/late/1", timeout: .seconds(60))
            try await keys.put("/late/3", [4])
            let done = try await Quorate.run(Self.approval(preview), in: stage.path, server: stage.controller.url)
            #expect(done.exitCode == 0 && done.text.contains("restored: 2 keys"), "\(done.text)")
            let found = try await keys.all()
            let wanted: [(String, [UInt8])] = [("1", [1]), ("2", []), ("3", [4])]
            for (key, value) in wanted { #expect(found[Array("/late/\(key)".utf8)] == value, "\(key)") }
        }
    }
}
