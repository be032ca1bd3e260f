import Backups
import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import WALArchive

@Suite("Archiving the WAL of a member on another host")
struct RemoteLogTests {
    private static let path = "/member/wal"
    private let disk = RemoteLogDisk()
    private let log: WriteAheadLog
    private let archiver: LogArchiver

    /// The archive has entry 1, and the member has since written entries 2 to 4, the last two into a second segment.
    init() throws {
        try self.disk.base.makeDirectory("/member")
        self.log = try WriteAheadLog.create(
            Self.path, metadata: WALMetadata(nodeID: 1, clusterID: 0xabc).encoded(), disk: self.disk.base, configuration: .small
        )
        self.archiver = LogArchiver(root: "/archive", cluster: "orders", disk: self.disk)
        for index in 1...4 as ClosedRange<UInt64> {
            try self.log.append([RaftEntry(term: 1, index: index, data: [1])], HardState(term: 1, vote: 1, commit: index))
            if index == 1 { _ = try self.round() }
            if index == 2 { try self.log.cut() }
            if index == 3 { try self.log.append(WALSnapshot(index: index, term: 1)) }
        }
    }

    private func round() throws(ArchiveError) -> LogArchiver.Progress {
        try self.archiver.round(following: Self.path, now: Timestamp(seconds: 1))
    }

    @Test("A new archive begins if only the segment that was being read is purged during a partition")
    func purgedDuringPartition() throws {
        self.disk.failure = (113, Self.path)
        #expect(throws: ArchiveError.self) { try self.round() }
        try self.disk.base.remove("\(Self.path)/\(try LogReader.segments(Self.path, disk: self.disk.base)[0])")
        self.disk.failure = nil
        #expect(throws: ArchiveError.self) { try self.round() }
        let progress = try self.round()
        #expect(progress.base.index == 3 && progress.entries.map(\.index) == [4] && progress.began?.contains("purged") == true)
    }

    @Test("The archive continues without a gap after a failure in the next segment", arguments: [Int32(113), 5])
    func passingFailure(code: Int32) throws {
        self.disk.failure = (code, "\(Self.path)/\(self.log.segment)")
        #expect(throws: ArchiveError.self) { try self.round() }
        self.disk.failure = nil
        let progress = try self.round()
        #expect(progress.base.index == 0 && progress.entries.map(\.index) == [2, 3, 4] && progress.began == nil)
    }
}

/// Opens a member's file again for each read, as an agent does.
private final class RemoteLogDisk: Disk, @unchecked Sendable {
    let base = SimulatedDisk(seed: 1)
    /// The error with which the files at or below a path cannot be opened.
    var failure: (code: Int32, path: String)?

    func openNow(_ path: String) throws(DiskError) -> any DiskFile {
        if let failure, path.hasPrefix(failure.path) {
            throw DiskError(operation: "read", path: path, code: failure.code, reason: "injected")
        }
        return try self.base.open(path, .read)
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        path.hasPrefix("/member/") ? RemoteLogFile(path: path, disk: self) : try self.base.open(path, mode)
    }

    func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    func rename(_ from: String, to: String) throws(DiskError) { try self.base.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.base.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.base.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.base.syncDirectory(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }
}

private final class RemoteLogFile: DiskFile {
    let path: String
    private let disk: RemoteLogDisk

    init(path: String, disk: RemoteLogDisk) {
        self.path = path
        self.disk = disk
    }

    private var readOnly: DiskError {
        DiskError(operation: "write", path: self.path, code: 30, reason: "Read-only file system")
    }

    func size() throws(DiskError) -> Int64 { try self.disk.openNow(self.path).size() }
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        try self.disk.openNow(self.path).read(at: offset, count: count)
    }
    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw self.readOnly }
    func truncate(to size: Int64) throws(DiskError) { throw self.readOnly }
    func allocate(to size: Int64) throws(DiskError) { throw self.readOnly }
    func tryLock() throws(DiskError) -> Bool { throw self.readOnly }
    func sync() throws(DiskError) {}
    func close() throws(DiskError) {}
}
