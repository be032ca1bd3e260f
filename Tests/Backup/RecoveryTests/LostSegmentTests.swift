import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Testing

@testable import Recovery
@testable import WALArchive

/// Closed segments that vanish from a bucket, by one of its rules or by a person.
@Suite struct LostSegmentTests {
    private let bucket = MemoryFiles()
    private let disk = SimulatedDisk(seed: 1)
    private let folder = "archive/\(ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0).name)/"

    /// A controller that has sent some closed segments, looked for them, and learnt nothing.
    private struct World {
        var random = SeededRandom(seed: 7)
        var log: SteadyLog
        var now = Timestamp(seconds: 1_800_000_000)
        var controller: Controller

        mutating func write(_ count: Int) throws {
            for _ in 0..<count {
                self.now = self.now + .seconds(4)
                try self.log.write(1, using: &self.random)
                self.controller.turn(following: self.log.path, self.now)
            }
        }
    }

    private func controller(_ spool: String = "/spool") -> Controller {
        Controller(
            Line(self.bucket, LateRequests(), seed: 1), on: self.disk, spool: spool, waits: true, segmentBytes: 900,
            settings: ArchiveMirror.Settings())
    }

    private func world() throws -> World {
        var world = World(log: try SteadyLog("/member/wal", on: self.disk), controller: self.controller())
        try world.write(40)
        #expect(world.controller.mirror.loss == nil && world.controller.mirror.takeNews() == [])
        return world
    }

    private var catalog: ArchiveDirectory.Catalog {
        get throws {
            try ArchiveDirectory("/" + self.folder.dropLast(), disk: try SeenBucket.copy(self.bucket)).catalog()
        }
    }

    /// Removes all that there is of segments.
    private func lose(_ segments: some Sequence<ArchivedSegment>) throws {
        for segment in segments { try self.bucket.remove(try self.bucket.list(self.folder + segment.name).map(\.name)) }
    }

    @Test func whatThisMachineHasIsSentAgain() throws {
        var world = try self.world()
        let before = try self.catalog
        let newest = try #require(before.closed.last)
        #expect(before.closed.count > 4)
        try self.lose([newest])
        world.now = world.now + .seconds(1)
        world.controller.turn(following: world.log.path, world.now)
        #expect(world.controller.mirror.takeNews() == [], "nobody looks all the time")
        #expect(try self.catalog != before)

        world.now = world.now + .seconds(3600)
        world.controller.turn(following: world.log.path, world.now)
        let news = world.controller.mirror.takeNews()
        #expect(news.count == 1 && news.first?.contains("had lost \(newest.name), which was uploaded again") == true, "\(news)")
        #expect(world.controller.mirror.loss == nil && world.controller.conflicts == 0)
        let after = try self.catalog
        #expect(after.damaged == [:] && after.closed.starts(with: before.closed))
        try world.write(1)
        #expect(try SeenBucket.problem(self.bucket, world.log.entries, told: world.controller.told) == nil)
    }

    /// As a rule does that removes what is old.
    @Test func theOldestThatAreGoneEndTheArchiveThere() throws {
        var world = try self.world()
        let before = try self.catalog
        try self.lose(before.closed.prefix(3))
        world.now = world.now + .seconds(3600)
        let sent = world.controller.turn(following: world.log.path, world.now)
        let next = before.closed[3]
        #expect(sent?.base == next.after && sent?.position.index == 40)
        let loss = try #require(world.controller.mirror.loss)
        #expect(loss.foundAt == world.now)
        #expect(loss.message.contains(" up to entry \(next.after.index) or parts of it (3 closed segments),"), "\(loss)")
        // Whoever reads it now finds a whole archive, which begins later.
        let after = try self.catalog
        #expect(after.damaged == [:] && after.start == next.after && after.closed.first == next)

        // The next look has nothing new to say, and another machine can go on.
        world.now = world.now + .seconds(3600)
        world.controller.turn(following: world.log.path, world.now)
        #expect(world.controller.mirror.loss == loss)
        world.controller.archiver.close()
        world.controller = self.controller("/other")
        try world.write(3)
        #expect(world.controller.told >= 42 && world.controller.conflicts == 0 && world.controller.failure == nil)
        #expect(world.controller.mirror.loss == nil)
    }

    @Test func whatIsLeftBeforeAGapStaysWhileASnapshotNeedsIt() throws {
        var world = try self.world()
        let before = try self.catalog
        let (lost, next) = (before.closed[1], before.closed[2])
        try self.lose([lost])
        var kept = KeptSnapshots(oldest: [SteadyLog.clusterID: 1], since: Timestamp(seconds: 1_800_000_000))
        try world.controller.mirror.retain(kept)
        world.now = world.now + .seconds(3600)
        let sent = world.controller.turn(following: world.log.path, world.now)
        #expect(sent?.base == next.after && world.controller.mirror.loss?.message.contains("(1 closed segments)") == true)
        #expect(try self.bucket.stat(self.folder + ArchivedSegment.startName) == nil)
        #expect(try self.bucket.stat(self.folder + before.closed[0].name) != nil)

        kept.oldest = [SteadyLog.clusterID: next.last.index]
        try world.controller.mirror.retain(kept)
        world.now = world.now + .seconds(3600)
        world.controller.turn(following: world.log.path, world.now)
        let after = try self.catalog
        #expect(after.damaged == [:] && after.start == next.after)
    }

    /// The controller was away while it happened.
    @Test func aNewControllerFindsWhatIsGone() throws {
        var world = try self.world()
        let before = try self.catalog
        try self.lose(before.closed.prefix(2))
        world.controller.archiver.close()
        world.controller = self.controller()
        try world.write(2)
        #expect(world.controller.told >= 41 && world.controller.conflicts == 0 && world.controller.failure == nil)
        #expect(world.controller.mirror.loss?.message.contains("(2 closed segments)") == true)
        #expect(try self.catalog.start == before.closed[1].last)
    }

    /// What is left has a gap before its end: nobody could go on there.
    @Test func anotherMachineBeginsAnewWhereTheNewestIsGone() throws {
        var world = try self.world()
        while try self.catalog.open.isEmpty { try world.write(1) }
        try self.lose(try self.catalog.closed.suffix(1))
        world.controller.archiver.close()
        world.controller = self.controller("/other")
        try world.write(1)
        #expect(world.controller.failure?.contains("no snapshot yet from which an archive could start") == true)
        #expect(try ArchiveRoot("/other", disk: self.disk).locations().isEmpty)
    }
}
