import Backups
import Codecs
import Platform
import Testing
import WALArchive

@testable import Recovery

@Suite("Reading backups while the cluster takes writes")
struct ConcurrentReaderTests {
    @Test("A restore reaches its target wherever the spool is pruned during it", arguments: [false, true], [1, 2] as [UInt64])
    func spoolIsPruned(isCompressed: Bool, seed: UInt64) async throws {
        let history = try await BackupHistory(
            seed: seed, isBucket: true, encodings: isCompressed ? [Encoding(compresses: true, recipients: [])] : [])
        var random = SeededRandom(seed: seed)
        for round in 0..<6 {
            let point = try #require(history.points.last)
            var request = RestoreRequest(
                from: [], to: "/out-\(round)", target: round % 2 == 0 ? .time(point.time) : .revision(point.revision))
            request.sources.append(.backups(try history.liveSource()))
            var readCount = 0
            _ = try Restore.resolve(request, disk: history.liveDisk { _ in readCount += 1 })
            // The first round prunes when the snapshot is opened, the others before any read.
            let chosen = Int.random(in: 0..<readCount, using: &random)
            var (reads, isPruned) = (0, false)
            let disk = history.liveDisk { path in
                defer { reads += 1 }
                guard !isPruned, path.hasSuffix(".snapshot") && round == 0 || reads == chosen && round > 0 else { return }
                isPruned = true
                #expect(throws: Never.self) { try history.writeAndPruneSpool() }
            }
            let report = try Restore.resolve(request, disk: disk)
            #expect(isPruned && report.revision == point.revision, "seed \(seed), round \(round), read \(chosen)")
            #expect(report.omitted == [], "seed \(seed), round \(round), read \(chosen)")
        }
    }

    @Test("Segments that are uploaded and pruned between the listings of the spool and the store are not a gap")
    func prunedBetweenListings() async throws {
        let history = try await BackupHistory(seed: 1, isBucket: true)
        let source = try history.liveSource()
        var rootCount = 0
        let disk = history.liveDisk { path in
            guard source.archiveRoots.contains(path) else { return }
            rootCount += 1
            if rootCount == 2 { #expect(throws: Never.self) { try history.writeAndPruneSpool() } }
        }
        let timeline = try #require(CatalogReader(source, disk: disk).catalog.timelines.last)
        #expect(rootCount == 2 && timeline.gaps == [] && timeline.ranges.count == 1)
    }

    @Test("Segments that retention removes during a listing are not damage", arguments: [false, true])
    func removedWhileListed(isBucket: Bool) async throws {
        let history = try await BackupHistory(seed: 1, isBucket: isBucket)
        try history.writeAndPruneSpool()
        var source = try history.liveSource()
        source.archiveRoots.removeSubrange(1...)
        source.clusterIDs = [try #require(history.points.last).clusterID]
        let before = CatalogReader(source, disk: history.liveDisk()).contents.segments
        var isRemoved = false
        let disk = history.liveDisk { path in
            guard !isRemoved, path.hasSuffix(".times") else { return }
            isRemoved = true
            #expect(throws: Never.self) { try history.removeOldSegments() }
        }
        let after = CatalogReader(source, disk: disk).contents.segments
        #expect(!after.isEmpty && after.count < before.count)
        #expect(after.allSatisfy { $0.damage == nil && !$0.lacksTimes })
    }

    @Test("A segment that retention removes before it is verified is an error, not damage", arguments: [false, true])
    func removedBeforeVerification(isBucket: Bool) async throws {
        let history = try await BackupHistory(seed: 1, isBucket: isBucket)
        try history.writeAndPruneSpool()
        var source = try history.liveSource()
        source.archiveRoots.removeSubrange(1...)
        var reader = CatalogReader(source, disk: history.liveDisk())
        try history.removeOldSegments()
        let segments = reader.contents.segments
        let error = #expect(throws: RecoveryError.self) { try reader.verify(segments) }
        #expect(error?.code == .disk && error?.what.contains("was removed by retention") == true, "\(error?.what ?? "")")
    }
}
