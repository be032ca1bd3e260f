import Backups
import EtcdFiles
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import WALArchive

@Suite("The first time mark after an outage")
struct CommitReportWaitTests {
    private static let start = Timestamp(seconds: 1_800_000_000)

    private let disk = SimulatedDisk(seed: 1)
    private let clock = TestClock(now: Self.start)
    private let log: WriteAheadLog
    private let archiver: LogArchiver

    init() throws {
        try self.disk.makeDirectory("/m")
        self.log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        self.archiver = LogArchiver(root: "/spool", cluster: "orders", disk: self.disk)
        self.archiver.clock = self.clock
    }

    private func report(_ index: UInt64, at second: Int) -> LogArchiver.Commit {
        LogArchiver.Commit(index: index, at: Self.start + .seconds(second))
    }

    private func advance(to second: Int) -> Timestamp {
        self.clock.advance(by: Self.start + .seconds(second) - self.clock.now())
        return self.clock.now()
    }

    private func write(_ indexes: ClosedRange<UInt64>, commit: UInt64) throws {
        try self.log.append(
            indexes.map { RaftEntry(term: 1, index: $0, data: [7]) }, HardState(term: 1, vote: 7, commit: commit))
    }

    private func round(at second: Int, _ commit: LogArchiver.Commit?) throws {
        _ = try self.archiver.round(following: "/m/wal", commit: commit, now: self.advance(to: second))
    }

    /// Archives an external cluster's revisions up to the reported one.
    private func watch(at second: Int, _ commit: LogArchiver.Commit, later: LogArchiver.Commit? = nil) throws {
        let now = self.advance(to: second)
        let tail = try self.archiver.resume(timeline: 0xabc, now: now)
        var batch = RevisionBatch(timelineID: 0xabc, tail: tail, commit: commit, laterCommit: later)
        for previous in (tail?.revision ?? Int64(commit.index))..<Int64(commit.index) {
            var record = RevisionRecord()
            record.events = [WatchEvent()]
            record.events[0].kv.modRevision = previous + 1
            batch.records.append(record)
        }
        _ = try self.archiver.append(batch, now: now)
    }

    /// The entry that a restore to each marked second ends with.
    private func points() throws -> [Int64: UInt64] {
        let end = try #require(self.archiver.spooled)
        let marks = try ArchiveRoot("/spool", disk: self.disk).directory(end.location).times(of: end.segment)
        return Dictionary(marks.map { ($0.time.seconds - Self.start.seconds, $0.index) }, uniquingKeysWith: max)
    }

    /// Entry 1 is archived. Entry 3 is acknowledged, but the WAL does not have that commit index.
    private func cutPower() throws {
        try self.write(1...1, commit: 1)
        try self.round(at: 0, self.report(1, at: 0))
        try self.write(2...3, commit: 2)
        self.archiver.close()
    }

    @Test("It has the last write before a power cut", arguments: [false, true])
    func powerCut(hasOldReport: Bool) throws {
        try self.cutPower()
        try self.round(at: 60, hasOldReport ? self.report(1, at: 0) : nil)
        try self.write(4...4, commit: 3)
        try self.round(at: 62, self.report(4, at: 62))
        try self.round(at: 63, self.report(4, at: 62))
        #expect(try self.points() == [0: 1, 62: 4])
    }

    @Test("Without a leader, entries are delayed only once, and not beyond the timeout")
    func noLeader() throws {
        try self.cutPower()
        for second in [60, 70, 80, 89, 90] { try self.round(at: second, nil) }
        try self.write(4...4, commit: 4)
        try self.round(at: 200, nil)
        #expect(try self.points() == [0: 1, 90: 2, 200: 4])
    }

    /// The seconds of the first and last mark of each run.
    private func runs() throws -> [ClosedRange<Int64>] {
        let end = try #require(self.archiver.spooled)
        let marks = try ArchiveRoot("/spool", disk: self.disk).directory(end.location).times(of: end.segment)
        let start = Self.start.seconds
        return [TimeRun](joining: marks.confirmed.map(TimeRun.init)).map { run -> ClosedRange<Int64> in
            (run.first.time.seconds - start)...(run.last.time.seconds - start)
        }
    }

    @Test("The last entries of a member without a quorum begin no recovery window")
    func staleEntries() throws {
        try self.cutPower()
        for second in [60, 70, 80, 90] { try self.round(at: second, nil) }
        #expect(try self.points() == [0: 1, 90: 2])
        #expect(try self.runs() == [0...0])
        try self.write(4...9, commit: 9)
        try self.round(at: 92, self.report(9, at: 92))
        #expect(try self.runs() == [0...0, 92...92])
    }

