import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform

@testable import Recovery
@testable import WALArchive

/// Requests that were given up, but may still arrive, even after their controller has died.
final class LateRequests {
    private var requests: [() -> Void] = []

    func add(_ request: @escaping () -> Void) { self.requests.append(request) }

    func deliver() {
        let requests = self.requests
        self.requests = []
        for request in requests { request() }
    }
}

/// How one controller reaches the bucket. A call may fail, lose its answer, arrive late, or be the controller's last one; and
/// before any call the other controller may take a whole turn.
// Unchecked: one thread runs a whole world.
final class Line: BackupFiles, @unchecked Sendable {
    private let bucket: MemoryFiles
    private let late: LateRequests
    private var random: SeededRandom
    /// How probable it is that a call goes wrong.
    var faults = 0.0
    /// Whether the store overwrites what is there, whatever it was told.
    var ignoresConditions = false
    var interruption: (() -> Void)?
    private(set) var isDead = false

    init(_ bucket: MemoryFiles, _ late: LateRequests, seed: UInt64) {
        (self.bucket, self.late, self.random) = (bucket, late, SeededRandom(seed: seed))
    }

    var uri: String { self.bucket.uri }

    private func call<Value>(
        isWrite: Bool = false, _ work: @escaping () throws(BackupError) -> Value
    ) throws(BackupError) -> Value {
        if !self.isDead, self.random.chance(0.05), let interruption {
            self.interruption = nil
            interruption()
        }
        if self.random.chance(0.3) { self.late.deliver() }
        let failure = BackupError(.unavailable, "\(self.uri): does not answer")
        if self.isDead { throw failure }
        guard self.random.chance(self.faults) else { return try work() }
        self.isDead = self.random.chance(0.2)
        switch Int.random(in: 0..<3, using: &self.random) {
        case 0: break
        case 1 where isWrite: self.late.add { _ = try? work() }
        default: _ = try? work()
        }
        throw failure
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.call { () throws(BackupError) in try self.bucket.list(prefix) }
    }
    func stat(_ name: String) throws(BackupError) -> BackupFile? {
        try self.call { () throws(BackupError) in try self.bucket.stat(name) }
    }
    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.call { () throws(BackupError) in try self.bucket.read(name, at: offset, count: count) }
    }
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        let condition = self.ignoresConditions ? .always : condition
        return try self.call(isWrite: true) { () throws(BackupError) in
            try self.bucket.put(name, bytes, if: condition)
        }
    }
    func remove(_ names: [String]) throws(BackupError) {
        try self.call { () throws(BackupError) in try self.bucket.remove(names) }
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { try self.bucket.upload(name) }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}
}

/// A bucket as the only store there is.
struct OnlyStore: BackupStores {
    let only: any BackupFiles

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.only }
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (self.only, String(uri.dropFirst(self.only.uri.utf8.count + 1)))
    }
}

/// The log of a member of which every entry is committed at once.
struct SteadyLog {
    static let clusterID: UInt64 = 0xabc

    let path: String
    private let log: WriteAheadLog
    private(set) var entries: [RaftEntry] = []

    init(_ path: String, clusterID: UInt64 = Self.clusterID, on disk: SimulatedDisk) throws {
        try disk.makeDirectory(path.split(separator: "/").dropLast().map { "/\($0)" }.joined())
        let metadata = WALMetadata(nodeID: 7, clusterID: clusterID)
        self.path = path
        self.log = try WriteAheadLog.create(path, metadata: metadata.encoded(), disk: disk, configuration: .small)
    }

    mutating func write(_ count: Int, using random: inout SeededRandom) throws {
        let first = self.entries.count + 1
        let batch = (first..<first + count).map { index in
            RaftEntry(
                term: 1, index: UInt64(index),
                data: (0..<Int.random(in: 1...300, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) })
        }
        guard let last = batch.last else { return }
        self.entries += batch
        try self.log.append(batch, HardState(term: 1, vote: 7, commit: last.index))
    }
}

/// One life of a controller: it archives a log on its machine, and sends the archive to a bucket.
final class Controller {
    let line: Line
    let disk: SimulatedDisk
    let spool: String
    let archiver: LogArchiver
    let mirror: HousekeptMirror
    private var mustPrepare: Bool
    /// The last entry that it was told to be in the bucket.
    private(set) var told: UInt64 = 0
    private(set) var conflicts = 0
    /// What went wrong on the machine itself, where nothing may.
    private(set) var failure: String?

