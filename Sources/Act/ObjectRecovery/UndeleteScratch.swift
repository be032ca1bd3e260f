package import Platform
internal import Runtimes

/// A directory for the files of one run, held by a lock. What ended runs left is removed when the next one begins.
package struct UndeleteScratch: Sendable {
    private static let defaultPrefix = ".undelete-"
    private static let lockName = "lock"

    package let path: String
    private let lock: any DiskFile
    private let disk: any Disk

    /// Blocks.
    /// - Parameter prefix: What the directory's name begins with, by the kind of run.
    package init(in directory: String, _ disk: any Disk, named prefix: String = Self.defaultPrefix) throws(DiskError) {
        try disk.makeDirectory(directory)
        for name in try disk.list(directory) where name.hasPrefix(prefix) {
            Self.removeAbandoned("\(directory)/\(name)", disk)
        }
        self.disk = disk
        self.path = "\(directory)/\(prefix)\(String(UInt64.random(in: .min ... .max), radix: 16))"
        try disk.makeDirectory(self.path)
        self.lock = try disk.open("\(self.path)/\(Self.lockName)", .createNew)
        _ = try self.lock.tryLock()
    }

    /// How many runs are in progress.
    static func count(in directory: String, _ disk: any Disk) -> Int {
        (try? disk.list(directory))?.count { $0.hasPrefix(Self.defaultPrefix) } ?? 0
    }

    /// Blocks.
    package func remove() {
        Self.removeFiles(self.path, self.disk)
        try? self.lock.close()
    }

    private static func removeAbandoned(_ path: String, _ disk: any Disk) {
        guard let lock = try? disk.open("\(path)/\(Self.lockName)", .readWrite) else { return }
        defer { try? lock.close() }
        if (try? lock.tryLock()) == true { Self.removeFiles(path, disk) }
    }

    /// The lock goes last, so that an interrupted removal is taken up again.
    private static func removeFiles(_ path: String, _ disk: any Disk) {
        // This succeeds for a symbolic link, which must not be listed.
        guard (try? disk.remove(path)) == nil else { return }
        for name in (try? disk.list(path)) ?? [] where name != Self.lockName { try? disk.removeTree("\(path)/\(name)") }
        try? disk.remove("\(path)/\(Self.lockName)")
        try? disk.remove(path)
    }
}
