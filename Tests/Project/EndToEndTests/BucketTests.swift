internal import Backups
internal import Glibc
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Backups in a bucket", .enabled(if: isLongRun && SeaweedFS.isEnabled && EtcdVersion.v35.isEnabled))
    struct BucketTests {
        @Test(
            "All is lost but a bucket, to which connections broke: every write is back that it was said to have",
            .timeLimit(.minutes(5)), arguments: StageEngine.among(.native))
        func restored(_ engine: StageEngine) async throws {
            let bucket = try await Bucket()
            try await Stage.play(engine) { stage in
                var spec = stage.spec()
                (spec.store, spec.archive) = (try bucket.store(for: stage), "4s")
                try stage.write(spec)
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, cluster.endpoints)
                let (inSnapshot, end) = try await whilst([writer.run]) {
                    try await poll("the load begins") { writer.acknowledged > Writer.rate / 2 ? () : nil }
                    bucket.proxy.cut("PUT", ".snapshot", times: 2)
                    let taken = try await stage.quorate("snapshot", "orders", "--wait")
                    #expect(taken.exitCode == 0 && taken.text.contains("s3://"), "\(taken.text)")
                    #expect(bucket.proxy.left.isEmpty, "its upload broke off: \(bucket.proxy.left)")
                    let inSnapshot = writer.acknowledged

                    bucket.proxy.cut("PUT", "/archive/", times: 2)
                    try await poll("uploads of the archive break off") {
                        bucket.proxy.left.isEmpty ? () : nil
                    }
                    let end = try await Self.awaitsArchive(stage, until: SystemClock().now())
                    // That is what can be restored on this machine. A bucket follows by some seconds.
                    let files = try bucket.files(of: "orders", on: stage)
                    try await poll(every: .milliseconds(200), "the bucket has it too") {
                        try Self.lastMark(in: files).flatMap { $0 > end ? () : nil }
                    }
                    try await Self.loseAll(stage)
                    return (inSnapshot, end)
                }
                let written = writer.acknowledged(by: end).count
                #expect(written > inSnapshot, "the archive has what the snapshot has not")
                let restored = try await Self.restore(stage, cluster, bucket)
                #expect(try await writer.missing(at: restored.endpoints, by: end) == [], "of \(written)")
            }
        }

        /// Waits until the archive is complete up to a time.
        /// - Returns: Until when it is, as a person is told.
        private static func awaitsArchive(_ stage: Stage, until time: Timestamp) async throws -> Timestamp {
            var last = ""
            return try await poll(every: .milliseconds(200), "the archive reaches \(time): \(last)") {
                last = try await stage.quorate("backups", "orders", "-o", "json").text
                let stretches = (try? Node.read(json: Array(last.utf8)))?["stretches"]?.sequence
                let end = stretches?.last?["latest"]?.string.flatMap { Timestamp(rfc3339: $0) }
                return end.flatMap { $0 > time ? $0 : nil }
            }
        }

        /// When the last entry was seen that a bucket has of the log.
        private static func lastMark(in files: any BackupFiles) throws -> Timestamp? {
            let marks = try files.list("archive/").filter { $0.name.hasSuffix(".times") }
            return try marks.compactMap { file in
                let text = String(decoding: try files.read(file.name, at: 0, count: Int(file.size)), as: UTF8.self)
                // Index, time, and the checksum of both.
                let words = text.split(separator: "\n").last?.split(separator: " ") ?? []
                return words.count == 3 ? Timestamp(rfc3339: String(words[1])) : nil
            }.max()
        }

        /// `kill -9` of the controller and all members; `rm -rf` of their data, and of all that is kept here of backups.
        private static func loseAll(_ stage: Stage) async throws {
            let cluster = try #require(try await stage.cluster())
            stage.controller.kill()
            for pid in cluster.pids.values { kill(pid, SIGKILL) }
            for member in cluster.status.members { try Files.remove(member.dataDirectory) }
            try Files.remove("\(stage.path)/backups")
        }

        /// Has a new controller restore what the bucket has, though connections break while it reads.
        private static func restore(_ stage: Stage, _ before: EtcdCluster, _ bucket: Bucket) async throws -> EtcdCluster {
            try await stage.controller.startAndWait()
            try await stage.awaits("quorum is lost") { $0.status.phase == .quorumLost }
            for part in [".snapshot", "/archive/"] { bucket.proxy.cut("GET", part, times: 2) }
            let asked = try await stage.quorate("restore", "orders")
            #expect(asked.exitCode == 3 && asked.text.contains("s3://"), "\(asked.text)")
            let done = try await stage.quorate("restore", "orders", "--approve")
            #expect(done.exitCode == 0 && done.text.contains("/archive/"), "it says what came from where: \(done.text)")
            #expect(bucket.proxy.left.isEmpty, "reads broke off: \(bucket.proxy.left)")

            let restored = try await stage.awaitsSettled(3)
            #expect(restored.status.clusterID != before.status.clusterID)
            // The new cluster's log has an archive of its own there.
            return try await stage.awaits("it can be restored once more") {
                $0.isSettled(3) && $0.status.backup.recoveryWindow != nil
            }
        }
    }
}
