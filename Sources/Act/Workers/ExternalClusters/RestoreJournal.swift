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

    /// Oldest first; none if the journal cannot be read, which must not stop the controller. Blocks.
    static func entries(in journal: any BackupFiles) -> [RecordedRestore] {
        (try? StoreRecord.read(of: self.name, in: journal))?.restores ?? []
    }

    /// The same without the undos, which make no new cluster.
    static func restores(in journal: any BackupFiles) -> [RecordedRestore] { self.entries(in: journal).filter { !$0.isUndo } }

    /// The restores that have led to a cluster, newest first. A host may be restored several times before a store is told.
    static func history(of clusterID: String, among noted: [RecordedRestore]) -> [RecordedRestore] {
        var history: [RecordedRestore] = []
        var next: String? = clusterID
        for restore in noted.reversed() where restore.clusterID == next {
            history.append(restore)
            next = restore.replacedClusterID
        }
        return history
    }

    /// Which of the other clusters has replaced this one, directly or by several restores; nil if none has.
    static func successor(of clusterID: UInt64, in others: [UInt64], among noted: [RecordedRestore]) -> UInt64? {
        let replaced = String(clusterID, radix: 16)
        return others.first { other in
            self.history(of: String(other, radix: 16), among: noted).contains { $0.replacedClusterID == replaced }
        }
    }

    /// Whether a cluster at the endpoints takes the pinned one's place. The store's record decides. Without that, only the
    /// result of this host's last restore or undo does, if it was made from the pinned cluster.
    /// - Parameters:
    ///   - record: Empty if the store is missing or does not respond.
    ///   - remembered: The record as the election last read it.
    static func isInLineage(
        _ other: ClusterFingerprint, of pinned: String?, _ record: StoreRecord, remembered: StoreRecord?,
        entries: [RecordedRestore]
    ) -> Bool {
        let standing = record.standing(of: other)
        guard standing == .unclaimed else { return standing != .foreign }
        guard let pinned, entries.last?.clusterID == other.clusterID, remembered?.standing(of: other) != .foreign else {
            return false
        }
        return self.history(of: other.clusterID, among: entries).contains { $0.replacedClusterID == pinned }
    }

    /// The restores that have led to a store's current cluster. The journal is preferred, because it also has those that the
    /// store has missed. Blocks.
    static func lineage(in record: StoreRecord, _ journal: any BackupFiles) -> RestoreLineage? {
        guard let id = record.current?.clusterID else { return nil }
        let completed = record.restores.filter { $0.state == .completed }
        let (stored, noted) = (self.history(of: id, among: completed), self.history(of: id, among: self.entries(in: journal)))
        // A cluster may have been left and have returned since this host has restored it.
        let isCurrent: Bool
        if let undo = noted.first, undo.isUndo,
            !completed.contains(where: { $0.clusterID == undo.replacedClusterID || $0.replacedClusterID == id })
        {
            // The store has missed both the restore and its undo.
            isCurrent = true
        } else if let last = stored.first, last.isByCommand {
            isCurrent = noted.first?.isUndo == last.isUndo
        } else if let undo = noted.first, undo.isUndo {
            let returns = completed.count { $0.clusterID == id && $0.replacedClusterID == undo.replacedClusterID }
            isCurrent = returns == 1 && stored.first?.replacedClusterID == undo.replacedClusterID
        } else {
            isCurrent = !noted.isEmpty && !completed.contains { $0.replacedClusterID == id }
        }
        return RestoreLineage(clusterID: id, restores: isCurrent ? noted : stored)
    }

    /// Records the restore that has produced a cluster, if the store was unavailable then. The election does the rest, as after
    /// any restore. Blocks.
    /// - Parameter key: The name of the store's record.
    /// - Returns: False if the store names no cluster, as the mount point of a missing volume does. Call it again then.
    static func report(
        _ cluster: ClusterFingerprint, from journal: any BackupFiles, of key: String, to store: any BackupFiles
    ) throws(BackupError) -> Bool {
        let noted = self.restores(in: journal)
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
        let history = self.history(of: id, among: noted)
        guard var restore = history.first, let current = record.current?.clusterID,
            record.standing(of: cluster) == .copy, !record.restores.contains(where: { $0.clusterID == id })
        else { return nil }
        let ancestors: [String] = history.compactMap(\.replacedClusterID)
        guard ancestors.contains(current), record.pendingRestore.map({ ancestors.contains($0.clusterID) }) ?? true else {
            return nil
        }
        restore.replacedClusterID = current
        restore.state = .pending
        return restore
    }
}
