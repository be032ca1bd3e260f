import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Resources
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning
@testable import PlanningTestSupport
@testable import WALArchive

/// The spool's volume, and a member's WAL below `/m` on another one.
private struct TwoVolumes: Disk {
    let member = SimulatedDisk(seed: 1)
    let spool = SimulatedDisk(seed: 2)

    private subscript(path: String) -> SimulatedDisk { path.hasPrefix("/m") ? self.member : self.spool }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile { try self[path].open(path, mode) }
    func rename(_ from: String, to: String) throws(DiskError) { try self[from].rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self[path].remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self[path].makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self[path].syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self[path].list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self[path].stat(path) }
}

/// A controller whose archiver and sender are run by hand.
private final class SpoolHost {
    let bucket = OneBucket()
    let volumes = TwoVolumes()
    private let clock = TestClock(now: Timestamp(seconds: 1_795_000_000))
    private let log: WriteAheadLog
    private let limit: Int64
    private let reserve: FreeSpaceReserve
    private var follower: LogArchiveFollower?
    private(set) var last: UInt64 = 0

    /// - Parameter volumeSize: The size from which the reserve is computed; nil if it is unknown.
    init(limit: Int64 = .max, volumeSize: Int64? = nil) async throws {
        self.limit = limit
        self.reserve = FreeSpaceReserve { [spool = self.volumes.spool] _ in volumeSize.map { ($0 - spool.usedBytes, $0) } }
        try self.volumes.makeDirectory("/m")
        self.log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.volumes,
            configuration: WALConfiguration(preallocates: false))
        await self.restart()
        await self.turn()
        try await self.write(1, bytes: 10)
    }

    private var source: LogArchives.Source {
        var source = LogArchives.Source(
            cluster: "default/orders/u1", root: "/spool", store: .s3(S3Location(bucket: "etcd", prefix: "orders")),
            log: "/m/wal", endpoints: [], commit: .init(index: self.last, at: self.clock.now()), maxLag: .seconds(5))
        source.spoolLimit = self.limit
        return source
    }

    private var disk: BackupDisk { BackupDisk(self.volumes, stores: self.bucket, scratch: "/m/scratch") }

    func restart() async {
        await self.follower?.close()
        let sender = ArchiveSender(self.source.route, in: self.bucket, disk: self.disk, on: WorkerThread(named: "send"))
        self.follower = LogArchiveFollower(
            self.source, sender: sender, disk: self.disk, on: WorkerThread(named: "archives"), reserve: self.reserve)
    }

    /// Commits entries ten minutes apart, so that each closes a segment.
    func write(_ count: Int, bytes: Int) async throws {
        for _ in 0..<count {
            self.last += 1
            let entry = RaftEntry(term: 1, index: self.last, data: Array(repeating: 7, count: bytes))
            try self.log.append([entry], HardState(term: 1, vote: 7, commit: self.last))
            self.clock.advance(by: .seconds(600))
            await self.turn()
        }
    }

    /// Runs rounds of the archiver, each followed by a turn of the sender.
    @discardableResult
    func turn(times: Int = 1) async -> ArchiveObservation? {
        guard let follower else { return nil }
        for _ in 0..<times {
            self.clock.advance(by: .seconds(4))
            _ = await follower.redirect(to: self.source)
            _ = await follower.round(now: self.clock.now())
            _ = await follower.sync(self.clock)
        }
        return await follower.observation
    }

    /// The indexes of the entries in the bucket.
    var uploaded: [UInt64] {
        get throws {
            try LogReader.read("s3://etcd/orders/archive/abc-0000000000000000", after: WALSnapshot(), disk: self.disk)
                .entries.map(\.index)
        }
    }
}

@Suite("The space of a spool", .timeLimit(.minutes(5)))
struct SpoolSpaceTests {
    @Test("At its limit, archiving pauses and says so; it continues without a loss when the bucket is back", arguments: [0, 1])
    func limit(restarts: Int) async throws {
        let host = try await SpoolHost(limit: 50_000)
        host.bucket.isAway(true)
        try await host.write(12, bytes: 10_000)
        if restarts > 0 { await host.restart() }
        let full = try #require(await host.turn(times: 5))
        #expect(host.volumes.spool.usedBytes < 70_000)
        #expect(full.isSpoolFull && full.failure?.contains("spoolLimit") == true, "\(full.failure ?? "")")
        #expect(full.spool?.position.index == 6)

        host.bucket.isAway(false)
        let after = try #require(await host.turn(times: 5))
        #expect(after.failure == nil && !after.isSpoolFull && after.pausedAt == full.pausedAt && after.pausedAt != nil)
        #expect(try host.uploaded == Array(1...13))
    }

