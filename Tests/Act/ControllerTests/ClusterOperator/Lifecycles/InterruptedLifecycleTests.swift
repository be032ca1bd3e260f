import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing
internal import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable import WALArchive

@Suite("Backups when a deletion or a restore is interrupted", .timeLimit(.minutes(5)))
struct InterruptedLifecycleTests {
    @Test("A controller that starts after the members were stopped flushes the archive", arguments: [true, false])
    func flushAfterRestart(isInBucket: Bool) async throws {
        let controller = try RestartedController(isInBucket: isInBucket)
        try controller.writeLog(of: "orders-1", id: 1, through: 2)
        // The status ends at entry 3, and one round cannot read the rest.
        try controller.writeLog(of: "orders-2", id: 2, through: 12, valueBytes: 1 << 20)
        try await controller.finishDeletion()
        #expect(try controller.lastArchivedEntry() == 12)
        #expect(controller.warnings.lines.withLock { $0 } == [])
    }

    @Test("The flush includes a last entry that only the status knows to be committed")
    func flushOfQuietLog() async throws {
        let controller = try RestartedController(isInBucket: true)
        try controller.writeLog(of: "orders-2", id: 2, through: 3, commit: 2)
        try await controller.finishDeletion()
        #expect(try controller.lastArchivedEntry() == 3)
    }

    @Test("A flush that cannot read the WAL warns", arguments: [true, false])
    func flushWithoutLog(isInBucket: Bool) async throws {
        let controller = try RestartedController(isInBucket: isInBucket)
        try await controller.finishDeletion()
        let lines = controller.warnings.lines.withLock { $0 }
        #expect(lines.count == 1 && lines.first?.contains("/orders-2/member/wal may not be archived") == true, "\(lines)")
    }

    @Test("Entries are dated after they were read, not when their round began")
    func slowRound() throws {
        let controller = try RestartedController(isInBucket: false)
        try controller.writeLog(of: "orders-2", id: 2, through: 3)
        let archiver = LogArchiver(root: "/archive", cluster: "orders", disk: controller.disk)
        archiver.clock = controller.clock
        let progress = try archiver.round(following: "/orders-2/member/wal", now: controller.clock.now() - .seconds(2))
        #expect(try ArchiveDirectory(progress.directory, disk: controller.disk).proof(of: 3)?.time == controller.clock.now())
    }

    /// A running cluster with one snapshot in a bucket.
    private static func runningCluster() async throws -> (world: LifecycleWorld, spec: EtcdClusterSpec) {
        var world = LifecycleWorld(try await LifecycleFixtures.make())
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.s3 = S3StoreSpec(bucket: LifecycleBucket.name)
        world.create(spec)
        world.requestSnapshot()
        try await world.settle()
        try #require(world.isRunning && world.snapshots.count == 1)
        return (world, spec)
    }

    @Test(
        "After an error at any request of a deletion, the successor on its data takes snapshots",
        arguments: [MemoryFiles.Fault.refusal(.denied), .lostAnswer])
    func releaseIsRetried(fault: MemoryFiles.Fault) async throws {
        for request in 0... {
            var (world, spec) = try await Self.runningCluster()
            world.fault.inject(fault, at: request..<(request + 1))
            world.requestDeletion(.retain)
            try await world.settle()
            try #require(world.cluster == nil, "request \(request)")
            guard world.fault.hasFired else { break }
            world.create(spec)
            world.requestSnapshot()
            try await world.settle()
            try #require(world.snapshots.count == 2, "request \(request)")
        }
    }

    @Test("A deletion ends although its backup store stays unavailable")
    func releaseIsGivenUp() async throws {
        var world = try await Self.runningCluster().world
        world.fault.inject(.refusal(.unavailable), at: 0..<Int.max)
        world.requestDeletion(.retain)
        try await world.settle()
        #expect(world.cluster == nil)
        #expect(world.lastInput?.cluster.status.blocked.contains { $0.reason.hasSuffix("supersedes: u1") } == true)
    }

    @Test("SnapshotThenDelete ends with a final snapshot after an error at any request")
    func finalSnapshotIsRetried() async throws {
        for request in 0... {
            var world = try await Self.runningCluster().world
            world.fault.inject(.refusal(.unavailable), at: request..<(request + 1))
            world.requestDeletion(.snapshotThenDelete)
            try await world.settle()
            try #require(world.cluster == nil && world.violations == [], "request \(request)")
            try #require(world.snapshots.last?.contains("/orders-final-") == true, "request \(request)")
            guard world.fault.hasFired else { break }
        }
    }

