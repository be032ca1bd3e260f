import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Glibc
import Platform
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("A first store that hangs", .timeLimit(.minutes(2)))
struct HangingStoreTests {
    @Test("The copy gets the WAL while uploads and a catch-up hang, also after a restart of the controller")
    func copyContinues() async throws {
        let (bucket, copy, local, clock) = (OneBucket(), MemoryFiles(), SimulatedDisk(seed: 1), SystemClock())
        let disk = BackupDisk(local, stores: bucket, scratch: "/scratch")
        try bucket.memory.recordOwner()
        try local.makeDirectory("/m")
        let log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: local,
            configuration: WALConfiguration(preallocates: false))
        let source = LogArchives.Source(
            cluster: "default/orders/u1", root: "/spool", store: .s3(S3Location(bucket: "etcd", prefix: "orders")),
            log: "/m/wal", endpoints: [], maxLag: .milliseconds(200), writer: StoreWriter(cluster: "default/orders", uid: "u1"))

        func start() -> (archives: LogArchives, writer: CopyWriter) {
            let archives = LogArchives(disk: disk, clock: clock, buckets: bucket)
            archives.begin()
            return (archives, CopyWriter(copy, disk: disk, mayContinue: { true }, onChange: {}))
        }
        var controller = start()
        func expectInCopy(_ index: UInt64) async throws {
            try log.append([RaftEntry(term: 1, index: index, data: [7])], HardState(term: 1, vote: 7, commit: index))
            var spool: SpooledLog?
            while spool?.position.index != index {
                try await clock.sleep(for: .milliseconds(20))
                spool = await controller.archives.follow("orders", source, FakeConnector())?.spool
            }
            let end = try #require(spool?.end)
            _ = try controller.writer.send(through: end, encoding: .plain, newestEntry: 0, now: clock.now(), uptime: .zero)
            let times = try CheckedPieces("archive/\(end.archive)/\(end.segment)", in: copy).times
            #expect(TimeMarkText.lastIndex(in: times) == index)
        }
        try await expectInCopy(1)

        let outage = Outage()
        defer { outage.isOver.store(true, ordering: .relaxed) }
        bucket.memory.fail { _, _ in outage.hang() }
        Task { [writer = controller.writer] in
            try? await blocking {
                try ArchiveCopier(from: bucket.files, to: writer).run(.init(timeline: 0xabc, oldestEntries: [:]))
            }
        }
        try await expectInCopy(2)
        while outage.requests.load(ordering: .relaxed) < 2 { try await clock.sleep(for: .milliseconds(20)) }
        try await expectInCopy(3)

        await controller.archives.end()
        controller = start()
        try await expectInCopy(4)
        await controller.archives.end()
    }
}

/// Blocks every request until the test ends.
private final class Outage: Sendable {
    let isOver = Atomic(false)
    let requests = Atomic(0)

    func hang() -> MemoryFiles.Fault {
        self.requests.add(1, ordering: .relaxed)
        while !self.isOver.load(ordering: .relaxed) { usleep(20_000) }
        return .refusal(.unavailable)
    }
}
