internal import EtcdWire
internal import Glibc
internal import Network
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Everyday operations", .enabled(if: EtcdVersion.v35.isEnabled))
    struct OperationTests {
        @Test(
            "A NOSPACE alarm, pause and plan, delete and return", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.native))
        func everyday(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                let spec = stage.spec()
                try stage.write(spec)
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, cluster.endpoints)
                await writer.write(0..<200)
                try await Self.fullDatabase(stage, cluster)
                try await Self.pause(stage, spec)
                try await Self.deleteAndReturn(stage, writer)
                try await Self.expectStillness(stage)
            }
        }

        /// Members that say that they are full are helped, and the cluster takes writes again.
        private static func fullDatabase(_ stage: Stage, _ cluster: EtcdCluster) async throws {
            let connection = stage.connector.connect(to: cluster.endpoints, timeout: .seconds(5))
            for member in cluster.status.members {
                let id = try #require(UInt64(member.id, radix: 16))
                _ = try await connection.alarm(AlarmRequest(action: .activate, memberID: id, alarm: .noSpace))
            }
            try await poll(every: Stage.slowPoll, "no alarm is left") {
                try await connection.alarm(AlarmRequest()).alarms.isEmpty ? () : nil
            }
            _ = try await connection.put(PutRequest(key: Array("full".utf8)))
            try await stage.awaitsSettled(3)
        }

        private static func pause(_ stage: Stage, _ spec: Spec) async throws {
            #expect(try await stage.quorate("pause", "orders").exitCode == 0)
            try await stage.awaits("it is paused") { $0.status.phase == .paused }
            let before = try #require(try await stage.cluster())
            var larger = spec
            (larger.replicas, larger.paused) = (5, true)
            try stage.write(larger)
            let waiting = try await stage.awaits("the spec is taken in, and nothing done") {
                $0.spec.replicas == 5 && $0.status.observedGeneration == $0.metadata.generation
            }
            #expect(waiting.pids == before.pids)
            let plan = try await stage.quorate("plan", "-f", Spec.path)
            #expect(plan.exitCode == 0, "\(plan.text)")
            try stage.write(spec)
            try await stage.awaits("the spec is as before") { $0.spec.replicas == 3 && !$0.spec.paused }
            let settled = try await stage.awaitsSettled(3)
            #expect(settled.pids == before.pids)

            // What would be done is told, and not done.
            larger.paused = false
            try Files.write(larger.text, to: "\(stage.path)/larger.yaml")
            let planned = try await stage.quorate("plan", "-f", "larger.yaml")
            #expect(
                planned.exitCode == 0 && planned.text.contains("orders-4") && planned.text.contains("orders-5"),
                "\(planned.text)")
            #expect(try await stage.cluster()?.spec.replicas == 3)

            #expect(try await stage.quorate("pause", "orders").exitCode == 0)
            try await stage.awaits("it is paused") { $0.status.phase == .paused }
            #expect(try await stage.quorate("resume", "orders").exitCode == 0)
            try await stage.awaitsSettled(3)
        }

        /// Deleting stops the members and keeps their data; the same spec brings the same cluster back.
        private static func deleteAndReturn(_ stage: Stage, _ writer: Writer) async throws {
            let before = try #require(try await stage.cluster())
            let asked = try await stage.quorate("delete", "ec", "orders")
            #expect(asked.exitCode == 3, "without a terminal nobody can be asked: \(asked.text)")
            let deleted = try await stage.quorate("delete", "ec", "orders", "--yes")
            #expect(deleted.exitCode == 0, "\(deleted.text)")
            #expect(await stage.get("\(Stage.clusters)/orders")?.status == 404, "the command waits for the deletion")
            for pid in before.pids.values { #expect(!Processes.isAlive(pid)) }
            for member in before.status.members { #expect(Files.exists(member.dataDirectory), "\(member.name)'s data is kept") }

            let applied = try await stage.quorate("apply", "-f", Spec.path)
            #expect(applied.exitCode == 0, "\(applied.text)")
            let back = try await stage.awaitsSettled(3)
            #expect(back.status.clusterID == before.status.clusterID)
            #expect(back.memberNames == before.memberNames)
            #expect(try await writer.missing(at: back.endpoints) == [])
        }

        /// A cluster that needs nothing costs its store nothing: no revision passes.
        private static func expectStillness(_ stage: Stage) async throws {
            func revision() async throws -> String {
                let list = try #require(await stage.get(Stage.clusters))
                return try #require(try Node.read(json: Array(list.text.utf8))["metadata"]?["resourceVersion"]?.string)
            }
            var last = try await revision()
            var since = ContinuousClock.now
            try await poll(every: .milliseconds(500), "fifteen seconds without a write to the store") {
                let now = try await revision()
                if now != last { (last, since) = (now, .now) }
                return ContinuousClock.now - since > .seconds(15) ? () : nil
            }
        }
    }
}
