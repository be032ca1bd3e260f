import Backups
import Domain
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing
import WarmReplica

@testable import ClusterState

@Suite("The warm replica")
struct ReplicaTests {
    private func start(seed: UInt64) async throws -> BackupFaultWorld {
        let world = try BackupFaultWorld(seed: seed)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        try await world.run(for: .seconds(75))
        try #require(world.status.backup.replica?.phase == .following, "\(world.status.backup.replica as Any)")
        return world
    }

    @Test("Recent points equal a cold restore in keys, revisions, leases and users", arguments: [0, 1, 2, 3] as [UInt64])
    func equalsColdRestore(seed: UInt64) async throws {
        let world = try await self.start(seed: seed)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.replica?.history = .seconds(7200)
        let first = world.source.revision
        try await world.changeLeasesAndUsers(1...2)
        let time = world.clock.now()
        // A segment is closed, and a snapshot is taken.
        try await world.idle(for: .seconds(3600))
        try await world.changeLeasesAndUsers(3...4)
        let last = world.source.revision
        try await world.run(for: .seconds(60))
        for target in (first...last).map(RestoreTarget.revision) + [.time(time), .latest] {
            let (warm, cold) = (
                try world.content(at: target, replica: world.host.local), try world.content(at: target, replica: nil)
            )
            #expect(warm.isWarm && !cold.isWarm, "\(target)")
            #expect(warm.content == cold.content, "\(target)")
        }
    }

