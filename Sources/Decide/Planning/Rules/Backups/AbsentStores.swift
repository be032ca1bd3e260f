internal import Backups
internal import ClusterState
internal import Resources

// What keeps a new cluster from taking a store that is not there for an empty one, where the store itself cannot tell.

extension BackupRules {
    /// Records the newest snapshot of the cluster's name in each store, until the cluster is created. A mount point looks like
    /// an empty store once its volume is gone.
    mutating func rememberExistingBackups() {
        let isNew = self.status.clusterID == nil && self.spec.external == nil && self.status.standby == nil
        let found = (isNew ? self.namesakeSnapshots : []).compactMap { store, snapshots -> String? in
            snapshots?.last.map { "\(store)/\($0.name)\(SnapshotDirectory.snapshotSuffix)" } ?? self.foundSnapshot(in: store)
        }
        self.state.backup.foundSnapshots = found
    }
}

extension RuleContext {
    /// The path of each store, and its snapshots of this cluster's name, oldest first; nil if it has not been listed.
    fileprivate var namesakeSnapshots: [(store: String, snapshots: [SnapshotManifest]?)] {
        guard self.spec.backup != nil else { return [] }
        let (paths, observed) = (ClusterPaths(self.cluster), self.input.observed)
        let copies = paths.copies.map { copy in (copy.store.path, observed.copies.first { $0.name == copy.name }?.snapshots) }
        return ([(paths.backups.path, observed.snapshots)] + copies).map { store, listing in
            let all = listing.map { $0.snapshots + $0.others }
            return (store, all?.filter { $0.labels.cluster == self.name }.sorted { $0.labels.takenAt < $1.labels.takenAt })
        }
    }

    fileprivate func foundSnapshot(in store: String) -> String? {
        self.status.backup.foundSnapshots.first { FileName($0).folder == "\(store)/" }
    }

    /// Why a new cluster cannot choose its data from what its stores show now; nil if it can.
    var absentStoreWait: InitialData? {
        guard self.spec.backup != nil, self.status.clusterID == nil else { return nil }
        if !self.status.backup.foundSnapshots.isEmpty {
            let emptied = self.namesakeSnapshots.filter { $0.snapshots?.isEmpty == true }
            let lost = emptied.compactMap { self.foundSnapshot(in: $0.store) }.map { FileName($0) }
            let accepted = self.cluster.metadata.annotations[EmptyStoreAcceptance.annotation]
            if let first = lost.first, !lost.contains(where: { $0.leaf == accepted }) {
                return .undecided(
                    why: "\(first.folder.dropLast()) had the backups of an earlier \(self.name), and has none now",
                    until: "its volume is mounted again, or the files are put back. To go on without them, set the annotation "
                        + "\(EmptyStoreAcceptance.annotation) to \"\(first.leaf)\"")
            }
        }
        guard self.spec.bootstrap?.mode == .auto, self.spec.bootstrap?.restore == nil, let problem = self.ephemeralStore else {
            return nil
        }
        return .undecided(
            why: "its backups may be on a volume that the operator does not mount: \(problem)",
            until: "the operator has that volume; or spec.backup.store names a bucket; or spec.bootstrap.mode is removed")
    }
}
