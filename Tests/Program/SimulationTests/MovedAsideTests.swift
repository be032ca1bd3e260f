import Platform
import Resources
import StateStore
import Testing

@testable import Simulation

@Suite("What a restore moved aside")
struct MovedAsideTests {
    /// Restores with the controller's own executor, and returns what it reports.
    private static func restore(
        _ name: String, _ source: RestoreSource, _ runner: inout Runner
    ) async throws -> EtcdRestoreStatus {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        (restore.spec.source, restore.spec.approved) = (source, true)
        _ = try await runner.objects.create(restore)
        for _ in 0..<1_000 {
            if let seen = await runner.object(EtcdRestore.self, name), seen.isOver { return seen.status }
            _ = await runner.turn("orders")
        }
        throw CancellationError()
    }

    @Test("It can be restored from as its report names it, with what came after the last snapshot, or a moment of it")
    func restored() async throws {
        var runner = await Runner()
        #expect(await runner.settle("orders", replicas: 1))
        #expect(await runner.world.machine.write(7) == 7)
        _ = try await runner.objects.create(
            EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders")))
        while await runner.object(EtcdSnapshot.self, "s")?.status.phase != .succeeded { _ = await runner.turn("orders") }
        #expect(await runner.world.machine.write(5) == 5)

        // A mistake: the writes since the snapshot are gone.
        let first = try await Self.restore("first", RestoreSource(), &runner)
        let snapshot = try #require(first.report?.artifact?.revision)
        let aside = try #require(first.report?.movedAside.first)
        let second = try await Self.restore("second", RestoreSource(from: "file://\(aside)"), &runner)
        #expect(second.phase == .succeeded && second.report?.artifact?.revision == snapshot + 5, "\(second.message)")
        let third = try await Self.restore(
            "third", RestoreSource(from: "\(aside)/data", target: .revision(snapshot + 2)), &runner)
        #expect(third.phase == .succeeded && third.report?.revision == snapshot + 2, "\(third)")
    }

    @Test("An undo brings it all back, with exactly what was written since named as lost; and can be undone")
    func undone() async throws {
        var runner = await Runner()
        #expect(await runner.settle("orders", replicas: 1))
        #expect(await runner.world.machine.write(7) == 7)
        _ = try await runner.objects.create(
            EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders")))
        while await runner.object(EtcdSnapshot.self, "s")?.status.phase != .succeeded { _ = await runner.turn("orders") }
        #expect(await runner.world.machine.write(5) == 5)

        let first = try await Self.restore("first", RestoreSource(), &runner)
        let snapshot = try #require(first.report?.artifact?.revision)
        let start = try #require(first.report?.startRevision)
        let last = await runner.cluster("orders")?.status.lastRestore
        #expect(last?.name == "first" && last?.startRevision == start && last?.movedAsideAs == nil)
        #expect(await runner.world.machine.write(3) == 3)
        let second = try await Self.restore("second", .undo, &runner)
        #expect(second.phase == .succeeded && second.report?.revision == snapshot + 5, "\(second)")
        #expect(second.report?.possiblyLost == (start + 1)...(start + 3), "\(second)")
        #expect(second.report?.sources.contains { $0.contains("/removed/orders-1-first-") } == true, "\(second)")

        let third = try await Self.restore("third", .undo, &runner)
        #expect(third.phase == .succeeded && third.report?.revision == start + 3, "\(third)")
        #expect(third.report?.possiblyLost == nil, "\(third)")
    }

    @Test("The data of a member is not restored from: it would be moved away first")
    func own() async throws {
        var runner = await Runner()
        #expect(await runner.settle("orders", replicas: 1))
        let before = try #require(await runner.cluster("orders")?.status)
        let ended = try await Self.restore("r", RestoreSource(from: before.members[0].dataDirectory), &runner)
        #expect(ended.phase == .failed && ended.message.contains("it is the cluster's own"), "\(ended.message)")
        #expect(await runner.cluster("orders")?.status.clusterID == before.clusterID)
    }
}
