import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Glibc
import Platform
import Store

@testable import Recovery
@testable import WALArchive

/// A backup store with a history from a seed: writes, snapshots, retention and restores, made by the code that the controller
/// uses. Beside it stands a model of what the keys were after each write.
final class BackupHistory {
    /// The state after one write.
    struct Point {
        var clusterID: String
        var index: UInt64
        var revision: Int64
        var time: Timestamp
        var keys: [[UInt8]: [UInt8]]
    }

    /// Every value contains this.
    static let marker = "written-value-"

    private(set) var points: [Point] = []
    /// What retention promised each time that it ran, and did not keep.
    private(set) var brokenPromises: [String] = []
    /// Whether the archive is written in pieces, as in a bucket.
    let isBucket: Bool
    private var random: SeededRandom
    private var now = Timestamp(seconds: 1_800_000_000)
    private let disk = ChangeObservingDisk(SimulatedDisk(seed: 1))
    private let files: any BackupFiles
    private let reader: any Disk
    private let path: String
    private var archiver: LogArchiver
    private var mirror: HousekeptMirror?
    /// Those that the spec changes between; empty for a history without such changes.
    private let encodings: [Encoding]
    private let identities: [AgeIdentity]
    private var encoding = Encoding.plain
    private var spool = "/spool"
    private var member: Member?
    private var memberID: UInt64 = 7
    private var snapshotCount = 0

    /// The only member of the cluster of one timeline.
    private final class Member {
        let clusterID: UInt64
        let directory: String
        let backend: BoltBackend
        let log: WriteAheadLog
        var store: Store
        var index: UInt64
        var keys: [[UInt8]: [UInt8]]

        init(_ directory: String, clusterID: UInt64, after index: UInt64, keys: [[UInt8]: [UInt8]], _ disk: any Disk) throws {
            let backend = try BoltBackend(BoltDatabase.open("\(directory)/member/snap/db", disk: disk))
            self.log = try WriteAheadLog.create(
                "\(directory)/log", metadata: WALMetadata(nodeID: 7, clusterID: clusterID).encoded(),
                after: WALSnapshot(index: index, term: min(index, 1)), disk: disk,
                configuration: WALConfiguration(preallocates: false))
            self.store = try Store(backend: backend)
            self.backend = backend
            (self.clusterID, self.directory, self.index, self.keys) = (clusterID, directory, index, keys)
        }
    }

    init(seed: UInt64, isBucket: Bool, encodings: [Encoding] = [], identities: [AgeIdentity] = []) async throws {
        self.encodings = encodings
        self.identities = identities
        self.random = SeededRandom(seed: seed)
        self.isBucket = isBucket
        var settings = LogArchiver.Settings()
        (settings.segmentBytes, settings.segmentAge) = (700, .seconds(1_000_000))
        self.archiver = LogArchiver(
            root: isBucket ? "/spool" : "/store/archive", cluster: "c", disk: self.disk, settings: settings)
        if isBucket {
            let files = PiecedFiles(MemoryFiles(uri: "s3://bucket"))
            let reader = BackupDisk(self.disk, stores: OnlyStore(only: files), scratch: "/scratch", keeps: .zero)
            var sending = ArchiveMirror.Settings()
            (sending.lag, sending.removesPiecesAfter) = (.zero, .zero)
            self.mirror = HousekeptMirror(spool: "/spool", files: files, cluster: "c", disk: reader, settings: sending)
            (self.files, self.reader, self.path) = (files, reader, "s3://bucket")
        } else {
            self.mirror = nil
            (self.files, self.reader, self.path) = (DirectoryFiles(path: "/store", disk: self.disk), self.disk, "/store")
        }
        if !encodings.isEmpty { try self.restartController() }
        try await self.bootstrap()
        for _ in 0..<70 {
            switch Int.random(in: 0..<40, using: &self.random) {
            case 0..<4: try await self.takeSnapshot()
            case 4..<6: try await self.applyRetention()
            case 6: try await self.restore()
            case 7..<14 where !encodings.isEmpty: try self.restartController()
            default: try self.write()
            }
        }
        for _ in 0..<4 { try self.write() }
    }

    /// The files of the store as a copy would have them: pieces stay pieces.
    func contents() throws -> [String: [UInt8]] {
        var contents: [String: [UInt8]] = [:]
        for file in try self.files.list("") where !file.tag.hasPrefix("pieces-") {
            contents[file.name] = try self.files.read(file.name, at: 0, count: Int(file.size))
        }
        return contents
    }

    // MARK: Concurrent readers

    /// The store and its spool, as the controller gives them to a restore.
    func liveSource() throws -> BackupSource {
        guard var source = try BackupSource(store: self.path, disk: self.reader) else {
            throw BackupError(.notFound, self.path)
        }
        if self.mirror != nil { source.archiveRoots.append(self.spool) }
        return source
    }

