extension StoreOwners {
    /// Adds the clusters that have, or have had, snapshots here under the owner's name, and the one that it supersedes. Blocks.
    func addAncestors(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], in files: any BackupFiles, to others: inout OtherClusters
    ) {
        let superseded = self.entries.filter { $0.cluster == owner.key && $0.lastSnapshotNumber != nil }
        for snapshot in snapshots where snapshot.labels.originUID != owner.uid {
            let labels = snapshot.labels
            let earlier = superseded.filter { snapshot.number <= $0.lastSnapshotNumber ?? .min }.map(\.uid)
            for uid in [labels.originUID, labels.uid] + earlier where uid != owner.uid && !owner.deletedUIDs.contains(uid) {
                // A deletion removes the entry. A cluster that is older than that file has none before it is superseded.
                guard self[uid] != nil || labels.uid == uid && uid == owner.predecessorUID && !uid.contains("/"),
                    labels.cluster == owner.name || uid == owner.supersededUID
                else { continue }
                if uid != labels.originUID { others.inherited[uid, default: []].insert(snapshot.name) }
                if others.undeleted.insert(uid).inserted { others.freshSigns[uid] = SignOfLife.fresh(of: uid, in: files) }
            }
        }
    }
}

extension OtherClusters {
    /// Whether the cluster with this uid took a snapshot, or had inherited it.
    package func had(_ snapshot: SnapshotManifest, in uid: String) -> Bool {
        snapshot.labels.originUID == uid || self.inherited[uid]?.contains(snapshot.name) == true
    }

    /// Whether one of the ``undeleted`` clusters had a snapshot.
    package func had(_ snapshot: SnapshotManifest) -> Bool { self.undeleted.contains { self.had(snapshot, in: $0) } }
}
