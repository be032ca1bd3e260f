import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

/// The archive of a bucket, whatever happens to those who write it.
@Suite struct MirrorTests {
    private struct World {
        let bucket = MemoryFiles()
        let late = LateRequests()
        let disk: SimulatedDisk
        var random: SeededRandom
        var log: SteadyLog
        var now = Timestamp(seconds: 1_800_000_000)

        init(seed: UInt64) throws {
            (self.disk, self.random) = (SimulatedDisk(seed: seed), SeededRandom(seed: seed))
            self.log = try SteadyLog("/member/wal", on: self.disk)
        }

        mutating func wait(_ duration: Duration) {
            self.now = self.now + duration
            self.bucket.advance(by: duration)
        }

        mutating func controller(_ spool: String, faults: Double = 0, ignoresConditions: Bool = false) -> Controller {
            let line = Line(self.bucket, self.late, seed: self.random.next())
            (line.faults, line.ignoresConditions) = (faults, ignoresConditions)
            let isEmpty = (try? self.disk.stat(spool)) == nil
            return Controller(line, on: self.disk, spool: spool, waits: isEmpty || self.random.chance(0.5))
        }
    }

    /// What is wrong after some steps of one controller or two, which share a bucket and follow the same log.
    private static func run(
        seed: UInt64, controllers count: Int, faults: Double, ignoresConditions: Bool = false
    ) throws -> [String] {
        var world = try World(seed: seed)
        var spools = (0..<count).map { "/spool\($0)" }
        var controllers = spools.map { world.controller($0, faults: faults, ignoresConditions: ignoresConditions) }
        var (told, machines) = (UInt64(0), count)
        var problems: [String] = []
        let allowsHandover = faults > 0 || count > 1
        for step in 0..<120 {
            // A burst closes a segment of which little has been uploaded.
            let burst = world.random.chance(0.1) ? 15 : 0
            try world.log.write(burst + Int.random(in: 0...3, using: &world.random), using: &world.random)
            world.wait(.milliseconds(Int.random(in: 300...4000, using: &world.random)))
            if world.random.chance(0.02) {
                // No request is so late.
                world.late.deliver()
                world.wait(.seconds(5000))
            }
            let index = Int.random(in: 0..<count, using: &world.random)
            let (controller, log, now) = (controllers[index], world.log.path, world.now)
            if count > 1 {
                let other = controllers[1 - index]
                controller.line.interruption = { other.turn(following: log, now) }
            }
            controller.turn(following: log, now)
            controller.line.interruption = nil
            told = max(told, controllers.map(\.told).max() ?? 0)
            if step % 4 == 0,
                let problem = try SeenBucket.problem(
                    world.bucket, world.log.entries, told: told, allowsHandover: allowsHandover)
            {
                return problems + ["seed \(seed), step \(step): \(problem)"]
            }
            for (index, controller) in controllers.enumerated() {
                if let failure = controller.failure { problems.append("seed \(seed), step \(step): \(failure)") }
                guard controller.line.isDead || world.random.chance(0.02) else { continue }
                // Another life begins: on the same machine, or on one that has nothing, or that was away for long.
                controller.archiver.close()
                if world.random.chance(0.5) {
                    machines += 1
                    spools.append("/spool\(machines)")
                }
                let others = controllers.enumerated().filter { $0.offset != index }.map(\.element.spool)
                let free = spools.filter { !others.contains($0) }
                let spool = free[Int.random(in: 0..<free.count, using: &world.random)]
                controllers[index] = world.controller(spool, faults: faults, ignoresConditions: ignoresConditions)
            }
            if !problems.isEmpty { return problems }
        }
        for controller in controllers { controller.archiver.close() }
        return try Self.end(&world, seed: seed, allowsHandover: allowsHandover)
    }

    /// Whoever goes on alone gets everything into the bucket, and clears up.
    private static func end(_ world: inout World, seed: UInt64, allowsHandover: Bool) throws -> [String] {
        world.late.deliver()
        let last = world.controller("/last")
        // Pieces are cleared up once the archive that is written has a closed segment.
        try world.log.write(40, using: &world.random)
        for _ in 0..<4 {
            last.turn(following: world.log.path, world.now)
            world.wait(.seconds(4))
        }
        let count = UInt64(world.log.entries.count)
        if last.told < count { return ["seed \(seed): at the end \(last.told) of \(count) entries are there"] }
        for _ in 0..<2 {
            world.wait(.seconds(4000))
            last.turn(following: world.log.path, world.now)
        }
        if let problem = try SeenBucket.problem(world.bucket, world.log.entries, told: count, allowsHandover: allowsHandover) {
            return ["seed \(seed), at the end: \(problem)"]
        }
        let names = try world.bucket.list("").map(\.name)
        let closed = names.filter { $0.hasSuffix(".manifest.json") }.map { String($0.dropLast(".manifest.json".count)) }
        let left = names.filter { name in closed.contains { name.hasPrefix("\($0).open/") } }
        return left.isEmpty ? [] : ["seed \(seed): pieces of closed segments are left: \(left)"]
    }

