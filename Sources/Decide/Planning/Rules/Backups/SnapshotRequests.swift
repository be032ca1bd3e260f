internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension BackupRules {
    /// Fails the snapshot requests that can no longer be carried out, each with the reason.
    mutating func expireRequests() {
        for snapshot in self.input.requests.snapshots {
            guard let (refusal, message) = self.refusal(of: snapshot) else { continue }
            self.refuse(snapshot, reason: refusal.rawValue, message)
        }
    }

    mutating func refuse(_ snapshot: EtcdSnapshot, reason: String, _ message: String) {
        var snapshot = snapshot
        snapshot.status.phase = .failed
        snapshot.status.completedAt = self.now
        snapshot.status.reason = reason
        snapshot.status.message = message
        self.write(snapshot)
        self.event("SnapshotRefused", "\(snapshot.metadata.name): \(message)", .warning)
    }

    /// Whether a request was applied again together with its cluster, as from Git after all objects were lost. It then stands
    /// for the snapshot that it took before.
    func wasRecreatedWithCluster(_ request: EtcdSnapshot, after manifest: SnapshotManifest) -> Bool {
        guard let created = self.cluster.metadata.creationTimestamp, let requested = request.metadata.creationTimestamp else {
            return false
        }
        return manifest.labels.takenAt < created && requested <= created + OneTimeRequests.timeout
    }

    private func refusal(of snapshot: EtcdSnapshot) -> (OneTimeRequests.Refusal, String)? {
        let name = snapshot.metadata.name
        // It was taken, and is only not reported yet.
        if self.input.observed.snapshots?.snapshots.contains(where: { $0.name == name }) ?? false { return nil }
        if self.cluster.metadata.deletionTimestamp != nil {
            // A job that is cancelled in its last step still stores its snapshot.
            guard snapshot.status.phase != .inProgress else {
                return (
                    .deleted, "\(self.name) was deleted while the snapshot was being taken. The store may or may not have it."
                )
            }
            return (.deleted, "\(self.name) was deleted before the snapshot was taken.")
        }
        if let message = self.exclusionMessage { return (.standby, message) }
        if let refusal = self.standbyRefusal {
            let request = self.cluster.isOperatedWithKubectl ? "Request the snapshot" : "Run quorate snapshot \(self.name)"
            return (.standby, "\(refusal). \(request) there.")
        }
        guard snapshot.status.phase == .pending else { return nil }
        let again = "to request another, \(self.cluster.howTo(.snapshot, "run "))"
        // It may be waiting for another snapshot.
        let standardEnd = snapshot.standardEnd.map { $0 + self.cluster.status.allowance.transfer }
        if let end = snapshot.chosenEnd ?? standardEnd, end <= self.now {
            let obstacle = self.cluster.status.blocked.first { $0.action == "Snapshot \(name)" }?.reason
            let why = (obstacle ?? (self.view.isServing ? nil : "no quorum")).map { " (\($0))" } ?? ""
            return (.expired, "The request expired at \(end) before it started\(why). No snapshot was taken; \(again).")
        }
        if self.status.isDormant, !snapshot.isScheduled {
            return self.status.standby == nil
                ? (.hibernated, "\(self.name) is hibernated, so no snapshot is taken. Set spec.hibernated: false first.")
                : (.standby, "\(self.name) is a standby, and has no members. Take the snapshot at its source.")
        }
        // A schedule's own is taken late rather than never, and a late one does no harm.
        guard self.spec.paused, !snapshot.isScheduled else { return nil }
        return (.paused, "\(self.name) is paused, so no snapshot is taken. \(self.afterResume), \(again).")
    }

    /// Tells each pending request what it waits for.
    mutating func explainPendingSnapshots() {
        for request in self.openSnapshots {
            let unrecorded = self.isRestoreUnrecorded ? "waiting for the backup store to confirm the restore" : nil
            let obstacle = self.blocked.first { $0.action == "Snapshot \(request.metadata.name)" }?.reason ?? unrecorded
            let standby = self.status.isPassive ? "waiting to see whether the writer of the backups is still running" : nil
            let isWithoutQuorum = !self.view.isServing && self.status.clusterID != nil
            let isUnreachable = !self.mode.runsMembers && isWithoutQuorum && self.view.voters.allSatisfy { $0.response == nil }
            let unreachable = "no member responds. An etcd that was restarted without a quorum serves nothing until it has one"
            let isStarting = !self.view.isServing && self.mode.runsMembers
            let starting = isStarting ? "waiting for the cluster to start: its condition Ready has the cause" : nil
            if let cause = isUnreachable
                ? unreachable : obstacle ?? standby ?? (isWithoutQuorum ? "waiting for the cluster to have a quorum" : starting)
            {
                self.explainWait(of: request, cause)
            }
        }
    }

    mutating func explainWait(of request: EtcdSnapshot, _ cause: String) {
        guard request.status.phase == .pending, request.status.reason.isEmpty, request.status.message != cause,
            !self.snapshotWrites.contains(where: { $0.metadata.name == request.metadata.name })
        else { return }
        var request = request
        request.status.message = cause
        self.write(request)
    }

    /// Shows the progress of the snapshot job on the request that it runs for.
    mutating func showProgress(_ text: String, of action: Action) {
        guard case .takeSnapshot(let name, let labels, _) = action else { return }
        let message = "\(text), from \(labels.member)"
        guard var request = self.openSnapshots.first(where: { $0.metadata.name == name }), request.status.message != message
        else { return }
        request.status.message = message
        self.write(request)
    }
}

extension EtcdSnapshot {
    /// Whether a user's request reuses the name of an earlier snapshot. A request is in progress before its own is taken, so a
    /// clock that lags the API server's does not make that look earlier.
    func wasCreated(after manifest: SnapshotManifest) -> Bool {
        guard self.status.phase == .pending, !self.isScheduled, let created = self.metadata.creationTimestamp else {
            return false
        }
        return manifest.labels.takenAt < created
    }
}
