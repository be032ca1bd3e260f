internal import EtcdWire
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Freeing space on real etcd", .enabled(if: EtcdVersion.v35.isEnabled))
    struct FullDatabaseTests {
        private static let key = Array("history".utf8)
        /// Without a retention of its own, the controller would compact before the quota is reached.
        private static let fillable = "storage: {quota: 16Mi}\n  maintenance: {compaction: {mode: Periodic, retention: 24h}}"

        private static func start(_ stage: Stage, replicas: Int, _ field: String) async throws -> any EtcdConnection {
            var spec = stage.spec(replicas: replicas)
            spec.fields = [field]
            try stage.write(spec)
            return stage.connector.connect(to: try await stage.awaitsSettled(replicas).endpoints, timeout: hangTimeout)
        }

        /// Overwrites keys with values of this size, about 250 KB at a time.
        /// - Returns: The revision; nil if the database is full.
        private static func write(_ size: Int, _ connection: any EtcdConnection) async throws -> Int64? {
            let puts = (0..<min(100, max(1, 250_000 / size))).map {
                PutRequest(key: Self.key + [UInt8($0)], value: Array(repeating: 7, count: size))
            }
            do throws(EtcdError) {
                return try await connection.txn(TxnRequest(success: puts.map { .put($0) })).header.revision
            } catch {
                guard error.message.hasSuffix("database space exceeded") else { throw error }
                return nil
            }
        }

        @Test(
            "Every fill of the quota ends with writes accepted", .timeLimit(.minutes(20)),
            arguments: StageEngine.among(.etcd35, .etcd34), isLongRun ? [1, 3] : [1])
        func fills(_ engine: StageEngine, replicas: Int) async throws {
            let sizes = [250_000, 200, 1_400_000, 1000, 4000, 16_000, 64_000, 500_000, 1_000_000, 100_000]
            try await Stage.play(engine) { stage in
                let connection = try await Self.start(stage, replicas: replicas, Self.fillable)
                for (round, size) in sizes.prefix(isLongRun ? sizes.count : 1).enumerated() {
                    // The live data grows to over half of the quota.
                    let live = PutRequest(key: Array("live/\(round)".utf8), value: Array(repeating: 1, count: 900_000))
                    let start = try await connection.put(live).header.revision
                    // A defragmentation alone may end the first alarms.
                    var alarms = 0
                    repeat {
                        while try await Self.write(size, connection) != nil {}
                        alarms += 1
                        try await poll(every: Stage.slowPoll, "alarm \(alarms) with values of \(size) bytes is cleared") {
                            try await connection.alarm(AlarmRequest()).alarms.isEmpty ? () : nil
                        }
                    } while (try? await connection.range(RangeRequest(key: [0], revision: start))) != nil
                    #expect(try await Self.write(size, connection) != nil)
                    #expect(try await connection.range(RangeRequest(key: live.key)).kvs.first?.value == live.value)
                    print("\(engine), \(replicas) members, values of \(size) bytes: writable after \(alarms) alarms")
                }
            }
        }

        @Test(
            "A restored database that history had filled ends Ready, and is never Stalled", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.etcd35, .native))
        func restore(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                let connection = try await Self.start(stage, replicas: isLongRun ? 3 : 1, Self.fillable)
                // Over 90 % of the quota. One commit at a time, so that the file does not overshoot it.
                while try await connection.status().dbSize < 15_200_000 {
                    _ = try await Self.write(250_000, connection)
                    _ = try? await connection.compact(CompactionRequest(revision: -1, physical: true))
                }
                #expect(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)
                let restored = try await stage.quorate("restore", "orders", "--approve")
                try #require(restored.exitCode == 0, "\(restored.text)")
                let cluster = try await stage.awaits("the restored cluster is Ready or Stalled") {
                    $0.condition("Stalled") != nil || $0.status.lastRestore != nil && $0.condition("Ready")?.status == .true
                }
                #expect(cluster.condition("Stalled") == nil)
                // The restore has left the history out, so nothing needed a defragmentation.
                #expect(cluster.status.maintenance.lastDefragmentation.isEmpty)
                #expect(cluster.status.members.allSatisfy { $0.dbSize < 4_000_000 })
            }
        }

        @Test(
            "Idle members are defragmented after a client's compaction", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.etcd35, .etcd34))
        func idle(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                let replicas = isLongRun ? 3 : 1
                let connection = try await Self.start(
                    stage, replicas: replicas, "maintenance: {defragmentation: {minReclaim: 4Mi}}")
                for _ in 0..<30 { _ = try await Self.write(250_000, connection) }
                let revision = try #require(try await Self.write(250_000, connection))
                _ = try await connection.compact(CompactionRequest(revision: revision - 1))
                try await stage.awaits("every member is defragmented", every: Stage.slowPoll) {
                    $0.status.maintenance.lastDefragmentation.count == replicas
                }
                #expect(try await connection.status().dbSize < 2 << 20)
                // Measuring wrote no key, and discarded no history.
                let kept = try await connection.range(RangeRequest(key: Self.key + [0], revision: revision - 1))
                #expect(kept.header.revision == revision && kept.kvs.count == 1)
            }
        }
    }
}
