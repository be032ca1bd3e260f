internal import Domain
internal import Glibc
internal import Platform
internal import Runtimes

/// A directory that a drill has to itself, and that goes with it. Its lock says that the drill still runs.
struct DrillDirectory: Sendable {
    let path: String
    private let lock: any DiskFile

    private static let prefix = "quorate-drill-"

    private static var parent: String {
        let given = ProcessEnvironment.variable("TMPDIR") ?? ""
        // Members are found by their paths, which have no double slashes.
        return given.hasPrefix("/") ? absolutePath(given) : "/tmp"
    }

    /// Makes one, and removes those that killed drills have left, with the members that still run there.
    static func make(on disk: RealDisk) throws -> DrillDirectory {
        self.removeLeftovers(disk)
        var template = Array("\(self.parent)/\(self.prefix)XXXXXX".utf8CString)
        guard unsafe mkdtemp(&template) != nil else {
            let reason = unsafe String(cString: strerror(errno))
            throw CommandError(
                .failed, "\(self.parent): cannot create a directory for the drill: \(reason); set TMPDIR to another directory")
        }
        let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let lock = try disk.open("\(path)/lock", .create)
        _ = try lock.tryLock()
        return DrillDirectory(path: path, lock: lock)
    }

    var data: String { "\(self.path)/data" }
    var spec: String { "\(self.path)/spec.yaml" }
    var socket: String { "unix:\(self.path)/quorate.sock" }
    var controller: String { "\(self.path)/controller" }
    var log: String { "\(self.controller)/controller.log" }

    /// Ends what runs here, and removes all of it. Blocks.
    func remove(on disk: RealDisk) throws {
        try Self.remove(self.path, disk)
        try self.lock.close()
    }

    private static func remove(_ path: String, _ disk: RealDisk) throws {
        try MemberProcesses().killAll(in: "\(path)/data", disk: disk)
        try disk.removeTree(path)
    }

    private static func removeLeftovers(_ disk: RealDisk) {
        for name in (try? disk.list(self.parent)) ?? [] where name.hasPrefix(self.prefix) {
            let path = "\(self.parent)/\(name)"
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
