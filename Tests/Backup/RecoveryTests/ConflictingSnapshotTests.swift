import Backups
import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import Recovery
@testable import WALArchive

/// A member has entries 1 to 10 of term 2, of which 3 are committed. A snapshot at index 6 and a commit index of 7 follow. If the
/// snapshot is of term 3, it came from a new leader, and entries 4 to 10 were never committed.
struct ConflictingSnapshotTests {
    private static let entries = (1...10).map { RaftEntry(term: 2, index: $0, data: []) }

    @Test("The archiver does not archive entries that a leader's snapshot replaced")
    func archiver() throws {
        var committed = CommittedEntries(after: LogPosition(index: 0, term: 0))
        let first = try committed.add(Self.entries.map { .entry($0) } + [.state(HardState(term: 2, vote: 1, commit: 3))])
        #expect(first.map(\.index) == [1, 2, 3])
        var own = committed
        let state = LogFollower.Record.state(HardState(term: 3, vote: 0, commit: 7))
        #expect(try own.add([.snapshot(WALSnapshot(index: 6, term: 2)), state]).map(\.index) == [4, 5, 6, 7])
        #expect(throws: CommittedEntries.Break.gap(from: 4, to: 6)) {
            try committed.add([.snapshot(WALSnapshot(index: 6, term: 3)), state])
        }
    }

    @Test("A restore does not count entries that a leader's snapshot replaced as committed", arguments: [2, 3] as [UInt64])
    func restore(snapshotTerm: UInt64) throws {
        let disk = SimulatedDisk(seed: 1)
        let log = try WriteAheadLog.create(
            "/wal", metadata: WALMetadata(nodeID: 1, clusterID: 2).encoded(), disk: disk,
            configuration: WALConfiguration(segmentBytes: 40_000))
        try log.append(Self.entries, HardState(term: 2, vote: 1, commit: 3))
        try log.append(WALSnapshot(index: 6, term: snapshotTerm))
        try log.append([RaftEntry(term: 3, index: 7, data: [])], HardState(term: 3, vote: 0, commit: 7))
        let stretches = try LogWalk.run("/wal", disk: disk).stretches
        #expect(stretches.map(\.firstIndex) == (snapshotTerm == 2 ? [1] : [1, 7]))
        #expect(stretches.map(\.commit) == (snapshotTerm == 2 ? [7] : [3, 7]))
    }
}
