import Backups
import FakeBackupStore
import Platform

/// Reads what is in a store by path: its URI, and a name.
struct FilesDisk: Disk {
    var files: any BackupFiles
    /// `s3://memory`
    var path: String

    private final class File: DiskFile {
        let path: String
        private let files: any BackupFiles
        private let name: String

        init(_ path: String, _ files: any BackupFiles, _ name: String) {
            (self.path, self.files, self.name) = (path, files, name)
        }

        func size() throws(DiskError) -> Int64 { try FilesDisk.asking(self.path) { try self.files.stat(self.name)?.size ?? 0 } }
        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
            try FilesDisk.asking(self.path) { try self.files.read(self.name, at: offset, count: count) }
        }
        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw FilesDisk.refusal(self.path) }
        func truncate(to size: Int64) throws(DiskError) { throw FilesDisk.refusal(self.path) }
        func allocate(to size: Int64) throws(DiskError) { throw FilesDisk.refusal(self.path) }
        func sync() throws(DiskError) { throw FilesDisk.refusal(self.path) }
        func tryLock() throws(DiskError) -> Bool { throw FilesDisk.refusal(self.path) }
        func close() throws(DiskError) {}
    }

    private static func refusal(_ path: String) -> DiskError {
        DiskError(operation: "write", path: path, code: 30, reason: "Read-only file system")
    }

    private static func asking<Value>(_ path: String, _ work: () throws -> Value) throws(DiskError) -> Value {
        do {
            return try work()
        } catch {
            throw DiskError(operation: "read", path: path, code: 5, reason: "\(error)")
        }
    }

    private func name(_ path: String) -> String { String(path.dropFirst(self.path.count + 1)) }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        guard mode == .read, try self.stat(path) != nil else { throw Self.refusal(path) }
        return File(path, self.files, self.name(path))
    }
    func stat(_ path: String) throws(DiskError) -> FileInfo? {
        try Self.asking(path) { try self.files.stat(self.name(path)) }
            .map { FileInfo(isDirectory: false, size: $0.size, modified: $0.modified) }
    }
    func list(_ path: String) throws(DiskError) -> [String] { throw Self.refusal(path) }
    func rename(_ from: String, to: String) throws(DiskError) { throw Self.refusal(from) }
    func remove(_ path: String) throws(DiskError) { throw Self.refusal(path) }
    func makeDirectory(_ path: String) throws(DiskError) { throw Self.refusal(path) }
    func syncDirectory(_ path: String) throws(DiskError) { throw Self.refusal(path) }
}

extension FileSnapshotStore {
    /// A store in memory, read through its own files.
    static func of(_ files: any BackupFiles, known: KnownManifests = KnownManifests()) -> FileSnapshotStore {
        let disk = FilesDisk(files: files, path: files.uri)
        return FileSnapshotStore(files: files, path: files.uri, disk: disk, known: known, inspect: Feed.inspect)
    }
}

/// The kinds of files that every store must work on.
enum Kind: String, CaseIterable, Sendable {
    case directory, memory

    func files() -> any BackupFiles {
        switch self {
        case .directory: DirectoryFiles(path: "/backups", disk: SimulatedDisk(seed: 1)) { _ in nil }
        case .memory: MemoryFiles()
        }
    }
}
