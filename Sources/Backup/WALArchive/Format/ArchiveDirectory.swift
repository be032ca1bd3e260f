package import Backups
internal import Codecs
internal import EtcdFiles
internal import Glibc
package import Platform

/// A directory with the archived log of one cluster, without gaps from one entry on.
///
/// Its segments are a write-ahead log as etcd writes it, so that etcd's own tools can read it. A closed segment has a
/// manifest, `SEGMENT.manifest.json`, with its hash and that of the manifest before; the newest segment is still open and
/// has none. `SEGMENT.times` says when entries were seen. Once old segments were removed, `start.json` says where the
/// archive begins now. Its files are read by path through a disk, and small ones written through the store's files. Every call
/// blocks.
package struct ArchiveDirectory: Sendable {
    static let manifestSuffix = ".manifest.json"
    package static let timesSuffix = ".times"
    /// Of the file with the ``StoredForm`` of a closed segment that is compressed or encrypted.
    package static let storedSuffix = ".stored.json"
    /// Marks a closed segment whose time marks show an outage or a jump of the clock.
    static let jumpSuffix = ".jump"
    static let startName = "start.json"
    /// Of a folder with the pieces of a segment, in a bucket.
    static let piecesSuffix = ArchivePiece.folderSuffix
    private static let segmentSuffix = ".wal"
    /// The largest file of time marks that is read, in bytes.
    private static let maximumTimes: Int64 = 64 << 20

    package let path: String
    let disk: any Disk
    let files: any BackupFiles
    /// What the names of its files begin with in the store: empty, or with a `/` at its end.
    let folder: String

    /// One in a bucket can only be read; ``ArchiveRoot/directory(_:)`` gives one that can be changed.
    package init(_ path: String, disk: any Disk) {
        self.init(path, disk: disk, files: DirectoryFiles(path: path, disk: disk), folder: "")
    }

    init(_ path: String, disk: any Disk, files: any BackupFiles, folder: String) {
        self.path = path
        self.disk = disk
        self.files = files
        self.folder = folder
    }

    /// What an archive holds.
    package struct Catalog: Sendable, Hashable {
        /// Oldest first, each following the one before it.
        package var closed: [ArchivedSegment] = []
        /// Names of segments that have no manifest yet, in their order: one, or two where a crash came between opening one
        /// and closing the one before.
        package var open: [String] = []
        /// What is wrong with each damaged file, by name.
        package var damaged: [String: String] = [:]

        /// The entry before the archive's first, where older segments were removed.
        package var start: LogPosition?

        /// The names of all segments that have a manifest, oldest first, including those outside the ``Scope``.
        var closedNames: [String] = []
        /// The stored form of each closed segment that is compressed or encrypted, by name.
        var stored: [String: StoredForm] = [:]
        /// The hash that the next manifest names.
        var head = ""
        /// The first segment's name, where older ones were removed.
        var first = ""
        /// All names, sorted.
        var names: [String] = []
        /// Whether a file went or changed while it was looked at.
        var isMoving = false
    }

    /// The closed segments whose manifests a ``Catalog`` reads. An archive has thousands, and in a bucket each is a request.
    /// Missing files are found from the names in every scope.
    enum Scope {
        case all
        /// This many of the oldest, and as many of the newest.
        case ends(Int)
        /// Those that end at or before an entry, and the one after them.
        case through(UInt64)

        fileprivate func includes(_ name: String, at place: Int, of count: Int) -> Bool {
            switch self {
            case .all: true
            case .ends(let length): place < length || place >= count - length
            case .through(let index): place == 0 || max(SegmentName(name)?.index ?? 0, 1) - 1 <= index
            }
        }
    }

    /// Reads every manifest and checks the size of every closed segment. The catalog names damaged files; errors are thrown
    /// where the archive, or a bucket with it, cannot be read at all.
    package func catalog() throws(BackupError) -> Catalog { try self.catalog(.all) }

    /// A catalog whose `closed` has only the segments of a scope.
    func catalog(_ scope: Scope) throws(BackupError) -> Catalog {
        let bucket = SnapshotLocation.isInBucket(self.path) ? self.disk.underlyingBackupDisk : nil
        var fresh: any Disk { bucket?.forOneLook() ?? self.disk.stored }
        var catalog = try self.look(scope, bucket?.opensListed == true ? self.disk.stored : fresh)
        // What retention removes meanwhile looks like damage.
        for _ in 0..<2 where catalog.isMoving { catalog = try self.look(scope, fresh) }
        return catalog
    }

    /// A catalog with the first and the last closed segment, which is all that a writer needs. If the last one is damaged, all
    /// manifests are read to find where the intact part ends.
    func endsCatalog() throws(BackupError) -> Catalog {
        let catalog = try self.catalog(.ends(1))
        return try catalog.closed.last?.name == catalog.closedNames.last ? catalog : self.catalog()
    }

    private func look(_ scope: Scope, _ disk: any Disk) throws(BackupError) -> Catalog {
        var catalog = Catalog()
        do throws(DiskError) { catalog.names = try disk.list(self.path) } catch {
            guard error.code == ENOENT else { throw BackupError(wrapping: error) }
        }
        let all = Set(catalog.names)
        if all.contains(Self.startName) { try self.readStart(into: &catalog, all, disk) }
        let kept = catalog.names.filter { $0 >= catalog.first }
        // A manifest without its segment means that the segment is lost.
        for name in kept where name.hasSuffix(Self.manifestSuffix) {
            let segment = String(name.dropLast(Self.manifestSuffix.count))
            if !all.contains(segment) { catalog.damaged[segment] = "is missing, although its manifest is here" }
        }
        let segments = kept.filter { $0.hasSuffix(Self.segmentSuffix) }
        let closed = segments.filter { all.contains($0 + Self.manifestSuffix) }
        let wanted = closed.indices.filter { scope.includes(closed[$0], at: $0, of: closed.count) }.map { closed[$0] }
        let read = try ConcurrentReads.map(wanted, in: self.path) { name throws(BackupError) in
            let result = Result { () throws(BackupError) in
                try self.readClosed(name, isEncoded: all.contains(name + Self.storedSuffix), disk)
            }
            if case .failure(let error) = result, error.code == .unavailable { throw error }
            return result
        }
        let records = Dictionary(zip(wanted, read)) { first, _ in first }
        var (sequence, isAdjacent): (UInt64?, Bool) = (nil, true)
        for name in segments {
            let expected = sequence.map { $0 &+ 1 }
            sequence = SegmentName(name)?.sequence
            guard all.contains(name + Self.manifestSuffix) else {
                catalog.open.append(name)
                continue
            }
            if let first = catalog.open.first {
                catalog.damaged[first] = catalog.damaged[first] ?? "has no manifest, although later segments have"
            }
            catalog.closedNames.append(name)
            if let record = records[name] { try self.add(name, record, isAdjacent: isAdjacent, to: &catalog) }
            isAdjacent = records[name] != nil
            if let expected, let sequence, sequence != expected, catalog.damaged[name] == nil {
                catalog.damaged[name] = "the segments before it are missing"
            }
        }
        return catalog
    }

    private func readStart(into catalog: inout Catalog, _ all: Set<String>, _ disk: any Disk) throws(BackupError) {
        try self.noting(Self.startName, in: &catalog) { catalog throws(BackupError) in
            let path = "\(self.path)/\(Self.startName)"
            let start = try ArchiveStart(decoding: try self.read(path, limit: 1 << 20, disk, gone: .conflict), of: path)
            catalog.start = start.after
            catalog.head = start.previous
            catalog.first = start.first
            if !all.contains(start.first) { catalog.damaged[start.first] = "is missing, although the archive begins with it" }
        }
    }

    /// What the small files of a closed segment say.
    private struct ClosedRecord: Sendable {
        var segment: ArchivedSegment
        /// Of the manifest's file.
        var sha256: String
        var stored: StoredForm?
        /// Of the segment's file, in bytes.
        var size: Int64
    }

    private func readClosed(_ name: String, isEncoded: Bool, _ disk: any Disk) throws(BackupError) -> ClosedRecord {
        let path = "\(self.path)/\(name)\(Self.manifestSuffix)"
        let bytes = try self.read(path, limit: 1 << 20, disk, gone: .conflict)
        let segment = try ArchivedSegment(decoding: bytes, of: path)
        guard segment.name == name else {
            throw BackupError(.damaged, "\(path): describes \(segment.name), which does not match its name")
        }
        let size = try self.onDisk { () throws(DiskError) in try disk.stat("\(self.path)/\(name)")?.size }
        guard let size else { throw BackupError(.conflict, "\(self.path)/\(name): was removed while it was read") }
        let stored = try isEncoded ? self.storedForm(of: name, disk) : nil
        return ClosedRecord(segment: segment, sha256: sha256(bytes), stored: stored, size: size)
    }

    /// - Parameter isAdjacent: False if the manifest before it was skipped, so that the link between them cannot be checked.
    private func add(
        _ name: String, _ result: Result<ClosedRecord, BackupError>, isAdjacent: Bool, to catalog: inout Catalog
    ) throws(BackupError) {
        try self.noting(name, in: &catalog) { catalog throws(BackupError) in
            let record = try result.get()
            let segment = record.segment
            catalog.stored[name] = record.stored
            let expected = record.stored?.sizeBytes ?? segment.sizeBytes
            guard record.size == expected || record.size == segment.sizeBytes else {
                throw BackupError(
                    .damaged, "\(self.path)/\(name): has \(record.size) bytes, not the \(expected) of its manifest")
            }
            let before = catalog.closed.last?.last ?? catalog.start
            guard !isAdjacent || segment.previous == catalog.head && (before == nil || segment.after == before) else {
                let what = catalog.closed.last.map { "the manifest before it, of \($0.name)" } ?? "where the archive begins"
                throw BackupError(.damaged, "\(self.path)/\(name)\(Self.manifestSuffix): does not follow \(what)")
            }
            catalog.closed.append(segment)
            catalog.head = record.sha256
        }
    }

    /// The manifest of a segment; nil if it has none that can be read. Throws only if the store is unavailable.
    package func manifest(of segment: String) throws(BackupError) -> ArchivedSegment? {
        let path = "\(self.path)/\(segment)\(Self.manifestSuffix)"
        do throws(BackupError) {
            return try ArchivedSegment(decoding: try self.read(path, limit: 1 << 20, self.disk.stored), of: path)
        } catch {
            guard error.code != .unavailable else { throw error }
            return nil
        }
    }

    /// Nil for a segment that has no record of its stored form.
    func storedForm(of segment: String, _ disk: any Disk) throws(BackupError) -> StoredForm? {
        let path = "\(self.path)/\(segment)\(Self.storedSuffix)"
        guard try self.onDisk({ () throws(DiskError) in try disk.stat(path) })?.isDirectory == false else { return nil }
        return try StoredForm(
            try SealedText.read(try self.read(path, limit: 1 << 20, disk, gone: .conflict), of: path), of: path)
    }

    /// Notes in the catalog what is wrong with a file.
    private func noting(
        _ name: String, in catalog: inout Catalog, _ work: (inout Catalog) throws(BackupError) -> Void
    ) throws(BackupError) {
        do throws(BackupError) { try work(&catalog) } catch {
            switch error.code {
            case .conflict: catalog.isMoving = true
            default: guard error.provesDamage else { throw error }
            }
            catalog.damaged[name] = error.message
        }
    }

    /// Closes a segment that will not change any more: hashes it, and writes its manifest durably.
    package func close(
        _ name: String, cluster: String, clusterID: String, after: LogPosition, last: LogPosition, openedAt: Timestamp,
        closedAt: Timestamp
    ) throws(BackupError) -> ArchivedSegment {
        try self.close(
            name, cluster: cluster, clusterID: clusterID, after: after, last: last, openedAt: openedAt, closedAt: closedAt,
            previous: try self.endsCatalog().head)
    }

    /// - Parameter previous: The hash of the manifest before it; empty for the first.
    func close(
        _ name: String, cluster: String, clusterID: String, after: LogPosition, last: LogPosition, openedAt: Timestamp,
        closedAt: Timestamp, previous: String
    ) throws(BackupError) -> ArchivedSegment {
        let (size, hash) = try self.hash(name, progress: nil)
        let segment = ArchivedSegment(
            name: name, cluster: cluster, clusterID: clusterID, after: after, last: last, openedAt: openedAt,
            closedAt: closedAt, sizeBytes: size, sha256: hash, previous: previous)
        try self.files.put("\(self.folder)\(name)\(Self.manifestSuffix)", segment.encoded(), if: .always)
        return segment
    }

    /// Reads a closed segment again and compares it with its manifest.
    /// - Parameter progress: Called now and then with the bytes read.
    package func verify(_ segment: ArchivedSegment, progress: ((Int64) -> Void)? = nil) throws(BackupError) {
        let (size, hash) = try self.hash(segment.name, progress: progress)
        guard size == segment.sizeBytes, hash == segment.sha256 else {
            throw BackupError(
                .damaged,
                "\(self.path)/\(segment.name): its \(size) bytes have hash \(hash), its manifest says "
                    + "\(segment.sizeBytes) bytes with hash \(segment.sha256)")
        }
    }

    private func hash(_ name: String, progress: ((Int64) -> Void)?) throws(BackupError) -> (Int64, String) {
        let found = try self.onDisk { () throws(DiskError) in
            try self.disk.digest(of: "\(self.path)/\(name)", progress: progress)
        }
        return (found.size, hexadecimal(found.sha256))
    }

    // MARK: Times

    /// The time marks of a segment, oldest first.
    package func times(of segment: String) throws(BackupError) -> [TimeMark] {
        let path = "\(self.path)/\(segment)\(Self.timesSuffix)"
        guard try self.onDisk({ () throws(DiskError) in try self.disk.stat(path) }) != nil else { return [] }
        return try self.listedTimes(of: segment)
    }

    /// The same for a file that is known to exist, which saves a request in a bucket.
    func listedTimes(of segment: String) throws(BackupError) -> [TimeMark] {
        let path = "\(self.path)/\(segment)\(Self.timesSuffix)"
        return try TimeMarkText.read(try self.read(path, limit: Self.maximumTimes, self.disk, gone: .notFound), of: path).marks
    }

    /// Continues the marks of a segment. The rest of a line that an interrupted writer left is overwritten.
    package func marker(of segment: String) throws(BackupError) -> TimeMarker {
        let path = "\(self.path)/\(segment)\(Self.timesSuffix)"
        let isNew = try self.onDisk { () throws(DiskError) in try self.disk.stat(path) } == nil
        let end = isNew ? 0 : try TimeMarkText.read(try self.read(path, limit: Self.maximumTimes, self.disk), of: path).bytes
        let file = try self.onDisk { () throws(DiskError) in
            let file = try self.disk.open(path, .create)
            try file.truncate(to: Int64(end))
            if isNew { try self.disk.syncDirectory(self.path) }
            return file
        }
        return TimeMarker(file, end: Int64(end))
    }

    /// - Parameter gone: What it is called when the file has gone or changed since it was listed.
    private func read(
        _ path: String, limit: Int64, _ disk: any Disk, gone: BackupError.Code = .disk
    ) throws(BackupError) -> [UInt8] {
        let bytes = try self.onDisk(gone: gone) { () throws(DiskError) in try disk.bytes(of: path, limit: limit + 1) }
        guard bytes.count <= limit else {
            throw BackupError(.damaged, "\(path): has more than the \(limit) bytes that it may have")
        }
        return bytes
    }

    private func onDisk<Value>(
        gone: BackupError.Code = .disk, _ body: () throws(DiskError) -> Value
    ) throws(BackupError) -> Value {
        do throws(DiskError) { return try body() } catch {
            throw [ENOENT, ESTALE].contains(error.code) ? BackupError(gone, error.description) : BackupError(error)
        }
    }
}
