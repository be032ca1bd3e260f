import Backups
import Dispatch
import EtcdWire
import FakeBackupStore
import Mutations
import Platform
import Synchronization
import TestSupport
import Testing

@testable import Recovery

@Suite("A replay is a stream")
struct StreamingReplayTests {
    /// What was written to the database of a restore.
    private final class DatabaseWrites: Sendable {
        struct Counts {
            /// The highest offset.
            var extent: Int64 = 0
            /// The most bytes between two commits, which a transaction held in memory.
            var largestBatch: Int64 = 0
            var batch: Int64 = 0
        }

        let counts = Mutex(Counts())

        func observing(_ disk: any Disk) -> ObservedDisk {
            ObservedDisk(disk) { access in
                self.counts.withLock { counts in
                    switch access {
                    case .write(let path, let bytes) where path.hasSuffix("/member/snap/db"):
                        counts.extent = max(counts.extent, bytes.upperBound)
                        counts.batch += Int64(bytes.count)
                        counts.largestBatch = max(counts.largestBatch, counts.batch)
                        // A commit ends with one of the two meta pages.
                        if bytes.upperBound <= 8192 { counts.batch = 0 }
                    default: break
                    }
                }
            }
        }
    }

    /// A replay of a member's whole WAL into `/db`.
    private static func replay(of wal: String, on disk: any Disk, context: ReadContext = ReadContext()) throws -> Replay {
        let part = try HistoryPart(
            HistoryInput([wal]), context: context, backups: nil, scratch: "/scratch", disk: disk, progress: nil)
        return Replay(database: "/db", part: part)
    }

    @Test("A transaction is bounded by bytes, however few entries it has")
    func largeValues() async throws {
        let directory = try TemporaryDirectory()
        let backups = try await ScriptedBackups(in: directory.path, disk: RealDisk(), segmentBytes: 4 << 20)
        for number in 0..<100 { try backups.put("k\(number)", bytes: 200_000) }
        let writes = DatabaseWrites()
        let request = RestoreRequest(from: [backups.path], to: "\(directory.path)/out")
        var replayed: [RecoveryProgress] = []
        let report = try Restore.resolve(request, disk: writes.observing(RealDisk())) {
            if $0.step == .replaying { replayed.append($0) }
        }
        #expect(report.revision == 102)
        // Progress is reported by bytes too, or a slow replay of large values would count as stalled.
        #expect(replayed.map(\.done) == Array(stride(from: 6, through: 100, by: 6)))
        #expect(replayed.allSatisfy { $0.total == 100 && $0.unit == .entries })
        let counts = writes.counts.withLock { $0 }
        #expect(counts.extent > 20_000_000 && counts.largestBatch < 10 << 20, "\(counts)")
    }

    @Test("The search for a deletion needs space for the database, not for everything written since the snapshot")
    func deletionSearch() async throws {
        let directory = try TemporaryDirectory()
        let backups = try await ScriptedBackups(in: directory.path, disk: RealDisk(), segmentBytes: 4 << 20)
        try backups.commit(.deleteRange(DeleteRangeRequest(key: Array("first".utf8))))
        // 24 MB of updates to 1 MB of values. The compactions remove the tombstone too.
        for round in 1...24 as ClosedRange<Int64> {
            for number in 0..<5 { try backups.put("k\(number)", bytes: 200_000) }
            try backups.commit(.compaction(CompactionRequest(revision: 3 + round * 5)))
        }
        let writes = DatabaseWrites()
        let request = RestoreRequest(from: [backups.path], to: "\(directory.path)/out", target: .beforeDelete("first"))
        #expect(try Restore.resolve(request, disk: writes.observing(RealDisk())).revision == 2)
        #expect(writes.counts.withLock { $0.extent } < 12 << 20)
    }

