package import Backups
package import Platform
package import Resources

/// What is known of one copy of a cluster's backups.
package struct CopyObservation: Sendable, Hashable {
    package var name: String
    /// When this controller began to read it.
    package var observedSince: Timestamp?
    /// Nil until it has been listed.
    package var snapshots: SnapshotListing?
    /// Whether that listing shows another cluster as the owner, and was made before this one could try to take the copy over.
    package var isTakeoverPending = false
    /// Not current while files were lost, or copied out of order, since it was made.
    package var archives = ArchiveListing()
    /// The spool's WAL archive at the last time that the copy is known to have had all of it.
    package var archive: ArchiveObservation?
    /// Why copying fails, and since when.
    package var failure: BackupStoreProblem?
    /// What was not copied because it is damaged in the first store.
    package var sourceDamage: String?

    package init(name: String) {
        self.name = name
    }

    /// Whether it may be written without the first store. A copy is claimed only while the first store confirms the owner, and
    /// one with the cluster's snapshots was claimed earlier.
    package var isOwned: Bool { self.snapshots.map { $0.conflict == nil && !$0.snapshots.isEmpty } ?? false }

    /// What can be restored from the copy alone.
    package func catalog(_ status: EtcdClusterStatus) -> BackupCatalog {
        var observed = ObservedCluster()
        observed.snapshots = self.snapshots
        observed.archives = self.archives
        // It stands for what was copied since the listing, so that must show where the copy's archive begins.
        if let reached = self.archive, self.archives.segments.contains(where: { $0.clusterID == reached.clusterID }) {
            observed.archive = ArchiveObservation(
                base: LogPosition(index: 0, term: 0), position: reached.position, clusterID: reached.clusterID,
                openedAt: reached.openedAt)
            observed.archive?.completeUntil = reached.completeUntil
            observed.archive?.runStart = reached.runStart
        }
        // Segments are matched by their paths, so the first store's results apply only to snapshots.
        var verification = status.backup.verification ?? VerificationStatus()
        verification.proofs += status.backup[verificationOf: self.name]?.proofs ?? []
        var status = status
        status.backup.verification = verification
        return BackupCatalog(observed, status)
    }
}

extension EtcdCluster {
    /// Whether `mode: Auto` has yet to compare an earlier cluster's WAL in the first store with that in the copies.
    package var comparesCopies: Bool {
        self.status.currentTimeline == nil && self.spec.bootstrap?.mode == .auto && self.spec.backup?.copies.isEmpty == false
    }
}

extension SnapshotListing {
    /// The snapshots whose WAL archives are listed for a cluster.
    package func archiveBases(for cluster: EtcdCluster) -> [SnapshotManifest] {
        guard cluster.comparesCopies else { return self.snapshots }
        return (self.snapshots + self.others.filter { $0.labels.cluster == cluster.metadata.name }).oldestFirst
    }

    /// The names of the snapshots that must stay: those with a pin, and those that are to get one. A standby
    /// cannot write pins, so its requests keep nothing.
    package func pins(of cluster: EtcdCluster) -> Set<String> {
        self.pinned.union(cluster.status.isPassive ? [] : PinRequest(in: cluster.metadata).pinned)
    }
}
