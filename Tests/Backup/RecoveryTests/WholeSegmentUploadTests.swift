import Backups
import FakeBackupStore
import Platform
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("A segment that closes before its entries are due is uploaded once")
struct WholeSegmentUploadTests {
    private let bucket = MemoryFiles()
    private let disk = SimulatedDisk(seed: 1)
    private let start = Timestamp(seconds: 1_800_000_000)

    private func controller(_ spool: String) -> Controller {
        Controller(Line(self.bucket, LateRequests(), seed: 1), on: self.disk, spool: spool, waits: true, segmentBytes: 20_000)
    }

    private var storedBytes: Int64 {
        get throws { try self.bucket.list("").reduce(0) { $0 + $1.size } }
    }

    private var timeline: Timeline? {
        let disk = BackupDisk(self.disk, stores: OnlyStore(only: PiecedFiles(self.bucket)), scratch: "/scratch", keeps: nil)
        var reader = CatalogReader(BackupSource(snapshots: [], archiveRoots: ["s3://memory/archive"]), disk: disk)
        #expect(throws: Never.self) { try reader.verify(reader.contents.segments) }
        #expect(reader.contents.segments.allSatisfy { $0.damage == nil && !$0.lacksTimes })
        return reader.catalog.timelines.first
    }

    @Test("The store receives at most 1.2 times the size of the segments")
    func uploadedBytes() throws {
        var random = SeededRandom(seed: 1)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let controller = self.controller("/spool")
        try log.write(150, using: &random)
        controller.turn(following: log.path, self.start)
        let (before, known) = (try self.storedBytes, Set(try self.bucket.list("").map(\.name)))
        for second in 1...10 {
            try log.write(75, using: &random)
            controller.turn(following: log.path, self.start + .seconds(second))
        }
        let segments = try self.bucket.list("").filter { $0.name.hasSuffix(".wal") && !known.contains($0.name) }
        #expect(segments.count == 5 && controller.told == UInt64(log.entries.count))
        #expect(try (self.storedBytes - before) * 5 <= segments.reduce(0) { $0 + $1.size } * 6)
        #expect(try SeenBucket.problem(self.bucket, log.entries, told: controller.told) == nil)
    }

    @Test(
        "After a failure between the last piece and the manifest, the spool finishes the segment, or a new archive continues",
        arguments: [".wal", ".times", ".manifest.json"], ["/spool", "/other"])
    func interrupted(before suffix: String, nextSpool: String) throws {
        var random = SeededRandom(seed: 2)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let first = self.controller("/spool")
        try log.write(150, using: &random)
        first.turn(following: log.path, self.start)
        self.bucket.fail { operation, name in operation == .put && name.hasSuffix(suffix) ? .refusal(.unavailable) : nil }
        try log.write(150, using: &random)
        first.turn(following: log.path, self.start + .seconds(1))
        first.archiver.close()
        #expect(first.told == 150)
        #expect(self.timeline?.ranges.map(\.last) == [suffix == ".wal" ? 150 : 300] && self.timeline?.gaps == [])

        self.bucket.fail(nil)
        let second = self.controller(nextSpool)
        try log.write(3, using: &random)
        second.turn(following: log.path, self.start + .seconds(2))
        #expect(second.told == 303 && second.conflicts == 0 && second.failure == nil)
        #expect(try self.bucket.entries("archive/").count == (nextSpool == "/spool" ? 1 : 2))
        #expect(try SeenBucket.problem(self.bucket, log.entries, told: 303, allowsHandover: true) == nil)
        #expect(self.timeline?.ranges.map(\.last) == [303] && self.timeline?.gaps == [])
    }

    /// Two archives, of which the first got a whole segment but not its time marks.
    private func handOver() throws -> (log: SteadyLog, first: Controller, second: Controller) {
        var random = SeededRandom(seed: 2)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let (first, second) = (self.controller("/spool"), self.controller("/other"))
        try log.write(150, using: &random)
        first.turn(following: log.path, self.start)
        self.bucket.fail { operation, name in operation == .put && name.hasSuffix(".times") ? .refusal(.unavailable) : nil }
        try log.write(150, using: &random)
        first.turn(following: log.path, self.start + .seconds(1))
        self.bucket.fail(nil)
        second.turn(following: log.path, self.start + .seconds(2))
        return (log, first, second)
    }

    @Test("A restore reads the time marks of entries that were archived again")
    func marksAfterHandover() throws {
        _ = try self.handOver()
        let segments = try #require(self.timeline?.path(from: nil).segments)
        #expect(segments.contains { $0.last == 300 && $0.times?.upperBound == self.start + .seconds(2) })
    }

    @Test("Retention keeps what an archive received after its successor had begun")
    func overlappingArchives() throws {
        let (written, first, second) = try self.handOver()
        var log = written
        var random = SeededRandom(seed: 3)
        try log.write(150, using: &random)
        first.turn(following: log.path, self.start + .seconds(3))
        #expect(first.told == 450 && second.told == 300)
        try second.mirror.retain(KeptSnapshots(oldest: [SteadyLog.clusterID: 300], since: self.start))
        #expect(self.timeline?.ranges.last?.last == 450)
    }

    @Test("A segment is closed early only if it fills by half within the upload delay", arguments: [(30, 3), (10, 12)])
    func earlyClosing(entriesPerSecond: Int, closedAfter: Int) throws {
        var random = SeededRandom(seed: 3)
        var log = try SteadyLog("/member/wal", on: self.disk)
        var settings = LogArchiver.Settings()
        (settings.segmentBytes, settings.segmentAge, settings.uploadDelay) = (25_000, .seconds(12), .seconds(3))
        let archiver = LogArchiver(root: "/spool", cluster: "orders", disk: self.disk, settings: settings)
        let directory = ArchiveDirectory(try archiver.round(following: log.path, now: self.start).directory, disk: self.disk)
        for second in 1...12 {
            try log.write(entriesPerSecond, using: &random)
            _ = try archiver.round(following: log.path, now: self.start + .seconds(second))
        }
        #expect(try directory.catalog().closed.first?.closedAt == self.start + .seconds(closedAfter))
    }
}
