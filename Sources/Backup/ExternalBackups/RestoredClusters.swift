package import Backups

/// The etcd cluster IDs that an external cluster has had before and after `quorate restore-host`.
///
/// A restore changes the cluster ID, so that restored members reject those that are not restored yet. A controller accepts
/// another cluster at its endpoints only if its backup store has a file `.cluster-id.NAME.ID` for it.
package struct RestoredClusters: Sendable {
    private let name: String
    private let files: any BackupFiles

    /// - Parameter cluster: `NAMESPACE/NAME`, or the name alone.
    package init(of cluster: String, in files: any BackupFiles) {
        self.name = FileName(cluster).leaf
        self.files = files
    }

    /// Blocks.
    /// - Parameter id: Hexadecimal.
    package func contains(_ id: String) throws(BackupError) -> Bool { try self.files.stat(self.fileName(id)) != nil }

    /// Blocks.
    package func add(_ id: String) throws(BackupError) {
        guard try !self.contains(id) else { return }
        try self.files.put(self.fileName(id), Array("\(id)\n".utf8), if: .always)
    }

    private func fileName(_ id: String) -> String { ".cluster-id.\(self.name).\(id)" }
}
