import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable internal import ExecutorFixtures
@testable import WALArchive

/// A member's WAL, and the workers that archive it in a directory or a bucket, run by hand.
private final class ArchivingHost {
    static let folder = "archive/abc-0000000000000000/"

    let bucket = OneBucket()
    let disk = SimulatedDisk(seed: 1)
    let clock = TestClock(now: Timestamp(seconds: 1_795_000_000))
    let files: any BackupFiles
    var source: LogArchives.Source
    private let log: WriteAheadLog
    private var follower: LogArchiveFollower?
    private(set) var last: UInt64 = 0

    init(isBucket: Bool) throws {
        self.files = isBucket ? self.bucket.memory : DirectoryFiles(path: "/store", disk: self.disk)
        self.source = LogArchives.Source(
            cluster: "default/orders/u1", root: "/spool",
            store: isBucket ? .s3(S3Location(bucket: "etcd", prefix: "orders")) : .directory("/store"), log: "/m/wal",
            endpoints: [], maxLag: .seconds(5), writer: StoreWriter(cluster: "default/orders", uid: "u1"))
        try self.files.recordOwner()
        try self.disk.makeDirectory("/m")
        self.log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
    }

    var observation: ArchiveObservation? { get async { await self.follower?.observation } }

    func restart() async {
        await self.follower?.close()
        let disk = BackupDisk(self.disk, stores: self.bucket, scratch: "/scratch")
        let sender = ArchiveSender(self.source.route, in: self.bucket, disk: disk, on: WorkerThread(named: "send"))
        self.follower = LogArchiveFollower(self.source, sender: sender, disk: disk, on: WorkerThread(named: "archives"))
    }

    func commit() throws {
        self.last += 1
        let entry = RaftEntry(term: 1, index: self.last, data: Array(repeating: 7, count: 100))
        try self.log.append([entry], HardState(term: 1, vote: 7, commit: self.last))
    }

    /// Takes a turn every four seconds.
    func run(seconds: Int, isWriting: Bool = true) async throws {
        if self.follower == nil { await self.restart() }
        guard let follower else { return }
        for _ in 0..<seconds / 4 {
            if isWriting { try self.commit() }
            self.clock.advance(by: .seconds(4))
            self.source.commit = .init(index: self.last, at: self.clock.now())
            _ = await follower.redirect(to: self.source)
            _ = await follower.round(now: self.clock.now())
            _ = await follower.sync(self.clock)
        }
    }

    /// As before the spool is deleted.
    func flush() async -> Bool {
        guard let follower else { return false }
        await follower.flush(self.clock)
        return await !follower.awaitsUpload
    }

    var pieces: [String] { get throws { try self.files.list("archive/").map(\.name).filter { $0.contains(".open/") } } }

    /// The last entry that a new reader reaches from the first one.
    var lastReadableEntry: UInt64 {
        get throws {
            let (files, copy) = (PiecedFiles(self.files), SimulatedDisk(seed: 2))
            for file in try files.list("archive/") where file.name.hasSuffix(".wal") {
                try copy.makeDirectory("/\(FileName(file.name).folder.dropLast())")
                try copy.open("/\(file.name)", .createNew).write(try files.read(file, at: 0, count: Int(file.size)), at: 0)
            }
            var end: UInt64 = 0
            for location in try ArchiveRoot("/archive", disk: copy).locations() where location.base <= end {
                let base = WALSnapshot(index: location.base, term: min(location.base, 1))
                end = max(
                    end, try LogReader.read("/archive/\(location.name)", after: base, disk: copy).entries.last?.index ?? 0)
            }
            return end
        }
    }
}

@Suite("Reading the WAL archive back from its store", .timeLimit(.minutes(5)))
struct ArchiveReadBackTests {
    enum Fault: CaseIterable {
        case newestPiecesRemoved, firstPieceRemoved, middlePieceRemoved, middlePieceTruncated, archiveRemoved

