internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// Whether a snapshot is due because the newest one is in cold storage. A store that archives each new object at once must
    /// not cost the cluster a snapshot every minute.
    var needsReadableSnapshot: Bool {
        let (snapshots, id) = (self.catalog.intactSnapshots, self.status.currentTimeline)
        guard snapshots.last(where: { $0.labels.clusterID == id })?.coldStorageClass != nil else { return false }
        return snapshots.count {
            $0.coldStorageClass != nil && (.zero ..< .seconds(3600)).contains(self.now - $0.labels.takenAt)
        } < 2
    }

    /// Not nil if a restore of the latest point needs a file that is in cold storage.
    func coldStorageProblem(in catalog: BackupCatalog) -> BackupFinding? {
        guard let timeline = catalog[self.status.currentTimeline], let notice = catalog.coldStorageNotice else {
            return nil
        }
        let lacksSnapshot = timeline.snapshots.isEmpty && !timeline.coldSnapshots.isEmpty
        guard lacksSnapshot || timeline.path(from: timeline.snapshots.last).gap?.cause.isColdStorage == true else { return nil }
        return BackupFinding(.inColdStorage, "Take a snapshot, because \(notice).")
    }
}
