import EtcdWire
import Platform
import Testing

@testable import EtcdFiles

/// The log writes zeros ahead of small appends.
struct PreparationTests {
    @Test("Zeros overwrite no record and do not lengthen a segment, also after the log is reopened")
    func zerosAhead() throws {
        let (disk, configuration) = (SimulatedDisk(seed: 1), WALConfiguration(segmentBytes: 700_000))
        var random = SeededRandom(seed: 1)
        var log = try WriteAheadLog.create("/wal", metadata: [1], disk: disk, configuration: configuration)
        var entries: [RaftEntry] = []
        for index in 1...200 as ClosedRange<UInt64> {
            let size = random.chance(0.1) ? 50_000 : Int.random(in: 1...9000, using: &random)
            entries.append(RaftEntry(term: 1, index: index, data: [UInt8](repeating: 0xFF, count: size)))
            try log.append([entries[entries.count - 1]], HardState(term: 1, vote: 1, commit: index))
            #expect(try disk.stat("/wal/\(log.segment)")?.size == configuration.segmentBytes)
            guard index % 50 == 0 else { continue }
            try log.close()
            let reopened = try WriteAheadLog.open("/wal", after: WALSnapshot(), disk: disk, configuration: configuration)
            #expect(reopened.contents.entries == entries)
            log = reopened.log
        }
        #expect(log.segments.count > 2)
    }
}
