import Backups
import FakeBackupStore
import Platform
import Resources
import Runtimes
import WALArchive

/// A backup store as a person with a shell or a bucket's console changes it, without the controller's knowledge.
enum DamageableStore {
    case directory(SimulatedDisk)
    case bucket(MemoryFiles)

    typealias Contents = [String: [UInt8]]

    static let directoryPath = "\(ControllerHost.mountPoint)/orders"
    static let bucketURI = "s3://faults/default/orders"

    var spec: BackupStoreSpec {
        var spec = BackupStoreSpec()
        switch self {
        case .directory: spec.directory = DirectoryStoreSpec(path: Self.directoryPath)
        case .bucket: spec.s3 = S3StoreSpec(bucket: "faults")
        }
        return spec
    }

    var files: any BackupFiles {
        switch self {
        case .directory(let disk): DirectoryFiles(path: Self.directoryPath, disk: disk)
        case .bucket(let files): files
        }
    }

    /// Sorted, so the pieces of an archive are in the order in which they were written.
    func names() throws -> [String] { try self.files.list("").map(\.name) }

    func read(_ name: String) throws -> [UInt8] { try self.files.read(name, at: 0, count: 1 << 30) }

    func contents() throws -> Contents {
        Dictionary(uniqueKeysWithValues: try self.names().map { ($0, try self.read($0)) })
    }

    /// Makes a new file. Whoever has the old one open keeps that.
    func write(_ name: String, _ bytes: [UInt8]) throws {
        guard case .directory(let disk) = self else {
            try self.files.put(name, bytes, if: .always)
            return
        }
        let path = "\(Self.directoryPath)/\(name)"
        try disk.makeDirectory(String(FileName(path).folder.dropLast()))
        try disk.replace(path, with: bytes)
    }

    func remove(_ name: String) throws { try self.files.remove([name]) }

    /// Changes one byte, and neither the file's size nor its modification time or ETag.
    func flipByte(of name: String, at offset: Int) throws {
        switch self {
        case .directory(let disk): try disk.flip(0x10, at: offset, of: "\(Self.directoryPath)/\(name)")
        case .bucket(let files): files.edit(name) { $0[offset] ^= 0x10 }
        }
    }

    /// Removes everything, and copies these files in.
    func replace(with contents: Contents) throws {
        switch self {
        case .directory(let disk):
            try disk.deleteTree(Self.directoryPath)
            try disk.syncDirectory(ControllerHost.mountPoint)
        case .bucket(let files): try files.remove(try self.names())
        }
        for (name, bytes) in contents.sorted(by: { $0.key < $1.key }) { try self.write(name, bytes) }
    }
}

/// One process's clients of the buckets, each with its own cache of pieces.
struct BucketClient: BackupStores {
    private let buckets: [PiecedFiles]

    init(_ buckets: MemoryFiles...) {
        self.buckets = buckets.map { PiecedFiles($0) }
    }

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { try self.files(at: place.path).files }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        let files = self.buckets.first { uri.hasPrefix($0.uri) } ?? self.buckets[0]
        return (files, String(uri.dropFirst(files.uri.utf8.count + 1)))
    }
}