    @Test("A compaction that removes many bytes is committed in batches too")
    func largeCompaction() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for _ in 0..<100 { try backups.put("k", bytes: 5000) }
        try backups.commit(.compaction(CompactionRequest(revision: 102)))
        let commits = Atomic(0)
        let observed = ObservedDisk(disk) {
            if case .write("/db", let bytes) = $0, bytes.upperBound <= 8192 { commits.add(1, ordering: .relaxed) }
        }
        var replay = try Self.replay(of: "/b/wal", on: observed)
        replay.batchBytes = 50_000
        #expect(try replay.run(to: .index(backups.index - 1)).revision == 102)
        commits.store(0, ordering: .relaxed)
        #expect(try replay.run(to: .latest).index == backups.index)
        // Each commit writes one of the two meta pages.
        #expect(commits.load(ordering: .relaxed) >= 5)
        let facts = try #require(try Inspect.run("/db", disk: disk).facts.database)
        #expect(facts.rows == 2 && !facts.isCompacting && facts.findings == [])
    }

    @Test("A run continues from the key index of the last one, unless the database has changed since", arguments: 1...4)
    func savedIndex(seed: Int) throws {
        let made = try Fabricated(seed: UInt64(seed), steps: 80, applied: 0)
        var context = ReadContext()
        (context.indexCachePath, context.indexCacheBytes) = ("/key-index", 0)
        let saving = try Self.replay(of: "\(made.path)/member/wal", on: made.disk, context: context)
        for index in stride(from: 10, through: 40, by: 5) as StrideThrough<UInt64> {
            #expect(try saving.run(to: .index(index)).loadedRows == 0, "entry \(index)")
        }
        _ = try Self.replay(of: "\(made.path)/member/wal", on: made.disk).run(to: .index(50))
        #expect(try saving.run(to: .index(60)).loadedRows > 0)
        #expect(try saving.run(to: .latest).loadedRows == 0)
        #expect(try Verify.run("/db", disk: made.disk).hashKV == made.hashes[UInt64(made.entries.count)]?.hash)
    }

    @Test("Run to one revision after the other, it reports the same changes and makes the same data", arguments: 1...4)
    func stopAndResume(seed: Int) throws {
        let made = try Fabricated(seed: UInt64(seed), steps: 80, applied: 0)
        let last = try #require(made.hashes[UInt64(made.entries.count)])
        let everything = KeyRange(prefix: [])
        var replay = try Self.replay(of: "/m/member/wal", on: made.disk)
        replay.batchBytes = 1000
        var whole: [Replay.Change] = []
        _ = try replay.run(to: .latest, watching: everything) { whole.append($0) }
        #expect(whole.map(\.revision) == Array(2...last.header.revision), "seed \(seed)")
        #expect(whole.allSatisfy { made.hashes[$0.index]?.header.revision == $0.revision }, "seed \(seed)")

        try made.disk.remove("/db")
        var steps: [Replay.Change] = []
        for revision in 2...last.header.revision {
            let outcome = try replay.run(to: .revision(revision), watching: everything) { steps.append($0) }
            #expect(outcome.revision == revision && steps.last?.revision == revision, "seed \(seed)")
        }
        #expect(steps.map(\.events) == whole.map(\.events), "seed \(seed)")
        #expect(try Verify.run("/db", disk: made.disk).hashKV == last.hash, "seed \(seed)")
    }

    /// A copy of a store in a bucket.
    private static func bucket(of backups: ScriptedBackups, on disk: any Disk) throws -> MemoryFiles {
        let (directory, bucket) = (DirectoryFiles(path: backups.path, disk: disk), MemoryFiles(uri: "s3://bucket"))
        for file in try directory.list("") {
            try bucket.put(file.name, try directory.read(file.name, at: 0, count: Int(file.size)), if: .always)
        }
        return bucket
    }

    enum Reader: CaseIterable { case restore, beforeDelete, verification, scheduledVerification }

    @Test("Downloads are discarded, and a long WAL is downloaded once", arguments: Reader.allCases)
    func longArchive(reader: Reader) async throws {
        let (directory, memory) = (try TemporaryDirectory(), SimulatedDisk(seed: 1))
        let backups = try await ScriptedBackups(in: "/b", disk: memory, segmentBytes: 5000)
        // Each segment takes a block of the scratch file.
        for number in 0..<200 {
            if number == 190 { try backups.commit(.deleteRange(DeleteRangeRequest(key: Array("first".utf8)))) }
            try backups.put("k", bytes: 5000)
        }
        let bucket = try Self.bucket(of: backups, on: memory)
        let downloads = Mutex<[String: Int]>([:])
        let extent = Atomic<Int64>(0)
        let lookups = Atomic(0)
        bucket.fail { operation, name in
            // This store has no conditional read, so each read comes with a lookup of its own.
            if operation == .stat { lookups.add(1, ordering: .relaxed) }
            if operation == .read { lookups.subtract(1, ordering: .relaxed) }
            if operation == .read, name.hasSuffix(".wal") { downloads.withLock { $0[name, default: 0] += 1 } }
            return nil
        }
        let local = ObservedDisk(RealDisk()) { access in
            guard case .write(let path, let bytes) = access, path.contains("fetched") else { return }
            extent.max(bytes.upperBound, ordering: .relaxed)
        }
        let disk = BackupDisk(local, stores: OnlyStore(only: bucket), scratch: directory.path, keeps: nil)
        let scratch = "\(directory.path)/out"
        switch reader {
        case .restore, .beforeDelete:
            let target: RestoreTarget = reader == .restore ? .latest : .beforeDelete("first")
            let request = RestoreRequest(from: ["s3://bucket"], to: scratch, target: target)
            #expect(try Restore.resolve(request, disk: disk).revision == (reader == .restore ? 203 : 192))
        case .verification:
            let source = try #require(try BackupSource(store: "s3://bucket", disk: disk))
            let result = try StoreVerification(source, scratch: scratch, disk: disk)
            #expect(result.problems == [] && result.ends["abc"]?.revision == 203)
            #expect(result.catalog["abc"]?.segments.allSatisfy(\.isVerified) == true)
        case .scheduledVerification:
            let source = try #require(try BackupSource(store: "s3://bucket", disk: disk))
            let result = try StoreVerification.checkArchive(
                after: source.snapshots[0], in: source, scratch: scratch, disk: disk)
            #expect(result.damaged == [] && result.replay?.revision == 203)
        }
        // The first segment is read before the replay, which follows the time marks of all others.
        #expect(downloads.withLock { $0.filter { $0.value > 1 } }.count <= 1)
        // Closed segments are opened as they were listed.
        let lookupCount = lookups.load(ordering: .relaxed)
        #expect(lookupCount < 30)
        let usedMiB = extent.load(ordering: .relaxed) >> 20
        #expect(usedMiB > 100 && usedMiB < 150)
    }

    @Test("The next segments are downloaded while the reader waits for the current one")
    func prefetch() async throws {
        let memory = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: memory, segmentBytes: 5000)
        for _ in 0..<8 { try backups.put("k", bytes: 5000) }
        let names = try backups.segments().map { String($0.dropFirst(backups.path.count + 1)) }
        let bucket = try Self.bucket(of: backups, on: memory)
        let started = DispatchSemaphore(value: 0)
        let overlaps = Atomic(0)
        bucket.fail { operation, name in
            guard operation == .read, let position = names.firstIndex(of: name) else { return nil }
            // The first segment is read before the replay begins.
            if (2...SegmentPrefetcher.depth).contains(position) { started.signal() }
            for _ in 1..<SegmentPrefetcher.depth where position == 1 && started.wait(timeout: .now() + 20) == .success {
                overlaps.add(1, ordering: .relaxed)
            }
            return nil
        }
        let disk = BackupDisk(memory, stores: OnlyStore(only: bucket), scratch: "/scratch", keeps: nil)
        let report = try await onOwnThread {
            try Restore.resolve(RestoreRequest(from: ["s3://bucket"], to: "/out"), disk: disk)
        }
        #expect(report.revision == 10 && overlaps.load(ordering: .relaxed) == SegmentPrefetcher.depth - 1)
    }

    @Test("The verification of a store downloads small segments further ahead than a restore does")
    func verificationPrefetch() async throws {
        let memory = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: memory, segmentBytes: 5000)
        for _ in 0..<24 { try backups.put("k", bytes: 5000) }
        let names = try backups.segments().map { String($0.dropFirst(backups.path.count + 1)) }
        let bucket = try Self.bucket(of: backups, on: memory)
        let started = DispatchSemaphore(value: 0)
        let overlaps = Atomic(0)
        bucket.fail { operation, name in
            guard operation == .read, let position = names.firstIndex(of: name) else { return nil }
            if position == 15 { started.signal() }
            if position == 5, started.wait(timeout: .now() + 20) == .success { overlaps.add(1, ordering: .relaxed) }
            return nil
        }
        let disk = BackupDisk(memory, stores: OnlyStore(only: bucket), scratch: "/scratch", keeps: nil)
        let source = try #require(try BackupSource(store: "s3://bucket", disk: disk))
        let result = try await onOwnThread { try StoreVerification(source, scratch: "/out", disk: disk) }
        #expect(result.problems == [] && overlaps.load(ordering: .relaxed) == 1)
    }

    @Test("A cancelled replay ends at the next entry, and leaves nothing")
    func cancellation() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for _ in 0..<3 { try backups.put("k", bytes: 1 << 20) }
        let request = RestoreRequest(from: [backups.path], to: "/out")
        let cancellation = Cancellation()
        var replayed: [Int64] = []
        let error = #expect(throws: RecoveryError.self) {
            try Restore.resolve(request, context: ReadContext(cancellation: cancellation), disk: disk) { progress in
                guard progress.step == .replaying else { return }
                replayed.append(progress.done)
                cancellation.cancel()
            }
        }
        #expect(error?.what == "the restore was cancelled" && replayed == [1])
        #expect(try disk.stat("/out.part") == nil)
    }

    @Test("A full disk during a replay is not damage")
    func fullDisk() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for _ in 0..<10 { try backups.put("k", bytes: 50_000) }
        disk.setCapacity(disk.usedBytes + 200_000)
        let error = #expect(throws: RecoveryError.self) {
            try Restore.resolve(RestoreRequest(from: [backups.path], to: "/out"), disk: disk)
        }
        #expect(error?.code == .disk && error?.file == "/out.part/member/snap/db", "\(String(describing: error))")
    }
}
