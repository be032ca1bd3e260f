import Backups
import EtcdFiles
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import WALArchive

@Suite("The pacing of WAL archives", .timeLimit(.minutes(1)))
struct ArchivePacingTests {
    @Test("An idle round advances the recovery point, and yields to a new entry", arguments: [false, true])
    func idleRound(inNewSegment: Bool) throws {
        let (disk, start) = (SimulatedDisk(seed: 1), Timestamp(seconds: 1_800_000_000))
        try disk.makeDirectory("/m")
        let log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: disk,
            configuration: WALConfiguration(segmentBytes: 1 << 16))
        try log.append([RaftEntry(term: 1, index: 1, data: [7])], HardState(term: 1, vote: 7, commit: 1))
        let archiver = LogArchiver(root: "/spool", cluster: "orders", disk: disk)
        _ = try archiver.round(following: "/m/wal", now: start)
        let now = start + .seconds(6)
        func idleRound(commit: UInt64) throws -> LogArchiver.Progress? {
            try archiver.idleRound(following: "/m/wal", commit: .init(index: commit, at: now), now: now)
        }
        #expect(try idleRound(commit: 1)?.completeUntil == now)
        #expect(try idleRound(commit: 2) == nil)
        if inNewSegment { try log.cut() }
        try log.append([RaftEntry(term: 1, index: 2, data: [7])], HardState(term: 1, vote: 7, commit: 2))
        #expect(try idleRound(commit: 1) == nil)
    }

    @Test("The watch waits for no batch after a large entry, or once a compaction has overtaken it", arguments: [false, true])
    func promptWatch(isCompacted: Bool) throws {
        var comparison = WatchComparison()
        comparison.archiveCaughtUp()
        comparison.begin(after: 1)
        _ = comparison.nextWatch(newestEntry: 1)
        #expect(!comparison.isWatchDue(newestEntry: 2))
        if isCompacted {
            var response = WatchResponse()
            response.canceled = true
            response.compactRevision = 5
            _ = comparison.receive(response, at: Timestamp(seconds: 1))
            comparison.begin(after: 5)
        } else {
            let entry = RaftEntry(term: 1, index: 2, data: [UInt8](repeating: 0, count: 1 << 20))
            _ = try comparison.match([entry], completeUntil: nil)
        }
        #expect(comparison.isWatchDue(newestEntry: 2) && !comparison.isWatchDue(newestEntry: 1))
    }

    @Test("Archives open a few at a time, unless they hang", arguments: [false, true])
    func limiter(hangs: Bool) async throws {
        let (limiter, clock) = (StartupLimiter(limit: 2, timeout: hangs ? .milliseconds(1) : .seconds(600)), TestClock())
        let tasks = (0..<4).map { _ in Task { await limiter.run { _ = try? await clock.sleep(for: .seconds(1)) } } }
        for running in hangs ? [4] : [2, 2] {
            try await clock.waitForSleepers(running)
            clock.advance(by: .seconds(1))
        }
        for task in tasks { await task.value }
    }
}
