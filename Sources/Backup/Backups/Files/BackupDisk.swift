internal import Glibc
package import Platform
internal import Synchronization

/// A disk on which files of buckets can be read too: for paths that begin with `s3://` it asks their store, every other path it
/// passes on. So whatever takes a path takes the URI of a file, or of a directory, in a bucket.
///
/// In a bucket, a directory is what has files below it. Nothing there can be changed through this disk. What was fetched is
/// kept in a file of the disk that has no name, so that memory stays small. Each byte of an open file is fetched once, however
/// often and by how many it is read. Of closed files, the last snapshot of each store and 128 MiB of others are kept.
package struct BackupDisk: Disk {
    /// The unit of downloads, in bytes.
    package static let blockSize = ScratchBlocks.size

    private var disk: any Disk
    package private(set) var stores: any BackupStores
    private let fetched: FetchedFiles
    private var listings: Listings?
    /// Whether files are opened as they were listed, without another look.
    package private(set) var opensListed = false

    /// - Parameters:
    ///   - scratch: A directory of the disk, made where it is needed, with room for a snapshot and 200 MiB.
    ///   - keeps: For how long, at most, what was fetched is kept after its file was closed. Nil for no time limit, as
    ///     suits a command: then a directory, too, stays as it was when it was first looked at, and is listed once.
    package init(_ disk: any Disk, stores: any BackupStores, scratch: String, keeps: Duration? = .seconds(300)) {
        self.init(disk, stores: stores, scratch: scratch, keeps: keeps, reserve: .standard)
    }

    package init(_ disk: any Disk, stores: any BackupStores, scratch: String, keeps: Duration?, reserve: FreeSpaceReserve) {
        self.disk = disk
        self.stores = stores
        self.fetched = FetchedFiles(ScratchBlocks(scratch, disk, reserve: reserve), keeps: keeps)
        self.listings = keeps == nil ? Listings() : nil
    }

    /// The disk of all paths that are not in a bucket.
    var local: any Disk { self.disk }

    /// The same buckets and downloads, with another disk for all other paths.
    func over(_ local: any Disk) -> BackupDisk {
        var copy = self
        copy.disk = local
        return copy
    }

    /// The same disk for one look at many files of a directory: that is listed once, and nothing else is asked about the files.
    /// Whoever reads one that has changed since then fails.
    package func forOneLook() -> BackupDisk {
        var disk = self
        disk.listings = nil
        return disk.asListed()
    }

    /// The same, but with the listings that this disk keeps, if it keeps any.
    package func asListed() -> BackupDisk {
        var disk = self
        disk.listings = self.listings ?? Listings()
        disk.opensListed = true
        return disk
    }

    /// The files that are directly in a directory of a bucket, and their store; nil for any other path, and after an error.
    func files(in path: String) -> (store: any BackupFiles, files: [BackupFile])? {
        guard SnapshotLocation.isInBucket(path), let place = try? self.place(path, "list"),
            let found = try? self.below(place, path, "list")
        else { return nil }
        let folderLength = found.prefix.utf8.count
        return (place.files, found.files.filter { !$0.name.utf8.dropFirst(folderLength).contains(UInt8(ascii: "/")) })
    }

    /// The first bytes of a file in a bucket. They are not kept.
    func download(_ path: String, limit: Int) throws(DiskError) -> [UInt8] {
        let (files, name) = try self.place(path, "read")
        return try DiskError.of("read", path) { () throws(BackupError) in try files.read(name, at: 0, count: limit) }
    }

    /// Frees the scratch space of the downloads that nobody has open.
    package func discardDownloads() { self.fetched.removeClosed() }

    /// See ``BackupStores/reading(bucketOf:)``.
    package func reading(bucketOf place: S3Location) -> BackupDisk {
        var disk = self
        disk.stores = self.stores.reading(bucketOf: place)
        return disk
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        guard SnapshotLocation.isInBucket(path) else { return try self.disk.open(path, mode) }
        guard case .read = mode else { throw DiskError("open", path, EROFS) }
        let (files, name) = try self.place(path, "open")
        // Snapshots and closed WAL segments never change, so a listing that shows them saves a round trip for each opening.
        let marker = name.firstRange(of: ".wal").map { "\(name[..<$0.upperBound]).manifest.json" } ?? name
        let isImmutable =
            (marker.hasSuffix(".wal.manifest.json") || marker.hasSuffix(".snapshot"))
            && [marker, name].allSatisfy { self.listings?.files($0, of: files.uri)?.first?.name == $0 }
        let found =
            try name.isEmpty
            ? nil
            : self.opensListed || isImmutable
                ? self.file((files, name), path)
                : DiskError.of("open", path) { () throws(BackupError) in try files.stat(name) }
        guard let file = found else { throw DiskError("open", path, ENOENT) }
        // No store has such files, and no place in one is past what can be counted.
        guard (0...1 << 60).contains(file.size) else { throw DiskError("open", path, EOVERFLOW) }
        return StoredFile(path, self.fetched.open(file, of: files), self.fetched, job: (self.disk as? PacedDisk)?.job)
    }

    package func list(_ path: String) throws(DiskError) -> [String] {
        guard SnapshotLocation.isInBucket(path) else { return try self.disk.list(path) }
        let found = try self.below(try self.place(path, "list"), path, "list")
        guard !found.files.isEmpty else { throw DiskError("list", path, ENOENT) }
        var names: [String] = []
        for file in found.files {
            // The files are sorted, but `a-b` stands between `a` and `a/b`.
            let name = file.name.utf8.dropFirst(found.prefix.utf8.count).prefix { $0 != UInt8(ascii: "/") }
            if let name = String(name), !name.isEmpty, name != names.last { names.append(name) }
        }
        names.sort { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        return names.indices.filter { $0 == 0 || names[$0] != names[$0 - 1] }.map { names[$0] }
    }

    package func stat(_ path: String) throws(DiskError) -> FileInfo? {
        guard SnapshotLocation.isInBucket(path) else { return try self.disk.stat(path) }
        let place = try self.place(path, "stat")
        do throws(DiskError) {
            if let file = try self.file(place, path) {
                return FileInfo(isDirectory: false, size: file.size, modified: file.modified)
            }
        } catch {
            // A policy that allows the objects below a prefix denies the object that has the prefix as its name.
            guard error.code == EACCES, let directory = try? self.directory(place, path) else { throw error }
            return directory
        }
        return try self.directory(place, path)
    }

    private func directory(_ place: (files: any BackupFiles, name: String), _ path: String) throws(DiskError) -> FileInfo? {
        let newest = try self.below(place, path, "stat").files.map(\.modified).max()
        return newest.map { FileInfo(isDirectory: true, size: 0, modified: $0) }
    }

    package func rename(_ from: String, to: String) throws(DiskError) {
        try self.refuse("rename", from)
        try self.refuse("rename", to)
        try self.disk.rename(from, to: to)
    }

    package func remove(_ path: String) throws(DiskError) {
        try self.refuse("remove", path)
        try self.disk.remove(path)
    }

    package func makeDirectory(_ path: String) throws(DiskError) {
        try self.refuse("mkdir", path)
        try self.disk.makeDirectory(path)
    }

    package func syncDirectory(_ path: String) throws(DiskError) {
        try self.refuse("fsync", path)
        try self.disk.syncDirectory(path)
    }

    private func refuse(_ operation: String, _ path: String) throws(DiskError) {
        if SnapshotLocation.isInBucket(path) { throw DiskError(operation, path, EROFS) }
    }

    /// The store of a path, and the name there; empty for all of the store.
    private func place(_ path: String, _ operation: String) throws(DiskError) -> (files: any BackupFiles, name: String) {
        try DiskError.of(operation, path) { () throws(BackupError) in
            let (files, name) = try self.stores.files(at: try SnapshotLocation.inBucket(path))
            return (files, name)
        }
    }

    private func file(_ place: (files: any BackupFiles, name: String), _ path: String) throws(DiskError) -> BackupFile? {
        if place.name.isEmpty { return nil }
        if let known = self.listings?.files(place.name, of: place.files.uri) { return known.first { $0.name == place.name } }
        return try DiskError.of("stat", path) { () throws(BackupError) in try place.files.stat(place.name) }
    }

    /// The files below a directory, and what their names begin with. Where no listing is kept, a folder stands for all that is
    /// in it: an archive has thousands of files.
    private func below(
        _ place: (files: any BackupFiles, name: String), _ path: String, _ operation: String
    ) throws(DiskError) -> (files: [BackupFile], prefix: String) {
        let prefix = place.name.isEmpty ? "" : "\(place.name)/"
        if let known = self.listings?.files(prefix, of: place.files.uri) { return (known, prefix) }
        let files = try DiskError.of(operation, path) { () throws(BackupError) in
            try self.listings == nil ? place.files.entries(prefix) : place.files.list(prefix)
        }
        self.listings?.add(files, prefix, of: place.files.uri)
        return (files, prefix)
    }
}

/// The files of stores as they were listed, so that a look at each of a thousand files is not a thousand requests.
private final class Listings: Sendable {
    private struct Listing {
        var uri: String
        var prefix: String
        /// Sorted by bytes.
        var files: [BackupFile]
    }

    private let all = Mutex<[Listing]>([])

    func add(_ files: [BackupFile], _ prefix: String, of uri: String) {
        self.all.withLock { $0.append(Listing(uri: uri, prefix: prefix, files: files)) }
    }

    /// The files whose names begin so; nil where nobody has listed them.
    func files(_ prefix: String, of uri: String) -> [BackupFile]? {
        let listing = self.all.withLock { all in all.first { $0.uri == uri && prefix.hasPrefix($0.prefix) } }
        guard let files = listing?.files else { return nil }
        var (first, end) = (0, files.count)
        while first < end {
            let middle = (first + end) / 2
            if files[middle].name.utf8.lexicographicallyPrecedes(prefix.utf8) { first = middle + 1 } else { end = middle }
        }
        return Array(files[first...].prefix { $0.name.utf8.starts(with: prefix.utf8) })
    }
}

/// An open file of a store.
private final class StoredFile: ReadOnlyFile {
    let path: String
    private let file: FetchedFile
    private let files: FetchedFiles
    private let job: IOJob?
    private let isOpen = Atomic(true)
    private let order = Mutex(ReadOrder())

    init(_ path: String, _ file: FetchedFile, _ files: FetchedFiles, job: IOJob?) {
        self.job = job
        self.path = path
        self.file = file
        self.files = files
    }

    deinit {
        self.end()
    }

    private func requireOpen(_ operation: String) throws(DiskError) {
        guard self.isOpen.load(ordering: .relaxed) else { throw DiskError(operation, self.path, EBADF) }
    }

    func end(keepsDownload: Bool = true) {
        if self.isOpen.exchange(false, ordering: .relaxed) { self.files.close(self.file, keepsDownload: keepsDownload) }
    }

    func size() throws(DiskError) -> Int64 {
        try self.requireOpen("fstat")
        return self.file.size
    }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        try self.requireOpen("read")
        guard self.job?.isCancelled != true else { throw DiskError("read", self.path, ECANCELED) }
        guard offset >= 0 else { throw DiskError("read", self.path, EINVAL) }
        var bytes: [UInt8] = []
        var (position, rest) = (offset, min(Int64(max(0, count)), max(0, self.file.size - offset)))
        while rest > 0 {
            let block = position / ScratchBlocks.size
            let (ahead, isSequential) = self.order.withLock { order in
                let isNext = order.isNext(block)
                return (order.ahead(of: block), isNext)
            }
            if isSequential { self.file.prefetch(from: block + Int64(ahead), path: self.path) }
            let start = position - block * ScratchBlocks.size
            let part = try self.file.read(
                block, at: start, count: Int(min(rest, ScratchBlocks.size - start)), ahead: ahead, path: self.path)
            if bytes.isEmpty { bytes = part } else { bytes += part }
            (position, rest) = (position + Int64(part.count), rest - Int64(part.count))
        }
        return bytes
    }

    func close() throws(DiskError) {
        try self.requireOpen("close")
        self.end()
    }
}