    /// - Parameter waits: Whether it looks at the bucket before it archives anything.
    init(
        _ line: Line, on disk: SimulatedDisk, spool: String, waits: Bool,
        segmentBytes: Int64 = 3000, settings: ArchiveMirror.Settings = Controller.settings
    ) {
        (self.line, self.disk, self.spool, self.mustPrepare) = (line, disk, spool, waits)
        var archiving = LogArchiver.Settings()
        (archiving.segmentBytes, archiving.segmentAge) = (segmentBytes, .seconds(100_000))
        self.archiver = LogArchiver(root: spool, cluster: "orders", disk: disk, settings: archiving)
        let files = PiecedFiles(line)
        self.mirror = HousekeptMirror(
            spool: spool, files: files, cluster: "orders",
            disk: BackupDisk(disk, stores: OnlyStore(only: files), scratch: "\(spool)-scratch"), settings: settings)
    }

    static var settings: ArchiveMirror.Settings {
        var settings = ArchiveMirror.Settings()
        settings.pieceBytes = 700
        return settings
    }

    /// What a controller does again and again.
    @discardableResult
    func turn(following log: String, _ now: Timestamp, commit: LogArchiver.Commit? = nil) -> ArchiveMirror.Sent? {
        if self.mustPrepare {
            self.archiver.close()
            do throws(ArchiveError) { _ = try self.mirror.prepare(SteadyLog.clusterID, now: now) } catch { return nil }
            self.mustPrepare = false
        }
        do throws(ArchiveError) {
            _ = try self.archiver.round(following: log, commit: commit, now: now)
            if let safe = self.mirror.uploader.safe { try self.archiver.pruneSpool(safe.0, through: safe.through) }
        } catch {
            self.failure = error.message
        }
        guard let spooled = self.archiver.spooled else { return nil }
        do throws(ArchiveError) {
            let sent = try self.mirror.send(spooled, now: now)
            self.told = max(self.told, sent?.position.index ?? 0)
            return sent
        } catch {
            if error.isConflict { (self.conflicts, self.mustPrepare) = (self.conflicts + 1, true) }
            return nil
        }
    }
}

/// Reads a bucket as somebody who sees it for the first time.
enum SeenBucket {
    /// The archives as files of a directory, `/archive`.
    static func copy(_ bucket: MemoryFiles) throws -> SimulatedDisk {
        let (files, disk) = (PiecedFiles(bucket), SimulatedDisk(seed: 1))
        for file in try files.list("archive/") where !file.name.contains("\(ArchivePiece.folderSuffix)/") {
            try disk.makeDirectory("/" + file.name.split(separator: "/").dropLast().joined(separator: "/"))
            let bytes = try files.read(file, at: 0, count: Int(file.size))
            try disk.open("/\(file.name)", .createNew).write(bytes, at: 0)
        }
        return disk
    }

    /// What is wrong with a cluster's archives there: together they must be the beginning of what was committed.
    /// - Parameter allowsHandover: Whether there may be several, because a writer may have stopped while it closed a segment.
    static func problem(
        _ bucket: MemoryFiles, _ entries: [RaftEntry], told: UInt64, allowsHandover: Bool = false
    ) throws -> String? {
        let disk = try self.copy(bucket)
        let root = ArchiveRoot("/archive", disk: disk)
        let locations = try root.locations()
        guard locations.count <= 1 || allowsHandover else { return "there are \(locations.count) archives" }
        var end: UInt64 = 0
        for location in locations {
            guard location.base <= end else { return "\(location.name) begins after entry \(end)" }
            let directory = root.directory(location)
            let catalog = try directory.catalog()
            guard catalog.damaged.isEmpty else { return "damaged: \(catalog.damaged)" }
            for segment in catalog.closed { try directory.verify(segment) }
            let base = WALSnapshot(index: location.base, term: min(location.base, 1))
            let archived = try LogReader.read(directory.path, after: base, disk: disk).entries
            guard entries.dropFirst(Int(base.index)).starts(with: archived) else {
                return "the archive is not what was committed"
            }
            for name in catalog.closed.map(\.name) + catalog.open {
                let last = try directory.times(of: name).last?.index ?? 0
                if last > base.index + UInt64(archived.count) { return "entry \(last) has a time, and is not there" }
            }
            end = max(end, base.index + UInt64(archived.count))
        }
        return end >= told ? nil : "\(told) entries were said to be there, \(end) are"
    }
}
