package import Platform

/// States that a cluster's members are stopped, and which entry they committed last. It is stored as
/// `.hibernation.NAME.json` once the store has that entry, and removed before any member starts again.
package struct HibernationRecord: Sendable, Hashable {
    package static let prefix = ".hibernation."
    private static let kind = "HibernationRecord"

    package let clusterID: String
    package let raftIndex: UInt64
    package let since: Timestamp
    /// Of the live keys in a stopped member's database, as ``MemberHash/text``; nil if that was not read.
    package let keyHash: String?

    package init(clusterID: String, raftIndex: UInt64, since: Timestamp, keyHash: String? = nil) {
        self.keyHash = keyHash
        self.clusterID = clusterID
        self.raftIndex = raftIndex
        self.since = since
    }

    /// Nil if the store has none. Blocks.
    package static func read(of cluster: String, in files: any BackupFiles) throws(BackupError) -> HibernationRecord? {
        guard let reader = try files.readRecord(self.fileName(cluster), kind: self.kind, limit: 1 << 16) else { return nil }
        guard let index = UInt64(try reader.text("raftIndex")) else { throw reader.error("raftIndex") }
        return HibernationRecord(
            clusterID: try reader.text("clusterID"), raftIndex: index, since: try reader.time("since"),
            keyHash: try? reader.text("keyHash"))
    }

    /// Writes it unless the store has the same already. Blocks.
    package func write(of cluster: String, to files: any BackupFiles) throws(BackupError) {
        guard (try? Self.read(of: cluster, in: files)) != self else { return }
        var object: Mapping = [
            "clusterID": .string(self.clusterID), "raftIndex": .string(String(self.raftIndex)),
            "since": .string(self.since.rfc3339),
        ]
        if let keyHash { object["keyHash"] = .string(keyHash) }
        try files.putRecord(Self.fileName(cluster), kind: Self.kind, object)
    }

    /// Returns whether there was one. Blocks.
    package static func remove(of cluster: String, from files: any BackupFiles) throws(BackupError) -> Bool {
        guard try files.stat(self.fileName(cluster)) != nil else { return false }
        try files.remove([self.fileName(cluster)])
        return true
    }

    /// Whether a restore along this path ends exactly where the cluster stopped. A cluster that starts again appends an entry,
    /// so a record that was left behind stops matching.
    package func matches(_ path: RecoveryPath) -> Bool {
        path.clusterID == self.clusterID && path.lastEntry == self.raftIndex && path.gap == nil
    }

    private static func fileName(_ cluster: String) -> String { "\(self.prefix)\(FileName(cluster).leaf).json" }
}

extension MemberHash {
    /// `REVISION/COMPACTREVISION/HASH`, in decimal.
    package var text: String { "\(self.revision)/\(self.compactRevision)/\(self.hash)" }

    package init?(text: String) {
        let parts = text.split(separator: "/").map { Int64($0) }
        guard parts.count == 3, let revision = parts[0], revision > 0, let compacted = parts[1],
            let hash = parts[2].flatMap({ UInt32(exactly: $0) })
        else { return nil }
        self.init(revision: revision, compactRevision: compacted, hash: hash)
    }
}
