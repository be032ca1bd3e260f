package import Backups
internal import Platform
package import Resources
package import Runtimes

extension ClusterPaths {
    /// A directory store of this cluster or of its other site; nil for a bucket. Only `./backups` and the directories directly
    /// in it are created on use.
    package func directory(of store: BackupLocation, isKnown: Bool = false) -> StoreDirectory? {
        guard case .directory(let path) = store else { return nil }
        let root = absolutePath("./backups", from: self.base)
        return StoreDirectory(path, isCreatedOnUse: [path, parentDirectory(of: path)].contains(root), isKnown: isKnown)
    }

    /// The directories that must be there before the cluster uses them as its first store or as copies.
    /// - Parameter mounts: The volumes of the operator's pod. They are mounted before it starts, and nobody has a shell there,
    ///   so a directory on one of them is created.
    package func expectedDirectories(of cluster: EtcdCluster, mounts: Mounts?) -> [StoreDirectory] {
        let last = cluster.status.backup.lastSnapshot.flatMap { try? SnapshotLocation.parse($0.uri).path }
        let isKnown = self.snapshotOwner.hasUsedStore
        // The user has accepted the loss of this store, and asked for a new one in its place.
        let isReplaced = !isKnown && last.map { FileName($0).folder == "\(self.backups.path)/" } == true
        let first = isReplaced ? nil : self.directory(of: self.backups, isKnown: isKnown)
        let copies = self.copies.map { self.directory(of: $0.store, isKnown: self.snapshotOwner(in: $0).hasUsedStore) }
        return ([first] + copies).compactMap(\.self).filter { mounts?.isDurable($0.path) != true }
    }
}
