internal import Backups
package import EtcdFiles
package import Platform

/// A database's file: `member/snap/db`, or a snapshot, which has its hash after the image.
package struct DatabaseFile: Sendable, Hashable {
    package var path: String
    /// Bytes of the database; the file of a snapshot has 32 more.
    package var imageSize: Int64
    package var hasHash: Bool
    /// When it was last written to.
    package var modified: Timestamp

    package init(path: String, imageSize: Int64, hasHash: Bool, modified: Timestamp) {
        self.path = path
        self.imageSize = imageSize
        self.hasHash = hasHash
        self.modified = modified
    }

    /// Opens the database for the duration of `body`.
    package func read<Value>(on disk: any Disk, _ body: (BoltFile) throws(BoltError) -> Value) throws(RecoveryError) -> Value {
        let file = try RecoveryError.onDisk { () throws(DiskError) in try disk.open(self.path, .read) }
        defer { try? file.close() }
        return try inDatabase { () throws(BoltError) in try body(try BoltFile(file, size: self.imageSize)) }
    }
}

/// What a path given to a command is.
///
/// Nothing is read but names, sizes, and the first bytes of a file; see ``Inspect`` and ``Verify`` for what is in it.
package struct RecoverySource: Sendable, Hashable {
    package enum Kind: String, Sendable, Hashable {
        /// A database image and its SHA-256, as `etcdctl snapshot save` writes.
        case snapshot
        case database
        case dataDirectory = "data directory"
        /// Segments of a log alone, such as those of `--wal-dir`.
        case log
        /// Segments that were archived as a log grew, with the times at which entries were seen.
        /// All in it was committed, except ``RestoredEntries``.
        case archive
    }

    /// As it was given.
    package let path: String
    package let kind: Kind
    /// What is applied: the snapshot, the database file, or the data directory's. Nil where there is none.
    package var database: DatabaseFile?
    /// Databases a leader sent that the member had not begun to use.
    package var received: [DatabaseFile]
    /// The directory of segments.
    package var log: String?
    /// The directory of `.snap` files.
    package var snap: String?

    package init(
        path: String, kind: Kind, database: DatabaseFile? = nil, received: [DatabaseFile] = [], log: String? = nil,
        snap: String? = nil
    ) {
        self.path = path
        self.kind = kind
        self.database = database
        self.received = received
        self.log = log
        self.snap = snap
    }

    /// Where a member's data lacks its log: what was written last is in that alone.
    var lacksLog: Bool { self.kind == .dataDirectory && self.log == nil }

    /// Says what is at a path.
    /// - Parameter acceptsTruncated: Whether a file of a size that no database has is taken for one.
    package static func open(
        _ path: String, acceptsTruncated: Bool = false, disk: any Disk
    ) throws(RecoveryError) -> RecoverySource {
        let trimmed = Self.withoutTrailingSlash(path)
        guard let info = try RecoveryError.onDisk({ () throws(DiskError) in try disk.stat(trimmed) }) else {
            let remedy =
                SnapshotLocation.isInBucket(path)
                ? "check the bucket and the prefix, and that AWS_ENDPOINT_URL names the server that has them"
                : "expected a snapshot file, a database file, a data directory, or a directory of *.wal files"
            throw RecoveryError(.notFound, path, "this path does not exist; \(remedy)")
        }
        return info.isDirectory ? try self.directory(trimmed, disk) : try self.file(trimmed, info, acceptsTruncated, disk)
    }

    private static func file(
        _ path: String, _ info: FileInfo, _ acceptsTruncated: Bool, _ disk: any Disk
    ) throws(RecoveryError) -> RecoverySource {
        let head = try RecoveryError.onDisk { () throws(DiskError) in try disk.bytes(of: path, limit: 65_536 + 20) }
        try self.refuseWrapped(path, head)
        // A file is what is in it: people call their snapshots what they like. A name counts where the content says nothing.
        if !self.isDatabase(head) {
            try self.refuseSQLite(path, disk)
            if SegmentName(FileName(path).leaf) != nil {
                throw RecoveryError(.notFound, path, "this is one segment of a WAL; give the directory it is in")
            }
            if path.hasSuffix(".snap") {
                throw RecoveryError(
                    .notFound, path,
                    "this .snap file holds only members, no keys; give the data directory it is in")
            }
        }
        // The disk may decode the file.
        var info = info
        info.size = try RecoveryError.onDisk { () throws(DiskError) in try disk.decodedSize(of: path) }
        if let image = SavedSnapshot.imageSize(ofFile: info.size) {
            let database = DatabaseFile(path: path, imageSize: image, hasHash: true, modified: info.modified)
            return RecoverySource(path: path, kind: .snapshot, database: database)
        }
        guard info.size > 0, info.size % 512 == 0 || acceptsTruncated else {
            throw RecoveryError(
                .damaged, path, at: info.size,
                "the file is truncated; a database is a multiple of 512 bytes, and a snapshot adds a hash of 32 bytes"
                    + (self.isDatabase(head) ? ". \(Salvage.remedy)" : ""))
        }
        return RecoverySource(path: path, kind: .database, database: Self.bare(path, info))
    }

    /// Names an archive or compression format that is not read here, so that an intact file is not reported as damaged.
    /// It precedes the search for a meta page, which may find one inside a tar archive.
    private static func refuseWrapped(_ path: String, _ head: [UInt8]) throws(RecoveryError) {
        let formats: [(offset: Int, magic: [UInt8], name: String, command: String)] = [
            (257, Array("ustar".utf8), "a tar archive", "tar -xf"),
            (0, [0xFD, 0x37, 0x7A, 0x58, 0x5A, 0x00], "compressed with xz", "xz -dk"),
            (0, Array("BZh".utf8), "compressed with bzip2", "bzip2 -dk"),
            (0, [0x04, 0x22, 0x4D, 0x18], "compressed with lz4", "lz4 -d"),
        ]
        guard let format = formats.first(where: { head.dropFirst($0.offset).starts(with: $0.magic) }) else { return }
        throw RecoveryError(
            .refused, path, "this file is \(format.name); unpack it, and give the snapshot in it: \(format.command) \(path)")
    }

    /// kine's table is no file of etcd's. A restore makes one of it.
    private static func refuseSQLite(_ path: String, _ disk: any Disk) throws(RecoveryError) {
        let (isDatabase, isLog) = try RecoveryError.onDisk { () throws(DiskError) in
            (try KineFile.isSQLite(path, disk: disk), try KineFile.isLog(path, disk: disk))
        }
        if isDatabase {
            throw RecoveryError(
                .notFound, path,
                "this is an SQLite file, as K3s uses; convert it to a data directory first: quorate restore-files "
                    + "--from \(shellQuoted(path)) --data-dir DIR")
        }
        if isLog {
            throw RecoveryError(
                .notFound, path, "this is the WAL of an SQLite file; give that file, and leave this one next to it")
        }
    }

    /// Whether one of a database's two meta pages begins as it should, for any size of page.
    ///
    /// Format: bbolt, `db.go`: a page's header has 16 bytes, and after it the meta page has its magic number.
    private static func isDatabase(_ head: [UInt8]) -> Bool {
        [0, 4096, 8192, 16_384, 32_768, 65_536].contains { head.dropFirst($0 + 16).starts(with: [0xED, 0xDA, 0x0C, 0xED]) }
    }

    private static func directory(_ path: String, _ disk: any Disk) throws(RecoveryError) -> RecoverySource {
        func isDirectory(_ path: String) throws(RecoveryError) -> Bool {
            try RecoveryError.onDisk { () throws(DiskError) in try disk.stat(path)?.isDirectory ?? false }
        }
        for member in ["\(path)/member", path] {
            let (log, snap) = ("\(member)/wal", "\(member)/snap")
            let (hasLog, hasSnap) = (try isDirectory(log), try isDirectory(snap))
            guard hasLog || hasSnap else { continue }
            var databases: [DatabaseFile] = []
            var database: DatabaseFile?
            if hasSnap {
                for name in try RecoveryError.onDisk({ () throws(DiskError) in try disk.list(snap) })
                where name == "db" || Self.isReceivedDatabase(name) {
                    guard let info = try RecoveryError.onDisk({ () throws(DiskError) in try disk.stat("\(snap)/\(name)") })
                    else { continue }
                    let file = Self.bare("\(snap)/\(name)", info)
                    if name == "db" { database = file } else { databases.append(file) }
                }
            }
            return RecoverySource(
                path: path, kind: .dataDirectory, database: database, received: databases, log: hasLog ? log : nil,
                snap: hasSnap ? snap : nil)
        }
        let names = try RecoveryError.onDisk { () throws(DiskError) in try disk.list(path) }
        guard names.contains(where: { SegmentName($0) != nil }) else {
            throw RecoveryError(.notFound, path, Self.meaning(of: names))
        }
        let isArchive = names.contains { $0.hasSuffix(".wal.times") || $0.hasSuffix(".wal.manifest.json") }
        return RecoverySource(path: path, kind: isArchive ? .archive : .log, log: path)
    }

    /// What a directory is, by the names in it, that has no data of a member's.
    private static func meaning(of names: [String]) -> String {
        if names.contains(where: { $0 == "archive" || $0.hasSuffix(".snapshot") }) {
            return "this is a backup store; give one of its snapshots, or a directory in archive/"
        }
        if names.contains("state.db") { return "this is a K3s directory; give the state.db in it, or etcd/ if it exists" }
        if names.contains("metadata1") {
            return "this is a dqlite directory, as MicroK8s uses; have dqlite dump its database to a file, and give that"
        }
        return "this directory holds neither member/, nor wal/ and snap/, nor a segment of a WAL (*.wal)"
    }

    private static func bare(_ path: String, _ info: FileInfo) -> DatabaseFile {
        DatabaseFile(path: path, imageSize: info.size, hasHash: false, modified: info.modified)
    }

    /// `%016x.snap.db`
    private static func isReceivedDatabase(_ name: String) -> Bool {
        name.utf8.count == 24 && name.hasSuffix(".snap.db") && UInt64(name.prefix(16), radix: 16) != nil
    }

    static func withoutTrailingSlash(_ path: String) -> String {
        var path = path
        while path.utf8.count > 1, path.utf8.last == UInt8(ascii: "/") { path.removeLast() }
        return path
    }

}
