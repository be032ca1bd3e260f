package import Backups
internal import Platform

/// The restores that `restore-host` has made on this host, whether or not a backup store could be told. It is a ``StoreRecord``
/// with only `restores`, whose states mean nothing.
package enum RestoreJournal {
    /// In the service's directory, which its sandbox lets it read.
    package static let directory = "/var/lib/quorate/.restores"
    /// The record's name. A new host has no spec yet that could give one.
    package static let name = "host"

    package static var files: any BackupFiles { DirectoryFiles(path: self.directory, disk: OwnerPreservingDisk()) }

    /// Records the restore that has produced a cluster, if the store was unavailable then. The election does the rest, as after
    /// any restore: the cluster becomes the store's current one once no writer serves the one that it has replaced. Blocks.
    /// - Parameter key: The name of the store's record.
    /// - Returns: False if the store names no cluster, as the mount point of a missing volume does. Call it again then.
    static func report(
        _ cluster: ClusterFingerprint, from journal: any BackupFiles, of key: String, to store: any BackupFiles
    ) throws(BackupError) -> Bool {
        // An unreadable journal must not stop the election.
        let noted = (try? StoreRecord.read(of: self.name, in: journal))?.restores ?? []
        guard noted.contains(where: { $0.clusterID == cluster.clusterID }) else { return true }
        let record = try StoreRecord.read(of: key, in: store)
        guard let restore = self.unrecordedRestore(to: cluster, among: noted, record) else { return record.current != nil }
        try StoreRecord.record(restore, of: key, after: record, in: store)
        return true
    }

    /// Nil unless the cluster descends from the store's current one, and no other restore has begun there.
    /// - Parameter noted: The journal's restores, oldest first.
    static func unrecordedRestore(
        to cluster: ClusterFingerprint, among noted: [RecordedRestore], _ record: StoreRecord
    ) -> RecordedRestore? {
        let id = cluster.clusterID
        guard var restore = noted.last(where: { $0.clusterID == id }), let current = record.current?.clusterID,
            record.standing(of: cluster) == .copy, !record.restores.contains(where: { $0.clusterID == id })
        else { return nil }
        // The host may have been restored several times meanwhile.
        var ancestors = [restore.replacedClusterID]
        for earlier in noted.reversed() where earlier.clusterID == ancestors[ancestors.count - 1] {
            ancestors.append(earlier.replacedClusterID)
        }
        guard ancestors.contains(current), record.pendingRestore.map({ ancestors.contains($0.clusterID) }) ?? true else {
            return nil
        }
        restore.replacedClusterID = current
        restore.state = .pending
        return restore
    }
}
