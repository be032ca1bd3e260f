import Backups
import FakeBackupStore
import Platform
import Recovery
import Resources
import StateStore
import TestSupport
import Testing
@testable import Workers

@testable import ClusterState
@testable internal import ExecutorFixtures

/// The world's controller is the source. Each standby has a disk of its own, which begins with a copy of the source's replica.
@Suite("A standby's replica is not a cache")
struct StandbyReplicaTests {
    private let world: BackupFaultWorld
    private let disk: SimulatedDisk
    private let position: ReplicaPosition

    init() async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        try await world.run(for: .seconds(120))
        self.world = world
        self.disk = world.host.local.afterCrash(.everything)
        self.position = try #require(try ReplicaFiles(world.replicaDirectory, disk: self.disk).position())
    }

    /// Runs a follower in a process of its own, until it has reported a repeated error.
    /// - Returns: Nil if it was killed.
    private func follow(
        on local: SimulatedDisk, as role: ReplicaSource.Role = .standby(ownTimeline: nil), killedAfter count: Int = .max,
        changing change: (inout BackupSource) -> Void = { _ in }
    ) async throws -> ReplicaStatus? {
        let disk = ProcessDisk(ControllerHost(local: local, volume: self.world.host.volume))
        defer { disk.kill() }
        let path = ClusterPaths(self.world.stored.cluster).backups.path
        var backups = try #require(try BackupSource(store: path, disk: disk))
        change(&backups)
        let source = ReplicaSource(backups, spec: ReplicaSpec(), maxLag: BackupFaultWorld.maxLag, role: role) {
            (DirectoryFiles(path: path, disk: disk), disk)
        }
        disk.kill(afterChanges: count)
        let worker = ReplicaWorker(disk: disk, workers: WorkerGroup(Scheduler(clock: self.world.clock, isInline: true)))
        await worker.follow(source, in: self.world.replicaDirectory)
        if count == .max, worker.status?.phase != .following {
            try await self.world.run(for: .seconds(5))
            await worker.follow(source, in: self.world.replicaDirectory)
        }
        return disk.isKilled ? nil : worker.status
    }

    private func storedPosition(on disk: SimulatedDisk) throws -> ReplicaPosition? {
        try ReplicaFiles(self.world.replicaDirectory, disk: disk).position()
    }

    @Test("It is kept when the source's store loses its WAL archive, or all its backups", arguments: [false, true])
    func emptiedStore(hasSnapshot: Bool) async throws {
        defer { self.world.killController() }
        let status = try await self.follow(on: self.disk) { backups in
            backups.archiveRoots = []
            backups.snapshots = hasSnapshot ? Array(backups.snapshots.prefix(1)) : []
        }
        #expect(status?.phase == (hasSnapshot ? .failed : .building) && status?.revision == self.position.revision)
        #expect(try self.storedPosition(on: self.disk) == self.position && self.position.sourceTime != nil)
        #expect(try await self.follow(on: self.disk)?.phase == .following)
    }

    @Test("Another cluster replaces it only if that descends from it, or if it is this site's own", arguments: 0...2)
    func otherCluster(variant: Int) async throws {
        defer { self.world.killController() }
        let (isDescendant, isOwn, timeline) = (variant == 1, variant == 2, self.position.timeline)
        let status = try await self.follow(on: self.disk, as: .standby(ownTimeline: isOwn ? timeline : nil)) { backups in
            backups.archiveRoots = []
            backups.snapshots = Array(backups.snapshots.prefix(1))
            backups.snapshots[0].labels.clusterID = "abc"
            backups.snapshots[0].labels.ancestorClusterIDs = isDescendant ? [timeline] : []
        }
        let expected = isDescendant || isOwn ? "abc" : timeline
        #expect(
            try self.storedPosition(on: self.disk)?.timeline == expected && status?.timelineID == expected, "\(status as Any)")
    }

    @Test("A cluster that was created again, empty, does not supersede it, although the old snapshots remain")
    func recreatedSource() throws {
        defer { self.world.killController() }
        let path = ClusterPaths(self.world.stored.cluster).backups.path
        let old = try #require(try BackupSource(store: path, disk: ProcessDisk(self.world.host))?.snapshots.first)
        var (restored, recreated) = (old, old)
        restored.labels.clusterID = "abc"
        recreated.labels = SnapshotLabels(
            cluster: old.labels.cluster, uid: "another", clusterID: "abc", member: "", takenAt: old.labels.takenAt)
        #expect(self.position.isSuperseded(by: [old, restored]) && !self.position.isSuperseded(by: [old, recreated]))
    }

    @Test("Its database is moved aside, not replaced, if its history is damaged")
    func damagedHistory() async throws {
        defer { self.world.killController() }
        let directory = self.world.replicaDirectory
        let size = try self.disk.stat("\(directory)/db")?.size
        try self.disk.remove("\(directory)/history")
        #expect(try await self.follow(on: self.disk)?.phase == .following)
        #expect(try self.disk.stat("\(directory)/rejected.db")?.size == size && size != nil)
    }

    @Test("A crash at any step of its replacement leaves the old or the new one")
    func killedDuringReplacement() async throws {
        defer { self.world.killController() }
        for _ in 1...2 {
            try await self.world.idle(for: .seconds(3600))
            try await self.world.run(for: .seconds(75))
        }
        var revisions: Set<Int64> = []
        for count in 0..<Int.max {
            let disk = self.disk.afterCrash(.everything)
            guard try await self.follow(on: disk, killedAfter: count) == nil else { break }
            let crashed = disk.afterCrash(CrashKind.all[count % CrashKind.all.count])
            // The source's store is lost too, so the next follower has none.
            let worker = ReplicaWorker(disk: crashed, workers: WorkerGroup(Scheduler(clock: self.world.clock, isInline: true)))
            await worker.hold(in: self.world.replicaDirectory)
            let copy = try ReplicaFiles(self.world.replicaDirectory, disk: crashed).copyLatest(to: "/copy/db", isOutline: false)
            #expect(worker.status?.revision == copy.position.revision, "step \(count)")
            revisions.insert(copy.position.revision)
        }
        #expect(revisions.count == 2 && revisions.min() == self.position.revision, "\(revisions)")
    }
}
