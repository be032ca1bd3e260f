package import Platform

/// The last verification of a cluster's backups, in `.verification.NAME.json`, for whoever checks a store without its
/// controller, and for the next writer. No restore reads it.
package struct VerificationRecord: Sendable, Hashable {
    private static let kind = "VerificationRecord"

    package var snapshot: String
    package var time: Timestamp
    /// What was found damaged; nil if nothing was.
    package var damage: String?
    /// The last result for each snapshot, as `status.backup.verification` has them; nil in older records.
    package var results: Node?
    /// See ``id(of:)``; nil in older records.
    package var writer: String?

    /// Differs after each failover or takeover.
    package static func id(of writer: StoreWriter) -> String { "\(writer.uid)/\(writer.term)" }

    package init(snapshot: String, time: Timestamp, damage: String?) {
        self.snapshot = snapshot
        self.time = time
        self.damage = damage
    }

    /// Nil if the store has none. Blocks.
    package init?(of cluster: String, in files: any BackupFiles) throws(BackupError) {
        guard let reader = try files.readRecord(Self.fileName(cluster), kind: Self.kind, limit: 1 << 20) else { return nil }
        self.init(snapshot: try reader.text("snapshot"), time: try reader.time("time"), damage: reader.object["damage"]?.string)
        self.results = reader.object["results"]
        self.writer = reader.object["writer"]?.string
    }

    /// Blocks.
    package func write(of cluster: String, to files: any BackupFiles) throws(BackupError) {
        var object: Mapping = ["snapshot": .string(self.snapshot), "time": .string(self.time.exact)]
        if let damage { object["damage"] = .string(damage) }
        if let results { object["results"] = results }
        if let writer { object["writer"] = .string(writer) }
        try files.putRecord(Self.fileName(cluster), kind: Self.kind, object)
    }

    private static func fileName(_ cluster: String) -> String { ".verification.\(FileName(cluster).leaf).json" }
}
