internal import Backups
internal import Glibc
package import Platform
internal import Synchronization

/// A disk on which a segment that a local directory has only in pieces can be read as a file, as it can in a bucket.
///
/// A directory has pieces if its backups are compressed or encrypted, or if it is a copy of a bucket. Without this, a restore
/// from it would miss the open segment, which has the newest writes.
package final class PiecedDisk: Disk {
    private let disk: any Disk
    /// By the path of an archive's directory. Each keeps the pieces that it has read.
    private let directories = Mutex<[String: PiecedFiles]>([:])

    package init(_ disk: any Disk) {
        self.disk = disk
    }

    package func list(_ path: String) throws(DiskError) -> [String] {
        let names = try self.disk.list(path)
        var all = Set(names)
        for folder in names where folder.hasSuffix(".wal\(ArchivePiece.folderSuffix)") {
            let segment = String(folder.dropLast(ArchivePiece.folderSuffix.count))
            // The folder is created before its first piece. Until then it is no evidence of a segment.
            if !all.contains(segment), try !self.hasPieces("\(path)/\(folder)") {
                all.remove(folder)
                continue
            }
            for name in [segment, segment + ArchiveDirectory.timesSuffix] where !all.contains(name) {
                if try self.pieced("\(path)/\(name)") != nil { all.insert(name) }
            }
        }
        return all.count == names.count && all.isSuperset(of: names) ? names : all.sorted()
    }

    private func hasPieces(_ folder: String) throws(DiskError) -> Bool {
        do throws(DiskError) { return try self.disk.list(folder).contains(where: ArchivePiece.isPiece) } catch {
            guard error.code == ENOENT else { throw error }
            return false
        }
    }

    package func stat(_ path: String) throws(DiskError) -> FileInfo? {
        if let info = try self.disk.stat(path) { return info }
        return try self.pieced(path).map { FileInfo(isDirectory: false, size: $0.file.size, modified: $0.file.modified) }
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        do throws(DiskError) { return try self.disk.open(path, mode) } catch {
            guard error.code == ENOENT, mode == .read, let (files, file) = try self.pieced(path) else { throw error }
            return PiecedFile(path: path, files: files, file: file)
        }
    }

    package func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    package func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    package func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    package func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }

    /// The segment or the time marks at a path, made of pieces; nil if there are none.
    private func pieced(_ path: String) throws(DiskError) -> (files: PiecedFiles, file: BackupFile)? {
        let isTimes = path.hasSuffix(".wal\(ArchiveDirectory.timesSuffix)")
        guard isTimes || path.hasSuffix(".wal"), !SnapshotLocation.isInBucket(path), let slash = path.lastIndex(of: "/") else {
            return nil
        }
        let segment = path.dropLast(isTimes ? ArchiveDirectory.timesSuffix.count : 0)
        guard try self.disk.stat("\(segment)\(ArchivePiece.folderSuffix)") != nil else { return nil }
        let directory = String(path[..<slash])
        let files = self.directories.withLock { directories in
            let files = directories[directory] ?? PiecedFiles(DirectoryFiles(path: directory, disk: self.disk))
            directories[directory] = files
            return files
        }
        let name = String(path[slash...].dropFirst())
        return try DiskError.of("stat", path) { () throws(BackupError) in try files.stat(name) }.map { (files, $0) }
    }
}

/// A file made of pieces, open for reading.
private final class PiecedFile: DiskFile {
    let path: String
    private let files: PiecedFiles
    private let file: BackupFile

    init(path: String, files: PiecedFiles, file: BackupFile) {
        self.path = path
        self.files = files
        self.file = file
    }

    func size() throws(DiskError) -> Int64 { self.file.size }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        try DiskError.of("read", self.path) { () throws(BackupError) in try self.files.read(self.file, at: offset, count: count)
        }
    }

    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw DiskError("write", self.path, EROFS) }
    func truncate(to size: Int64) throws(DiskError) { throw DiskError("ftruncate", self.path, EROFS) }
    func allocate(to size: Int64) throws(DiskError) { throw DiskError("fallocate", self.path, EROFS) }
    func sync() throws(DiskError) { throw DiskError("fdatasync", self.path, EROFS) }
    func tryLock() throws(DiskError) -> Bool { throw DiskError("lock", self.path, EROFS) }
    func close() throws(DiskError) {}
}
