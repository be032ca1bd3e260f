internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Glibc
internal import Platform

/// Writes a data directory under a temporary name, syncs it and renames it, so that a crash leaves all of it or nothing.
/// The database is synced once, just before that rename.
struct DataDirectoryWriter {
    let path: String
    private let disk: any Disk
    private let parent: String

    /// Where it is made.
    var temporary: String { self.path + ".part" }
    var database: String { "\(self.temporary)/member/snap/db" }

    /// - Throws: Where something is at the path already.
    init(_ path: String, disk: any Disk) throws(RecoveryError) {
        let path = RecoverySource.withoutTrailingSlash(path)
        self.path = path
        self.disk = disk
        self.parent = parentDirectory(of: path)
        let isFree = try RecoveryError.onDisk { () throws(DiskError) -> Bool in
            guard let info = try disk.stat(path) else { return true }
            guard info.isDirectory else { return false }
            return try disk.list(path).isEmpty
        }
        guard isFree else {
            throw RecoveryError(.refused, path, "this path is not empty; give a directory that is empty or does not exist")
        }
    }

    /// A file in a directory that is being made. Whatever has it is a restore's own.
    private static let marker = "restore-under-way"

    /// Makes the directories, and removes what an interrupted restore left of its own.
    func begin() throws(RecoveryError) {
        try self.abandon()
        try RecoveryError.onDisk { () throws(DiskError) in
            // Durable before anything else is there, so that what a crash leaves can be told from what someone put there.
            try self.disk.makeDirectory(self.temporary)
            let text = "A restore into \(self.path) is in progress here, or was interrupted.\n"
            try self.disk.writeAndSync(Array(text.utf8), to: "\(self.temporary)/\(Self.marker)")
            try self.disk.syncDirectory(self.temporary)
            try self.disk.makeDirectory("\(self.temporary)/member/snap")
        }
    }

    /// Removes what this restore wrote, or an earlier one that was interrupted.
    /// - Throws: Where nothing proves that what is there is a restore's own.
    func abandon() throws(RecoveryError) {
        let names = try RecoveryError.onDisk { () throws(DiskError) -> [String]? in
            guard let info = try self.disk.stat(self.temporary) else { return nil }
            return info.isDirectory ? try self.disk.list(self.temporary) : [""]
        }
        guard let names else { return }
        guard names.isEmpty || names.contains(Self.marker) else {
            throw RecoveryError(
                .refused, self.temporary,
                "the restore needs this path, and what is here was not left by an interrupted restore; move it away, or name "
                    + "another directory"
            )
        }
        try RecoveryError.onDisk { () throws(DiskError) in
            // The proof goes last.
            for name in names where name != Self.marker { try self.disk.deleteTree("\(self.temporary)/\(name)") }
            try self.disk.syncDirectory(self.temporary)
            try self.disk.deleteTree(self.temporary)
            try self.disk.syncDirectory(self.parent)
        }
    }

    /// The database as it is now.
    func databaseFile() throws(RecoveryError) -> DatabaseFile {
        guard let info = try RecoveryError.onDisk({ () throws(DiskError) in try self.disk.stat(self.database) }) else {
            throw RecoveryError(.disk, self.database, "the database is gone")
        }
        return DatabaseFile(path: self.database, imageSize: info.size, hasHash: false, modified: info.modified)
    }

    /// Copies the image of a database.
    func copy(_ source: DatabaseFile, progress: ProgressReport?) throws(RecoveryError) {
        try RecoveryError.onDisk { () throws(DiskError) in
            let to = try self.disk.open(self.database, .createNew)
            var offset: Int64 = 0
            try self.disk.forEachChunk(of: source.path, upTo: source.imageSize) { bytes, total throws(DiskError) in
                try to.write(bytes, at: offset)
                offset += Int64(bytes.count)
                progress?(RecoveryProgress(.copying, source.path, done: offset, total: total))
            }
            try to.close()
        }
    }

    /// Copies the image of a snapshot, and hashes it in the same pass.
    func copy(snapshot path: String, progress: ProgressReport?) throws(DiskError) -> TrailingHash {
        let copy = try self.disk.open(self.database, .createNew)
        let hash = try TrailingHash(copying: path, to: copy, self.disk) {
            progress?(RecoveryProgress(.copying, path, done: $0, total: $1))
        }
        try copy.close()
        return hash
    }

    /// Reads the database while it is an unchanged copy, and reports its damage as that of the original.
    func readCopy<Value>(
        of original: DatabaseFile, _ body: (DatabaseFile) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        do throws(RecoveryError) { return try body(try self.databaseFile()) } catch {
            var error = error
            if error.code == .damaged, error.file == self.database { error.file = original.path }
            throw error
        }
    }

    /// Renames a database into place, or copies it if it is on another file system.
    /// - Returns: Whether it was renamed.
    func move(_ source: DatabaseFile, progress: ProgressReport?) throws(RecoveryError) -> Bool {
        do throws(DiskError) {
            try self.disk.rename(source.path, to: self.database)
            // Writes without syncs follow, so a crash must not bring the file back under the name that is trusted.
            try self.disk.syncDirectory(parentDirectory(of: self.database))
            try self.disk.syncDirectory(parentDirectory(of: source.path))
            return true
        } catch {
            guard error.code == EXDEV else { throw RecoveryError(error) }
        }
        try self.copy(source, progress: progress)
        return false
    }

    /// Writes the log of a new cluster, and the `.snap` file that it begins with.
    func writeLog(_ identity: ClusterIdentity) throws(RecoveryError) {
        let count = UInt64(identity.entries.count)
        let metadata = WALMetadata(nodeID: identity.memberID, clusterID: identity.clusterID)
        do throws(WALError) {
            let log = try WriteAheadLog.create(
                "\(self.temporary)/member/wal", metadata: metadata.encoded(), disk: self.disk,
                configuration: WALConfiguration(preallocates: false))
            try log.append(identity.entries, HardState(term: 1, vote: identity.members[0].id, commit: count))
            let raft = RaftSnapshotMetadata(confState: identity.confState, index: count, term: 1)
            try SnapshotFiles("\(self.temporary)/member/snap", disk: self.disk)
                .save(RaftSnapshot(data: identity.olderStore, metadata: raft))
            try log.append(WALSnapshot(index: count, term: 1, confState: identity.confState))
            try log.close()
        } catch {
            throw RecoveryError(error)
        }
    }

    /// Renames the finished directory to its own name, durably, and writes the report beside it.
    func publish(report: [UInt8]) throws(RecoveryError) {
        let reportPath = self.path + ".report.json"
        try RecoveryError.onDisk { () throws(DiskError) in
            try self.disk.syncFile(at: self.database)
            try self.disk.writeAndSync(report, to: reportPath + ".part")
            for directory in ["/member/snap", "/member", ""] { try self.disk.syncDirectory(self.temporary + directory) }
            if try self.disk.stat(self.path) != nil { try self.disk.remove(self.path) }
            try self.disk.rename(self.temporary, to: self.path)
            try self.disk.rename(reportPath + ".part", to: reportPath)
            try self.disk.syncDirectory(self.parent)
            // Only now: before, a crash would leave a directory that nothing proves to be a restore's own.
            try self.disk.remove("\(self.path)/\(Self.marker)")
            try self.disk.syncDirectory(self.path)
        }
    }
}

extension BoltDatabase.Options {
    /// For a database that is discarded after a crash. Whoever keeps it must sync it first.
    static var unsynced: Self {
        var options = Self()
        options.syncsCommits = false
        return options
    }
}
