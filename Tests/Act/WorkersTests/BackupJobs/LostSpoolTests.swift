import Backups
import FakeBackupStore
import Platform
import Resources
import TestSupport
import Testing

@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("Points in time after the loss of a spool")
struct LostSpoolTests {
    // With 6 and 3, the spool is rebuilt from a plain bucket. With 10, that is compressed, and a new archive begins.
    @Test("What a copy that was ahead could restore stays restorable until it expires", arguments: [6, 3, 10] as [UInt64])
    func copyAhead(seed: UInt64) async throws {
        let world = try BackupFaultWorld(seed: seed)
        defer { world.killController() }
        world.addCopy(retention: Retention(keepLast: 3))
        world.startController()
        try await world.run(for: .seconds(90))
        world.bucketError = .unavailable
        var times: [Timestamp] = []
        // The copy gets a closed segment, and pieces of the next.
        for pause in [1, 600] {
            try await world.idle(for: .seconds(pause))
            times.append(world.clock.now() + .seconds(32))
            try await world.run(for: .seconds(90))
        }
        func restored() throws -> [Int64] { try world.inCopy { try times.map { try world.restore(.time($0)) } } }
        func hasBranch() throws -> Bool {
            try world.copy.list("archive/").contains {
                ArchiveLocation(String($0.name.split(separator: "/")[1]))?.branch != nil
            }
        }
        let before = try restored()

        world.killController()
        try world.removeSpool()
        try await world.run(for: .seconds(60))
        world.bucketError = nil
        world.startController()
        for _ in 0..<4 {
            try await world.run(for: .seconds(30))
            #expect(try restored() == before)
        }
        #expect(try world.checkCopy(), "\(world.trace)")
        #expect(try hasBranch() == !world.configuration.isCompressed)
        try world.checkNoDamageWasCopied()

        for _ in 0..<4 {
            try await world.idle(for: .seconds(3600))
            try await world.run(for: .seconds(45))
        }
        #expect(try !hasBranch() && world.checkCopy())
    }

    @Test("A change of leader that misses no write keeps the start of the window", arguments: [0, 2, 4, 6, 10] as [UInt64])
    func changeOfLeader(seed: UInt64) async throws {
        let world = try BackupFaultWorld(seed: seed)
        defer { world.killController() }
        // A first write without a current report of the commit index would begin a new window.
        world.reconcileInterval = .seconds(5)
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(90))
        world.customWriter = { _ in }
        try await world.run(for: .seconds(90))
        let before = try #require(world.status.backup.recoveryWindow).earliest
        let beforeInCopy = try #require(world.copyStatus?.recoveryWindow).earliest
        world.killController()
        try world.removeSpool()
        try await world.run(for: .seconds(20))
        world.startController()
        for step in 0..<24 {
            if step == 5 { world.customWriter = nil }
            try await world.run(for: .seconds(5))
            #expect(world.status.backup.recoveryWindow?.earliest == before, "step \(step)")
            #expect(world.copyStatus?.recoveryWindow?.earliest == beforeInCopy, "step \(step)")
        }
    }

    @Test("An idle period stays restorable after its archive, which has no entries, is replaced at a handover")
    func idleHandover() async throws {
        let world = try BackupFaultWorld(seed: 10)
        defer { world.killController() }
        world.startController()
        try await world.run(for: .seconds(60))
        world.customWriter = { _ in }
        try await world.run(for: .seconds(60))
        world.killController()
        try world.removeSpool()
        world.startController()
        let (time, revision) = (world.clock.now() + .seconds(60), world.source.revision)
        try await world.run(for: .seconds(200))

        world.killController()
        try world.removeSpool()
        world.customWriter = nil
        try await world.run(for: .seconds(30))
        world.startController()
        try await world.run(for: .seconds(60))
        #expect(try world.restore(.time(time)) == revision)
    }
}
