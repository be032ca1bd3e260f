internal import Backups
internal import ClusterState
internal import Platform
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
    func removeSpools(on disk: any Disk) throws(DiskError) {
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
