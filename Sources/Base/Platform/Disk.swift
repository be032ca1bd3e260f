/// All file access of the product. `RealDisk` is the machine's; `SimulatedDisk` keeps, per file, what a crash would keep,
/// so that every crash and every disk fault can be produced in a test.
///
/// Every call is synchronous and may block: callers run it on a thread of their own, never on the cooperative pool.
/// Paths are plain strings; a directory's entries are names. No call retries a failed sync: the caller stops.
package protocol Disk: Sendable {
    /// Opens a file.
    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile
    /// Renames over whatever is there. Durable only after ``syncDirectory(_:)`` of both directories.
    func rename(_ from: String, to: String) throws(DiskError)
    func remove(_ path: String) throws(DiskError)
    /// Makes the directory and those above it; not an error when it is there.
    func makeDirectory(_ path: String) throws(DiskError)
    /// Makes the names in a directory durable.
    func syncDirectory(_ path: String) throws(DiskError)
    /// The names in a directory, sorted by bytes, without `.` and `..`.
    func list(_ path: String) throws(DiskError) -> [String]
    /// What is at a path, or nil where nothing is.
    func stat(_ path: String) throws(DiskError) -> FileInfo?
    /// Makes a symbolic link. Durable only after ``syncDirectory(_:)`` of its directory.
    func link(_ path: String, to target: String) throws(DiskError)
}

extension Disk {
    /// A disk without links says so with `EOPNOTSUPP`.
    package func link(_ path: String, to target: String) throws(DiskError) {
        throw DiskError(operation: "symlink", path: path, code: 95, reason: "Operation not supported")
    }
}

/// One open file.
package protocol DiskFile: AnyObject, Sendable {
    var path: String { get }
    func size() throws(DiskError) -> Int64
    /// Reads up to `count` bytes at `offset`; fewer only at the end of the file.
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8]
    /// Writes all bytes at `offset`, extending the file where needed.
    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError)
    func truncate(to size: Int64) throws(DiskError)
    /// Reserves space so that later writes below `size` need no new blocks; the file grows to `size`, reading as zeros.
    func allocate(to size: Int64) throws(DiskError)
    /// `fdatasync`: returns when all written so far is on the disk. After an error the caller must stop the process.
    func sync() throws(DiskError)
    /// Takes an exclusive lock that ends with the file's closing. False when another holder has it.
    func tryLock() throws(DiskError) -> Bool
    /// The same with `flock`, as bbolt takes it: on Linux neither kind of lock excludes the other.
    func tryFlock() throws(DiskError) -> Bool
    /// Maps the file's first `size` bytes, some of which it may get only later.
    func map(_ size: Int64) throws(DiskError) -> DiskMapping
    /// Drops the clean pages of a range from the page cache, except those that a process has mapped.
    func evict(_ range: Range<Int64>)
    func close() throws(DiskError)
}

extension DiskFile {
    /// For a file that is not in this host's page cache.
    package func evict(_ range: Range<Int64>) {}

    /// A file that knows one kind of lock alone.
    package func tryFlock() throws(DiskError) -> Bool {
        try self.tryLock()
    }

    /// A file that cannot be mapped says so with `ENODEV`.
    package func map(_ size: Int64) throws(DiskError) -> DiskMapping {
        throw DiskError(operation: "mmap", path: self.path, code: 19, reason: "No such device")
    }
}

/// How a file is opened, and whether it is made.
package enum OpenMode: Sendable {
    /// Must exist.
    case read
    /// Must exist.
    case readWrite
    /// Made when absent, kept when present.
    case create
    /// Must not exist.
    case createNew
}

/// What a disk says of a file or directory.
package struct FileInfo: Sendable, Hashable {
    package var isDirectory: Bool
    /// Bytes.
    package var size: Int64
    package var modified: Timestamp
    /// Differs between files that are there at the same time: another number means another file. 0 where it is not known.
    package var inode: UInt64

    package init(isDirectory: Bool, size: Int64, modified: Timestamp, inode: UInt64 = 0) {
        self.isDirectory = isDirectory
        self.size = size
        self.modified = modified
        self.inode = inode
    }
}

/// A failed file operation: which, on what, and the system's error number.
package struct DiskError: Error, Hashable, CustomStringConvertible {
    /// The call's name, such as `fdatasync`.
    package var operation: String
    package var path: String
    /// The error number of `errno`.
    package var code: Int32
    /// The system's words for `code`; of a file in a backup store, the store's own.
    package var reason: String

    package init(operation: String, path: String, code: Int32, reason: String) {
        self.operation = operation
        self.path = path
        self.code = code
        self.reason = reason
    }

    package var description: String {
        "\(self.path): \(self.operation): \(self.reason)"
    }
}
