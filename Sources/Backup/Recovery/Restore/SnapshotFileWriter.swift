internal import Backups
internal import Codecs
internal import EtcdFiles
internal import Platform

/// Turns a finished database into a snapshot file as `etcdctl snapshot save` writes it: the pages in use, then their SHA-256.
/// The file appears under its name complete or not at all.
struct SnapshotFileWriter {
    let path: String
    let disk: any Disk

    /// The only member that a snapshot file lists. Every tool that restores the file replaces it. The old members are not
    /// kept, because their WAL must never be replayed on top of a bumped revision.
    static let cluster = NewCluster(name: "restored", token: "quorate-snapshot-file")

    /// - Throws: If anything has the file's name. The directory is listed, because `stat` misses a dangling symbolic link.
    func checkIsFree() throws(RecoveryError) {
        guard let name = self.path.split(separator: "/").last.map({ String($0) }), !self.path.hasSuffix("/"),
            name != ".", name != ".."
        else { throw RecoveryError(.refused, self.path, "this is not the path of a file; give one such as ./restored.db") }
        let parent = parentDirectory(of: self.path)
        let exists = try RecoveryError.onDisk { () throws(DiskError) -> Bool in
            guard try self.disk.stat(parent) != nil else { return false }
            return try self.disk.list(parent).contains(name)
        }
        guard !exists else {
            throw RecoveryError(.refused, self.path, "this path exists, and is never overwritten; give another path")
        }
    }

    /// Appends the hash to a database on the same file system, and renames it durably.
    /// - Returns: The hash in hexadecimal.
    func publish(_ database: String, progress: ProgressReport?) throws(RecoveryError) -> String {
        let file = try RecoveryError.onDisk { () throws(DiskError) in try self.disk.open(database, .readWrite) }
        defer { try? file.close() }
        let meta = try inDatabase { () throws(BoltError) in try BoltFile(file).meta }
        let size = Int64(meta.highWaterMark) * Int64(meta.pageSize)
        let digest = try RecoveryError.onDisk { () throws(DiskError) -> [UInt8] in
            try file.truncate(to: size)
            let trailer = try self.disk.digest(of: database, upTo: size) {
                progress?(RecoveryProgress(.hashing, self.path, done: $0, total: size))
            }.sha256
            try file.write(trailer, at: size)
            try file.sync()
            return trailer
        }
        // A restore can take minutes, in which the name may have been taken.
        try self.checkIsFree()
        try RecoveryError.onDisk { () throws(DiskError) in
            try self.disk.rename(database, to: self.path)
            try self.disk.syncDirectory(parentDirectory(of: self.path))
            try self.disk.syncDirectory(parentDirectory(of: database))
        }
        return hexadecimal(digest)
    }
}
