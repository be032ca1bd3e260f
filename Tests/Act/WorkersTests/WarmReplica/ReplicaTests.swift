import Backups
import EtcdWire
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import StateStore
import Store
import Synchronization
import TestSupport
import Testing
@testable import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures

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
        let worker = ReplicaWorker(disk: disk, workers: WorkerGroup(Scheduler(clock: world.clock, isInline: true)))
        await worker.follow(source, in: world.replicaDirectory)
        return disk.isKilled ? nil : worker.status
    }

    @Test("A replay fault is reported by the next comparison, and causes a snapshot", arguments: [true, false])
    func replayFault(makesRevision: Bool) async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        func findings() -> [Severity] {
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
        #expect(world.snapshotCount == snapshots + 1 && findings() == [.warning], "\(world.trace)")
        let rebuilt = try await compare()
        #expect(world.status.backup.replica?.lastMatch?.revision == rebuilt, "\(world.status.backup.replica as Any)")
    }

    /// - Returns: The revision at which the replica equals the cluster.
    private func match(_ world: BackupFaultWorld) async throws -> Int64 {
        let revision = try #require(await world.controller?.compareReplica(of: world.stored.cluster, with: world.source))
        try await world.run(for: .seconds(45))
        try #require(world.status.backup.replica?.lastMatch?.revision == revision)
        return revision
    }

    private func newestSnapshot(_ world: BackupFaultWorld) throws -> SnapshotManifest {
        let (_, paths, disk) = try world.openStore()
        return try #require(try BackupSource(store: paths.backups.path, disk: disk)?.snapshots.last)
    }

    @Test(
        "Only a checkpoint comes from the replica, with the revision and time of the comparison",
        arguments: [(true, false), (true, true), (false, false)])
    func checkpoint(isCheckpoint: Bool, hasMismatch: Bool) async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(120))
        let time = world.clock.now()
        let revision = try await self.match(world)
        var (cluster, labels) = (world.stored.cluster, try self.newestSnapshot(world).labels)
        if hasMismatch { cluster.status.backup.replica?.lastMismatch = .init(revision: 1, time: time) }
        labels.isCheckpoint = isCheckpoint
        labels.takenAt = world.clock.now()
        _ = try await #require(world.controller).executor.perform(
            .takeSnapshot(name: "later", labels: labels, endpoint: world.source.process.place.clientURL), on: cluster)

        let (taken, isWarm) = (try self.newestSnapshot(world), isCheckpoint && !hasMismatch)
        #expect(taken.labels.member == (isWarm ? ReplicaCheckpoint.member : labels.member))
        #expect(taken.labels.takenAt == (isWarm ? time : labels.takenAt))
        let path = try SnapshotLocation.parse(taken.uri).path
        #expect(try world.restore(.latest, from: path) == (isWarm ? revision : world.source.revision))
    }

    @Test("A copy that lacks the members' hash does not become a checkpoint")
    func wrongCheckpoint() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        let hash = MemberHash(revision: try await self.match(world), compactRevision: 0, hash: 0)
        let made = await ReplicaCheckpoint.make(
            at: hash, of: world.status.currentTimeline ?? "", in: world.replicaDirectory, disk: world.host.local)
        #expect(made == nil)
        #expect(try world.host.local.list("\(world.replicaDirectory)/scratch").isEmpty)
    }

    @Test("Verification skips the replay only while the replica has a recent match")
    func verification() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        let (executor, snapshot) = (try #require(world.controller).executor, try self.newestSnapshot(world))
        func replays() async throws -> Bool {
            let found = try await executor.supervisor(of: world.stored.cluster).snapshots.verify(
                snapshot, .restore, inCopy: nil, of: world.stored.cluster, agreed: []
            ) { _ in }
            #expect(found.result.isGood, "\(found)")
            return found.replayedRevision != nil
        }
        #expect(try await replays())
        _ = try await self.match(world)
        #expect(try await !replays())
        world.clock.advance(by: .seconds(900))
        #expect(try await replays())
    }

    @Test("A user that the replay missed is taken from the next snapshot")
    func missedUser() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        world.source.plantReplayFault(makesRevision: false)
        try world.source.commitWithoutRevision(.authUserAdd(AuthUserAddRequest(name: "missed", hashedPassword: "eA==")))
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(60))
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(60))
        let warm = try world.content(at: .latest, replica: world.host.local)
        #expect(warm.isWarm && warm.content.rows[.authUsers]?.contains(Array("missed".utf8)) == true)
        #expect(try warm.content == world.content(at: .latest, replica: nil).content)
    }

    @Test(
        "A recent deletion is found without the snapshot, also if it is compacted or not replayed yet",
        arguments: [2, 3] as [UInt64])
    func recentDeletion(seed: UInt64) async throws {
        let world = try await self.start(seed: seed)
        defer { world.killController() }
        world.customWriter = { try $0.write([1], [1]) }
        try world.source.write(Array("gone".utf8), [1])
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(75))
        let (behind, revision) = (world.host.local.afterCrash(.everything), world.source.revision)
        try world.source.write(Array("gone".utf8), nil)
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(45))
        let cold = try world.content(at: .beforeDelete("gone"), replica: nil).content
        #expect(cold.revision == revision)

        let uri = try self.newestSnapshot(world).uri
        let reads = Mutex(0)
        world.bucket.fail { operation, name in
            if operation == .read, uri.hasSuffix(name) { reads.withLock { $0 += 1 } }
            return nil
        }
        for replica in [world.host.local, behind] {
            #expect(try world.content(at: .beforeDelete("gone"), replica: replica).content == cold)
            #expect(reads.withLock { $0 } == 0)
        }
    }

    @Test("Points before its history take the cold path")
    func historyLimit() async throws {
        let world = try await self.start(seed: 0)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.replica?.history = .seconds(30)
        let old = world.source.revision
        try await world.run(for: .seconds(120))
        let oldest = try #require(world.replicaStatus?.oldestRevision)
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
        let worker = ReplicaWorker(disk: host.local, workers: WorkerGroup(Scheduler(clock: TestClock(), isInline: true)))
        await worker.follow(source, in: "/replica")
        let before = try #require(worker.status)
        try await world.run(for: .seconds(60))
        let others = Mutex<[String]>([])
        world.bucket.fail { operation, name in
            if operation != .read || !name.contains(SnapshotDirectory.piecesSuffix) { others.withLock { $0.append(name) } }
            return nil
        }
        await worker.follow(source, in: "/replica")
        #expect(try #require(worker.status).revision > before.revision)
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
