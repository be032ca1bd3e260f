import EtcdFiles
import EtcdWire
import Platform
import Testing

/// Entries 1 to 10 of term 2 are in the WAL, and it is read from a snapshot at index 6. If entries that a later leader replaced
/// came back, the member's log would end in an old term, and it would vote for a candidate that lacks committed entries.
struct ReplacedEntriesTests {
    private static func entries(_ indexes: ClosedRange<UInt64>, term: UInt64) -> [RaftEntry] {
        indexes.map { RaftEntry(term: term, index: $0, data: [1]) }
    }

    private static func indexes(replacing entries: [RaftEntry], snapshotTerm: UInt64) throws -> [UInt64] {
        let (disk, snapshot) = (SimulatedDisk(seed: 1), WALSnapshot(index: 6, term: snapshotTerm))
        let log = try WriteAheadLog.create("/wal", metadata: [1], disk: disk, configuration: .small)
        try log.append(Self.entries(1...10, term: 2), HardState(term: 2, vote: 1, commit: 3))
        try log.append(entries)
        try log.append(snapshot)
        try log.append([], HardState(term: 3, vote: 0, commit: 6))
        return try LogReader.read("/wal", after: snapshot, disk: disk, configuration: .small).entries.map(\.index)
    }

    @Test("A leader's snapshot that is the last record is found after the WAL was reopened and cut")
    func cutAfterSnapshot() throws {
        let (disk, snapshot) = (SimulatedDisk(seed: 1), WALSnapshot(index: 50, term: 3))
        let log = try WriteAheadLog.create("/wal", metadata: [1], disk: disk, configuration: .small)
        try log.append(Self.entries(1...10, term: 2), HardState(term: 2, vote: 1, commit: 3))
        try log.append(snapshot)
        try log.close()
        try WriteAheadLog.open("/wal", after: snapshot, disk: disk, configuration: .small).log.cut()
        #expect(try LogReader.read("/wal", after: snapshot, disk: disk, configuration: .small).snapshots.last == snapshot)
    }

    @Test("Entries after the snapshot stay if nothing replaced them")
    func kept() throws {
        #expect(try Self.indexes(replacing: [], snapshotTerm: 2) == [7, 8, 9, 10])
        #expect(try Self.indexes(replacing: Self.entries(4...7, term: 3), snapshotTerm: 3) == [7])
    }

    @Test("An entry at or before the snapshot's index replaces the entries after it")
    func replacedByEntry() throws {
        #expect(try Self.indexes(replacing: Self.entries(4...6, term: 3), snapshotTerm: 3) == [])
    }

    @Test("A leader's snapshot replaces a log that has another term at its index")
    func replacedBySnapshot() throws {
        #expect(try Self.indexes(replacing: [], snapshotTerm: 3) == [])
    }
}
