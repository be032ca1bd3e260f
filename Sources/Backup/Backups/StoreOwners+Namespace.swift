internal import Platform

extension StoreOwners {
    /// Whether a cluster of a namespace has written to a store. Blocks.
    ///
    /// A cluster that was lost is still among the owners. A deleted one has marked its snapshots, and a standby has only its
    /// site record.
    package static func hasBackups(ofNamespace namespace: String, in files: any BackupFiles) throws(BackupError) -> Bool {
        let prefix = "\(namespace)/"
        if try StoreOwners(reading: files).entries.contains(where: { $0.cluster.hasPrefix(prefix) }) { return true }
        let hidden = try files.entries("").map(\.name).filter { $0.hasPrefix(".") }
        for name in hidden.filter({ $0.hasPrefix(SnapshotListing.sitePrefix) }).prefix(16) {
            guard let bytes = try files.readIfPresent(name, limit: self.limit) else { continue }
            if (try? SealedText.read(bytes, of: name))?["namespace"]?.string == namespace { return true }
        }
        for name in hidden.filter({ $0.hasSuffix(SnapshotDirectory.ownerSuffix) }).suffix(16) {
            if try files.readIfPresent(name, limit: self.limit)?.starts(with: prefix.utf8) == true { return true }
        }
        return false
    }
}
