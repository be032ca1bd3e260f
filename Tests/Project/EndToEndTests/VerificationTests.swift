internal import Backups
internal import NIOCore
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Proofs of snapshots", .enabled(if: !EtcdVersion.enabled.isEmpty))
    struct VerificationTests {
        /// A cluster of one member, and where its snapshots are.
        private struct Case: Sendable {
            var spec: Spec
            var files: any BackupFiles
        }

        /// Schedules count in minutes, and the first proof is due at the first full one of a cluster's life: so all clusters
        /// have theirs in the same minute.
        @Test(
            "A bit that flipped in a directory or a bucket is found; older snapshots stay, and a new one is taken and proven",
            .timeLimit(.minutes(5)))
        func flippedBit() async throws {
            let engines = StageEngine.among(.etcd34, .native)
            let bucket = SeaweedFS.isEnabled ? try await Bucket() : nil
            let names = engines.indices.flatMap { ["directory-\($0)", "bucket-\($0)"] }
            try await Stage.play(engines[0], specs: names.map { "specs/\($0).yaml" }) { stage in
                var cases: [Case] = []
                for (index, engine) in engines.enumerated() {
                    var spec = Spec(engine: engine, tools: try EtcdBinary.find(engine.version), replicas: 1, keepLast: 2)
                    spec.name = "directory-\(index)"
                    let directory = DirectoryFiles(path: "\(stage.path)/backups/\(spec.name)", disk: RealDisk())
                    cases.append(Case(spec: spec, files: directory))
                    guard let bucket else { continue }
                    spec.name = "bucket-\(index)"
                    spec.store = try bucket.store(for: stage)
                    cases.append(Case(spec: spec, files: try bucket.files(of: spec.name, on: stage)))
                }
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for each in cases { group.addTask { try await Self.play(each, stage) } }
                    try await group.waitForAll()
                }
            }
        }

        private static func play(_ each: Case, _ stage: Stage) async throws {
            let name = each.spec.name
            try stage.write(each.spec)
            let cluster = try await stage.awaitsSettled(1, of: name)
            await Writer(stage.connector, cluster.endpoints).write(0..<300)
            var taken: [SnapshotArtifact] = []
            while taken.count < 2 {
                let answer = try await stage.quorate("snapshot", name, "--wait")
                #expect(answer.exitCode == 0, "\(answer.text)")
                let told = try await stage.awaits("the snapshot is told of", of: name) {
                    $0.status.backup.lastSnapshot.map { $0.uri != taken.last?.uri } ?? false
                }
                taken.append(try #require(told.status.backup.lastSnapshot))
                // Names are made of the time, by the second.
                try await Task.sleep(for: .seconds(1))
            }
            let file = try #require(taken[1].uri.split(separator: "/").last.map(String.init))
            try await WorkerThread(named: "flip").run { try Self.flipBit(in: file, of: each.files) }
            try await Self.follow(each.spec, stage, from: taken[0], past: String(file.dropLast(".snapshot".count)))
        }

        /// Has snapshots proven from now on, and looks at each change of the cluster until one is good.
        private static func follow(
            _ spec: Spec, _ stage: Stage, from oldest: SnapshotArtifact, past damaged: String
        ) async throws {
            var proven = spec
            proven.proofs = "* * * * *"
            var (isAsked, troubles) = (false, Set<String>())
            var end: EtcdCluster?
            let isOver = try await stage.follows(Stage.clusters) { change in
                // What there is comes first: from here on no change is missed.
                if !isAsked { try stage.write(proven) }
                isAsked = true
                guard let object = change["object"], object["metadata"]?["name"]?.string == spec.name else { return false }
                let cluster = try EtcdCluster(json: object.json())
                let condition = cluster.condition("BackupVerified")
                if condition?.reason == "SnapshotDamaged" {
                    troubles.insert(cluster.trouble(at: SystemClock().now()))
                    #expect(cluster.status.backup.oldestSnapshot == oldest.takenAt, "an older one is removed only later")
                }
                end = cluster
                return condition?.reason == "SnapshotCompared"
            }
            #expect(isOver && troubles.contains("Backup damaged"), "\(spec.name): \(troubles)")

            let known = try #require(end?.status.backup.verification)
            #expect(known[damaged]?.result == .damaged, "\(known)")
            let good = try #require(known.lastGood)
            #expect(good.result == .compared && good.restoreMilliseconds != nil && good.snapshot != damaged, "\(good)")
            let shown = try await stage.quorate("get", "ec", spec.name, "-o", "yaml")
            #expect(shown.text.contains("result: Damaged") && shown.text.contains("result: Compared"), "\(shown.text)")
            let told = try await stage.quorate("describe", "ec", spec.name)
            #expect(told.text.contains("SnapshotDamaged") && told.text.contains(good.snapshot), "\(told.text)")
            try await Self.expectNoScratchDirectory(spec, stage)
        }

        /// The next minute's verification has a scratch directory while it runs, so the schedule is ended first.
        private static func expectNoScratchDirectory(_ spec: Spec, _ stage: Stage) async throws {
            var idle = spec
            idle.proofs = "0 0 29 2 *"
            try stage.write(idle)
            _ = try await stage.awaits("no verification is running or due", of: spec.name) { cluster in
                guard let status = cluster.status.backup.verification, let next = status.nextScheduledTime else { return false }
                return status.underWay == nil && next > SystemClock().now() + .seconds(120)
            }
            #expect(!Files.list("\(stage.path)/data/\(spec.name)").contains { $0.hasPrefix(".proof-") })
        }

        private static func flipBit(in name: String, of files: any BackupFiles) throws {
            let file = try #require(try files.stat(name))
            var bytes = try files.read(name, at: 0, count: Int(file.size))
            bytes[bytes.count / 2] ^= 4
            try files.put(name, bytes, if: .always)
        }
    }
}