    @Test(arguments: sampled(1...10 as ClosedRange<UInt64>, usual: 3)) func oneControllerLosesNothing(seed: UInt64) throws {
        #expect(try Self.run(seed: seed, controllers: 1, faults: 0) == [])
    }

    @Test(arguments: sampled(1...30 as ClosedRange<UInt64>, usual: 6)) func whatFailsLosesNothing(seed: UInt64) throws {
        #expect(try Self.run(seed: seed, controllers: 1, faults: 0.15) == [])
    }

    @Test(arguments: sampled(1...30 as ClosedRange<UInt64>, usual: 6)) func twoControllersMakeOneChain(seed: UInt64) throws {
        #expect(try Self.run(seed: seed, controllers: 2, faults: seed % 2 == 0 ? 0 : 0.1) == [])
    }

    /// If this passed too, the test above would say nothing.
    @Test func aBucketThatIgnoresConditionsWouldBeSeen() {
        let problems = (1...10 as ClosedRange<UInt64>).filter { seed in
            let found = try? Self.run(seed: seed, controllers: 2, faults: 0.1, ignoresConditions: true)
            return found != []
        }
        #expect(problems.count > 3)
    }
}

/// What one step does, one after another.
@Suite struct MirrorStepTests {
    private let bucket = MemoryFiles()
    private let disk = SimulatedDisk(seed: 1)
    private let late = LateRequests()

    private func controller(
        _ spool: String, waits: Bool = true, segmentBytes: Int64 = 1_000_000,
        settings: ArchiveMirror.Settings = ArchiveMirror.Settings()
    ) -> Controller {
        Controller(
            Line(self.bucket, self.late, seed: 1), on: self.disk, spool: spool, waits: waits, segmentBytes: segmentBytes,
            settings: settings)
    }

    @Test func writesCostOneRequestInThreeSeconds() throws {
        var random = SeededRandom(seed: 1)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let controller = self.controller("/spool")
        var now = Timestamp(seconds: 1_800_000_000)
        controller.turn(following: log.path, now)
        _ = self.bucket.takeCalls()
        for _ in 0..<120 {
            now = now + .milliseconds(500)
            try log.write(1, using: &random)
            let sent = controller.turn(following: log.path, now)
            #expect(sent.map { $0.position.index + 8 > UInt64(log.entries.count) } == true)
        }
        let busy = self.bucket.takeCalls()
        #expect(Set(busy.keys) == [.put] && (15...20).contains(busy[.put] ?? 0), "\(busy)")

        // Without writes, the bucket learns each minute that there was none.
        var sent: ArchiveMirror.Sent?
        for _ in 0..<600 {
            now = now + .seconds(1)
            let commit = LogArchiver.Commit(index: UInt64(log.entries.count), at: now)
            sent = controller.turn(following: log.path, now, commit: commit)
        }
        let quiet = self.bucket.takeCalls()
        #expect(Set(quiet.keys) == [.put] && (9...11).contains(quiet[.put] ?? 0), "\(quiet)")
        #expect(sent?.position.index == UInt64(log.entries.count))
        #expect(sent?.completeUntil.map { now - $0 <= .seconds(61) } == true)
        #expect(try SeenBucket.problem(self.bucket, log.entries, told: controller.told) == nil)
    }