        func apply(to files: any BackupFiles, _ pieces: [String]) throws {
            switch self {
            case .newestPiecesRemoved: try files.remove(Array(pieces.suffix(2)))
            case .firstPieceRemoved: try files.remove([pieces[0]])
            case .middlePieceRemoved: try files.remove([pieces[1]])
            case .middlePieceTruncated: try files.put(pieces[1], try files.read(pieces[1], at: 0, count: 50), if: .always)
            case .archiveRemoved: try files.remove(pieces)
            }
        }
    }

    @Test("The open segment is repaired from the spool", arguments: Fault.allCases, [false, true])
    func repair(fault: Fault, isBucket: Bool) async throws {
        for (isWriting, restarts) in [(true, false), (false, false), (true, true)] {
            let host = try ArchivingHost(isBucket: isBucket)
            try await host.run(seconds: 40)
            try await host.run(seconds: 8, isWriting: false)
            #expect(await host.observation?.storeChanges == 0)
            try fault.apply(to: host.files, try host.pieces)
            if restarts { await host.restart() }
            try await host.run(seconds: 64, isWriting: isWriting)
            try await host.run(seconds: 8, isWriting: false)
            let seen = try #require(await host.observation)
            #expect(try host.lastReadableEntry == host.last && seen.position.index == host.last && seen.failure == nil)
            #expect(restarts || seen.storeChanges > 0)
        }
    }

    @Test("Pieces behind a damaged one stay if the spool does not have their entries")
    func foreignPieces() async throws {
        let host = try ArchivingHost(isBucket: true)
        try await host.run(seconds: 40)
        let pieces = try host.pieces
        try host.files.remove([pieces[2]])
        await host.restart()
        try host.disk.removeTree("/spool")
        try await host.run(seconds: 12)
        try await host.run(seconds: 8, isWriting: false)
        #expect(try Set(host.pieces).isSuperset(of: pieces[3...]) && !host.pieces.contains(pieces[2]))
        #expect(try host.lastReadableEntry == host.last)
    }

    @Test("Nothing is claimed of a store that has lost the end and refuses uploads")
    func unrepairable() async throws {
        let host = try ArchivingHost(isBucket: true)
        try await host.run(seconds: 40)
        try host.files.remove(Array(try host.pieces.suffix(3)))
        host.bucket.memory.fail { operation, _ in operation == .put ? .refusal(.full) : nil }
        try await host.run(seconds: 64, isWriting: false)
        let seen = try #require(await host.observation)
        #expect(seen.position.index == 0 && seen.completeUntil == nil)
    }

    @Test("A store that cannot be listed is reported, although uploads succeed")
    func unlistable() async throws {
        let host = try ArchivingHost(isBucket: true)
        try await host.run(seconds: 40)
        host.bucket.memory.fail { operation, _ in operation == .list ? .refusal(.denied) : nil }
        try await host.run(seconds: 100)
        #expect(await host.observation?.failure?.contains("cannot be read back") == true)
    }

    @Test(
        "A closed segment that was truncated is reported until it is put back, also after a restart", arguments: [false, true])
    func truncatedSegment(isBucket: Bool) async throws {
        let host = try ArchivingHost(isBucket: isBucket)
        try await host.run(seconds: 12)
        host.clock.advance(by: .seconds(600))
        try await host.run(seconds: 12)
        let name = "\(ArchivingHost.folder)\(SegmentName(sequence: 0, index: 0))"
        let bytes = try host.files.read(name, at: 0, count: 1 << 20)
        try host.files.put(name, Array(bytes.dropLast(9)), if: .always)
        for _ in 0..<2 {
            try await host.run(seconds: 64)
            #expect(await host.observation?.resizedFiles == ["\(host.source.store.path)/\(name)"])
            await host.restart()
        }
        try await host.run(seconds: 4)
        try host.files.remove([name])
        try await host.run(seconds: 64)
        try host.files.put(name, Array(bytes.dropLast(9)), if: .always)
        try await host.run(seconds: 64)
        #expect(await host.observation?.resizedFiles.count == 1, "it was away, as on an unmounted volume")
        try host.files.put(name, bytes, if: .always)
        try await host.run(seconds: 64)
        #expect(await host.observation?.resizedFiles == [])
    }