    @Test(
        "A restore names a later cluster that was lost before its first snapshot, and skips its revisions",
        arguments: [true, false], [true, false])
    func secondLoss(isInBucket: Bool, isLater: Bool) async throws {
        let controller = try RestartedController(isInBucket: isInBucket)
        controller.members.serve(try await LifecycleFixtures.make().image, clusterID: 0xa)
        let takenAt = controller.clock.now() + .seconds(isLater ? -60 : 60)
        let labels = SnapshotLabels(cluster: "orders", uid: "u1", clusterID: "a", member: "orders-1", takenAt: takenAt)
        _ = try await controller.executor.perform(
            .takeSnapshot(name: "s", labels: labels, endpoint: ""), on: controller.cluster)
        let paths = ClusterPaths(controller.cluster)
        let snapshots = try await controller.executor.supervisor(of: controller.cluster).stores.store(paths.backups).list()
            .snapshots
        func resolve() async throws -> ResolvedTarget? {
            var question = TargetQuery(asker: "", snapshots: snapshots, clusterID: "")
            question.includesLaterWrites = true
            let resolution = try await controller.executor.supervisor(of: controller.cluster).restorer.resolve(question, paths)
            { _ in }
            guard case .restorable(let resolved) = resolution else { return nil }
            return resolved
        }
        // Retention leaves the empty directory of an earlier cluster's archive.
        if !isInBucket { try controller.disk.makeDirectory("\(paths.archives)/0000000000000def-0000000000000001") }
        let first = try #require(try await resolve())
        #expect(!first.omitted.contains { $0.contains("later cluster") }, "\(first.omitted)")
        try controller.writeLog(of: "orders-2", id: 2, through: 3)
        try await controller.finishDeletion()
        let second = try #require(try await resolve())
        #expect(second.revision == first.revision)
        #expect(second.highestRevision - first.highestRevision == (isLater ? 1_000_000_000 : 0))
        #expect(second.omitted.contains { $0.hasPrefix("the later cluster abc ") } == isLater)
    }
}

/// A new controller, and a cluster with a WAL archive whose two members are stopped.
private struct RestartedController {
    final class Warnings: Sendable {
        let lines = Mutex<[String]>([])
    }

    let disk = SimulatedDisk(seed: 1)
    let clock = TestClock()
    let bucket = OneBucket()
    let warnings = Warnings()
    let members: LifecycleMembers
    let executor: LiveSupervisors
    var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())

    init(isInBucket: Bool) throws {
        self.cluster.metadata.uid = "u1"
        self.cluster.spec.backup = BackupSpec.onRequest
        self.cluster.spec.backup?.archive = ArchiveSpec()
        self.cluster.spec.backup?.store.s3 = isInBucket ? S3StoreSpec(bucket: "etcd") : nil
        self.cluster.spec.backup?.store.s3?.prefix = "orders"
        self.cluster.status.clusterID = "abc"
        let directory = DirectoryFiles(path: ClusterPaths(self.cluster).backups.path, disk: self.disk)
        try (isInBucket ? self.bucket.memory as any BackupFiles : directory).recordOwner()
        var processes: [MemberProcess] = []
        for id in UInt64(1)...2 {
            var member = MemberStatus(name: "orders-\(id)")
            member.id = String(id)
            member.raftIndex = id + 1
            self.cluster.status.members.append(member)
            let place = MemberLocation(name: member.name, clientURL: "", peerURL: "", dataDirectory: "/\(member.name)")
            processes.append(MemberProcess(place: place, pid: nil, startedAt: nil, data: .present))
        }
        self.members = LifecycleMembers(processes: processes)
        let disk = BackupDisk(self.disk, stores: self.bucket, scratch: "/fetched", keeps: .zero)
        let warnings = self.warnings
        let archives = LogArchives(disk: disk, clock: self.clock, buckets: self.bucket) { line in
            warnings.lines.withLock { $0.append(line) }
        }
        archives.begin()
        self.executor = LiveSupervisors(
            runtime: self.members, connector: self.members, archives: archives, clock: self.clock, disk: disk,
            buckets: self.bucket, freeBytes: { _ in nil }, boundsStoreWaits: false)
    }

    func writeLog(of member: String, id: UInt64, through last: UInt64, commit: UInt64? = nil, valueBytes: Int = 1) throws {
        try self.disk.makeDirectory("/\(member)/member")
        let log = try WriteAheadLog.create(
            "/\(member)/member/wal", metadata: WALMetadata(nodeID: id, clusterID: 0xabc).encoded(), disk: self.disk)
        let put = PutRequest(key: [1], value: [UInt8](repeating: 7, count: valueBytes))
        let data = InternalRaftRequest(operation: .put(put)).encoded()
        let entries = (1...last).map { RaftEntry(term: 1, index: $0, data: data) }
        try log.append(entries, HardState(term: 1, vote: id, commit: commit ?? last))
        try log.close()
    }

    /// The last turn of a deletion.
    func finishDeletion() async throws {
        var cluster = self.cluster
        cluster.metadata.deletionTimestamp = self.clock.now()
        _ = await self.executor.turn(cluster)
        // The flush pauses between its requests, and its deadline never comes.
        _ = try await self.clock.endingSleeps(upTo: .milliseconds(250)) {
            try await self.executor.perform(.forget, on: cluster)
        }
    }

    func lastArchivedEntry() throws -> UInt64? {
        let path = "\(ClusterPaths(self.cluster).archives)/abc-0000000000000000"
        return try LogReader.read(
            path, after: WALSnapshot(), disk: ArchiveDisk(self.executor.supervisor(of: self.cluster).stores.disk)
        ).entries.last?.index
    }
}