    @Test(
        "A follower that is killed at any step leaves a correct replica or none, and recovers", arguments: [0, 9] as [UInt64])
    func killedAtEveryStep(seed: UInt64) async throws {
        let world = try await self.start(seed: seed)
        defer { world.killController() }
        let behind = world.host.local.afterCrash(.everything)
        let middle = RestoreTarget.revision(world.source.revision + 2)
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(45))
        let cold = try [middle, .latest].map { try world.content(at: $0, replica: nil).content }
        for start in [SimulatedDisk(seed: 1), behind] {
            for count in stride(from: 0, to: Int.max, by: isLongRun ? 1 : 5) {
                let disk = start.afterCrash(.everything)
                guard try await self.follow(world, on: disk, killedAfter: count) == nil else { break }
                let crashed = disk.afterCrash(CrashKind.all[count % CrashKind.all.count])
                #expect(try world.content(at: middle, replica: crashed).content == cold[0], "step \(count)")
                #expect(try await self.follow(world, on: crashed)?.revision == cold[1].revision, "step \(count)")
                let warm = try [middle, .latest].map { try world.content(at: $0, replica: crashed) }
                #expect(warm.map(\.content) == cold && warm[1].isWarm, "step \(count)")
            }
        }
    }

    /// Runs a follower of a plain directory store in a process of its own.
    /// - Returns: Nil if it was killed.
    private func follow(
        _ world: BackupFaultWorld, on local: SimulatedDisk, killedAfter count: Int = .max
    ) async throws -> ReplicaStatus? {
        let disk = ProcessDisk(ControllerHost(local: local, volume: world.host.volume))
        defer { disk.kill() }
        let path = ClusterPaths(world.stored.cluster).backups.path
        let backups = try #require(try BackupSource(store: path, disk: disk))
        let source = ReplicaSource(backups, spec: ReplicaSpec(), maxLag: BackupFaultWorld.maxLag) {
            (DirectoryFiles(path: path, disk: disk), disk)
        }
        disk.kill(afterChanges: count)
        let status = await ReplicaWorkers(disk: disk, clock: world.clock, isAwaited: true).follow(
            source, in: world.replicaDirectory)
        return disk.isKilled ? nil : status
    }

    @Test("A replay fault is reported by the next comparison, and causes a snapshot", arguments: [true, false])
    func replayFault(makesRevision: Bool) async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        func findings() -> [BackupFinding.Severity] {
            world.status.backup.findings.filter { $0.reason == "ReplayMismatch" }.map(\.severity)
        }
        func compare() async throws -> Int64 {
            let revision = try #require(await world.controller?.compareReplica(of: world.stored.cluster, with: world.source))
            try await world.run(for: .seconds(45))
            return revision
        }
        let matched = try await compare()
        #expect(world.status.backup.replica?.lastMatch?.revision == matched && findings().isEmpty)
        #expect(world.status.backup.replica?.summary(at: world.clock.now()).hasSuffix("equals the cluster") == true)

        world.stored.cluster.spec.backup?.suspend = true
        world.source.plantReplayFault(makesRevision: makesRevision)
        try await world.run(for: .seconds(5))
        let (differing, snapshots) = (try await compare(), world.snapshotCount)
        #expect(world.status.backup.replica?.lastMismatch?.revision == differing && findings() == [.critical])
        #expect(try world.host.local.stat(world.replicaDirectory) == nil)

        world.stored.cluster.spec.backup?.suspend = false
        try await world.run(for: .seconds(90))
        #expect(world.snapshotCount == snapshots + 1 && findings() == [.warning])
        let rebuilt = try await compare()
        #expect(world.status.backup.replica?.lastMatch?.revision == rebuilt)
    }

    @Test("A checkpoint from the replica is a snapshot of the revision that was compared")
    func checkpoint() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        let hash = MemberHash(revision: world.source.revision, compactRevision: 0, hash: 0)
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(15))
        let made = await ReplicaCheckpoint.make(
            at: hash, of: world.status.currentTimeline ?? "", in: world.replicaDirectory, disk: world.host.local)
        var bytes: [UInt8] = []
        try await #require(made).stream { bytes += $0 }
        let path = "\(ControllerHost.mountPoint)/checkpoint.db"
        try world.host.volume.replace(path, with: bytes)
        #expect(try world.restore(.latest, from: path) == hash.revision)
    }

    @Test("Points before its history take the cold path")
    func historyLimit() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.replica?.history = .seconds(30)
        let old = world.source.revision
        try await world.run(for: .seconds(120))
        let oldest = try #require(world.status.backup.replica?.oldestRevision)
        #expect(oldest > old)
        #expect(try world.content(at: .revision(oldest), replica: world.host.local).isWarm)
        #expect(try !world.content(at: .revision(old), replica: world.host.local).isWarm)
    }

    @Test("While the archive grows, the follower reads only pieces, and lists nothing")
    func requests() async throws {
        let world = try await self.start(seed: 6)
        defer { world.killController() }
        let (host, paths, reading) = try world.openStore()
        let backups = try #require(try BackupSource(store: paths.backups.path, disk: reading))
        let source = ReplicaSource(backups, spec: ReplicaSpec(), maxLag: BackupFaultWorld.maxLag) { [bucket = world.bucket] in
            (bucket, reading)
        }
        // On its own clock, the archive is never quiet.
        let workers = ReplicaWorkers(disk: host.local, clock: TestClock(), isAwaited: true)
        let before = await workers.follow(source, in: "/replica")
        try await world.run(for: .seconds(60))
        let others = Mutex<[String]>([])
        world.bucket.fail { operation, name in
            if operation != .read || !name.contains(SnapshotDirectory.piecesSuffix) { others.withLock { $0.append(name) } }
            return nil
        }
        #expect(await workers.follow(source, in: "/replica").revision > before.revision)
        #expect(others.withLock { $0 } == [])
    }

    @Test("It is removed with its field, also by a controller that never ran it", arguments: [true, false])
    func removal(restarts: Bool) async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        if restarts {
            world.killController()
            world.startController()
        }
        world.stored.cluster.spec.backup?.replica = nil
        try await world.run(for: .seconds(20))
        #expect(try world.host.local.stat(world.replicaDirectory) == nil)
        #expect(world.status.backup.replica == nil)
    }
}
