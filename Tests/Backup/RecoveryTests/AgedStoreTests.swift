import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Synchronization
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

/// A bucket that lists 30 names in a page and deletes in batches, and counts its requests.
private final class PagedBucket: BackupFiles, BulkOperations {
    private static let pageSize = 30

    let memory = MemoryFiles()
    private let requests = Mutex(0)

    var uri: String { self.memory.uri }

    /// The number of requests that `work` makes.
    func cost(of work: () throws -> Void) rethrows -> Int {
        let before = self.requests.withLock { $0 }
        try work()
        return self.requests.withLock { $0 } - before
    }

    private func count(_ count: Int = 1) { self.requests.withLock { $0 += count } }

    private func paged(_ files: [BackupFile]) -> [BackupFile] {
        self.count(files.count / Self.pageSize + 1)
        return files
    }

    func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        let files = try self.memory.list(prefix).filter { $0.name > name }
        guard firstPageOnly else { return ListingPage(files: self.paged(files), isLast: true) }
        self.count()
        return ListingPage(files: Array(files.prefix(Self.pageSize)), isLast: files.count <= Self.pageSize)
    }

    func bulkRemove(_ names: [String]) throws(BackupError) {
        self.count((names.count + 999) / 1000)
        try self.memory.remove(names)
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { self.paged(try self.memory.list(prefix)) }
    func entries(_ folder: String) throws(BackupError) -> [BackupFile] { self.paged(try self.memory.entries(folder)) }

    func stat(_ name: String) throws(BackupError) -> BackupFile? {
        self.count()
        return try self.memory.stat(name)
    }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        self.count()
        return try self.memory.read(name, at: offset, count: count)
    }

    func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.read(file.name, at: offset, count: count)
    }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        self.count()
        return try self.memory.put(name, bytes, if: condition)
    }

    func remove(_ names: [String]) throws(BackupError) {
        self.count(names.count)
        try self.memory.remove(names)
    }

    func upload(_ name: String) throws(BackupError) -> any BackupUpload { try self.memory.upload(name) }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}
}

/// An archive with one closed segment for each entry, in a directory and in a bucket.
private final class AgedStore {
    static let location = ArchiveLocation(clusterID: SteadyLog.clusterID, base: 0)
    static let folder = "archive/\(AgedStore.location.name)/"

    let bucket = PagedBucket()
    let disk = SimulatedDisk(seed: 1)
    let archiver: LogArchiver
    private(set) var now = Timestamp(seconds: 1_800_000_000)
    private var log: SteadyLog
    private var random = SeededRandom(seed: 1)

    init(segments: Int) throws {
        self.log = try SteadyLog("/member/wal", on: self.disk)
        self.archiver = LogArchiver(root: "/store/archive", cluster: "orders", disk: self.disk)
        _ = try self.archiver.round(following: self.log.path, now: self.now)
        for _ in 0..<segments { try self.write(with: self.archiver) }
        let directory = "/store/\(Self.folder.dropLast())"
        // The last file is the open segment, which has no entries yet.
        for name in try self.disk.list(directory).dropLast() {
            try self.bucket.memory.put(Self.folder + name, try self.disk.contents(of: "\(directory)/\(name)"), if: .absent)
        }
    }

    /// Commits an entry, which closes a segment.
    func write(with archiver: LogArchiver) throws {
        self.now = self.now + .seconds(600)
        // Without this report, the ten idle minutes would be an outage.
        let idle = LogArchiver.Commit(index: UInt64(self.log.entries.count), at: self.now - .seconds(1))
        _ = try archiver.round(following: self.log.path, commit: idle, now: idle.time)
        try self.log.write(1, using: &self.random)
        _ = try archiver.round(following: self.log.path, now: self.now)
    }

    /// The files and the disk of a controller that has read nothing yet.
    func connect() -> (files: PiecedFiles, disk: any Disk) {
        let files = PiecedFiles(self.bucket)
        return (files, BackupDisk(self.disk, stores: OnlyStore(only: files), scratch: "/scratch"))
    }

