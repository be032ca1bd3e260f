internal import Platform

/// Follows the logs of the members below a directory, so that a pod's own output has them.
struct LogRelay {
    private static let chunk = 256 << 10

    private let directory: String
    private let disk: any Disk
    /// How far each log was read, by its path.
    private var offsets: [String: Int64] = [:]

    /// What the logs have now is skipped: an earlier container has shown it.
    /// - Parameter directory: Has a directory for each cluster.
    init(below directory: String, disk: any Disk) {
        self.directory = directory
        self.disk = disk
        for (path, size) in self.logs() { self.offsets[path] = size }
    }

    /// The complete lines that were written since the last call, up to a limit; empty if there are none.
    mutating func newLines() -> [UInt8] {
        for (path, size) in self.logs() {
            var offset = self.offsets[path] ?? 0
            // A rotation empties the file.
            if size < offset { offset = 0 }
            self.offsets[path] = offset
            guard size > offset, let file = try? self.disk.open(path, .read) else { continue }
            defer { try? file.close() }
            let bytes = (try? file.read(at: offset, count: Self.chunk)) ?? []
            let end = bytes.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? (bytes.count == Self.chunk ? bytes.count : 0)
            self.offsets[path] = offset + Int64(end)
            if end > 0 { return Array(bytes[..<end]) }
        }
        return []
    }

    private func logs() -> [(path: String, size: Int64)] {
        func children(_ path: String) -> [String] { ((try? self.disk.list(path)) ?? []).map { "\(path)/\($0)" } }
        return children(self.directory).flatMap(children).map { "\($0)/etcd.log" }.compactMap { path in
            (try? self.disk.stat(path)).map { (path, $0.size) }
        }
    }
}
