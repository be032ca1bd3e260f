import Backups
import EtcdFiles
import EtcdWire
import Platform
import Synchronization
import Testing

@testable import Recovery

@Suite("A reader reaches its target or fails, whenever the WAL archive changes under it")
struct ChangingArchiveTests {
    enum Change: CaseIterable, Sendable {
        /// As pruning does, with the time marks.
        case lastSegmentsRemoved
        case middleSegmentRemoved
        /// At the end of a record, so that it does not look damaged.
        case lastSegmentTruncated
        case marksRemoved
    }

    enum Reader: CaseIterable, Sendable {
        case latest, time, revision, beforeDelete, verification
    }

    /// Five segments. The key `k` is deleted twice, the second time by the last entry, at revision 12.
    private static func backups(on disk: SimulatedDisk, lastKey: String = "k") async throws -> ScriptedBackups {
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1500)
        for lastKey in ["k", lastKey] {
            for key in ["k", "k", "k", lastKey] { try backups.put(key, bytes: 800) }
            try backups.commit(.deleteRange(DeleteRangeRequest(key: Array("k".utf8))))
        }
        try #require(try backups.segments().count == 5)
        return backups
    }

    private static func apply(_ change: Change, to segments: [String], on disk: SimulatedDisk) throws {
        switch change {
        case .lastSegmentsRemoved:
            for segment in segments.suffix(2) {
                for suffix in ["", ".times"] { try disk.remove(segment + suffix) }
            }
        case .middleSegmentRemoved: try disk.remove(segments[2])
        case .marksRemoved: for segment in segments.suffix(3) { try disk.remove(segment + ".times") }
        case .lastSegmentTruncated:
            var end = 0
            let directory = String(segments[4].dropLast(38))
            _ = try LogWalk.run(directory, disk: disk, visit: { _, item, _ in end = Int(item.offset) })
            try disk.edit(segments[4]) { $0.removeSubrange(end...) }
        }
    }

    /// - Returns: The revision that was reached; nil if verification reports a problem.
    private static func read(_ reader: Reader, _ backups: ScriptedBackups, _ disk: any Disk) throws(RecoveryError) -> Int64? {
        let target: RestoreTarget
        switch reader {
        case .latest: target = .latest
        case .time: target = .time(backups.now)
        case .revision: target = .revision(12)
        case .beforeDelete: target = .beforeDelete("k")
        case .verification:
            guard let source = try BackupSource(store: backups.path, disk: disk) else { return nil }
            let result = try StoreVerification(source, scratch: "/out", disk: disk)
            return result.problems.isEmpty ? result.ends["abc"]?.revision : nil
        }
        return try Restore.resolve(RestoreRequest(from: [backups.path], to: "/out", target: target), disk: disk).revision
    }

    @Test(arguments: Change.allCases, Reader.allCases)
    func atEveryAccess(change: Change, reader: Reader) async throws {
        let original = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: original)
        let segments = try backups.segments()
        let expected: Int64 = reader == .beforeDelete ? 11 : 12
        var errors: [RecoveryError] = []
        for step in 1... {
            let copy = original.afterCrash(.everything)
            let accesses = Atomic(0)
            let disk = ObservedDisk(copy) { access in
                // Counted from the first segment that is opened: what is gone before the listing was never chosen.
                switch access {
                case .open(let path) where path.hasSuffix(".wal"): break
                case .open(let path), .stat(let path):
                    guard accesses.load(ordering: .relaxed) > 0, path.hasPrefix("/b/store") else { return }
                case .read, .write, .sync: return
                }
                guard accesses.add(1, ordering: .relaxed).newValue == step else { return }
                #expect(throws: Never.self) { try Self.apply(change, to: segments, on: copy) }
            }
            do throws(RecoveryError) {
                let revision = try Self.read(reader, backups, disk)
                let isChanged = accesses.load(ordering: .relaxed) >= step
                #expect(revision == expected || revision == nil && isChanged, "access \(step)")
            } catch {
                #expect(error.description.contains("/b/store/archive/"), "access \(step): \(error)")
                errors.append(error)
            }
            #expect(try copy.stat("/out.part") == nil, "access \(step)")
            if accesses.load(ordering: .relaxed) < step { break }
        }
        if change == .lastSegmentsRemoved || change == .middleSegmentRemoved {
            #expect(errors.contains { $0.code == .disk && $0.what.contains("was removed while the WAL was read") })
        }
    }

    @Test("A restore opens the segments between its first and its last one only once")
    func singlePass() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: disk)
        let opened = Mutex<[String]>([])
        let observed = ObservedDisk(disk) { access in
            if case .open(let path) = access { opened.withLock { $0.append(path) } }
        }
        #expect(try Self.read(.latest, backups, observed) == 12)
        let counts = try backups.segments().map { segment in opened.withLock { $0.count { $0 == segment } } }
        #expect(counts[1...3] == [1, 1, 1])
    }

    @Test("The search for a recent deletion opens earlier segments only to replay them")
    func recentDeletion() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: disk)
        let opened = Mutex<[String]>([])
        let observed = ObservedDisk(disk) { access in
            if case .open(let path) = access { opened.withLock { $0.append(path) } }
        }
        var input = HistoryInput([backups.path])
        input.ignoresKeyLists = true
        let history = try HistoryReader(input, scratch: "/out", disk: observed)
        let found = try history.explainedState(at: .beforeDelete("k"), of: .matching { _ in true })
        #expect(found.state.revision == 11)
        let counts = try backups.segments().map { segment in opened.withLock { $0.count { $0 == segment } } }
        #expect(counts[1...2] == [1, 1])
    }

    @Test("Damage that may hide a later deletion refuses a restore to before the deletion, unless it is allowed")
    func deletionBeforeDamage() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: disk)
        try disk.remove(try backups.segments()[3])
        var request = RestoreRequest(from: [backups.path], to: "/out", target: .beforeDelete("k"))
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: disk) }
        #expect(error?.code == .damaged && error?.what.contains("--allow-damaged-log") == true)
        // Recovering deleted keys overwrites nothing, and only warns.
        var tolerant = request
        tolerant.toleratesHiddenDeletions = true
        let report = try Restore.resolve(tolerant, disk: disk)
        #expect(report.revision == 6 && report.omitted.contains { $0.contains("may have been deleted again") })
        request.allowsDamagedLog = true
        #expect(try Restore.resolve(request, disk: disk).revision == 6)
    }

    @Test("A listing's windows leave out an outage in the middle of the archive")
    func listedOutage() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: disk)
        let outage = backups.now + .seconds(30)
        backups.now = backups.now + .seconds(60)
        try backups.put("k", bytes: 1)
        let marked = FileName(try #require(try backups.segments().last))
        try DirectoryFiles(path: String(marked.folder.dropLast()), disk: disk).put("\(marked.leaf).jump", [1], if: .absent)
        for _ in 0..<12 { try backups.put("k", bytes: 800) }
        var reader = CatalogReader(try #require(try BackupSource(store: backups.path, disk: disk)), disk: disk)
        func isOffered() -> Bool {
            let plan = RestorePlanner(reader.catalog, current: nil, divergences: []).plan(to: .time(outage))
            return if case .files = plan { true } else { false }
        }
        #expect(isOffered())
        try reader.readTimesNearJumps()
        #expect(!isOffered())
    }

    @Test("A segment that does not continue the one before it is damage, though each is sound by itself")
    func brokenChecksumChain() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await Self.backups(on: disk)
        let segments = try backups.segments()
        // The same segment of a history that differs in its last entry.
        let other = SimulatedDisk(seed: 1)
        _ = try await Self.backups(on: other, lastKey: "x")
        let foreign = try other.bytes(of: segments[3], limit: 1 << 20)
        try disk.edit(segments[3]) { $0 = foreign }

        var request = RestoreRequest(from: [backups.path], to: "/out")
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: disk) }
        #expect(error?.code == .damaged && error?.file == segments[4] && error?.what.contains("--allow-damaged-log") == true)
        request.allowsDamagedLog = true
        let partial = try Restore.resolve(request, disk: disk)
        #expect(partial.revision == 11 && partial.omitted.contains { $0.contains(segments[4]) })
        // What comes before the damage needs no permission.
        let early = RestoreRequest(from: [backups.path], to: "/out", target: .revision(5))
        #expect(try Restore.resolve(early, disk: disk).revision == 5)
    }
}
