import Backups
import Platform
import Resources
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning

@Suite("The backup status under faults")
struct BackupFaultTests {
    // Two minutes after a fault, every claimed point restores from the store alone, and archiving has healed.
    @Test(
        "Seeds that once showed an untrue status",
        arguments: [
            126,  // A segment is replaced while the controller is down.
            506,  // An outage follows retention.
            527,  // A piece changes after the controller has read it.
            553,  // A snapshot gets the manifest of another.
            666, 1384,  // A segment gets the time marks of an earlier one, and of a later one.
            968, 1418,  // The time mark that dated a snapshot is lost.
            210,  // That mark remains, and later ones are lost.
            762,  // Time marks change in a bucket after the controller has downloaded them.
            466,  // The snapshot whose verification found that is removed.
            1005,  // The clock stays behind.
            1240,  // A segment is copied into the store's root.
            1730,  // An outage follows a handover.
            1556,  // The store is replaced with a copy from before retention.
        ] as [UInt64])
    func regressions(seed: UInt64) async {
        #expect(await Self.run(seed) == true)
    }

    @Test("A restarted controller still reports an outage that many segments have followed")
    func oldOutage() async throws {
        let world = try BackupFaultWorld(seed: 3)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 100)
        world.stored.cluster.spec.backup?.schedule = "0 0 1 6 *"
        world.startController()
        try await world.run(for: .seconds(30))
        var outage = world.clock.now()
        for number in 0..<45 {
            try await world.idle(for: .seconds(600))
            try await world.run(for: .seconds(10))
            guard number == 6 else { continue }
            world.killController()
            outage = world.clock.now() + .seconds(60)
            try await world.run(for: .seconds(120))
            world.startController()
            try await world.run(for: .seconds(30))
        }
        world.killController()
        world.startController()
        try await world.run(for: .seconds(30))
        let periods = try #require(world.controller?.lastInput.map { BackupAccount.report($0) }).stretches
        #expect(periods.contains { $0.latest < outage } && periods.contains { $0.earliest > outage })
        #expect(!periods.contains { $0.earliest <= outage && outage <= $0.latest })
    }

    /// - Returns: Whether new writes are protected at the end; nil after a failure.
    private static func run(_ seed: UInt64) async -> Bool? {
        var world: BackupFaultWorld?
        defer { world?.killController() }
        do {
            let made = try BackupFaultWorld(seed: seed)
            world = made
            let isHealed = try await Self.play(made, seed: seed)
            if !isHealed { print("seed \(seed) ends without protection:\n\(made.trace.joined(separator: "\n"))") }
            return isHealed
        } catch {
            let files = (try? world?.store.names()) ?? []
            let lines = ["seed \(seed) (\(BackupFaultWorld.Configuration(seed: seed))): \(error)"]
            Issue.record("\((lines + (world?.trace ?? []) + ["The store has:"] + files).joined(separator: "\n"))")
            return nil
        }
    }

    /// Two faults for each seed, dealt from shuffled decks. A change here makes the pinned seeds test something else.
    static func faults(of seed: UInt64) -> [BackupFault] {
        let count = UInt64(BackupFault.allCases.count)
        return [2 &* seed &- 2, 2 &* seed &- 1].map { position in
            var random = SeededRandom(seed: position / count)
            return BackupFault.allCases.shuffled(using: &random)[Int(position % count)]
        }
    }

    private static func play(_ world: BackupFaultWorld, seed: UInt64) async throws -> Bool {
        world.startController()
        try await world.run(for: .seconds(50))
        guard world.backupReady?.status == .true, world.status.backup.recoveryWindow != nil else {
            throw BrokenPromise("backups are not ready before the first fault")
        }
        let faults = Self.faults(of: seed)
        var isHealed = true
        for fault in faults {
            // A segment is closed after ten minutes. After an hour its pieces are removed, and a snapshot is due.
            for _ in 0..<Int.random(in: 0...2, using: &world.random) {
                try await world.idle(for: .seconds(world.random.chance(0.3) ? 3600 : 600))
                try await world.run(for: .seconds(Int.random(in: 5...45, using: &world.random)))
            }
            isHealed = try await world.inject(fault)
        }
        let limit = 1 + world.scheduledCount + 2 * faults.count
        guard world.snapshotCount <= limit else {
            throw BrokenPromise("\(world.snapshotCount) snapshots were taken, where \(limit) are enough")
        }
        return isHealed
    }
}