    @Test("An entry that is seen late extends the window only once a later report confirms it")
    func lateEntry() throws {
        try self.write(1...2, commit: 1)
        try self.round(at: 0, self.report(1, at: 0))
        try self.round(at: 7, self.report(2, at: 1))
        #expect(try self.points() == [0: 1, 7: 2])
        #expect(try self.runs() == [0...0])
        try self.round(at: 12, self.report(2, at: 8))
        #expect(try self.runs() == [0...8])
    }

    @Test("A backlog begins a window only once all of it is archived")
    func partialBacklog() throws {
        try self.write(1...1, commit: 1)
        try self.round(at: 0, self.report(1, at: 0))
        for (second, index) in [(100, 2), (101, 3)] as [(Int, UInt64)] {
            try self.write(index...index, commit: index)
            try self.round(at: second, self.report(4, at: 100))
            #expect(try self.runs() == [0...0])
        }
        try self.write(4...4, commit: 4)
        try self.round(at: 102, self.report(4, at: 100))
        #expect(try self.runs() == [0...0, 100...100])
    }

    @Test("A segment that is due stays open until its last mark is confirmed")
    func confirmedBeforeClosing() throws {
        try self.write(1...1, commit: 1)
        for second in [0, 700, 1400] { try self.round(at: second, self.report(1, at: second)) }
        let segment = try #require(self.archiver.spooled).segment
        try self.write(2...2, commit: 2)
        try self.round(at: 1406, self.report(1, at: 1400))
        #expect(self.archiver.spooled?.segment == segment)
        try self.round(at: 1412, self.report(2, at: 1411))
        #expect(self.archiver.spooled?.segment != segment)
    }

    @Test("Two writes after an idle period leave no gap, although the first stays unconfirmed")
    func writesAfterIdling() throws {
        try self.write(1...1, commit: 1)
        for second in [0, 4] { try self.round(at: second, self.report(1, at: second)) }
        try self.write(2...2, commit: 2)
        try self.round(at: 10, self.report(1, at: 4))
        try self.write(3...3, commit: 3)
        try self.round(at: 11, self.report(3, at: 11))
        #expect(try self.runs() == [0...11])
    }

    @Test("It has what was committed during a wait that no report has ended")
    func writesDuringTheWait() throws {
        try self.cutPower()
        for second in [60, 70] { try self.round(at: second, nil) }
        try self.write(4...9, commit: 9)
        for second in [80, 90] { try self.round(at: second, nil) }
        #expect(try self.points() == [0: 1, 90: 9])
    }

    @Test("Delayed entries are archived at once if the member's WAL goes on after a gap")
    func gapDuringTheWait() throws {
        try self.cutPower()
        try self.round(at: 60, nil)
        try self.log.append(WALSnapshot(index: 9, term: 1))
        let progress = try self.archiver.round(following: "/m/wal", now: self.advance(to: 70))
        #expect(progress.position.index == 2)
    }

    @Test("The first mark of all has the whole WAL of a cluster that was not archived before")
    func archiveIsTurnedOn() throws {
        for index in 1...UInt64(7) {
            let entry = RaftEntry(term: 1, index: index, data: [UInt8](repeating: 7, count: 2 << 20))
            try self.log.append([entry], HardState(term: 1, vote: 7, commit: index))
        }
        try self.round(at: 0, nil)
        for second in 2...6 { try self.round(at: second, self.report(7, at: 2)) }
        #expect(try self.points() == [2: 7])
    }

    @Test("A second outage does not use up the wait")
    func secondOutage() throws {
        try self.cutPower()
        for second in [60, 120] { try self.round(at: second, nil) }
        for second in [121, 122] { try self.round(at: second, self.report(3, at: 121)) }
        #expect(try self.points() == [0: 1, 121: 3])
    }

    @Test("A flush archives the delayed entries")
    func flush() throws {
        try self.cutPower()
        try self.round(at: 60, nil)
        self.archiver.isFlushing = true
        try self.round(at: 61, nil)
        #expect(try self.points() == [0: 1, 61: 2])
    }

    @Test("It has what an external cluster wrote while the controller was suspended")
    func suspendedController() throws {
        try self.watch(at: 0, self.report(1, at: 0))
        try self.watch(at: 46, self.report(2, at: 1))
        try self.watch(at: 47, self.report(50, at: 47))
        #expect(try self.points() == [0: 1, 47: 50])
    }

    @Test("It has what an external cluster wrote during a slow read, which is not repeated")
    func slowRead() throws {
        try self.watch(at: 0, self.report(1, at: 0))
        try self.watch(at: 46, self.report(2, at: 1), later: self.report(49, at: 46))
        #expect(self.archiver.spooled?.position.index == 2)
        try self.watch(at: 47, self.report(50, at: 47))
        #expect(try self.points() == [0: 1, 46: 49, 47: 50])
    }
}
