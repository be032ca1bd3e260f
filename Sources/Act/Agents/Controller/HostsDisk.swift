package import Platform
internal import Synchronization

/// This machine's disk, and through the agents the members' files elsewhere, which can only be read. Their paths begin with the
/// name of a machine or, in pods, of a member: `b:/var/lib/quorate/…`
package struct HostsDisk: Disk {
    private let own: any Disk
    private let remote: [any RemoteFiles]

    /// - Parameter remote: The first that has a name reads its files.
    package init(own: any Disk, remote: [any RemoteFiles]) {
        self.own = own
        self.remote = remote
    }

    private func files(of place: HostPath) throws(DiskError) -> any RemoteFiles {
        guard let files = self.remote.first(where: { $0.has(place.host) }) else {
            throw .unread(place, "the host \(place.host) is unknown")
        }
        return files
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        guard let place = HostPath(path) else { return try self.own.open(path, mode) }
        guard mode == .read else { throw Self.readOnly("open", path) }
        let files = try self.files(of: place)
        guard try files.stat(place) != nil else {
            throw DiskError(operation: "open", path: path, code: 2, reason: "No such file or directory")
        }
        return RemoteFile(place, files)
    }

    package func rename(_ from: String, to: String) throws(DiskError) {
        guard HostPath(from) == nil, HostPath(to) == nil else { throw Self.readOnly("rename", from) }
        try self.own.rename(from, to: to)
    }

    package func remove(_ path: String) throws(DiskError) {
        guard HostPath(path) == nil else { throw Self.readOnly("remove", path) }
        try self.own.remove(path)
    }

    package func makeDirectory(_ path: String) throws(DiskError) {
        guard HostPath(path) == nil else { throw Self.readOnly("mkdir", path) }
        try self.own.makeDirectory(path)
    }

    package func syncDirectory(_ path: String) throws(DiskError) {
        guard HostPath(path) == nil else { throw Self.readOnly("fsync", path) }
        try self.own.syncDirectory(path)
    }

    package func list(_ path: String) throws(DiskError) -> [String] {
        guard let place = HostPath(path) else { return try self.own.list(path) }
        return try self.files(of: place).list(place)
    }

    package func stat(_ path: String) throws(DiskError) -> FileInfo? {
        guard let place = HostPath(path) else { return try self.own.stat(path) }
        return try self.files(of: place).stat(place)
    }

    static func readOnly(_ operation: String, _ path: String) -> DiskError {
        DiskError(operation: operation, path: path, code: 30, reason: "Read-only file system")
    }
}

/// A file of another machine. More is read than was asked for, and kept for reads that go on from there. Who reads a part
/// again wants to see what was written since.
private final class RemoteFile: DiskFile {
    private struct Part {
        var offset: Int64 = 0
        var bytes: [UInt8] = []
        /// Up to where it was handed out.
        var next: Int64 = 0
    }

    private let place: HostPath
    private let files: any RemoteFiles
    private let part = Mutex(Part())
    private static let leastRead = 32 << 10
    /// Reads of this size are not extended. The WAL archiver makes them, and must never get an old copy of the WAL's end.
    private static let largeRead = 256 << 10

    init(_ place: HostPath, _ files: any RemoteFiles) {
        self.place = place
        self.files = files
    }

    var path: String { "\(self.place)" }

    func size() throws(DiskError) -> Int64 { try self.files.stat(self.place)?.size ?? 0 }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            let more = try self.some(at: offset + Int64(bytes.count), count: count - bytes.count)
            guard !more.isEmpty else { break }
            bytes += more
        }
        return bytes
    }

    /// At least one byte, unless the file ends there.
    private func some(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        let known = self.part.withLock { part -> [UInt8]? in
            guard offset >= part.next, offset < part.offset + Int64(part.bytes.count) else { return nil }
            let bytes = part.bytes.dropFirst(Int(offset - part.offset)).prefix(count)
            part.next = offset + Int64(bytes.count)
            return Array(bytes)
        }
        if let known { return known }
        // Who reads on reads much.
        let last = self.part.withLock { $0.next == offset && count < Self.largeRead ? $0.bytes.count : 0 }
        let wanted = min(max(count, last * 2, Self.leastRead), ClusterFiles.longest)
        let bytes = try self.files.read(self.place, at: offset, count: wanted)
        let part = Part(offset: offset, bytes: bytes, next: offset + Int64(min(count, bytes.count)))
        self.part.withLock { $0 = part }
        return Array(bytes.prefix(count))
    }

    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw HostsDisk.readOnly("write", self.path) }
    func truncate(to size: Int64) throws(DiskError) { throw HostsDisk.readOnly("truncate", self.path) }
    func allocate(to size: Int64) throws(DiskError) { throw HostsDisk.readOnly("allocate", self.path) }
    func sync() throws(DiskError) {}
    func tryLock() throws(DiskError) -> Bool { throw HostsDisk.readOnly("lock", self.path) }
    func close() throws(DiskError) {}
}
