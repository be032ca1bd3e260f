package import Backups
package import ClusterState
internal import Platform
package import Resources
package import WALArchive

extension KeptSnapshots {
    /// Nil if there are none, if a manifest cannot be read, or if the rules might keep a damaged one as the oldest.
    ///
    /// A predecessor's snapshots are left out, so that its archives are not pruned.
    package init?(_ listing: SnapshotListing?, _ cluster: EtcdCluster, retention: StoreRetention?, isCopy: Bool = false) {
        // A cluster that is giving up its store may no longer list the snapshots that it has already released.
        guard let listing, listing.unreadable.isEmpty, cluster.metadata.deletionTimestamp == nil,
            !ReleaseRequest.isGiven(to: cluster.metadata)
        else { return nil }
        let verification = cluster.status.backup.verification
        // A snapshot in cold storage needs its WAL once it is restored.
        let own = SnapshotLineage(cluster, cluster.status, listing).own.map(\.ignoringColdStorage)
        let catalog = BackupCatalog(StoreContents(snapshots: own), verification?.results(for: []) ?? VerificationResults())
        // While retention is paused, it would keep pinned snapshots without their pins too.
        let isPaused =
            cluster.spec.paused || cluster.status.isDormant || cluster.status.rollbackID != nil
            || verification?.damage(isCopy: isCopy) != nil
        guard let usable = isPaused ? catalog.usableSnapshots : retention?.walBases(in: catalog),
            let since = usable.map(\.labels.takenAt).min()
        else { return nil }
        var oldest: [UInt64: UInt64] = [:]
        for snapshot in usable {
            guard let id = UInt64(snapshot.labels.clusterID, radix: 16) else { return nil }
            oldest[id] = min(oldest[id] ?? .max, snapshot.lastEntry)
        }
        if !listing.damaged.isEmpty {
            // A snapshot can be restored without its manifest, and a lost file can be put back. Its place is not known.
            guard !isPaused, let retention, retention.record.change == nil,
                !retention.effectiveRules.keepsSnapshot(before: usable)
            else { return nil }
            // It may be the first of any later timeline.
            let first = usable.min { $0.labels.takenAt < $1.labels.takenAt }.flatMap { UInt64($0.labels.clusterID, radix: 16) }
            for id in oldest.keys where id != first { oldest[id] = 0 }
        }
        // An ancestor's snapshots may stay forever, and must not keep this cluster's later timelines that have none left.
        let inherited = usable.lastIndex { listing.otherClusters.had($0) }.map { $0 + 1 }
        self.init(oldest: oldest, since: usable.dropFirst(inherited ?? 0).map(\.labels.takenAt).min() ?? since)
        let expired = Set(own.flatMap(\.labels.ancestorClusterIDs))
            .subtracting((listing.snapshots + listing.others).map(\.labels.clusterID))
        self.expiredAncestors = Set(expired.compactMap { UInt64($0, radix: 16) })
    }
}

extension Retention {
    /// Whether the rules could keep a snapshot that is older than all of these.
    ///
    /// For example, `daily: 7` could while these cover six days. Once they cover seven, an older snapshot has expired whatever
    /// its date, and a newer one needs only WAL that the oldest of these needs too.
    fileprivate func keepsSnapshot(before snapshots: [SnapshotManifest]) -> Bool {
        guard var older = snapshots.min(by: { $0.labels.takenAt < $1.labels.takenAt }) else { return true }
        // Over a year earlier, so that it shares no period of any rule with them.
        let time = older.labels.takenAt - .seconds(400 * 86_400)
        older.labels = SnapshotLabels(cluster: "", clusterID: "", member: "", takenAt: time)
        older.name = ""
        older.uri = ""
        older.number = .min
        return self.verdicts(on: [older] + snapshots, pinned: []).contains { $0.keepsWAL && $0.snapshot == older }
    }
}
