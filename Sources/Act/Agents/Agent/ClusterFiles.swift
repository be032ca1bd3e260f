internal import Backups
internal import Platform
internal import Recovery
internal import Runtimes

/// The files of clusters' members on this machine, for a controller elsewhere: read where they are, and written where restored
/// data is to come.
struct ClusterFiles: Sendable {
    let runtime: ProcessRuntime
    let disk: any Disk

    private static let thread = WorkerThread(named: "agent files")
    /// The most that one answer has, in bytes.
    static let longest = 1 << 20
    /// Where data is until it is whole, in the member's own directory.
    private static let received = "received"

    func list(_ path: String, of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String]? {
        try await self.runtime.requireOwn(path, of: cluster)
        return try await self.onDisk { (disk) throws(DiskError) in
            try disk.stat(path)?.isDirectory == true ? disk.list(path) : nil
        }
    }

    func stat(_ path: String, of cluster: RuntimeConfiguration) async throws(RuntimeError) -> FoundFile? {
        try await self.runtime.requireOwn(path, of: cluster)
        return try await self.onDisk { (disk) throws(DiskError) in
            try disk.stat(path).map { FoundFile(isDirectory: $0.isDirectory, size: $0.size, modified: $0.modified) }
        }
    }

    func read(
        _ path: String, at offset: Int64, count: Int, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> [UInt8] {
        try await self.runtime.requireOwn(path, of: cluster)
        guard offset >= 0, count >= 0 else { throw RuntimeError(.other, "\(path): there is no part at \(offset)") }
        return try await self.onDisk { (disk) throws(DiskError) in
            let file = try disk.open(path, .read)
            defer { try? file.close() }
            return try file.read(at: offset, count: min(count, Self.longest))
        }
    }

    /// See ``RemoteRuntime``.
    func keyHash(of member: String, in cluster: RuntimeConfiguration) async throws(RuntimeError) -> String? {
        guard let process = try await self.runtime.members(of: cluster).first(where: { $0.place.name == member }),
            process.pid == nil
        else { throw RuntimeError(.refused, "\(member) is not a stopped member of \(cluster.name)") }
        // Not on the thread that serves the WAL archiver: this can take minutes.
        do {
            return try await blocking { try KeyHash.ofLiveKeys(inMember: process.place.dataDirectory, disk: self.disk)?.text }
        } catch {
            throw RuntimeError(.other, "\(error)")
        }
    }

    /// Writes part of a file that becomes part of a member's data.
    func receive(
        _ bytes: [UInt8], for member: String, at path: String, _ offset: Int64, isFirst: Bool, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) {
        let isPlain = path.split(separator: "/", omittingEmptySubsequences: false).allSatisfy {
            !$0.isEmpty && !$0.hasPrefix(".")
        }
        guard isPlain, offset >= 0 else { throw RuntimeError(.other, "\"\(path)\" is not a file of a data directory") }
        let directory = "\(cluster.dataDirectory)/\(member)"
        try await self.runtime.requireOwn(directory, of: cluster)
        let target = "\(directory)/\(Self.received)/\(path)"
        try await self.onDisk { (disk) throws(DiskError) in
            if isFirst { try disk.removeTree("\(directory)/\(Self.received)") }
            try disk.makeDirectory(String(target[..<(target.lastIndex(of: "/") ?? target.endIndex)]))
            let file = try disk.open(target, .create)
            defer { try? file.close() }
            try file.write(bytes, at: offset)
        }
    }

    /// Puts received data in place of a member's.
    func fill(
        _ member: String, from origin: DataOrigin, report: RestoredData, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) {
        let received = "\(cluster.dataDirectory)/\(member)/\(Self.received)"
        try await self.runtime.fill(member, of: cluster, from: origin, with: received, report: report)
    }

    private func onDisk<Value: Sendable>(
        _ call: @escaping @Sendable (any Disk) throws(DiskError) -> Value
    ) async throws(RuntimeError) -> Value {
        try await Self.thread.run { [disk] () throws(RuntimeError) in
            try RuntimeError.onDisk { () throws(DiskError) in try call(disk) }
        }
    }
}
