package import Platform

/// A member's data and place that were moved aside, and are still there.
package struct RemovedData: Sendable, Hashable, Codable {
    /// Its directory, absolute; on another machine `HOST:/PATH`.
    package var path: String
    package var member: String
    /// What it was moved aside for; for a restore that one's name.
    package var label: String
    package var movedAt: Timestamp
    package var bytes: Int64

    package init(path: String, member: String, label: String, movedAt: Timestamp, bytes: Int64) {
        self.path = path
        self.member = member
        self.label = label
        self.movedAt = movedAt
        self.bytes = bytes
    }
}

/// What is in `removed/` of a cluster, on all of its machines.
package struct RemovedListing: Sendable, Hashable, Codable {
    /// Sorted by path.
    package var data: [RemovedData] = []
    /// What the data of the members takes.
    package var liveBytes: Int64 = 0
    /// Machines that did not say what is there, sorted.
    package var silent: [String] = []

    package init() {}

    package var bytes: Int64 { self.data.reduce(0) { $0 + $1.bytes } }
}

extension RuntimeReader {
    package func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? { nil }
}

extension Runtime {
    package func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        throw RuntimeError(.refused, "what was moved aside cannot be deleted from here")
    }
}

extension ProcessRuntime {
    package func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? {
        try? self.listRemoved(of: cluster)
    }

    func listRemoved(of cluster: RuntimeConfiguration) throws(RuntimeError) -> RemovedListing {
        let removed = try cluster.removedDirectory()
        let names = try self.disk.names(in: removed).sorted()
        // What was moved aside does not change: each is read once.
        let known = self.removedData[cluster.uid] ?? [:]
        var found: [String: RemovedData] = [:]
        for name in names {
            let directory = MemberDirectory(path: "\(removed)/\(name)")
            if let data = known[directory.path] {
                found[directory.path] = data
            } else {
                found[directory.path] = try self.look(atRemoved: directory, name, of: cluster)
            }
        }
        self.removedData[cluster.uid] = found
        var listing = RemovedListing()
        listing.data = found.values.sorted { $0.path < $1.path }
        for (directory, _) in try self.allPlaces(of: cluster) {
            listing.liveBytes += try RuntimeError.onDisk { () throws(DiskError) in try directory.size(on: self.disk) }
        }
        return listing
    }

    /// Nil for what is not known to be of a member of this cluster, or not when it was moved.
    private func look(
        atRemoved directory: MemberDirectory, _ name: String, of cluster: RuntimeConfiguration
    ) throws(RuntimeError) -> RemovedData? {
        guard let record = try? directory.record(on: self.disk), let parts = RemovedName(name, of: record.name) else {
            return nil
        }
        if case .foreign = try self.claim(of: cluster, on: record, in: directory) { return nil }
        let bytes = try RuntimeError.onDisk { () throws(DiskError) in try directory.size(on: self.disk) }
        return RemovedData(
            path: directory.path, member: record.name, label: parts.label, movedAt: parts.movedAt, bytes: bytes)
    }

    package func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try self.requireTerm(of: cluster)
        let own = Set(try self.listRemoved(of: cluster).data.map(\.path))
        let wanted = paths.filter(own.contains)
        self.removedData[cluster.uid] = nil
        guard !wanted.isEmpty else { return }
        let removed = try cluster.removedDirectory()
        try RuntimeError.onDisk { () throws(DiskError) in
            for directory in wanted.map({ MemberDirectory(path: $0) }) {
                // The record goes last: after a crash it still says whose the rest is.
                for name in try self.disk.list(directory.path) where "\(directory.path)/\(name)" != directory.placeFile {
                    try self.disk.removeTree("\(directory.path)/\(name)")
                }
                try self.disk.removeTree(directory.path)
            }
            try self.disk.syncDirectory(removed)
        }
    }
}

/// The name of a directory in `removed/`: `orders-1-LABEL-20261218T051346Z`, and a number where that was taken.
struct RemovedName: Hashable {
    var label: String
    var movedAt: Timestamp

    init?(_ name: String, of member: String) {
        guard name.hasPrefix("\(member)-") else { return nil }
        var parts = name.dropFirst(member.count + 1).split(separator: "-", omittingEmptySubsequences: false)
        if parts.count > 2, let last = parts.last, Int(last) != nil { parts.removeLast() }
        guard parts.count > 1, let time = parts.popLast().flatMap({ Self.time($0) }) else { return nil }
        self.label = parts.joined(separator: "-")
        self.movedAt = time
    }

    /// `20261218T051346Z`, which is RFC 3339 without what separates its numbers.
    private static func time(_ text: Substring) -> Timestamp? {
        let bytes = Array(text.utf8)
        guard bytes.count >= 16 else { return nil }
        func part(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
        let date = "\(part(0..<4))-\(part(4..<6))-\(part(6..<8))"
        return Timestamp(rfc3339: "\(date)\(part(8..<11)):\(part(11..<13)):\(part(13..<bytes.count))")
    }
}

extension MemberDirectory {
    /// The bytes of its files. No link is followed out of it: only directories that every member has are looked into.
    fileprivate func size(on disk: any Disk) throws(DiskError) -> Int64 {
        var bytes: Int64 = 0
        for directory in [self.path, "\(self.data)/member/snap", "\(self.data)/member/wal"] {
            guard try disk.stat(directory)?.isDirectory == true else { continue }
            for name in try disk.list(directory) {
                // A file may go meanwhile.
                if let file = try disk.stat("\(directory)/\(name)"), !file.isDirectory { bytes += file.size }
            }
        }
        return bytes
    }
}
