internal import EtcdWire
internal import Glibc
internal import Network
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The archive of the log", .enabled(if: !EtcdVersion.enabled.isEmpty))
    struct ArchiveTests {
        @Test(
            "Every write reaches it, whoever leads, and whether the controller runs or not", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.etcd34, .native))
        func archive(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                var spec = stage.spec()
                spec.archive = "1s"
                try stage.write(spec)
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, cluster.endpoints)
                await writer.write(0..<300)
                try await Self.awaitsComplete(stage, cluster)

                // Another leads, and so another's log is followed.
                let leader = try #require(cluster.status.members.first { $0.role == "Leader" })
                let other = try #require(cluster.status.members.first { $0.role == "Follower" })
                let id = try #require(UInt64(other.id, radix: 16))
                let connection = stage.connector.connect(to: [leader.endpoint], timeout: .seconds(5))
                _ = try await connection.moveLeader(MoveLeaderRequest(targetID: id))
                await writer.write(300..<600)

                stage.controller.kill()
                await writer.write(600..<900)
                try await stage.controller.startAndWait()
                let end = try await Self.awaitsComplete(stage, cluster)
                #expect(end.status.backup.recoveryWindow != nil)
                try await Self.expectEntries(0..<900, stage)
                if engine != .etcd34 { try await Self.undoDeletion(stage, end) }
            }
        }

        @Test(
            "What is written after a restore comes back from the next, though no data directory is left",
            .timeLimit(.minutes(5)),
            .enabled(if: isLongRun), arguments: StageEngine.among(.native))
        func restoredTwice(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                var spec = stage.spec(replicas: 1)
                spec.archive = "1s"
                try stage.write(spec)
                let first = try await stage.awaitsSettled(1)
                await Writer(stage.connector, first.endpoints).write(0..<50)
                let taken = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(taken.exitCode == 0, "\(taken.text)")
                let back = try await stage.quorate("restore", "orders", "--approve")
                #expect(back.exitCode == 0, "\(back.text)")

                // The restored member writes at the place of the one before, which led.
                let second = try await stage.awaits("it is restored, and can be once more") {
                    $0.isSettled(1) && $0.status.clusterID != first.status.clusterID && $0.status.backup.recoveryWindow != nil
                        && $0.status.backup.lastSnapshot?.clusterID == $0.status.clusterID
                }
                await Writer(stage.connector, second.endpoints).write(50..<70)
                try await Self.awaitsComplete(stage, second)
                for member in second.status.members {
                    kill(try #require(member.pid), SIGKILL)
                    try Files.remove(member.dataDirectory)
                }
                try await stage.awaits("quorum is lost") { $0.status.phase == .quorumLost }
                let again = try await stage.quorate("restore", "orders", "--approve")
                #expect(again.exitCode == 0, "\(again.text)")
                try await LifeTests.expectKeys(0..<70, stage, try await stage.awaitsSettled(1))
            }
        }

        @Test(
            "A store is verified and rehearsed without a change, and a restore from it has the archived writes",
            .timeLimit(.minutes(5)))
        func wholeStore() async throws {
            try await Stage.play(.native) { stage in
                var spec = stage.spec(replicas: 1)
                spec.archive = "1s"
                try stage.write(spec)
                let cluster = try await stage.awaits("it has a snapshot") {
                    $0.isSettled(1) && $0.status.backup.lastSnapshot != nil
                }
                await Writer(stage.connector, cluster.endpoints).write(0..<30)
                let revision = try await Self.awaitsComplete(stage, cluster).status.revision
                let store = "\(stage.path)/backups/orders"
                let files = try RealDisk().list(store)

                let verified = try await stage.quorate("verify", store)
                #expect(
                    verified.exitCode == 0 && verified.text.contains("revision \(revision), written at"), "\(verified.text)")
                let rehearsed = try await stage.quorate("rehearse", store)
                #expect(rehearsed.exitCode == 0, "\(rehearsed.text)")
                for words in ["revision \(revision), written at", "it serves 30 keys", "Recovery time"] {
                    #expect(rehearsed.text.contains(words), "\(words): \(rehearsed.text)")
                }
                #expect(try RealDisk().list(store) == files)

                let snapshot = try #require(cluster.status.backup.lastSnapshot?.uri)
                let alone = try await stage.quorate("restore", "orders", "--from", snapshot)
                #expect(alone.text.contains("The WAL archive has later entries"), "\(alone.text)")
                let done = try await stage.quorate("restore", "orders", "--from", store, "--approve")
                #expect(done.text.contains("Restored up to revision \(revision), "), "\(done.text)")
                try await LifeTests.expectKeys(0..<30, stage, try await stage.awaitsSettled(1))
            }
        }

        /// A key is deleted by mistake, and the live cluster goes back to just before: with all that was written until then.
        private static func undoDeletion(_ stage: Stage, _ cluster: EtcdCluster) async throws {
            let connection = stage.connector.connect(to: cluster.endpoints, timeout: .seconds(5))
            func put(_ key: String) async throws -> Int64 {
                try await connection.put(PutRequest(key: Array(key.utf8), value: Array("of \(key)".utf8))).header.revision
            }
            let taken = try await stage.quorate("snapshot", "orders", "--wait")
            #expect(taken.exitCode == 0, "\(taken.text)")
            _ = try await put("precious")
            let last = try await put("before")
            _ = try await connection.deleteRange(DeleteRangeRequest(key: Array("precious".utf8)))
            let seen = try await put("after")
            try await Self.awaitsComplete(stage, cluster)

            let asked = try await stage.quorate("restore", "orders", "--before-delete", "precious")
            #expect(asked.exitCode == 3 && !asked.text.contains("error:"), "\(asked.text)")
            for words in [
                "before the last deletion of precious", "precious was last deleted by revision \(last + 1)",
                "Writes after that revision will be lost, including revisions \(last + 1) to \(seen).",
            ] {
                #expect(asked.text.contains(words), "\(words): \(asked.text)")
            }
            #expect(try await stage.cluster()?.isSettled(3) == true, "nothing was done yet")
            let done = try await stage.quorate(
                "restore", "orders", "--before-delete", "precious", "--approve", timeout: .seconds(90))
            #expect(done.exitCode == 0, "\(done.text)")
            #expect(done.text.contains("Restored up to revision \(last), written at or before "), "\(done.text)")

            let restored = try await stage.awaitsSettled(3)
            #expect(restored.status.clusterID != cluster.status.clusterID)
            for key in ["precious", "before"] {
                let value = try await stage.etcdctl(restored.endpoints, "get", key, "--print-value-only")
                #expect(value == "of \(key)\n", "\(key)")
            }
            #expect(try await stage.etcdctl(restored.endpoints, "get", "after", "--print-value-only").isEmpty)
            try await LifeTests.expectKeys(0..<900, stage, restored)
        }

        /// Waits until the archive lacks nothing that is acknowledged now.
        @discardableResult
        private static func awaitsComplete(_ stage: Stage, _ cluster: EtcdCluster) async throws -> EtcdCluster {
            let connection = stage.connector.connect(to: cluster.endpoints, timeout: .seconds(5))
            let revision = try await connection.range(RangeRequest(key: [0])).header.revision
            return try await stage.awaits("the archive holds revision \(revision)") { cluster in
                cluster.status.revision >= revision && cluster.status.backup.archiveLag?.revisions == 0
            }
        }

        /// The archive, read from the disk, holds the put of every key.
        private static func expectEntries(_ numbers: Range<Int>, _ stage: Stage) async throws {
            let root = "\(stage.path)/backups/orders/archive"
            let archives = Files.list(root)
            #expect(archives.count == 1, "one archive goes on: \(archives)")
            let archive = "\(root)/\(try #require(archives.first))"
            let answer = try await stage.quorate("inspect", archive, "--entries", "--json")
            #expect(answer.exitCode == 0, "\(answer.text.suffix(2000))")
            let missing = numbers.filter { !answer.text.contains("\"put \(Writer.key($0)) ") }
            #expect(missing.isEmpty, "\(missing.count) of \(numbers.count) puts are not archived: \(missing.prefix(10))")
        }
    }
}
