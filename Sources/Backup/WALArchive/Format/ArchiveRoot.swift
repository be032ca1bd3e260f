package import Backups
internal import Glibc
package import Platform

/// Which archive a directory is: `CLUSTERID-INDEX`, both hexadecimal.
package struct ArchiveLocation: Hashable, Sendable {
    package var clusterID: UInt64
    /// The entry that the archive begins after.
    package var base: UInt64
    /// Set for `CLUSTERID-INDEX-BRANCH`: segments that a copy received from a spool that was lost, and that the next spool wrote
    /// differently. A branch is restored and expires like any archive, but is never continued.
    package var branch: UInt32?

    package init(clusterID: UInt64, base: UInt64) {
        self.clusterID = clusterID
        self.base = base
    }

    package init?(_ name: String) {
        let parts = name.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count >= 2, let clusterID = UInt64(parts[0], radix: 16), let base = UInt64(parts[1], radix: 16) else {
            return nil
        }
        self.init(clusterID: clusterID, base: base)
        if parts.count == 3 { self.branch = UInt32(parts[2], radix: 16) }
        guard self.name == name else { return nil }
    }

    package var name: String {
        let digits = String(self.base, radix: 16)
        return "\(String(self.clusterID, radix: 16))-\(String(repeating: "0", count: 16 - digits.count))\(digits)"
            + (self.branch.map { "-\(String($0, radix: 16))" } ?? "")
    }
}

/// The archives of a cluster's log in one store. Read by path through a disk; changed through the store's files. Every call
/// blocks.
package struct ArchiveRoot: Sendable {
    /// `/srv/backups/archive`, or `s3://bucket/prefix/archive`.
    package let path: String
    private let files: any BackupFiles
    /// The folder in the store's files; empty, or with a `/` at its end.
    private let folder: String
    private var disk: any Disk

    /// A directory of this machine.
    package init(_ path: String, disk: any Disk) {
        self.path = path
        self.files = DirectoryFiles(path: path, disk: disk)
        self.folder = ""
        self.disk = disk
    }

    /// The folder `archive` of a store.
    /// - Parameter disk: Reads the store's files by their URIs: a ``BackupDisk``.
    package init(of files: any BackupFiles, disk: any Disk) {
        let folder = SnapshotDirectory.archiveName
        let uri = "\(files.uri)/\(folder.dropLast())"
        self.path = (try? SnapshotLocation.parse(uri))?.path ?? uri
        self.files = files
        self.folder = folder
        self.disk = disk
    }

    /// The same archives, in which a segment that is only in pieces can be read as a file, as it always can in a bucket.
    package var readingPieces: ArchiveRoot {
        var root = self
        if !SnapshotLocation.isInBucket(self.path) { root.disk = ArchiveDisk(self.disk) }
        return root
    }

    /// The archives, sorted, without branches and those that are being removed; none where there is no such directory.
    package func locations() throws(BackupError) -> [ArchiveLocation] {
        try self.locationsWithBranches().filter { $0.branch == nil }
    }

    /// The same with branches, for those who read or remove archives.
    package func locationsWithBranches() throws(BackupError) -> [ArchiveLocation] {
        do throws(DiskError) {
            return try self.names().compactMap { ArchiveLocation($0) }
                .sorted { ($0.clusterID, $0.base, $0.name) < ($1.clusterID, $1.base, $1.name) }
        } catch {
            throw BackupError(wrapping: error)
        }
    }

    /// Whatever is there under any name, such as a copy that somebody has made. Hidden files, and archives that are being
    /// removed, are left out.
    package func names() throws(DiskError) -> [String] {
        let all: [String]
        do throws(DiskError) { all = try self.disk.list(self.path) } catch {
            if [ENOENT, ENOTDIR].contains(error.code) { return [] }
            throw error
        }
        let marks = Set(all.filter { FileName($0).retired != nil })
        var names: [String] = []
        for name in all where !name.hasPrefix(".") {
            let mark = FileName(name).removed
            // A directory of that name holds the rest of another archive, which stood here before.
            if marks.contains(mark), try self.disk.stat("\(self.path)/\(mark)")?.isDirectory == false { continue }
            names.append(name)
        }
        return names
    }

    package func directory(_ location: ArchiveLocation) -> ArchiveDirectory {
        ArchiveDirectory(
            "\(self.path)/\(location.name)", disk: self.disk, files: self.files, folder: "\(self.folder)\(location.name)/")
    }

    /// Takes a whole archive out of sight at once, so that nobody ever sees a part of one. Its files go with ``sweep()``.
    package func retire(_ location: ArchiveLocation) throws(BackupError) {
        try self.files.retire("\(self.folder)\(location.name)/")
    }

    /// Removes the files of archives that were retired, now or before a crash.
    package func sweep() throws(BackupError) {
        for entry in try self.files.entries(self.folder) { try self.files.removeRetired(entry) }
    }
}