    /// Starts a controller that has no spool, and uploads one new entry.
    func restartAndUpload() throws -> (mirror: HousekeptMirror, sent: ArchiveMirror.Sent?) {
        let (files, disk) = self.connect()
        let mirror = HousekeptMirror(spool: "/spool", files: files, cluster: "orders", disk: disk)
        _ = try mirror.prepare(SteadyLog.clusterID, now: self.now)
        let archiver = LogArchiver(root: "/spool", cluster: "orders", disk: self.disk)
        try self.write(with: archiver)
        return (mirror, try mirror.uploader.upload(try #require(archiver.spooled), isLast: false, now: self.now))
    }
}

/// A listing of the 400 segments has 41 pages here, about as many as that of 13,000 in S3. Concurrent requests
/// overlap, so it takes up to 45.
@Suite("The cost of working on an old archive")
struct AgedStoreTests {
    private static let segments = 400

    @Test("The first upload after a restart without a spool needs only the end of the archive")
    func firstUpload() throws {
        let store = try AgedStore(segments: Self.segments)
        var sent: ArchiveMirror.Sent?
        let requests = try store.bucket.cost { sent = try store.restartAndUpload().sent }
        #expect(sent?.base.index == 0 && sent?.position.index == UInt64(Self.segments + 1))
        #expect(requests <= 32)
    }

    @Test("The search for the end finds it whatever the length, and beyond lost segments", arguments: [9, 10, 11, 21, 64, 97])
    func findsEnd(segments: Int) throws {
        let store = try AgedStore(segments: segments)
        let manifests = try store.bucket.memory.list(AgedStore.folder).map(\.name).filter { $0.hasSuffix(".manifest.json") }
        for manifest in manifests.dropFirst(12).dropLast(2) {
            try store.bucket.memory.remove(try store.bucket.memory.list(String(manifest.dropLast(14))).map(\.name))
        }
        #expect(try store.restartAndUpload().sent?.position.index == UInt64(segments + 1))
    }

    @Test(
        "A listing in concurrent pages has every name once, however the files are spread",
        arguments: UInt64(0)..<(isLongRun ? 50 : 10))
    func concurrentPages(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let bucket = PagedBucket()
        var sequence = seed == 0 ? UInt64.max - 5000 : UInt64.random(in: 0...1000, using: &random)
        for _ in 0..<Int.random(in: 1...150, using: &random) {
            sequence += Int.random(in: 0..<20, using: &random) == 0 ? UInt64.random(in: 2...30, using: &random) : 1
            let count = Int.random(in: 0..<30, using: &random) == 0 ? 70 : Int.random(in: 1...4, using: &random)
            let segment = AgedStore.folder + "\(SegmentName(sequence: sequence, index: 1))"
            for piece in 0..<count { try bucket.memory.put("\(segment).open/\(piece)", [], if: .absent) }
        }
        for name in [".hidden", "0.tmp", "start.json"] { try bucket.memory.put(AgedStore.folder + name, [], if: .absent) }
        #expect(try ArchivePages(AgedStore.folder, of: bucket)?.list() == bucket.memory.list(AgedStore.folder))
    }

    @Test("Retention costs listings, and one request for each segment that it removes")
    func retention() throws {
        let store = try AgedStore(segments: Self.segments)
        let mirror = try store.restartAndUpload().mirror
        let requests = try store.bucket.cost {
            try mirror.retain(KeptSnapshots(oldest: [SteadyLog.clusterID: 30], since: Timestamp(seconds: 0)))
        }
        #expect(try store.bucket.memory.list(AgedStore.folder).first?.name.hasSuffix("000000001f.wal") == true)
        #expect(requests <= 45 + 30 + 17)

        let restarted = try store.restartAndUpload().mirror
        let again = try store.bucket.cost {
            try restarted.retain(KeptSnapshots(oldest: [SteadyLog.clusterID: 30], since: Timestamp(seconds: 0)))
        }
        #expect(again <= 12, "with nothing to remove, the first page is enough")
    }

    /// Snapshots that end in every other segment.
    private static let snapshots = stride(from: 2, through: Self.segments, by: 2).map { index in
        SnapshotManifest(
            name: "s\(index)", uri: "s3://memory/s\(index).snapshot",
            labels: SnapshotLabels(
                cluster: "orders", clusterID: "abc", member: "m", takenAt: Timestamp(seconds: 1_900_000_000)),
            sizeBytes: 1, sha256: "1",
            contents: SnapshotContents(
                revision: Int64(index), compactRevision: 0, raftIndex: UInt64(index), raftTerm: 1, keys: 1, rows: 1, members: []
            ),
            previous: "", number: Int64(index))
    }

    @Test("Listing the backups takes one listing and a fixed number of reads, also with a gap", arguments: [false, true])
    func listing(hasGap: Bool) throws {
        let store = try AgedStore(segments: Self.segments)
        if hasGap {
            let lost = AgedStore.folder + "\(SegmentName(sequence: 200, index: 201))"
            try store.bucket.memory.remove(try store.bucket.memory.list(lost).map(\.name))
        }
        let source = BackupSource(snapshots: Self.snapshots, archiveRoots: ["s3://memory/archive"])
        var contents = StoreContents(snapshots: [])
        let requests = store.bucket.cost {
            contents = CatalogReader(source, disk: store.connect().disk, comparesManifests: true).contents
        }
        // Afterwards, because a verification reads ahead on threads that may outlive it, and their requests would be counted.
        var verified = CatalogReader(source, disk: store.connect().disk)
        try verified.verify(verified.contents.segments)
        let exact = try #require(verified.catalog.timelines.first)
        #expect(exact.windows.count == (hasGap ? 2 : 1) && exact.windows.last?.upperBound == store.now)
        let listed = BackupCatalog(contents)
        #expect(
            listed.timelines.first?.windows == exact.windows
                && listed.timelines.first?.gaps.map(\.after) == exact.gaps.map(\.after))
        #expect(requests <= 45 + 40)
    }

    @Test("A restore dates only its own snapshot and the next one by the archive")
    func dating() throws {
        let store = try AgedStore(segments: Self.segments)
        var reader = CatalogReader(
            BackupSource(snapshots: Self.snapshots, archiveRoots: ["s3://memory/archive"]), disk: store.connect().disk)
        let path = try #require(reader.catalog.paths(to: .revision(201)).first)
        let requests = try store.bucket.cost {
            let changes = [try reader.dateSnapshots(of: path), try reader.dateSnapshots(of: path)]
            #expect(changes == [true, false])
        }
        let dated = try #require(reader.catalog.paths(to: .revision(201)).first)
        #expect(dated.snapshotTime == store.now - .seconds(600 * 200) && requests <= 6)
    }

    @Test("Closing a segment neither lists the archive nor reads a manifest")
    func closing() throws {
        let store = try AgedStore(segments: 5)
        store.archiver.close()
        var paths: [String] = []
        let archiver = LogArchiver(
            root: "/store/archive", cluster: "orders", disk: ReadObservingDisk(store.disk) { paths.append($0) })
        try store.write(with: archiver)
        #expect(paths.count { $0.hasSuffix(".manifest.json") } == 2, "resuming reads the first and the last")
        paths = []
        try store.write(with: archiver)
        #expect(paths.filter { $0.hasPrefix("/store") && !$0.hasSuffix(".wal") } == [])
        let catalog = try ArchiveRoot("/store/archive", disk: store.disk).directory(AgedStore.location).catalog()
        #expect(catalog.closed.count == 6 && catalog.damaged == [:])
    }
}
