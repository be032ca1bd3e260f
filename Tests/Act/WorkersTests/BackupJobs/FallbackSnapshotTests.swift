import Backups
import ClusterState
import FakeBackupStore
import Platform
import Resources
import TestSupport
import Testing

@testable internal import ExecutorFixtures

@Suite("Snapshots while the first store is down")
struct FallbackSnapshotTests {
    private static func start(seed: UInt64, hasArchive: Bool = false) async throws -> BackupFaultWorld {
        let world = try BackupFaultWorld(seed: seed)
        if !hasArchive { world.stored.cluster.spec.backup?.archive = nil }
        world.addCopy(retention: Retention(keepLast: 2))
        world.startController()
        try await world.run(for: .seconds(90))
        try #require(world.copyStatus?.ready == .true, "\(world.trace)")
        return world
    }

    private static func passHour(in world: BackupFaultWorld) async throws {
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(90))
    }

    private static func fallbackCount(in world: BackupFaultWorld) throws -> Int {
        try world.copy.list("").count { $0.name.contains("-fallback-") && $0.name.hasSuffix(".snapshot") }
    }

    @Test("A report does not take a copy for a swapped first store")
    func report() async throws {
        let world = try await Self.start(seed: 12)
        defer { world.killController() }
        let listing = try #require(await world.controller?.listCopies(of: world.stored.cluster).first?.snapshots)
        #expect(listing.conflict == nil && listing.storeID != world.status.backup.storeID)
    }

    @Test("A fallback snapshot of the default schedule is marked as such")
    func defaultSchedule() async throws {
        let world = try await Self.start(seed: 12)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.statedSchedule = nil
        world.setMounted(false)
        for _ in 0..<7 { try await Self.passHour(in: world) }
        let listing = try #require(await world.controller?.listCopies(of: world.stored.cluster).first?.snapshots)
        #expect(listing.snapshots.filter { $0.name.contains("-fallback-") }.map(\.labels.isByDefaultSchedule) == [true])
    }

    // A managed cluster with a directory, an external one with an encrypted bucket, and a bucket that can still be listed.
    @Test(
        "The copy gets each scheduled snapshot, verifies it, and expires it once the first store is back",
        arguments: [(12, BackupError.Code.unavailable), (11, .unavailable), (6, .full)])
    func schedule(seed: Int, error: BackupError.Code) async throws {
        let world = try await Self.start(seed: UInt64(seed))
        defer { world.killController() }
        let last = world.status.backup.lastSnapshot
        world.bucketError = error
        world.setMounted(world.configuration.isBucket)
        for count in 1...2 {
            let revision = world.source.revision
            try await Self.passHour(in: world)
            #expect(try Self.fallbackCount(in: world) == count, "\(world.trace)")
            #expect(try world.inCopy { try world.restore(.latest) } >= revision)
            #expect(world.copyStatus?.ready == .true && world.backupReady?.status != .true)
            #expect(world.status.backup.lastSnapshot == last)
            // A controller of an external cluster needs the first store's lease to start writing.
            if world.configuration.isExternal { continue }
            world.killController()
            world.startController()
        }
        if !world.configuration.isEncrypted {
            world.stored.cluster.spec.backup?.verification = VerificationSpec(schedule: "* * * * *")
            try await world.run(for: .seconds(120))
            let results = world.copyStatus?.verification?.proofs ?? []
            #expect(results.contains { $0.snapshot.contains("-fallback-") && $0.result.isGood }, "\(world.trace)")
        }

        let revision = world.source.revision
        world.bucketError = nil
        world.setMounted(true)
        try await world.run(for: .seconds(180))
        #expect(try world.restore(.latest) >= revision, "\(world.trace)")
        for _ in 0..<2 { try await Self.passHour(in: world) }
        #expect(try Self.fallbackCount(in: world) == 0 && world.copyStatus?.ready == .true, "\(world.trace)")
    }

    @Test("A new timeline gets its first snapshot in the copy, whose window shows the earlier one until then")
    func newTimeline() async throws {
        let world = try await Self.start(seed: 3, hasArchive: true)
        defer { world.killController() }
        world.bucketError = .unavailable
        try await world.run(for: .seconds(120))
        let before = try #require(world.copyStatus?.recoveryWindow)
        world.stored.cluster.spec.backup?.suspend = true
        world.stored.cluster.status.timelineID = String(world.clock.now().seconds << 32, radix: 16)
        try await world.run(for: .seconds(60))
        #expect(world.copyStatus?.reason == "NoSnapshot" && world.copyStatus?.recoveryWindow?.earliest == before.earliest)
        world.stored.cluster.spec.backup?.suspend = false
        try await world.run(for: .seconds(120))
        #expect(try Self.fallbackCount(in: world) == 1 && world.checkCopy(), "\(world.trace)")
    }

    @Test("A copy that refuses snapshots is reported, and retried with a backoff")
    func backoff() async throws {
        let world = try await Self.start(seed: 6)
        defer { world.killController() }
        world.bucketError = .unavailable
        world.copyError = .full
        try await Self.passHour(in: world)
        try await world.run(for: .seconds(510))
        #expect((2...4).contains(world.trace.count { $0.contains("to the copy offsite failed") }), "\(world.trace)")
        #expect(world.copyStatus?.reason == "CopyFailed")
    }

    @Test("A copy that was emptied, or taken by a later term, gets none", arguments: [true, false])
    func ownership(isEmptied: Bool) async throws {
        let world = try await Self.start(seed: 6)
        defer { world.killController() }
        world.bucketError = .unavailable
        if isEmptied {
            try world.copy.remove(try world.copy.list("").map(\.name))
        } else {
            let owners = #"{"owners":[{"cluster":"default/orders","uid":"\#(world.stored.cluster.metadata.uid)","term":9}]}"#
            try world.copy.put(".owners.json", Array(owners.utf8), if: .always)
        }
        let files = try world.copy.list("").map(\.name)
        try await Self.passHour(in: world)
        #expect(try world.copy.list("").map(\.name) == files && world.copyStatus?.ready == .false)
    }
}
