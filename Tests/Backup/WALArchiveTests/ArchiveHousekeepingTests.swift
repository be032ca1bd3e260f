import Backups
import Dispatch
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning
@testable import PlanningTestSupport
@testable import WALArchive

/// A member's WAL and the three workers of its archive, each run by hand. Every entry closes a segment.
private final class Workers: Sendable {
    let bucket = OneBucket()
    let disk = SimulatedDisk(seed: 1)
    let holds = BackupStoreHolds()
    let follower: LogArchiveFollower
    private let clock = TestClock(now: Timestamp(seconds: 1_795_000_000))
    private let housekeeper: HousekeepingWorker
    private let source: LogArchives.Source
    private let last = Mutex<UInt64>(0)

    var storePath: String { self.source.store.path }

    private var files: any BackupFiles {
        self.source.store.isInBucket ? self.bucket.memory : DirectoryFiles(path: "/backups", disk: self.disk)
    }

    /// Archives twelve entries, over more than an hour.
    init(isBucket: Bool) async throws {
        let location = BackupLocation.s3(S3Location(bucket: "etcd", prefix: "orders"))
        let source = LogArchives.Source(
            cluster: "default/orders/u1", root: "/spool", store: isBucket ? location : .directory("/backups"), log: "/m/wal",
            endpoints: [], maxLag: .seconds(5), writer: StoreWriter(cluster: "default/orders", uid: "u1"))
        let disk = BackupDisk(self.disk, stores: self.bucket, scratch: "/scratch")
        self.source = source
        let sender = ArchiveSender(source.route, in: self.bucket, disk: disk, on: WorkerThread(named: "send"))
        self.follower = LogArchiveFollower(source, sender: sender, disk: disk, on: WorkerThread(named: "archives"))
        self.housekeeper = HousekeepingWorker(
            source.route, in: self.bucket, holds: self.holds, disk: disk, on: WorkerThread(named: "retain"))
        try self.files.recordOwner()
        try self.disk.makeDirectory("/m")
        try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk, configuration: .small
        )
        .close()
        _ = await self.follower.sync(self.clock)
        _ = await self.follower.round(now: self.clock.now())
        for _ in 0..<12 { try await self.write() }
        guard !isBucket else { return }
        // A simulated disk's file times are no clock, so the age of pieces is counted from when they are first seen.
        _ = await self.housekeeper.turn(with: self.follower, self.clock)
        self.clock.advance(by: .seconds(3600))
    }

    /// Commits an entry ten minutes after the last one, archives it and uploads it.
    func write() async throws {
        let index = self.last.withLock { last in
            last += 1
            return last
        }
        let log = try WriteAheadLog.open("/m/wal", after: WALSnapshot(), disk: self.disk, configuration: .small).log
        try log.append([RaftEntry(term: 1, index: index, data: [])], HardState(term: 1, vote: 7, commit: index))
        try log.close()
        self.clock.advance(by: .seconds(600))
        self.bucket.memory.advance(by: .seconds(600))
        _ = await self.follower.round(now: self.clock.now())
        _ = await self.follower.sync(self.clock)
    }

    /// One turn of housekeeping, when the oldest kept snapshot ends with entry 3.
    func housekeep() async {
        var source = self.source
        source.kept = KeptSnapshots(oldest: [0xabc: 3], since: Timestamp(seconds: 0))
        _ = await self.follower.redirect(to: source)
        #expect(await self.housekeeper.turn(with: self.follower, self.clock).failure == nil)
    }

    /// Whether the store has the file of the first segment.
    var hasFirstSegment: Bool {
        get throws {
            let name = "archive/abc-0000000000000000/\(SegmentName(sequence: 0, index: 0))"
            return try self.files.stat(name) != nil
        }
    }
}

@Suite("Housekeeping of the WAL archive", .timeLimit(.minutes(5)))
struct ArchiveHousekeepingTests {
    @Test("Retention runs in housekeeping alone, and its results reach the status", arguments: [false, true])
    func retention(isBucket: Bool) async throws {
        let workers = try await Workers(isBucket: isBucket)
        #expect(try workers.hasFirstSegment)
        await workers.housekeep()
        #expect(try !workers.hasFirstSegment)
        try await workers.write()
        let seen = try #require(await workers.follower.observation)
        #expect(seen.base.index == 3 && seen.position.index == 13 && seen.failure == nil)
    }

    @Test("Entries are uploaded while a deletion hangs")
    func uploadsDuringRetention() async throws {
        let workers = try await Workers(isBucket: true)
        let (deletions, deletionBegan) = AsyncStream.makeStream(of: Void.self)
        let gate = DispatchGroup()
        gate.enter()
        workers.bucket.memory.fail { operation, _ in
            guard operation == .remove else { return nil }
            deletionBegan.finish()
            gate.wait()
            return nil
        }
        let housekeeping = Task { await workers.housekeep() }
        for await _ in deletions {}
        try await workers.write()
        #expect(await workers.follower.observation?.position.index == 13)
        gate.leave()
        await housekeeping.value
        #expect(try !workers.hasFirstSegment)
    }

    @Test("No segment is removed while a restore holds the store", arguments: [false, true])
    func held(isBucket: Bool) async throws {
        let workers = try await Workers(isBucket: isBucket)
        await workers.holds.holding(["\(workers.storePath)/a.snapshot"]) { await workers.housekeep() }
        #expect(try workers.hasFirstSegment)
        await workers.holds.holding(["\(workers.storePath)-other"]) { await workers.housekeep() }
        #expect(try !workers.hasFirstSegment)
    }

    @Test("Retention that is under way deletes nothing more once the archiver has stopped")
    func stopped() async throws {
        let workers = try await Workers(isBucket: true)
        let (writes, writeBegan) = AsyncStream.makeStream(of: Void.self)
        let gate = DispatchGroup()
        gate.enter()
        workers.bucket.memory.fail { operation, name in
            guard operation == .put, name.hasSuffix("start.json") else { return nil }
            writeBegan.finish()
            gate.wait()
            return nil
        }
        let housekeeping = Task { await workers.housekeep() }
        for await _ in writes {}
        await workers.follower.close()
        gate.leave()
        await housekeeping.value
        #expect(try workers.hasFirstSegment)
    }

    @Test("Nothing is removed from a directory that another controller has taken over")
    func lostOwnership() async throws {
        let workers = try await Workers(isBucket: false)
        let owners = #"{"owners":[{"cluster":"default/orders","uid":"u1","term":7}]}"#
        try workers.disk.replace("/backups/.owners.json", with: Array(owners.utf8))
        await workers.housekeep()
        #expect(try workers.hasFirstSegment)
    }

    @Test("No snapshot is removed while a restore holds the store")
    func snapshotsAreHeld() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        for name in ["a", "b"] {
            play.requestSnapshot(name)
            #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        }
        var input = play.input
        input.cluster.spec.backup?.retention = Retention(keepLast: 1, hourly: 0, daily: 0, weekly: 0)
        for isHeld in [false, true] {
            input.observed.isBackupStoreHeld = isHeld
            var builder = DecisionBuilder(input)
            #expect((builder.backups { $0.removeSnapshots() } == nil) == isHeld)
        }
    }
}