    @Test("An archive whose start.json is damaged is continued")
    func damagedStart() async throws {
        let host = try ArchivingHost(isBucket: true)
        try await host.run(seconds: 12)
        host.clock.advance(by: .seconds(600))
        try await host.run(seconds: 12)
        try host.files.put(ArchivingHost.folder + "start.json", [1], if: .always)
        await host.restart()
        try await host.run(seconds: 12)
        try await host.run(seconds: 8, isWriting: false)
        #expect(await host.observation?.position.index == host.last)
        #expect(try host.bucket.archives.count == 1)
    }

    @Test("An open segment that verification found damaged is closed, and uploaded whole")
    func verifiedDamage() async throws {
        let host = try ArchivingHost(isBucket: true)
        try await host.run(seconds: 20)
        let name = "\(ArchivingHost.folder)\(SegmentName(sequence: 0, index: 0))"
        host.source.damagedSegments = ["\(host.source.store.path)/\(name)"]
        try await host.run(seconds: 20)
        #expect(try host.files.list("archive/").filter { $0.name.hasSuffix(".wal") }.map(\.name) == [name])
        #expect(await host.observation?.storeChanges == 1)
    }

    @Test("Nothing is written below a mount point, and the store continues when it is back", arguments: [false, true])
    func unmounted(restarts: Bool) async throws {
        let host = try ArchivingHost(isBucket: false)
        try await host.run(seconds: 20)
        try host.disk.rename("/store", to: "/volume")
        if restarts { await host.restart() }
        try await host.run(seconds: 72)
        #expect(try host.disk.stat("/store") == nil)
        #expect(await host.observation?.failure?.contains("is missing or was replaced") == true)
        try host.disk.rename("/volume", to: "/store")
        try await host.run(seconds: 8, isWriting: false)
        #expect(try host.lastReadableEntry == host.last)
    }

    @Test("A spool that was removed is rebuilt from the store", arguments: [false, true])
    func removedSpool(isBucket: Bool) async throws {
        let host = try ArchivingHost(isBucket: isBucket)
        try await host.run(seconds: 20)
        try host.disk.removeTree("/spool")
        try await host.run(seconds: 20)
        try await host.run(seconds: 8, isWriting: false)
        #expect(try host.lastReadableEntry == host.last)
    }

    @Test("A directory that an earlier version appended to is continued without a gap, and its files stay as they are")
    func appendedStore() async throws {
        let host = try ArchivingHost(isBucket: false)
        for _ in 0..<3 { try host.commit() }
        let former = LogArchiver(root: "/store/archive", cluster: host.source.cluster, disk: host.disk)
        _ = try former.round(following: "/m/wal", now: host.clock.now())
        former.close()
        let before = try host.files.list(ArchivingHost.folder)
        try await host.run(seconds: 20)
        try await host.run(seconds: 8, isWriting: false)
        #expect(try host.lastReadableEntry == host.last && host.files.list(ArchivingHost.folder) == before)
        #expect(await host.observation?.began == nil)
    }

    @Test("A segment that an earlier version appended to stays, although its time marks are lost")
    func appendedStoreWithoutMarks() async throws {
        let host = try ArchivingHost(isBucket: false)
        for _ in 0..<3 { try host.commit() }
        let former = LogArchiver(root: "/store/archive", cluster: host.source.cluster, disk: host.disk)
        _ = try former.round(following: "/m/wal", now: host.clock.now())
        former.close()
        try host.files.remove(try host.files.list(ArchivingHost.folder).map(\.name).filter { $0.hasSuffix(".times") })
        let before = try host.files.list(ArchivingHost.folder)
        try await host.run(seconds: 20)
        try await host.run(seconds: 8, isWriting: false)
        #expect(try host.lastReadableEntry == host.last && host.files.list(ArchivingHost.folder) == before)
    }

    @Test("The last flush uploads a closed segment that the store has just lost", arguments: [false, true])
    func lostBeforeFlush(isBucket: Bool) async throws {
        let host = try ArchivingHost(isBucket: isBucket)
        try await host.run(seconds: 12)
        host.clock.advance(by: .seconds(600))
        try await host.run(seconds: 12)
        let name = "\(ArchivingHost.folder)\(SegmentName(sequence: 0, index: 0))"
        try host.files.remove(try host.pieces.filter { $0.hasPrefix(name) } + [name])
        #expect(await host.flush())
        #expect(try host.lastReadableEntry == host.last)
    }

