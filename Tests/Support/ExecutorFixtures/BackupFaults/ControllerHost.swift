import Glibc
import Platform
import Synchronization

/// The disks that the controller sees: its host's own, the volume of a directory store, and the member's.
struct ControllerHost: Sendable {
    static let mountPoint = "/mnt/backups"

    var local = SimulatedDisk(seed: 1)
    /// Paths on it include the mount point.
    var volume: SimulatedDisk
    var isMounted = true
    var member: (directory: String, disk: SimulatedDisk)?

    func disk(of path: String) -> SimulatedDisk {
        if self.isMounted, path.hasPrefix(Self.mountPoint) { return self.volume }
        if let member, path.hasPrefix(member.directory) { return member.disk }
        return self.local
    }
}

/// One process's access to a ``ControllerHost``. The process can be killed before any change that it makes: every later call
/// fails, and its files are closed, which releases their locks.
final class ProcessDisk: Disk {
    private struct State {
        var host: ControllerHost
        var remainingChanges = Int.max
        var isKilled = false
        var files: [Int: any DiskFile] = [:]
        var lastHandle = 0
    }

    private let state: Mutex<State>

    init(_ host: ControllerHost) {
        self.state = Mutex(State(host: host))
    }

    var isKilled: Bool { self.state.withLock { $0.isKilled } }

    var openPaths: [String] { self.state.withLock { $0.files.values.map(\.path) } }

    /// Files that are open stay on the disk that they were opened on.
    func setMounted(_ isMounted: Bool) { self.state.withLock { $0.host.isMounted = isMounted } }

    func kill(afterChanges count: Int) { self.state.withLock { $0.remainingChanges = count } }

    func kill() {
        let files = self.state.withLock { state in
            state.isKilled = true
            return exchange(&state.files, with: [:])
        }
        for file in files.values { try? file.close() }
    }

    /// Whether the process lives to make a call, to a disk or to a bucket.
    func survives(isChange: Bool) -> Bool {
        let survives = self.state.withLock { state in
            if isChange { state.remainingChanges -= 1 }
            return !state.isKilled && state.remainingChanges >= 0
        }
        if !survives { self.kill() }
        return survives
    }

    private func begin(_ path: String, isChange: Bool) throws(DiskError) {
        guard !self.survives(isChange: isChange) else { return }
        throw DiskError(operation: "call", path: path, code: EIO, reason: "the process was killed")
    }

    private func disk(_ path: String, isChange: Bool) throws(DiskError) -> SimulatedDisk {
        try self.begin(path, isChange: isChange)
        return self.state.withLock { $0.host.disk(of: path) }
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        let file = try self.disk(path, isChange: mode == .create || mode == .createNew).open(path, mode)
        let handle = self.state.withLock { state in
            state.lastHandle += 1
            state.files[state.lastHandle] = file
            return state.lastHandle
        }
        return File(file, handle, self)
    }

    func rename(_ from: String, to: String) throws(DiskError) { try self.disk(from, isChange: true).rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk(path, isChange: true).remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk(path, isChange: true).makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk(path, isChange: true).syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk(path, isChange: false).list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk(path, isChange: false).stat(path) }

    private final class File: DiskFile {
        private let file: any DiskFile
        private let handle: Int
        private let process: ProcessDisk

        init(_ file: any DiskFile, _ handle: Int, _ process: ProcessDisk) {
            self.file = file
            self.handle = handle
            self.process = process
        }

        deinit { self.process.state.withLock { $0.files[self.handle] = nil } }

        var path: String { self.file.path }

        private func changing() throws(DiskError) -> any DiskFile {
            try self.process.begin(self.path, isChange: true)
            return self.file
        }

        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { try self.changing().write(bytes, at: offset) }
        func truncate(to size: Int64) throws(DiskError) { try self.changing().truncate(to: size) }
        func allocate(to size: Int64) throws(DiskError) { try self.changing().allocate(to: size) }
        func sync() throws(DiskError) { try self.changing().sync() }
        func size() throws(DiskError) -> Int64 { try self.file.size() }
        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] { try self.file.read(at: offset, count: count) }
        func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
        func map(_ size: Int64) throws(DiskError) -> DiskMapping { try self.file.map(size) }
        func close() throws(DiskError) { try self.file.close() }
    }
}