    @Test("It stops at the reserve of its volume")
    func reserve() async throws {
        let host = try await SpoolHost(volumeSize: 6 << 20)
        host.bucket.isAway(true)
        try await host.write(13, bytes: 1 << 19)
        let full = try #require(await host.turn())
        #expect(host.volumes.spool.usedBytes < 5 << 20)
        #expect(full.isSpoolFull && full.failure?.contains("must stay free") == true, "\(full.failure ?? "")")
    }

    @Test("A spool that is too small for one entry still archives while uploads succeed")
    func tinyLimit() async throws {
        let host = try await SpoolHost(limit: 1)
        try await host.write(8, bytes: 10_000)
        let seen = try #require(await host.turn())
        #expect(seen.failure == nil && seen.pausedAt == nil && host.volumes.spool.usedBytes < 15_000)
        #expect(try host.uploaded == Array(1...9))
    }

    @Test("A volume that something else has filled drains, also after a restart", arguments: [0, 1], [Int64(0), 5_000])
    func fullVolume(restarts: Int, free: Int64) async throws {
        let host = try await SpoolHost()
        host.bucket.isAway(true)
        try await host.write(14, bytes: 10_000)
        host.volumes.spool.setCapacity(host.volumes.spool.usedBytes + free)
        try await host.write(2, bytes: 10_000)
        if restarts > 0 { await host.restart() }
        let full = try #require(await host.turn(times: 5))
        #expect(full.isSpoolFull && full.failure?.contains("No space left") == true, "\(full.failure ?? "")")

        // What the failed writes did not use is taken too.
        host.volumes.spool.setCapacity(host.volumes.spool.usedBytes)
        host.bucket.isAway(false)
        let after = try #require(await host.turn(times: 5))
        #expect(after.failure == nil && after.position.index == 17, "\(after.failure ?? "")")
        #expect(try host.uploaded == Array(1...17))
    }

    @Test("A large batch of an external cluster's revisions is cut where it would not fit")
    func largeBatch() throws {
        var record = RevisionRecord()
        var pair = KeyValue()
        pair.value = Array(repeating: 7, count: 1 << 20)
        record.events = [WatchEvent(type: .put, kv: pair)]
        let records = Array(repeating: record, count: 20)
        let usage = try SpoolUsage(of: "/spool", disk: SimulatedDisk(seed: 1))
        let tight = FreeSpaceReserve { _ in (30 << 20, 60 << 20) }
        #expect(usage.fitting(records, limit: .max, .disabled).count == 20)
        #expect(usage.fitting(records, limit: 10 << 20, .disabled).count == 4)
        #expect(usage.fitting(records, limit: .max, tight).count == 4)
    }

    @Test("A spool that hovers at its limit counts as one pause")
    func repeatedPauses() {
        var pause = SpoolPause()
        let start = Timestamp(seconds: 1_795_000_000)
        func pausedAt(_ seconds: ClosedRange<Int64>) -> Timestamp? {
            for time in [seconds.lowerBound, seconds.upperBound] { pause.extend(because: "full", at: start + .seconds(time)) }
            pause.end()
            let nowhere = LogPosition(index: 0, term: 0)
            var seen = ArchiveObservation(base: nowhere, position: nowhere, clusterID: "", openedAt: start)
            pause.add(to: &seen, uploadFailure: nil)
            return seen.pausedAt
        }
        #expect(pausedAt(0...4) == nil)
        #expect(pausedAt(10...20) == start + .seconds(10))
        #expect(pausedAt(500...510) == start + .seconds(10))
        #expect(pausedAt(1200...1210) == start + .seconds(1200))
    }

    @Test("A full spool is reported, and one snapshot follows a pause or a gap", arguments: [false, true])
    func snapshot(isPurged: Bool) throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        play.now = play.now + .seconds(600)
        var input = play.input
        let snapshot = try #require(input.observed.snapshots?.snapshots.last)
        var archive = ArchiveObservation(
            base: LogPosition(index: isPurged ? snapshot.lastEntry + 1 : 0, term: 1),
            position: LogPosition(index: .max, term: 1), clusterID: play.status.clusterID ?? "", openedAt: input.now)
        archive.completeUntil = input.now
        if isPurged { archive.began = "the WAL was purged" } else { archive.pausedAt = input.now - .seconds(60) }
        func ready() -> Condition? { decide(input).status.conditions.first { $0.type == "BackupReady" } }

        input.observed.archive = archive
        #expect(ready()?.reason == "ArchiveInterrupted" && decide(input).status.backup.lastScheduledTime == input.now)
        input.observed.snapshots?.snapshots[0].labels.takenAt = play.now
        input.observed.snapshots?.snapshots[0].contents.raftIndex += 1
        #expect(ready()?.status == .true && decide(input).status.backup.lastScheduledTime != input.now)

        input.observed.archive?.isSpoolFull = true
        input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "no response"), since: Timestamp(seconds: 0))
        #expect(ready()?.status == .false && ready()?.reason == "SpoolFull")
    }
}
