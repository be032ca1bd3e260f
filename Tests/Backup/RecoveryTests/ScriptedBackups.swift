import Backups
import Codecs
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Store
import WALArchive

/// A backup store with one snapshot at revision 2, and a WAL archive of the requests that a test commits after it.
final class ScriptedBackups {
    /// The store's directory.
    let path: String
    /// The last entry, and when it was archived.
    private(set) var index: UInt64 = 0
    var now = Timestamp(seconds: 1_800_000_000)
    private let disk: any Disk
    /// The member's WAL.
    let logPath: String
    private let log: WriteAheadLog
    let archiver: LogArchiver

    /// - Parameter initial: Further requests that the snapshot includes.
    init(in directory: String, disk: any Disk, segmentBytes: Int64, initial: [InternalRaftRequest.Operation] = []) async throws
    {
        self.path = "\(directory)/store"
        self.disk = disk
        self.logPath = "\(directory)/wal"
        try disk.makeDirectory(directory)
        self.log = try WriteAheadLog.create(
            self.logPath, metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: disk,
            configuration: WALConfiguration(preallocates: false))
        var settings = LogArchiver.Settings()
        settings.segmentBytes = segmentBytes
        settings.segmentAge = .seconds(1_000_000)
        self.archiver = LogArchiver(root: "\(self.path)/archive", cluster: "c", disk: disk, settings: settings)

        let member = #"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#
        let joining = ConfChange(kind: .addNode, nodeID: 7, context: Array(member.utf8))
        var entries = [
            try self.append(.confChange, joining.encoded()), try self.commit(.put(PutRequest(key: Array("first".utf8)))),
        ]
        for operation in initial { entries.append(try self.commit(operation)) }
        let image = try Self.database(of: entries, at: "\(directory)/db", disk)
        let store = DirectorySnapshotStore(
            path: self.path, disk: disk, freeBytes: { _ in nil }, inspect: SnapshotInspector.inspect)
        let writer = try await store.begin("s", streaming: nil)
        try await writer.write(image + SHA256.hash(image))
        _ = try await writer.commit(SnapshotLabels(cluster: "c", clusterID: "abc", member: "m", takenAt: self.now))
    }

    /// Commits and archives a request, ten seconds after the one before.
    @discardableResult
    func commit(_ operation: InternalRaftRequest.Operation, isArchived: Bool = true) throws -> RaftEntry {
        let request = InternalRaftRequest(operation: operation, header: RequestHeader(id: 7 << 48 | 1))
        return try self.append(.normal, request.encoded(), isArchived: isArchived)
    }

    func put(_ key: String, bytes: Int) throws {
        try self.commit(.put(PutRequest(key: Array(key.utf8), value: [UInt8](repeating: 118, count: bytes))))
    }

    /// The paths of the archive's segments, oldest first.
    func segments() throws -> [String] {
        try self.disk.list("\(self.path)/archive").filter { $0.hasPrefix("abc-") }.flatMap { name in
            let directory = "\(self.path)/archive/\(name)"
            return try self.disk.list(directory).filter { $0.hasSuffix(".wal") }.map { "\(directory)/\($0)" }
        }
    }

    private func append(_ kind: RaftEntry.Kind, _ data: [UInt8], isArchived: Bool = true) throws -> RaftEntry {
        self.index += 1
        self.now = self.now + .seconds(10)
        let entry = RaftEntry(kind: kind, term: 2, index: self.index, data: data)
        try self.log.append([entry], HardState(term: 2, vote: 7, commit: self.index))
        if isArchived { _ = try self.archiver.round(following: self.logPath, now: self.now) }
        return entry
    }

    private static func database(of entries: [RaftEntry], at path: String, _ disk: any Disk) throws -> [UInt8] {
        let backend = try BoltBackend(BoltDatabase.open(path, disk: disk))
        var store = try Store(backend: backend)
        for entry in entries { _ = store.apply(entry, uptime: .zero) }
        try store.prepareCommit()
        try backend.commit()
        let size = Int(backend.sizeBytes)
        try backend.close()
        return try disk.open(path, .read).read(at: 0, count: size)
    }
}

/// Passes everything on to another disk, and lets a test see each access before it happens.
struct ObservedDisk: Disk {
    enum Access: Sendable {
        case stat(String)
        case open(String)
        case read(String, count: Int)
        case write(String, bytes: Range<Int64>)
        case sync(String)
    }

    private let disk: any Disk
    private let observe: @Sendable (Access) -> Void

    init(_ disk: any Disk, observe: @escaping @Sendable (Access) -> Void) {
        self.disk = disk
        self.observe = observe
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        self.observe(.open(path))
        return File(try self.disk.open(path, mode), self.observe)
    }

    func stat(_ path: String) throws(DiskError) -> FileInfo? {
        self.observe(.stat(path))
        return try self.disk.stat(path)
    }

    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }

    private final class File: DiskFile {
        private let file: any DiskFile
        private let observe: @Sendable (Access) -> Void

        init(_ file: any DiskFile, _ observe: @escaping @Sendable (Access) -> Void) {
            self.file = file
            self.observe = observe
        }

        var path: String { self.file.path }

        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
            self.observe(.write(self.path, bytes: offset..<offset + Int64(bytes.count)))
            try self.file.write(bytes, at: offset)
        }

        func sync() throws(DiskError) {
            self.observe(.sync(self.path))
            try self.file.sync()
        }

        func size() throws(DiskError) -> Int64 { try self.file.size() }
        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
            self.observe(.read(self.path, count: min(count, Int(max(0, try self.file.size() - offset)))))
            return try self.file.read(at: offset, count: count)
        }

        func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
        func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
        func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
        func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
        func map(_ size: Int64) throws(DiskError) -> DiskMapping { try self.file.map(size) }
        func close() throws(DiskError) { try self.file.close() }
    }
}
