import Backups
import EtcdFiles
import EtcdWire
import Platform
import Synchronization
import Testing

@testable import Recovery

/// Counts how often the memory of its files' mappings is given back.
private final class YieldCountingDisk: DiskView {
    let base: any Disk = SimulatedDisk(seed: 1)
    let yields = Mutex(0)

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        File(try self.base.open(path, mode), on: self)
    }
    func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }

    private final class File: DiskFile {
        private let file: any DiskFile
        private let disk: YieldCountingDisk

        init(_ file: any DiskFile, on disk: YieldCountingDisk) {
            self.file = file
            self.disk = disk
        }

        var path: String { self.file.path }
        func size() throws(DiskError) -> Int64 { try self.file.size() }
        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] { try self.file.read(at: offset, count: count) }
        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { try self.file.write(bytes, at: offset) }
        func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
        func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
        func sync() throws(DiskError) { try self.file.sync() }
        func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
        func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
        func close() throws(DiskError) { try self.file.close() }

        func map(_ size: Int64) throws(DiskError) -> DiskMapping {
            let mapping = try self.file.map(size)
            guard let base = unsafe mapping.bytes.baseAddress else { return mapping }
            return unsafe DiskMapping(base: base, count: mapping.count) { _, _ in
                extendLifetime(mapping)
            } yield: { [disk] _, _ in
                disk.yields.withLock { $0 += 1 }
            }
        }
    }
}

@Suite("The memory of a warm replica")
struct ReplicaMemoryTests {
    @Test("The pages of history that was dropped do not stay resident")
    func history() throws {
        let disk = YieldCountingDisk()
        let log = try UndoLog("/history", disk: disk, metadata: ReplicaMetadata())
        defer { log.close() }
        let value = [UInt8](repeating: 1, count: 64 << 10)
        for _ in 0..<80 { log.add(UndoRecord(entry: 1, bucket: "lease", key: [1], value: value)) }
        try log.commit()
        let before = disk.yields.withLock { $0 }
        log.now = Timestamp(seconds: 100)
        log.limit = (.seconds(1), .max)
        for _ in 0..<3 { try log.commit() }
        #expect(disk.yields.withLock { $0 } == before + 1)
    }

    @Test("Nor do the pages that a compaction has read")
    func compaction() throws {
        let disk = YieldCountingDisk()
        var request = RestoreRequest(from: [try Self.member(on: disk)], to: "/out")
        // The WAL does not show that its cluster began empty.
        request.allowsDamagedLog = true
        _ = try Restore.materialize(request, disk: disk)
        #expect(disk.yields.withLock { $0 } == 1)
    }

    /// A WAL with two versions of a key, and their compaction.
    private static func member(on disk: any Disk) throws -> String {
        let put = InternalRaftRequest.Operation.put(PutRequest(key: [1]))
        let entries = [put, put, .compaction(CompactionRequest(revision: 3))].enumerated().map {
            RaftEntry(term: 2, index: UInt64($0.offset + 1), data: InternalRaftRequest(operation: $0.element).encoded())
        }
        try disk.makeDirectory("/m/member")
        let log = try WriteAheadLog.create(
            "/m/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: disk,
            configuration: WALConfiguration(preallocates: false))
        try log.append(entries, HardState(term: 2, vote: 7, commit: 3))
        try log.close()
        return "/m"
    }
}
