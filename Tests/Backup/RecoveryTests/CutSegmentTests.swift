import Backups
import Platform
import Testing
import WriteAheadLog

@testable import Recovery

@Suite("A closed WAL segment that is cut off after its last entry")
struct CutSegmentTests {
    @Test("Everything is restored, wherever it is cut", arguments: [0, 1, 2])
    func restoresEverything(position: Int) async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1000)
        for number in 1...12 { try backups.put("key \(number)", bytes: 300) }
        let request = RestoreRequest(from: [backups.path], to: "/out")
        let expected = try Restore.resolve(request, disk: disk).revision
        try #require(expected == 14)

        let segments = try backups.segments().sorted()
        try #require(segments.count > 4)
        let path = FileName(segments[position])
        var cursor = LogReader.cursor(
            String(path.folder.dropLast()), segments: [try #require(SegmentName(path.leaf))], disk: disk)
        var entriesEnd: Int64 = 0
        while let item = try cursor.next() {
            if case .entry = item.kind { entriesEnd = item.end }
        }
        let file = try disk.open(segments[position], .readWrite)
        defer { try? file.close() }
        for size in (entriesEnd..<(try file.size())).reversed() {
            try file.truncate(to: size)
            #expect(try Restore.resolve(request, disk: disk).revision == expected, "cut to \(size) bytes")
        }
        try file.truncate(to: entriesEnd - 1)
        #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: disk) }
    }
}