    /// A disk that reads the store while the cluster runs. `willRead` gets each path before it is listed or opened.
    func liveDisk(willRead: @escaping (String) -> Void = { _ in }) -> any Disk {
        let keyring = Keyring(remedy: "") { [identities = self.identities] in identities }
        return DecodingDisk(ReadObservingDisk(self.reader, willRead: willRead), keyring: keyring, scratch: "/scratch")
    }

    /// Writes, and calls `read` before each step that changes a directory store.
    func write(count: Int, whileReading read: @escaping () -> Void) throws {
        self.disk.willChange = { if $0.hasPrefix("/store/") { read() } }
        defer { self.disk.willChange = { _ in } }
        for _ in 0..<count { try self.write() }
    }

    /// Writes enough to close several segments, and prunes from the spool what was uploaded.
    func writeAndPruneSpool() throws {
        for _ in 0..<24 { try self.write() }
        while let (location, index) = self.mirror?.uploader.safe {
            try self.archiver.pruneSpool(location, through: index)
            guard index == .max else { return }
            try self.write()
        }
    }

    /// Removes the segments of the newest timeline that a snapshot of its last entry would not need.
    func removeOldSegments() throws {
        guard let member = self.member else { return }
        let kept = KeptSnapshots(oldest: [member.clusterID: member.index], since: Timestamp(seconds: 0))
        if let mirror = self.mirror { try mirror.retain(kept) } else { try self.archiver.retain(kept) }
    }

    // MARK: The cluster

    private func bootstrap() async throws {
        try self.disk.makeDirectory("/m0/member/snap")
        try self.open("/m0", clusterID: 0xf00, after: 0, keys: [:])
        let description = #"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#
        try self.commit(.confChange, ConfChange(kind: .addNode, nodeID: 7, context: Array(description.utf8)).encoded())
        try self.write()
        try await self.takeSnapshot()
    }

    private func open(_ directory: String, clusterID: UInt64, after index: UInt64, keys: [[UInt8]: [UInt8]]) throws {
        try self.member?.backend.close()
        self.member = try Member(directory, clusterID: clusterID, after: index, keys: keys, self.disk)
    }

    /// Appends, applies and archives one entry, ten seconds after the one before.
    private func commit(_ kind: RaftEntry.Kind, _ data: [UInt8]) throws {
        guard let member = self.member else { return }
        member.index += 1
        let entry = RaftEntry(kind: kind, term: 2, index: member.index, data: data)
        try member.log.append([entry], HardState(term: 2, vote: 7, commit: member.index))
        _ = member.store.apply(entry, uptime: .zero)
        self.now = self.now + .seconds(10)
        _ = try self.archiver.round(following: "\(member.directory)/log", now: self.now)
        if let spooled = self.archiver.spooled { _ = try self.mirror?.send(spooled, isLast: true, now: self.now) }
    }

    private func write() throws {
        let key = Array("k\(Int.random(in: 0..<8, using: &self.random))".utf8)
        let isDeletion = self.member?.keys[key] != nil && self.random.chance(0.3)
        let value = Array("\(self.encodings.isEmpty ? "v" : Self.marker)\(self.points.count)".utf8)
        let operation: InternalRaftRequest.Operation =
            isDeletion ? .deleteRange(DeleteRangeRequest(key: key)) : .put(PutRequest(key: key, value: value))
        try self.commit(
            .normal, InternalRaftRequest(operation: operation, header: RequestHeader(id: self.memberID << 48 | 1)).encoded())
        self.member?.keys[key] = isDeletion ? nil : value
        guard let member = self.member else { return }
        self.points.append(
            Point(
                clusterID: String(member.clusterID, radix: 16), index: member.index, revision: member.store.revision,
                time: self.now, keys: member.keys))
    }

    // MARK: The controller

    /// Continues with any of the encodings, half of the time on a host that has no spool.
    private func restartController() throws {
        self.archiver.close()
        self.encoding = self.encodings.randomElement(using: &self.random) ?? .plain
        if self.random.chance(0.5) { self.spool += "+" }
        let isMirrored = self.isBucket || !self.encoding.isPlain
        var settings = LogArchiver.Settings()
        (settings.segmentBytes, settings.segmentAge) = (700, .seconds(1_000_000))
        self.archiver = LogArchiver(
            root: isMirrored ? self.spool : "/store/archive", cluster: "c", disk: self.disk, settings: settings)
        var sending = ArchiveMirror.Settings()
        (sending.lag, sending.removesPiecesAfter, sending.encoding) = (.zero, .zero, self.encoding)
        let files = self.files as? PiecedFiles ?? PiecedFiles(self.files)
        self.mirror =
            isMirrored
            ? HousekeptMirror(spool: self.spool, files: files, cluster: "c", disk: self.reader, settings: sending) : nil
        guard let member = self.member else { return }
        _ = try self.mirror?.prepare(member.clusterID, now: self.now)
        // An idle round, so that some archives have no entries.
        _ = try self.archiver.round(following: "\(member.directory)/log", now: self.now)
        if let spooled = self.archiver.spooled { _ = try self.mirror?.send(spooled, isLast: true, now: self.now) }
    }