extension Disk {
    /// The ``BackupDisk`` that this is, or is a view of. A command's disk has two views over it.
    package var underlyingBackupDisk: BackupDisk? { self as? BackupDisk ?? (self as? any DiskView)?.base.underlyingBackupDisk }
}

extension DiskFile {
    /// Closes a file of a bucket that will not be read again, and frees its download. Does nothing to any other file.
    func discardDownload() { (self as? StoredFile)?.end(keepsDownload: false) }
}

/// How many blocks a reader will want: more, the longer it has read in order.
struct ReadOrder {
    /// Blocks that are fetched at once at most. They are in memory on their way.
    static let most = 4

    private var last: Int64 = -1
    private var count = 1

    /// Whether a block follows the one that was read last.
    func isNext(_ block: Int64) -> Bool { self.last >= 0 && block == self.last + 1 }

    /// - Returns: How many blocks to fetch, with this one, if it is not there yet.
    mutating func ahead(of block: Int64) -> Int {
        if block == self.last { return self.count }
        self.count = self.isNext(block) ? min(self.count * 2, Self.most) : 1
        self.last = block
        return self.count
    }
}

extension DiskError {
    /// A failure with the system's words for its number.
    package init(_ operation: String, _ path: String, _ code: Int32) {
        let words = unsafe strerror(code)
        self.init(
            operation: operation, path: path, code: code,
            reason: unsafe words.map { unsafe String(cString: $0) } ?? "error \(code)")
    }

    /// Whether it is about a file of a backup store that does not answer, and may soon do so again.
    package var isStoreAway: Bool { self.code == EAGAIN && SnapshotLocation.isInBucket(self.path) }

    /// What a store said, in its own words, with the error number that comes nearest.
    package init(_ operation: String, _ path: String, _ error: BackupError) {
        let code =
            switch error.code {
            case .notFound: ENOENT
            case .denied: EACCES
            case .refused: EINVAL
            case .conflict: ESTALE
            case .full: ENOSPC
            case .unavailable: EAGAIN
            case .needsIdentity: ENOKEY
            case .incomplete, .damaged, .disk: error.isOutOfSpace ? ENOSPC : EIO
            }
        // Whoever prints this names the path already.
        let reason = (error.path == path ? error.cause : nil) ?? error.message
        self.init(operation: operation, path: path, code: code, reason: reason)
    }

    /// Runs a call of a store with its errors as a disk's.
    package static func of<Value>(
        _ operation: String, _ path: String, _ call: () throws(BackupError) -> Value
    ) throws(DiskError) -> Value {
        do throws(BackupError) { return try call() } catch { throw DiskError(operation, path, error) }
    }
}