    /// A machine that loses its power must still have what the bucket has of its archive.
    @Test func onlyWhatIsDurableIsSent() throws {
        var random = SeededRandom(seed: 6)
        var log = try SteadyLog("/member/wal", on: self.disk)
        var settings = Controller.settings
        settings.lag = .zero
        let controller = self.controller("/spool", segmentBytes: 2000, settings: settings)
        let name = ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0).name
        for second in 0..<60 as Range<Int64> {
            try log.write(Int.random(in: 1...3, using: &random), using: &random)
            controller.turn(following: log.path, Timestamp(seconds: 1_800_000_000 + second))
            #expect(controller.told == UInt64(log.entries.count))
            let copy = try SeenBucket.copy(self.bucket)
            for file in try copy.list("/archive/\(name)") where try self.disk.stat("/spool/\(name)/\(file)") != nil {
                guard file != "start.json" else { continue }
                let durable = self.disk.durableContents(of: "/spool/\(name)/\(file)") ?? []
                let there = try copy.contents(of: "/archive/\(name)/\(file)")
                #expect(durable.starts(with: there), "\(file), second \(second)")
            }
        }
        #expect(controller.failure == nil)
    }

    @Test func anotherControllerIsTold() throws {
        var random = SeededRandom(seed: 2)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let (first, second) = (self.controller("/first"), self.controller("/second", waits: false))
        var now = Timestamp(seconds: 1_800_000_000)
        // The same entries, but not the same bytes: the second one received them in two parts.
        try log.write(3, using: &random)
        _ = try second.archiver.round(following: log.path, now: now)
        try log.write(2, using: &random)
        first.turn(following: log.path, now)
        #expect(first.told == 5)
        _ = try second.archiver.round(following: log.path, now: now + .seconds(1))
        let spooled = try #require(second.archiver.spooled)
        let error = #expect(throws: ArchiveError.self) { try second.mirror.send(spooled, now: now + .seconds(1)) }
        #expect(error?.isConflict == true)
        second.archiver.close()
        let said = try second.mirror.prepare(SteadyLog.clusterID, now: now + .seconds(2))
        #expect(said?.contains("moved to /second/abc-0000000000000000.aside-") == true, "\(said ?? "")")
        #expect(said?.contains("was rebuilt from the copy of this archive in s3://memory") == true, "\(said ?? "")")
        #expect(try second.mirror.prepare(SteadyLog.clusterID, now: now + .seconds(2)) == nil, "nothing is left to do")

        // Now it goes on, and the first one notices.
        try log.write(1, using: &random)
        now = now + .seconds(10)
        second.turn(following: log.path, now)
        #expect(second.told == 6)
        first.turn(following: log.path, now + .seconds(1))
        first.turn(following: log.path, now + .seconds(5))
        #expect(first.conflicts == 1 && first.told == 5)
        first.turn(following: log.path, now + .seconds(6))
        #expect(first.conflicts == 1 && first.told == 6)
        #expect(try !self.disk.list("/first").contains { $0.contains("aside") }, "the bucket has all of it")
        #expect(try SeenBucket.problem(self.bucket, log.entries, told: 6) == nil)
    }

    @Test("What a suspended writer has marked late is sent only if its successor lacks it", arguments: [true, false])
    func suspendedWriter(isArchivedAgain: Bool) throws {
        var random = SeededRandom(seed: 2)
        var log = try SteadyLog("/member/wal", on: self.disk)
        var settings = ArchiveMirror.Settings()
        settings.encoding = Encoding(compresses: true, recipients: [])
        let (first, second) = (self.controller("/first", settings: settings), self.controller("/second", settings: settings))
        let start = Timestamp(seconds: 1_800_000_000)
        for (controller, seconds) in [(first, 0), (second, 30)] {
            try log.write(5, using: &random)
            controller.turn(following: log.path, start + .seconds(seconds))
        }
        #expect(first.told == 5 && second.told == 10)
        try log.write(isArchivedAgain ? 0 : 1, using: &random)
        _ = try first.archiver.round(following: log.path, now: start + .seconds(60))
        first.archiver.close()

        let again = self.controller("/first", settings: settings)
        try log.write(1, using: &random)
        for seconds in [90, 100] { again.turn(following: log.path, start + .seconds(seconds)) }
        #expect(again.failure == nil && again.told == UInt64(log.entries.count))
        let directory = again.mirror.uploader.bucket.directory(ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0))
        #expect(try directory.lastEntry(in: directory.endsCatalog()) == (isArchivedAgain ? 5 : 11))
    }

    @Test("What a writer has marked in time is sent, although its successor has archived it again")
    func timelyWriter() throws {
        var random = SeededRandom(seed: 2)
        var log = try SteadyLog("/member/wal", on: self.disk)
        var settings = ArchiveMirror.Settings()
        settings.encoding = Encoding(compresses: true, recipients: [])
        let (first, second) = (self.controller("/first", settings: settings), self.controller("/second", settings: settings))
        let start = Timestamp(seconds: 1_800_000_000)
        try log.write(5, using: &random)
        first.turn(following: log.path, start)
        try log.write(5, using: &random)
        _ = try first.archiver.round(following: log.path, now: start + .seconds(10))
        first.archiver.close()
        second.turn(following: log.path, start + .seconds(30))
        #expect(first.told == 5 && second.told == 10)

        let again = self.controller("/first", settings: settings)
        try log.write(1, using: &random)
        for seconds in [90, 100] { again.turn(following: log.path, start + .seconds(seconds)) }
        let directory = again.mirror.uploader.bucket.directory(ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0))
        #expect(try again.failure == nil && directory.proof(of: 10)?.time == start + .seconds(10))
    }

    /// The controller that closed the last segment died before it sent any of the next.
    @Test func aClosedSegmentIsFollowedByTheSameNextOne() throws {
        var random = SeededRandom(seed: 3)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let archiver = self.controller("/spool", segmentBytes: 900).archiver
        let now = Timestamp(seconds: 1_800_000_000)
        var directory = ArchiveDirectory("", disk: self.disk)
        repeat {
            try log.write(1, using: &random)
            directory = ArchiveDirectory(try archiver.round(following: log.path, now: now).directory, disk: self.disk)
        } while try directory.catalog().closed.count < 2
        archiver.close()
        let name = try #require(try directory.catalog().open.first)
        let next = try self.disk.contents(of: "\(directory.path)/\(name)")
        try self.disk.remove("\(directory.path)/\(name)")

        let other = self.controller("/spool", segmentBytes: 900).archiver
        _ = try other.round(following: log.path, now: now)
        #expect(try self.disk.contents(of: "\(directory.path)/\(name)") == next)
        #expect(other.spooled?.segment == name && other.spooled?.logBytes == Int64(next.count))
        try log.write(2, using: &random)
        _ = try other.round(following: log.path, now: now)
        let catalog = try directory.catalog()
        #expect(catalog.damaged == [:] && catalog.open.count == 1)
        #expect(try LogReader.read(directory.path, after: WALSnapshot(), disk: self.disk).entries == log.entries)
    }

    @Test func theArchiveOfAnEarlierLifeIsSentToItsEnd() throws {
        var random = SeededRandom(seed: 4)
        var old = try SteadyLog("/old/wal", on: self.disk)
        let controller = self.controller("/spool", segmentBytes: 900)
        var now = Timestamp(seconds: 1_800_000_000)
        try old.write(20, using: &random)
        controller.turn(following: old.path, now)
        try old.write(2, using: &random)
        controller.turn(following: old.path, now)
        var new = try SteadyLog("/new/wal", clusterID: 0xdef, on: self.disk)
        try new.write(3, using: &random)
        for _ in 0..<3 {
            now = now + .seconds(4)
            controller.turn(following: new.path, now)
        }
        #expect(controller.failure == nil && controller.conflicts == 0)
        let copy = try SeenBucket.copy(self.bucket)
        for (location, log) in [(ArchiveLocation(clusterID: 0xabc, base: 0), old), (.init(clusterID: 0xdef, base: 0), new)] {
            let entries = try LogReader.read("/archive/\(location.name)", after: WALSnapshot(), disk: copy).entries
            #expect(entries == log.entries, "\(location.name)")
        }
        // Here it is not needed any more; but no other archive may take its name.
        #expect(try ArchiveRoot("/spool", disk: self.disk).locations() == [ArchiveLocation(clusterID: 0xdef, base: 0)])
        let elsewhere = try ArchivesElsewhere(root: "/spool", disk: self.disk).all()
        #expect(elsewhere == [ArchiveLocation(clusterID: 0xabc, base: 0)])
    }

    @Test func whatNoSnapshotNeedsGoesFromTheBucket() throws {
        var random = SeededRandom(seed: 5)
        var log = try SteadyLog("/member/wal", on: self.disk)
        let controller = self.controller("/spool", segmentBytes: 900)
        var now = Timestamp(seconds: 1_800_000_000)
        let directory = "/archive/\(ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0).name)"
        for _ in 0..<40 {
            now = now + .seconds(4)
            self.bucket.advance(by: .seconds(4))
            try log.write(1, using: &random)
            controller.turn(following: log.path, now)
        }
        let kept = KeptSnapshots(oldest: [SteadyLog.clusterID: 20], since: Timestamp(seconds: 1_800_000_000))
        try controller.mirror.retain(kept)
        let early = try ArchiveDirectory(directory, disk: try SeenBucket.copy(self.bucket)).catalog()
        #expect(early.start == nil && early.closed.count > 4, "a late request could still write a piece")
        now = now + .seconds(4000)
        self.bucket.advance(by: .seconds(4000))
        try log.write(1, using: &random)
        controller.turn(following: log.path, now)
        try controller.mirror.retain(kept)
        let start = try #require(try ArchiveDirectory(directory, disk: try SeenBucket.copy(self.bucket)).catalog().start)
        #expect(start.index > 0 && start.index <= 20)

        // Another machine continues what is left.
        controller.archiver.close()
        let other = self.controller("/other", segmentBytes: 900)
        var sent: ArchiveMirror.Sent?
        for _ in 0..<10 {
            now = now + .seconds(4)
            try log.write(1, using: &random)
            sent = other.turn(following: log.path, now)
        }
        now = now + .seconds(4)
        sent = other.turn(following: log.path, now)
        #expect(sent?.base == start && sent?.position.index == 51 && other.conflicts == 0 && other.failure == nil)
        let copy = try SeenBucket.copy(self.bucket)
        #expect(try ArchiveDirectory(directory, disk: copy).catalog().damaged == [:])
        var entries: [RaftEntry] = []
        try LogReader.forEach(directory, disk: copy) { item in
            if case .entry(let entry) = item.kind { entries.append(entry) }
            return true
        }
        #expect(entries == Array(log.entries.dropFirst(Int(start.index))))
    }
}