    private var snapshots: FileSnapshotStore {
        FileSnapshotStore(
            files: self.files, path: self.path, disk: self.reader, known: KnownManifests(), inspect: SnapshotInspector.inspect)
    }

    private func takeSnapshot() async throws {
        guard let member = self.member else { return }
        try member.store.prepareCommit()
        try member.backend.commit()
        let image = try self.disk.disk.contents(of: "\(member.directory)/member/snap/db")
        self.snapshotCount += 1
        // Names and cluster ids are in no order, so that only the chain of manifests can order them.
        let writer = try await self.snapshots.begin(
            "s\(UInt16.random(in: 0 ... .max, using: &self.random))-\(self.snapshotCount)",
            streaming: self.encodings.isEmpty
                ? nil
                : SnapshotStreaming(
                    encoding: self.encoding, scanner: StreamingInspector(name: "s", scratch: "/scratch", disk: self.disk)))
        try await writer.write(image + SHA256.hash(image))
        _ = try await writer.commit(
            SnapshotLabels(
                cluster: "c", clusterID: String(member.clusterID, radix: 16), member: "m", takenAt: self.now + .seconds(1)))
    }

    private func catalog() throws -> BackupCatalog {
        guard let source = try BackupSource(store: self.path, disk: self.reader) else {
            throw BackupError(.notFound, self.path)
        }
        return CatalogReader(source, disk: self.reader).catalog
    }

    private func applyRetention() async throws {
        let before = try self.catalog()
        let retention = Retention(keepLast: .random(in: 1...4, using: &self.random), hourly: 0, daily: 0, weekly: 0)
        let verdicts = before.verdicts(of: retention)
        let kept = verdicts.filter(\.isKept).map(\.snapshot)
        try await self.snapshots.remove(verdicts.filter { !$0.isKept }.map(\.snapshot))
        var oldest: [UInt64: UInt64] = [:]
        for snapshot in kept.reversed() {
            oldest[UInt64(snapshot.labels.clusterID, radix: 16) ?? 0] = snapshot.contents.raftIndex
        }
        let needed = KeptSnapshots(oldest: oldest, since: kept[0].labels.takenAt)
        if let mirror = self.mirror { try mirror.retain(needed) } else { try self.archiver.retain(needed) }
        self.brokenPromises += self.lost(before, try self.catalog(), since: kept[0].labels.takenAt)
    }

    /// The points from a time on that one catalog offers and another does not.
    func lost(_ before: BackupCatalog, _ after: BackupCatalog, since start: Timestamp) -> [String] {
        self.points.filter { $0.time >= start && before.offers($0.time) && !after.offers($0.time) }
            .map { "revision \($0.revision)" }
    }

    /// Goes back to a recent write, which begins a new timeline, and takes its first snapshot.
    private func restore() async throws {
        let catalog = try self.catalog()
        guard let point = self.points.filter({ catalog.offers($0.time) }).randomElement(using: &self.random) else { return }
        let directory = "/m\(self.points.count)-\(self.snapshotCount)"
        let request = RestoreRequest(
            from: [self.path], to: directory, target: .revision(point.revision), cluster: NewCluster(token: directory))
        let keyring = Keyring(remedy: "") { [identities = self.identities] in identities }
        let report = try Restore.run(request, disk: DecodingDisk(self.reader, keyring: keyring, scratch: "/scratch"))
        try self.open(directory, clusterID: UInt64(report.clusterID, radix: 16) ?? 0, after: 1, keys: point.keys)
        self.memberID = UInt64(report.memberID, radix: 16) ?? 0
        try self.commit(.normal, [])
        try await self.takeSnapshot()
        try self.write()
    }
}

/// Reports the paths that a reader lists or opens, so that a test can act at any point of its work.
/// Downloads that run ahead on other threads are not reported: their order is not deterministic.
// Unchecked: `willRead` is called only on the thread that created the disk.
final class ReadObservingDisk: Disk, @unchecked Sendable {
    private let disk: any Disk
    private let willRead: (String) -> Void
    private let thread = pthread_self()

    init(_ disk: any Disk, willRead: @escaping (String) -> Void) {
        self.disk = disk
        self.willRead = willRead
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        if mode == .read, pthread_self() == self.thread { self.willRead(path) }
        return try self.disk.open(path, mode)
    }

    func list(_ path: String) throws(DiskError) -> [String] {
        if pthread_self() == self.thread { self.willRead(path) }
        return try self.disk.list(path)
    }

    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }
    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
}

extension BackupCatalog {
    func offers(_ time: Timestamp) -> Bool { self.timelines.flatMap(\.windows).contains { $0.contains(time) } }
}
