internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Moved to another engine", .enabled(if: EtcdVersion.v35.isEnabled))
    struct EngineTests {
        @Test(
            "From etcd to native members and back under load: no write is lost, and all members are alike",
            .timeLimit(.minutes(5)))
        func thereAndBack() async throws {
            try await Stage.play(.etcd35) { stage in
                try stage.write(stage.spec())
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, cluster.endpoints)
                try await whilst([{ await writer.run() }]) {
                    for engine in [StageEngine.native, .etcd35] {
                        let moved = try await Self.move(stage, to: engine)
                        #expect(moved.memberNames == cluster.memberNames, "members keep their ids")
                        #expect(moved.endpoints == cluster.endpoints)
                        try await Self.expectAlike(stage, moved)
                    }
                }
                #expect(try await writer.missing(at: cluster.endpoints) == [])
                #expect(writer.acknowledged > Writer.rate, "\(writer.failures) writes failed")
            }
        }

        @Test(
            "Native members go on to another release of etcd and back under load: no write is lost, and all members are alike",
            .timeLimit(.minutes(5)))
        func releases() async throws {
            try await Stage.play(.native) { stage in
                try stage.write(stage.spec())
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, cluster.endpoints)
                try await whilst([{ await writer.run() }]) {
                    for release in ["3.6", "3.5"] {
                        let moved = try await Self.move(stage, to: .native, release)
                        #expect(moved.memberNames == cluster.memberNames, "members keep their ids")
                        #expect(moved.status.members.allSatisfy { $0.version.hasPrefix("\(release).") })
                        try await Self.expectAlike(stage, moved)
                    }
                }
                #expect(try await writer.missing(at: cluster.endpoints) == [])
                #expect(writer.acknowledged > Writer.rate, "\(writer.failures) writes failed")
            }
        }

        /// Asks for another engine, and waits until every member runs it. There are always two of the three that serve.
        private static func move(
            _ stage: Stage, to engine: StageEngine, _ release: String? = nil
        ) async throws -> EtcdCluster {
            var spec = stage.spec()
            (spec.engine, spec.release) = (engine, release)
            try stage.write(spec)
            var fewest = 3
            let kind = engine == .native ? EngineType.native : .etcd
            let moved = try await stage.awaits("every member runs \(release ?? "\(engine)")") { cluster in
                fewest = min(fewest, cluster.status.members.count { $0.state == .ready })
                return cluster.isSettled(3) && cluster.spec.engine.kind == kind
                    && cluster.status.members.allSatisfy { member in
                        member.engine == kind.rawValue && release.map { member.version.hasPrefix("\($0).") } ?? true
                    }
            }
            #expect(fewest >= 2)
            return moved
        }

        /// What members hold at a revision is the same, by etcd's own tool.
        private static func expectAlike(_ stage: Stage, _ cluster: EtcdCluster) async throws {
            let lines = try await stage.etcdctl(cluster.endpoints, "endpoint", "hashkv", "--rev", "\(cluster.status.revision)")
                .split(separator: "\n").filter { $0.hasPrefix("http") }
            let hashes = Set(lines.compactMap { $0.split(separator: ",").last?.trimmed })
            #expect(lines.count == 3 && hashes.count == 1, "\(lines)")
        }
    }
}
