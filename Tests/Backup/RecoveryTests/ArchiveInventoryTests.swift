import Backups
import Platform
import Testing

@testable import Codecs
@testable import Recovery

@Suite("What a listing of a WAL archive shows")
struct ArchiveInventoryTests {
    @Test("A copy that never deletes restores the segments before its recorded start", arguments: [false, true])
    func copiedStart(asBucket: Bool) async throws {
        let history = try await BackupHistory(seed: 2, isBucket: false)
        var contents = try history.contents()
        var random = SeededRandom(seed: 1)
        let before = try StoreCopy(contents, asBucket: asBucket, &random).verify().catalog
        // The first copy ends here. Retention then removes more than it has.
        try history.writeAndPruneSpool()
        try history.writeAndPruneSpool()
        try history.removeOldSegments()
        contents.merge(try history.contents()) { $1 }
        let copy = try StoreCopy(contents, asBucket: asBucket, &random)
        let verified = try copy.verify()
        #expect(verified.problems == [])
        let points = history.points.filter { before.offers($0.time) }
        #expect(points.filter { !verified.catalog.offers($0.time) }.map(\.revision) == [])
        let point = try #require(points.last)
        #expect(try copy.restore(.time(point.time)).get().keys == point.keys)
    }

    @Test("A segment with a plaintext piece is not called encrypted")
    func plaintextPieces() async throws {
        let key = try AgeIdentity(key: Array(repeating: 1, count: 32))
        var (random, mixed) = (SeededRandom(seed: 1), 0)
        for seed in 0..<20 as Range<UInt64> where mixed == 0 {
            let history = try await BackupHistory(
                seed: seed, isBucket: true, encodings: [.plain, Encoding(recipients: [key.recipient])], identities: [key])
            let contents = try history.contents()
            let readable = contents.keys.filter { name in
                String(decoding: contents[name] ?? [], as: UTF8.self).contains(BackupHistory.marker)
            }
            let copy = try StoreCopy(contents, asBucket: true, identities: [key], &random)
            let source = try #require(try BackupSource(store: copy.path, disk: copy.disk))
            for segment in CatalogReader(source, disk: copy.disk, comparesManifests: true).contents.segments
            where !segment.recipientIDs.isEmpty && readable.contains(where: { "\(copy.path)/\($0)".hasPrefix(segment.path) }) {
                #expect(segment.hasPlaintextPieces, "seed \(seed): \(segment.path)")
                mixed += 1
            }
        }
        #expect(mixed > 0)
    }
}
