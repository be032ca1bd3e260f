internal import Backups
internal import EtcdFiles
internal import Glibc
package import Platform
internal import Synchronization

/// A disk on which a WAL segment is one file, wherever its bytes are by now.
///
/// A segment that a directory has only in pieces is joined from them, as a bucket's files do themselves. One that was listed in
/// a spool, and pruned since, is read from the backup store, so a long restore does not make the spool grow.
package final class ArchiveDisk: DiskView {
    package let base: any Disk
    private let roots: [String]
    /// By the path of an archive's directory. Each keeps the pieces that it has read.
    private let directories = Mutex<[String: PiecedFiles]>([:])
    /// The segments that were listed in a spool. No others are looked for in the store, which may be unreachable.
    private let spooled = Mutex<Set<String>>([])

    /// - Parameter roots: Directories that may hold copies of the same archives. Each falls back to those before it.
    package init(_ base: any Disk, roots: [String] = []) {
        self.base = base
        self.roots = roots
    }

    package func list(_ path: String) throws(DiskError) -> [String] {
        let names = try self.base.list(path)
        if self.roots.dropFirst().contains(where: { path.hasPrefix("\($0)/") }) {
            self.spooled.withLock { $0.formUnion(names.filter { SegmentName($0) != nil }.map { "\(path)/\($0)" }) }
        }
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
        do throws(DiskError) { return try self.base.list(folder).contains(where: ArchivePiece.isPiece) } catch {
            guard error.code == ENOENT else { throw error }
            return false
        }
    }

    package func stat(_ path: String) throws(DiskError) -> FileInfo? {
        if let info = try self.base.stat(path) { return info }
        if let file = try self.pieced(path)?.file {
            return FileInfo(isDirectory: false, size: file.size, modified: file.modified)
        }
        return try self.copy(of: path)?.info
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        do throws(DiskError) { return try self.base.open(path, mode) } catch {
            guard error.code == ENOENT, mode == .read else { throw error }
            if let file = try self.pieced(path) { return file }
            guard let copy = try self.copy(of: path) else { throw error }
            return try self.open(copy.path, mode)
        }
    }

    /// The copy of a pruned segment or of its time marks; nil for any other path, and if no root has one.
    private func copy(of path: String) throws(DiskError) -> (path: String, info: FileInfo)? {
        let suffix = ArchiveDirectory.timesSuffix
        let segment = path.hasSuffix(suffix) ? String(path.dropLast(suffix.count)) : path
        // Pruning removes a segment before its time marks. While the segment exists, missing marks were never written.
        guard self.spooled.withLock({ $0.contains(segment) }), try self.base.stat(segment) == nil,
            let own = self.roots.firstIndex(where: { path.hasPrefix("\($0)/") })
        else { return nil }
        for copy in self.roots[..<own].map({ $0 + path.dropFirst(self.roots[own].count) }) {
            if let info = try self.stat(copy) { return (copy, info) }
        }
        return nil
    }

    /// The segment or the time marks at a path, made of pieces; nil if there are none.
    private func pieced(_ path: String) throws(DiskError) -> PiecedFile? {
        let isTimes = path.hasSuffix(".wal\(ArchiveDirectory.timesSuffix)")
        guard isTimes || path.hasSuffix(".wal"), !SnapshotLocation.isInBucket(path), let slash = path.lastIndex(of: "/") else {
            return nil
        }
        let segment = path.dropLast(isTimes ? ArchiveDirectory.timesSuffix.count : 0)
        guard try self.base.stat("\(segment)\(ArchivePiece.folderSuffix)") != nil else { return nil }
        let directory = String(path[..<slash])
        let files = self.directories.withLock { directories in
            let files = directories[directory] ?? PiecedFiles(DirectoryFiles(path: directory, disk: self.base))
            directories[directory] = files
            return files
        }
        let name = String(path[slash...].dropFirst())
        let file = try DiskError.of("stat", path) { () throws(BackupError) in try files.stat(name) }
        return file.map { PiecedFile(path: path, files: files, file: $0) }
    }
}

/// A file made of pieces, open for reading.
private final class PiecedFile: ReadOnlyFile {
    let path: String
    private let files: PiecedFiles
    let file: BackupFile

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

}
