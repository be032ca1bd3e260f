internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// Whether a restore of an external cluster's latest point would have other users or roles than the cluster.
    var hasUnsavedUsers: Bool {
        guard self.spec.backup?.archive != nil, let users = self.input.observed.external?.users,
            let newest = self.catalog[self.status.currentTimeline]?.snapshots.last
        else { return false }
        return !users.isIncluded(in: newest.labels.users)
    }

    /// Whether a snapshot is due because of ``hasUnsavedUsers``. It is no checkpoint, because the points after it need it.
    ///
    /// Users that change all the time must not cost a snapshot every few seconds. So each such snapshot of the last day doubles
    /// the pause before the next one, from 15 seconds up to an hour.
    var needsSnapshotOfUsers: Bool {
        guard self.hasUnsavedUsers, let snapshots = self.catalog[self.status.currentTimeline]?.snapshots else { return false }
        let ages = zip(snapshots, snapshots.dropFirst()).filter { $0.labels.users != $1.labels.users }
            .map { self.now - $1.labels.takenAt }.filter { (.zero ..< .seconds(86_400)).contains($0) }
        guard let age = ages.min() else { return true }
        return age >= .seconds(min(3600, 15 << min(ages.count - 1, 8)))
    }

    /// Whether a cluster that is older than the defaults needs a snapshot that its spec did not use to cause: for its users, or
    /// for the default WAL archive. Like those of the default schedule, it must push none of the others out of retention.
    var needsSnapshotForDefaults: Bool {
        guard !self.status.applies(.walExpiry), let backup = self.spec.backup, backup.archive != nil,
            self.input.observed.snapshots?.snapshots.isEmpty == false
        else { return false }
        return self.needsSnapshotOfUsers || backup.statedArchive == nil && self.lacksBase
    }
}
