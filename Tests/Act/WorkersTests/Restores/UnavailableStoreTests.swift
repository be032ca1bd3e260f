import Backups
import FakeBackupStore
import Glibc
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable internal import Workers

@Suite("A restore leaves out a backup store that does not respond")
struct UnavailableStoreTests {
    /// A managed cluster whose last writes have not reached its bucket.
    private static func outage(hasReplica: Bool = false) async throws -> BackupFaultWorld {
        let world = try BackupFaultWorld(seed: 6)
        if hasReplica { world.addReplica() }
        world.startController()
        try await world.run(for: .seconds(120))
        world.bucketError = .unavailable
        try await world.run(for: .seconds(20))
        try await world.idle(for: .seconds(1))
        world.bucket.fail { _, _ in .refusal(.unavailable) }
        return world
    }

    private static func question(_ world: BackupFaultWorld, hasSurvivor: Bool) throws -> TargetQuery {
        let snapshots = try #require(world.controller?.lastInput?.observed.snapshots?.snapshots)
        var question = TargetQuery(asker: "r", snapshots: snapshots, clusterID: world.status.clusterID ?? "")
        question.includesLaterWrites = true
        question.survivors = hasSurvivor ? [world.source.process.place.dataDirectory] : []
        question.storeFallback = StoreFallback()
        return question
    }

    private static func resolve(_ question: TargetQuery, _ world: BackupFaultWorld) async throws -> TargetResolution {
        let outcome = try await world.controller?.executor.perform(.resolveTarget(question), on: world.stored.cluster)
        guard case .resolved(let resolution)? = outcome else { throw TestSupportError("no resolution") }
        return resolution
    }

    private static func restorable(_ question: TargetQuery, _ world: BackupFaultWorld) async throws -> ResolvedTarget {
        let resolution = try await Self.resolve(question, world)
        guard case .restorable(let resolved) = resolution else { throw TestSupportError("\(resolution)") }
        return resolved
    }

    private static func refusal(_ question: TargetQuery, _ world: BackupFaultWorld) async throws -> String {
        let resolution = try await Self.resolve(question, world)
        guard case .storeUnavailable(let message) = resolution else { throw TestSupportError("\(resolution)") }
        #expect(message.contains("s3://"))
        return message
    }

    private static func removeSpool(_ world: BackupFaultWorld) throws {
        try world.host.local.removeTree(ClusterPaths(world.stored.cluster).spool)
    }

    enum Remains: CaseIterable { case survivor, survivorAndSpool, replica, replicaAndSpool }

    @Test("What remains is previewed and staged, and the replica stays", arguments: Remains.allCases)
    func sources(remains: Remains) async throws {
        let hasReplica = remains == .replica || remains == .replicaAndSpool
        let world = try await Self.outage(hasReplica: hasReplica)
        defer { world.killController() }
        if remains == .survivor || remains == .replica { try Self.removeSpool(world) }
        let expected = remains == .replica ? world.replicaStatus?.revision : world.source.revision
        var question = try Self.question(world, hasSurvivor: !hasReplica)
        let shown = try await Self.restorable(question, world)
        #expect(shown.revision == expected && shown.usesReplica == hasReplica && shown.snapshot == nil)
        #expect(shown.omitted.contains { $0.contains("whether it has later writes") })
        (question.stagesData, question.preview, question.plannedRevision) = (true, shown, shown.revision)
        let approved = try await Self.restorable(question, world)
        #expect(approved.revision == expected && approved.staged != nil && approved.skippedStore?.lastEntry ?? 0 > 0)
        #expect(try (world.host.local.stat("\(world.replicaDirectory)/history") != nil) == hasReplica)
    }

    @Test("Without a plan, data that ends before the store is refused; a plan names the loss")
    func lessThanStore() async throws {
        let world = try await Self.outage()
        defer { world.killController() }
        var question = try Self.question(world, hasSurvivor: true)
        let end = try #require(try await Self.restorable(question, world).skippedStore?.lastEntry)
        question.storeFallback?.lastEntry = end + 1
        #expect(try await Self.restorable(question, world).omitted.contains { $0.contains("had later writes") })
        question.stagesData = true
        question.storeFallback?.lossRemedy = "see the plan"
        #expect(try await Self.refusal(question, world).hasSuffix("see the plan"))
        question.storeFallback?.lastEntry = end
        #expect(try await Self.restorable(question, world).revision == world.source.revision)
    }

    @Test("An approval uses the store if that is back")
    func storeReturns() async throws {
        let world = try await Self.outage()
        defer { world.killController() }
        var question = try Self.question(world, hasSurvivor: true)
        let shown = try await Self.restorable(question, world)
        world.bucket.fail(nil)
        (question.stagesData, question.preview, question.plannedRevision) = (true, shown, shown.revision)
        let approved = try await Self.restorable(question, world)
        #expect(approved.skippedStore == nil && approved.snapshot != nil && approved.revision == shown.revision)
    }

    @Test("An earlier point is restored if the replica has it; what needs the store is refused")
    func targets() async throws {
        let world = try await Self.outage(hasReplica: true)
        defer { world.killController() }
        var question = try Self.question(world, hasSurvivor: false)
        question.includesLaterWrites = false
        let revision = try #require(world.replicaStatus).revision - 1
        question.target = .revision(revision)
        #expect(try await Self.restorable(question, world).revision == revision)
        question.target = .time(world.clock.now() - .seconds(3600))
        #expect(try await Self.refusal(question, world).contains("are not enough"))
        (question.target, question.from) = (.latest, question.snapshots.last?.uri)
        #expect(try await Self.refusal(question, world).contains("is in it"))
    }

    @Test("A store that is needed gets a second chance")
    func slowStore() async throws {
        let world = try await Self.outage()
        defer { world.killController() }
        let isProbed = Flag()
        world.bucket.fail { _, name in
            name.hasSuffix(".probe") && !isProbed.value.exchange(true, ordering: .relaxed) ? .refusal(.unavailable) : nil
        }
        var question = try Self.question(world, hasSurvivor: true)
        question.storeFallback?.obstacle = "it is needed"
        let resolved = try await Self.restorable(question, world)
        #expect(resolved.skippedStore == nil && resolved.snapshot != nil)
    }

    @Test("A read that hangs counts as an outage")
    func probe() async throws {
        let isOver = Flag()
        let result = await StoreOutage.probe(timeout: .milliseconds(10)) {
            while !isOver.value.load(ordering: .relaxed) { usleep(1000) }
        }
        isOver.value.store(true, ordering: .relaxed)
        #expect(throws: BackupError.self) { try result.get() }
    }
}

private final class Flag: Sendable {
    let value = Atomic(false)
}
