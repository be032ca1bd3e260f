internal import Backups
internal import Platform
internal import Resources

/// `.site.NAME.json`, the ``SiteRecord`` in a backup store. Every call blocks.
enum SiteRecordFile {
    private static let kind = "SiteRecord"
    private static let (prefix, suffix) = (SnapshotListing.sitePrefix, ".json")

    static func name(of cluster: String) -> String { "\(self.prefix)\(cluster)\(self.suffix)" }

    /// The record of this cluster, or else the store's only one: the sites may name their clusters differently.
    static func find(for cluster: String, in files: any BackupFiles) throws(BackupError) -> String? {
        let names = try files.list(self.prefix).map(\.name).filter { $0.hasSuffix(self.suffix) }
        return names.first { $0 == self.name(of: cluster) || names.count == 1 }
    }

    /// - Parameter namespace: Nil for any. Clusters of one name in several namespaces may share a store.
    /// - Returns: Nil if it is missing or damaged, which both mean that the role is unknown.
    static func read(_ name: String, in files: any BackupFiles, namespace: String? = nil) throws(BackupError) -> SiteRecord? {
        guard let bytes = try files.readIfPresent(name, limit: 1 << 20), let object = try? SealedText.read(bytes, of: name),
            object["kind"]?.string == self.kind, namespace == nil || object["namespace"]?.string == namespace
        else { return nil }
        return object["site"].flatMap { SiteRecord(node: $0) }
    }

    /// Writes it, unless the store has this record or a later one of the same site.
    /// - Parameter authorize: Is called before a write.
    /// - Returns: The record that the store has now.
    static func write(
        _ record: SiteRecord, of cluster: ObjectMeta, to files: any BackupFiles, authorize: () throws -> Void
    ) throws -> SiteRecord {
        let name = self.name(of: cluster.name)
        if let stored = try self.read(name, in: files, namespace: cluster.namespace), stored.id == record.id,
            stored.sequence >= record.sequence
        {
            return stored
        }
        try authorize()
        try files.putRecord(name, kind: self.kind, ["namespace": .string(cluster.namespace), "site": record.node])
        return record
    }
}
