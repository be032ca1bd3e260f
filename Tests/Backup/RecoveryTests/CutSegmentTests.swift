import Backups
import EtcdFiles
import Platform
import Testing

@testable import Recovery

@Suite("A closed WAL segment that is cut off after its last entry")
struct CutSegmentTests {
    /// A restore verifies the last segment first, and reads the first one, but takes those between from their manifests.
    @Test("Everything is restored, wherever it is cut", arguments: [(12, 0), (12, 1), (12, 3), (3, 0)], [true, false])
    func restoresEverything(segment: (puts: Int, position: Int), hasManifest: Bool) async throws {
        let (puts, position) = segment
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1000)
        for number in 1...puts { try backups.put("key \(number)", bytes: 300) }
        let request = RestoreRequest(from: [backups.path], to: "/out")
        let expected = try Restore.resolve(request, disk: disk).revision
        try #require(expected == puts + 2)

        let segments = try backups.segments().sorted()
        try #require(segments.count > position + 1)
        let path = FileName(segments[position])
        var cursor = LogReader.cursor(
            String(path.folder.dropLast()), segments: [try #require(SegmentName(path.leaf))], disk: disk)
        var entriesEnd: Int64 = 0
        while let item = try cursor.next() {
            if case .entry = item.kind { entriesEnd = item.end }
        }
        if !hasManifest { try disk.remove(segments[position] + ".manifest.json") }
        let file = try disk.open(segments[position], .readWrite)
        defer { try? file.close() }
        for size in (entriesEnd..<(try file.size())).reversed() {
            try file.truncate(to: size)
            #expect(try Restore.resolve(request, disk: disk).revision == expected, "cut to \(size) bytes")
            var reader = CatalogReader(try #require(try BackupSource(store: backups.path, disk: disk)), disk: disk)
            try reader.verify(reader.contents.segments)
            let damaged = reader.contents.segments.filter { $0.damage != nil }
            #expect(damaged.map(\.path) == [segments[position]] && damaged.first?.damage?.lostThrough == damaged.first?.last)
        }
        try file.truncate(to: entriesEnd - 1)
        #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: disk) }
    }
}
