internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// An approved request that stays in Git is created again whenever its object is gone: after the cleanup of finished requests,
// or with every other manifest after a total loss. Its approval was for the cluster as it was then.

extension RestoreRules {
    /// Why an approval without a plan may have been given for an earlier cluster; nil if nothing suggests that.
    ///
    /// The ``RestoreHistory`` cannot tell: the backups lack it if the cluster was lost soon after the request, or are not read.
    func leftoverRefusal(of restore: EtcdRestore) -> String? {
        guard restore.mayBeFromManifest, restore.status.basis == nil, let given = restore.metadata.creationTimestamp,
            let created = self.cluster.metadata.creationTimestamp
        else { return nil }
        let plan = self.cluster.howTo(.planAgain(restore), "", " shows a plan to approve")
        guard given < created || self.isBeingCreated(since: created) else {
            guard self.followsEarlierCluster, !self.isSpecific(restore.spec.source, toClusterCreatedAt: created) else {
                return nil
            }
            return
                "Nothing was restored: \(self.name) follows an earlier cluster, and the approval may be left over from that "
                + "one. If so, remove the request from your manifests. Otherwise, create it again with another name and "
                + "spec.requestID: \(self.cluster.metadata.uid), which is this cluster's uid; or \(plan)."
        }
        return
            "Nothing was restored: the request was approved before \(self.name) had any data, so it may be left over from an "
            + "earlier cluster of this name. If so, remove it from your manifests. Otherwise, \(plan)."
    }

    /// Whether the cluster was created from backups, or its store has those of another cluster of its name.
    private var followsEarlierCluster: Bool {
        if self.spec.bootstrap?.restore != nil || self.status.completedRestores.contains(RestoreHistory.automatic) {
            return true
        }
        guard let listing = self.input.observed.snapshots else { return self.spec.backup?.supersedes != nil }
        let own = ["", self.cluster.metadata.uid]
        return (listing.snapshots + listing.others).contains {
            $0.labels.cluster == self.name && !own.contains($0.labels.originUID)
        }
    }

    /// Whether a request names something that did not exist before this cluster, and so was written for it.
    private func isSpecific(_ source: RestoreSource, toClusterCreatedAt created: Timestamp) -> Bool {
        let (uid, snapshots) = (self.cluster.metadata.uid, self.input.observed.snapshots?.snapshots ?? [])
        if source.requestID?.contains(uid) == true { return true }
        if snapshots.contains(where: { $0.uri == source.from && $0.labels.originUID == uid }) { return true }
        switch source.target {
        case .time(let time): return time >= created
        case .revision(let revision):
            // Every cluster that is created by the same `bootstrap.restore` starts at the same revision.
            return source.from == nil && self.spec.bootstrap?.restore == nil
                && (1..<max(1, revision)).contains(self.startRevision)
        case .latest, .beforeDelete: return false
        }
    }

    private func isBeingCreated(since created: Timestamp) -> Bool {
        guard self.status.clusterID == nil, self.restoration?.request == nil else { return false }
        guard self.spec.standby != nil else { return true }
        // A standby has no members until it is promoted, and its source may be lost before it has a replica.
        return self.input.observed.replica?.revision ?? 0 == 0 && self.now - created < OneTimeRequests.timeout
    }

    /// Remembers an approved request that has failed, which would otherwise get another attempt when nobody expects it.
    mutating func recordFailure(of restore: EtcdRestore) {
        guard restore.mayBeFromManifest else { return }
        self.recordRestore(self.fingerprint(of: restore.spec.source, named: restore.metadata.name))
    }
}

extension EtcdRestore {
    /// Whether it is approved, and neither the controller nor a command has just created it. A command puts the time into the
    /// name, so a copy of its request that is applied later is recognized too.
    fileprivate var mayBeFromManifest: Bool {
        guard self.spec.approved, !self.isAutomatic else { return false }
        guard let created = self.metadata.creationTimestamp,
            let match = self.metadata.name.firstMatch(of: #/(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)z(?:-\d{1,4})?$/#),
            let named = Timestamp(rfc3339: "\(match.1)-\(match.2)-\(match.3)T\(match.4):\(match.5):\(match.6)Z")
        else { return true }
        return named < created - OneTimeRequests.timeout
    }
}
