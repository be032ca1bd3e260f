internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

/// Why a cluster does not take a store that has another cluster's fresh ``SignOfLife``.
struct HolderWait {
    var why: String
    var until: String
    /// Whether the other cluster has not answered yet, as after a total loss.
    var isTransient: Bool
}

extension RuleContext {
    /// - Parameter field: The field of the spec that names the store.
    func holderWait(in listing: SnapshotListing?, field: String = "spec.backup.store") -> HolderWait? {
        guard let listing, let sign = self.cluster.awaitedHolder(in: listing) else { return nil }
        let isOwn = sign.uid == self.input.paths.snapshotOwner.uid
        let other = isOwn ? "another controller of \(self.name)" : "another \(self.name) (uid \(sign.uid))"
        let timeout = "\(SignOfLife.timeout.components.seconds) s"
        if let failure = listing.otherClusters.askFailure {
            return HolderWait(
                why: "\(other) has used the backup store, and cannot be asked whether it still runs: \(failure)",
                until: "the store accepts writes, or \(field) names another", isTransient: false)
        }
        guard sign.answered.contains(self.input.paths.snapshotOwner.uid) else {
            return HolderWait(
                why: "\(other) has used the backup store, and is being asked there whether it still runs",
                until: "it has not answered for \(timeout)", isTransient: true)
        }
        let lost =
            if self.spec.backup?.supersedes == sign.uid {
                " or has not answered for \(timeout)"
            } else if self.status.clusterID == nil {
                "; or, if it has been lost since, this cluster is deleted and applied again"
            } else {
                "; or, if it has been lost since, you set spec.backup.supersedes: \(sign.uid)"
            }
        return HolderWait(
            why: "\(other) uses the backup store, and has answered there that it runs",
            until: "\(field) names a store for this cluster alone; or the other "
                + "\(isOwn ? "controller is stopped" : "cluster is deleted")\(lost)", isTransient: false)
    }

    /// Why a cluster that is about to be created gets no data yet. It would serve beside the other one, and have no backups.
    var holderWaitBeforeStart: HolderWait? {
        let listing = self.input.observed.snapshots
        // A plan asks nobody, and assumes that the other cluster is lost.
        guard self.isAboutToBeCreated, let wait = self.holderWait(in: listing), !(self.input.isPlan && wait.isTransient) else {
            return nil
        }
        switch self.initialData {
        case .local: return self.retainedMembers.isEmpty ? wait : nil
        case .undecided: return wait.isTransient ? nil : wait
        // A store that is full or read-only can be restored from, and is not taken by that.
        case .restore, .latestBackup: return listing?.otherClusters.askFailure == nil ? wait : nil
        }
    }
}