    @Test("The WAL since the newest snapshot is counted")
    func growth() async throws {
        let host = try ArchivingHost(isBucket: false)
        try await host.run(seconds: 20)
        #expect(await host.observation?.bytesSinceSnapshot == nil)
        host.source.newestSnapshotEntry = host.last
        try await host.run(seconds: 12)
        #expect(await host.observation?.bytesSinceSnapshot == 300)
    }

    @Test("In a week's archive, a pass makes five requests at most, and finds a lost file after the snapshot at once")
    func longArchive() throws {
        let store = PagedStore()
        func name(_ sequence: UInt64) -> String {
            ArchivingHost.folder + "\(SegmentName(sequence: sequence, index: sequence * 10))"
        }
        func manifest(_ sequence: UInt64) -> [UInt8] {
            ArchivedSegment(
                name: FileName(name(sequence)).leaf, cluster: "", clusterID: "abc", after: LogPosition(index: 0, term: 1),
                last: LogPosition(index: sequence * 10 + 9, term: 1), openedAt: Timestamp(seconds: 0),
                closedAt: Timestamp(seconds: 0), sizeBytes: 1, sha256: "", previous: ""
            ).encoded()
        }
        let names = (UInt64(0)..<1500).flatMap { sequence in ["", ".manifest.json", ".times"].map { name(sequence) + $0 } }
        store.files.withLock { $0 = names.map { BackupFile(name: $0, size: 1, modified: Timestamp(seconds: 0), tag: "") } }
        for sequence in [UInt64(0), 1499] {
            try store.manifests.put(name(sequence) + ".manifest.json", manifest(sequence), if: .absent)
        }
        let (disk, now) = (SimulatedDisk(seed: 1), Timestamp(seconds: 0))
        let archive = SentArchive(
            ArchiveLocation(clusterID: 0xabc, base: 0), spool: SpooledArchive(path: "/spool/a", disk: disk),
            files: PiecedFiles(store), settings: ArchiveMirror.Settings(), writer: "w", now: now)
        _ = try archive.look(now)
        var readBack = ArchiveReadBack(storePath: "s3://memory", spool: "/spool", disk: disk)
        func pass() throws -> ArchiveReadBack.Findings {
            store.requests.store(0, ordering: .relaxed)
            let findings = try readBack.run(on: archive, after: 11_005)
            let requests = store.requests.load(ordering: .relaxed)
            #expect(requests <= 5)
            return findings
        }
        #expect(try (0..<5).allSatisfy { _ in try !pass().hasChanged })
        try store.remove([name(1100)])
        #expect(try pass().lostSegment == 11_000)
        try store.remove([name(700)])
        #expect(try (0..<5).compactMap { _ in try pass().lostSegment } == [7000])
    }
}

/// A bucket that lists a thousand files at a time. Only a few manifests have contents.
private final class PagedStore: BackupFiles, BulkOperations {
    /// Sorted.
    let files = Mutex<[BackupFile]>([])
    let manifests = MemoryFiles()
    let requests = Atomic(0)

    var uri: String { self.manifests.uri }

    func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        self.requests.add(1, ordering: .relaxed)
        let rest = self.files.withLock { $0.drop { $0.name <= name } }
        return ListingPage(files: Array(rest.prefix(firstPageOnly ? 1000 : .max)), isLast: !firstPageOnly || rest.count <= 1000)
    }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        self.requests.add(1, ordering: .relaxed)
        return try self.manifests.read(name, at: offset, count: count)
    }

    func remove(_ names: [String]) throws(BackupError) { self.files.withLock { $0.removeAll { names.contains($0.name) } } }
    func bulkRemove(_ names: [String]) throws(BackupError) { try self.remove(names) }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.manifests.stat(name) }
    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { throw BackupError(.refused, "listed without pages") }
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw BackupError(.refused, "read-only")
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw BackupError(.refused, "read-only") }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}
}
