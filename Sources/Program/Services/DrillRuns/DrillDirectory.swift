internal import Client
internal import Glibc
package import Platform
internal import Runtimes

/// A directory that a drill has to itself, and that goes with it. Its lock says that the drill still runs.
package struct DrillDirectory: Sendable {
    package let path: String
    private let lock: any DiskFile

    private static let prefix = "quorate-drill-"
    /// The data directory of the second site in a promotion.
    static let standbyData = "standby-data"

    /// Makes one, and removes those that killed drills have left, with the members that still run there.
    package static func make(on disk: RealDisk) throws -> DrillDirectory {
        self.removeLeftovers(disk)
        let path = try ScratchDirectory.make(prefix: self.prefix, for: "the drill")
        let lock = try disk.open("\(path)/lock", .create)
        _ = try lock.tryLock()
        return DrillDirectory(path: path, lock: lock)
    }

    package var data: String { "\(self.path)/data" }
    package var spec: String { "\(self.path)/spec.yaml" }
    var socket: String { "unix:\(self.path)/quorate.sock" }
    package var controller: String { "\(self.path)/controller" }
    package var log: String { "\(self.controller)/controller.log" }

    /// Ends what runs here, and removes all of it. Blocks.
    package func remove(on disk: RealDisk) throws {
        try Self.remove(self.path, disk)
        try self.lock.close()
    }

    private static func remove(_ path: String, _ disk: RealDisk) throws {
        for data in ["data", self.standbyData] { try MemberProcesses().killAll(in: "\(path)/\(data)", disk: disk) }
        try disk.removeTree(path)
    }

    private static func removeLeftovers(_ disk: RealDisk) {
        for name in (try? disk.list(ScratchDirectory.parent)) ?? [] where name.hasPrefix(self.prefix) {
            let path = "\(ScratchDirectory.parent)/\(name)"
            // Anybody may make such a directory in /tmp.
            var info = stat()
            guard unsafe lstat(path, &info) == 0, info.st_mode & S_IFMT == S_IFDIR, info.st_uid == geteuid() else { continue }
            guard let lock = try? disk.open("\(path)/lock", .readWrite) else { continue }
            defer { try? lock.close() }
            guard (try? lock.tryLock()) == true else { continue }
            try? self.remove(path, disk)
        }
    }
}
