internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

/// An order counts once, and has an end. What cannot be done now is refused: were it to wait for better times, it would be
/// done when nobody expects it, and a restore would bring old data back over new.
extension DecisionBuilder {
    /// The restores that are not over, as this turn leaves them.
    var openRestores: [EtcdRestore] {
        self.input.requests.restores.map { restore in
            self.restoreWrites.first { $0.metadata.name == restore.metadata.name } ?? restore
        }.filter { !$0.isOver }
    }

    /// Ends the orders that can no longer be carried out, each with the reason.
    mutating func expireRequests() {
        for snapshot in self.input.requests.snapshots {
            guard let (refusal, message) = self.refusal(of: snapshot) else { continue }
            var snapshot = snapshot
            snapshot.status.phase = .failed
            snapshot.status.completedAt = self.now
            snapshot.status.reason = refusal.rawValue
            snapshot.status.message = message
            self.write(snapshot)
            self.event("SnapshotRefused", "\(snapshot.metadata.name): \(message)", .warning)
        }
        for restore in self.openRestores {
            if let (refusal, message) = self.refusal(of: restore) { self.refuse(restore, refusal, message) }
        }
    }

    mutating func refuse(_ restore: EtcdRestore, _ refusal: OneTimeRequests.Refusal, _ message: String) {
        var restore = restore
        restore.status.phase = .failed
        restore.status.completedAt = self.now
        restore.status.reason = refusal.rawValue
        restore.status.message = message
        self.write(restore)
        // That nobody wanted what a plan showed is no news.
        let type: Event.Kind = restore.spec.approved ? .warning : .normal
        self.event(restore.spec.approved ? "RecoveryRefused" : "PlanEnded", "\(restore.metadata.name): \(message)", type)
    }

    // MARK: Snapshots

    private func refusal(of snapshot: EtcdSnapshot) -> (OneTimeRequests.Refusal, String)? {
        let name = snapshot.metadata.name
        // It was taken, and is only not reported yet.
        if self.input.observed.snapshots?.snapshots.contains(where: { $0.name == name }) ?? false { return nil }
        if self.cluster.metadata.deletionTimestamp != nil {
            return (.deleted, "\(self.name) was deleted before the snapshot was taken.")
        }
        guard snapshot.status.phase == .pending else { return nil }
        let again = "to request another, run quorate snapshot \(self.name)"
        if let end = snapshot.end, end <= self.now {
            let obstacle = self.cluster.status.blocked.first { $0.action == "Snapshot \(name)" }?.reason
            let why = (obstacle ?? (self.view.isQuorate ? nil : "no quorum")).map { " (\($0))" } ?? ""
            return (.expired, "The request expired at \(end) before it started\(why). No snapshot was taken; \(again).")
        }
        // A schedule's own is taken late rather than never, and a late one does no harm.
        guard self.spec.paused, !snapshot.isScheduled else { return nil }
        return (.paused, "\(self.name) is paused, so no snapshot is taken. After quorate resume \(self.name), \(again).")
    }

    // MARK: Restores

    private func refusal(of restore: EtcdRestore) -> (OneTimeRequests.Refusal, String)? {
        if self.cluster.metadata.deletionTimestamp != nil {
            return (.deleted, "\(self.name) was deleted before the restore completed.")
        }
        guard !self.hasBegun(restore) else { return nil }
        if restore.isAutomatic {
            return self.view.isQuorate ? (.outdated, "\(self.name) has quorum again, so nothing is restored.") : nil
        }
        let again = "\(restore.planCommand) shows a new plan"
        if restore.spec.approved, let other = self.restoreUnderWay {
            if self.repeats(restore) { return nil }
            if let given = restore.metadata.creationTimestamp, let began = other.status.startedAt, given <= began {
                let message =
                    "\(other.metadata.name) started after this request was made, and replaces the cluster that it "
                    + "was for. Nothing was done; \(again)."
                return (.outdated, message)
            }
        }
        // One whose data is being read was not forgotten.
        if let end = restore.end, end <= self.now, !self.memory.attended.contains(restore.metadata.name) {
            let what = restore.spec.approved ? "It had not started" : "It had not been approved"
            return (.expired, "\(what) by \(end), when it expired. Nothing was done; \(again).")
        }
        // A plan that was shown does nothing by itself, and may still be approved after the pause.
        guard self.spec.paused, !restore.isPlan else { return nil }
        return (.paused, "\(self.name) is paused, so nothing is restored. After quorate resume \(self.name), \(again).")
    }

    /// Whether members may have been touched for it. From then on it goes on to its end.
    func hasBegun(_ restore: EtcdRestore) -> Bool {
        if case .restore(let restoration)? = self.operation?.change, restoration.request == restore.metadata.name {
            return true
        }
        // The object says "stopping" before the operation is stored, so that alone proves nothing.
        return [.movingAside, .restoring, .starting, .growing].contains(restore.status.phase)
    }

    // MARK: The same order twice

    /// The restore whose cluster is being made, or still grows.
    private var restoreUnderWay: EtcdRestore? {
        if case .restore(let restoration)? = self.operation?.change {
            return self.input.requests.restores.first { $0.metadata.name == restoration.request }
        }
        let growing = self.openRestores.filter { $0.status.phase == .growing }
        return growing.max { ($0.status.startedAt?.nanoseconds ?? 0) < ($1.status.startedAt?.nanoseconds ?? 0) }
    }

    /// Whether it asks for what another restore is doing just now. Then it is that one's order, given once more, and gets its
    /// result.
    func repeats(_ restore: EtcdRestore) -> Bool {
        guard let other = self.restoreUnderWay, other.metadata.name != restore.metadata.name,
            restore.spec.approved, !self.hasBegun(restore), restore.spec.source == other.spec.source
        else { return false }
        guard other.status.phase == .growing, self.operation?.type != .restore else { return true }
        // The new cluster was lost as well, or its owner was shown what becomes of it: that is another wish.
        return self.status.phase != .quorumLost && restore.status.basis?.clusterID != self.status.clusterID
    }

    /// Says of each repetition whose result it waits for.
    mutating func followRepeated(_ restore: EtcdRestore) {
        guard let other = self.restoreUnderWay else { return }
        let message = "Duplicate of \(other.metadata.name), which is in progress. The restore runs only once."
        if restore.status.message != message { self.write(restore, .pending, message) }
    }

    /// Gives the repetitions of a restore that succeeded its result.
    mutating func answerRepeated(of restore: EtcdRestore) {
        for var other in self.openRestores where self.repeats(other) {
            other.status.report = restore.status.report
            other.status.startedAt = restore.status.startedAt
            other.status.completedAt = self.now
            self.recordRestore(self.fingerprint(of: other.spec.source, named: other.metadata.name))
            self.write(other, .succeeded, "Duplicate of \(restore.metadata.name), which has completed.")
        }
    }
}
