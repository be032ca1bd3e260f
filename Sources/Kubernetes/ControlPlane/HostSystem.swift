internal import Glibc
package import Platform

/// The control-plane host that a command runs on. Tests use a model of one. Every call blocks.
package protocol HostSystem: Sendable {
    var disk: any Disk { get }
    /// Runs a program, and returns its standard output.
    @discardableResult
    func run(_ command: [String]) throws(CommandError) -> String
    /// The processes that use the host's network, as static pods of the control plane do.
    func processes() -> [HostProcess]
    /// Sends SIGTERM, or SIGKILL if `force`.
    func terminate(_ process: HostProcess, force: Bool)
    func sleep(for duration: Duration)
}

/// A running process.
package struct HostProcess: Sendable, Hashable {
    package var pid: Int32
    package var arguments: [String]

    package init(pid: Int32, arguments: [String]) {
        self.pid = pid
        self.arguments = arguments
    }
}

/// This host.
package struct LocalHost: HostSystem {
    package let disk: any Disk = RealDisk()

    package init() {}

    @discardableResult
    package func run(_ command: [String]) throws(CommandError) -> String {
        do { return String(decoding: try HelperProgram(command).run(timeout: .seconds(300)), as: UTF8.self) } catch {
            throw CommandError(.failed, "\(command.joined(separator: " ")) \(error)")
        }
    }

    package func processes() -> [HostProcess] {
        // A pod of a nested cluster may have the same command line.
        let network = (try? self.disk.stat("/proc/self/ns/net"))?.inode
        return ((try? self.disk.list("/proc")) ?? []).compactMap { name -> HostProcess? in
            guard let pid = Int32(name), (try? self.disk.stat("/proc/\(pid)/ns/net"))?.inode == network,
                let file = try? self.disk.open("/proc/\(pid)/cmdline", .read), let bytes = try? file.read(at: 0, count: 1 << 16)
            else { return nil }
            return HostProcess(pid: pid, arguments: bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) })
        }
    }

    package func terminate(_ process: HostProcess, force: Bool) { kill(process.pid, force ? SIGKILL : SIGTERM) }

    package func sleep(for duration: Duration) { usleep(UInt32(clamping: Int(duration / .microseconds(1)))) }
}

extension HostSystem {
    package func exists(_ path: String) throws(CommandError) -> Bool {
        try onDisk { () throws(DiskError) in try self.disk.stat(path) != nil }
    }

    /// The paths that are files, or directories that are not empty.
    package func existing(_ paths: [String]) throws(CommandError) -> [String] {
        var found: [String] = []
        for path in paths where try self.exists(path) && (try? self.disk.list(path)) != [] { found.append(path) }
        return found
    }

    /// Nil if there is no such file.
    package func read(_ path: String) throws(CommandError) -> [UInt8]? {
        guard try self.exists(path) else { return nil }
        return try onDisk { () throws(DiskError) in try self.disk.open(path, .read).read(at: 0, count: 8 << 20) }
    }

    /// Replaces a file atomically and durably. Only its owner can read it.
    package func write(_ bytes: [UInt8], to path: String) throws(CommandError) {
        try onDisk { () throws(DiskError) in
            try self.disk.makeDirectory(parentDirectory(of: path))
            let file = try self.disk.open("\(path).tmp", .create)
            try file.truncate(to: 0)
            try file.write(bytes, at: 0)
            try file.sync()
            try file.close()
        }
        try self.move("\(path).tmp", to: path)
    }

    /// Renames durably.
    func move(_ from: String, to: String) throws(CommandError) {
        try onDisk { () throws(DiskError) in
            try self.disk.rename(from, to: to)
            for directory in Set([from, to].map(parentDirectory)).sorted() { try self.disk.syncDirectory(directory) }
        }
    }
}

/// Reports the errors of a disk as the command's.
func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(CommandError) -> Value {
    do throws(DiskError) { return try body() } catch {
        throw CommandError(.failed, "\(error)\(error.code == EACCES ? "; run this command with sudo" : "")")
    }
}
