package import Backups
package import ClusterState
package import Platform
package import Recovery
internal import Runtimes

extension ClusterPaths {
    /// Moves a bucket's spool from where earlier versions had it. No archiver may be using it. Blocks.
    func migrateSpool(on disk: any Disk) throws(DiskError) {
        guard let former = self.formerSpool, try Self.isSpool(former, disk), try disk.stat(self.spool) == nil else { return }
        try disk.makeDirectory(self.backupDirectory)
        try disk.rename("\(former)/archive", to: self.spool)
        try disk.syncDirectory(self.backupDirectory)
        try disk.syncDirectory(former)
        // It may be a mount point.
        try? disk.remove(former)
    }

    /// Removes the cluster's plaintext spools, also those of stores that it used before. Blocks.
    package func removeSpools(on disk: any Disk) throws(DiskError) {
        if try disk.stat(self.privateSpool) != nil { try disk.removeTree(self.privateSpool) }
        var directories = [self.bucketSpool]
        if self.backups.isInBucket { directories.append(self.formerSpool ?? self.backupDirectory) }
        for directory in directories {
            guard try Self.isSpool(directory, disk) else { continue }
            try disk.removeTree("\(directory)/archive")
            try? disk.remove(directory)
        }
    }

    /// A directory store has an `archive` too, but never alone: it also has snapshots, or the list of its owners.
    private static func isSpool(_ directory: String, _ disk: any Disk) throws(DiskError) -> Bool {
        guard try disk.stat(directory)?.isDirectory == true else { return false }
        return try disk.list(directory) == ["archive"]
    }
}

extension ClusterPaths {
    /// Where the cluster's WAL archives are read. If there is a spool, it has the newest entries.
    var archiveRoots: [String] { self.spool == self.archives ? [self.archives] : [self.archives, self.spool] }

    /// Snapshots with the archives of their clusters. A store may be shared, so other archives are not read.
    /// - Parameter current: The id of the cluster that runs or was lost; nil or empty if there is none.
    package func backupSource(_ snapshots: [SnapshotManifest], current: String?) -> BackupSource {
        var source = BackupSource(snapshots: snapshots, archiveRoots: self.archiveRoots)
        source.currentClusterID = current?.isEmpty == false ? current : nil
        source.clusterIDs = Set(snapshots.map(\.labels.clusterID) + [source.currentClusterID].compactMap(\.self))
        return source
    }
}
