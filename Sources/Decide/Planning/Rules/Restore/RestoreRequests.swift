internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// An order counts once, and has an end. What cannot be done now is refused: were it to wait for better times, it would be
/// done when nobody expects it, and a restore would bring old data back over new.
extension RestoreRules {
    /// Fails the restore requests that can no longer be carried out, each with the reason, and discards stale plans.
    mutating func expireRequests() {
        for restore in self.openRestores {
            if let refusal = self.mode.refusal(of: .restore, cluster: self.name) {
                let command = self.externalRestoreCommand(for: restore.spec.source)
                self.write(restore, .failed, "\(refusal). To restore it yourself, start with: \(command)")
            } else if let (refusal, message) = self.refusal(of: restore) {
                self.refuse(restore, refusal, message)
            } else if restore.hasStalePlan, !self.hasBegun(restore) {
                self.discardPlan(of: restore)
            }
        }
    }

    /// Resets an unapproved request whose spec was edited, so that it is planned again.
    private mutating func discardPlan(of restore: EtcdRestore) {
        var restore = restore
        restore.status = EtcdRestoreStatus()
        restore.status.expires = self.now + OneTimeRequests.timeout
        self.state.resolved[restore.metadata.name] = nil
        let message = "The spec has changed, so the restore is planned again."
        self.write(restore, .pending, message)
        self.event("PlanDiscarded", "\(restore.metadata.name): \(message)")
    }

    /// Why a request must fail because its spec is not the one that was approved or started; nil if it is.
    private func specMismatch(of restore: EtcdRestore) -> String? {
        let name = restore.metadata.name
        let alternative = self.cluster.isOperatedWithKubectl ? "." : ", or run: \(restore.planCommand)"
        let remedy = "Create the request again with another name\(alternative)"
        if self.hasBegun(restore) {
            // Admission refuses such an edit, but the object can be deleted and created again under its name.
            guard let restoration = self.restoration, restoration.request == name, let started = restoration.fingerprint,
                started != self.fingerprint(of: restore.spec.source, named: name)
            else { return nil }
            return "This spec was not run: a restore named \(name) had already started with another one, up to revision "
                + "\(restoration.revision). That restore continues only if it has moved data aside. \(remedy)"
        }
        guard restore.spec.approved else { return nil }
        // Kubernetes shows the refused spec, while this is the one that was accepted before it.
        if restore.metadata.annotations[SpecRefusal.annotation] != nil {
            return "Nothing was restored: the spec was edited after its approval, and the event SpecRefused says why the "
                + "edit is invalid. Correct it, and create the request again with another name."
        }
        guard restore.hasStalePlan else { return nil }
        return "Nothing was restored: the spec has changed since the plan was made, and the approval covers only that plan. "
            + remedy
    }

    /// Fails the requests that name no source, while the backup store holds only a lost cluster's backups. Restoring one of its
    /// snapshots by name instead would omit the WAL archive.
    mutating func refuseForeignBackups() {
        guard self.cluster.metadata.deletionTimestamp == nil, self.emptyStartObstacle != nil,
            let problem = self.ownershipProblem
        else { return }
        for restore in self.openRestores where restore.spec.source.from == nil { self.write(restore, .failed, problem.message) }
    }

    /// Shows the progress of the restore job on the request that it runs for.
    mutating func showProgress(_ message: String, of action: Action) {
        var name = self.restoration?.request
        if case .resolveTarget(let question) = action { name = question.asker }
        guard let restore = self.openRestores.first(where: { $0.metadata.name == name }), restore.status.message != message
        else { return }
        self.write(restore, restore.status.phase, message)
    }

    mutating func refuse(_ restore: EtcdRestore, _ refusal: OneTimeRequests.Refusal, _ message: String) {
        self.refuse(restore, reason: refusal.rawValue, message)
    }

    mutating func refuse(_ restore: EtcdRestore, reason: String, _ message: String) {
        var restore = restore
        // The report would describe another spec than the one above it.
        if restore.hasStalePlan, !self.hasBegun(restore) { restore.status.report = nil }
        restore.status.phase = .failed
        restore.status.completedAt = self.now
        restore.status.reason = reason
        restore.status.message = message
        self.write(restore)
        self.recordFailure(of: restore)
        // That nobody wanted what a plan showed is no news.
        let type: Event.Kind = restore.spec.approved ? .warning : .normal
        self.event(restore.spec.approved ? "RecoveryRefused" : "PlanEnded", "\(restore.metadata.name): \(message)", type)
    }

    private func refusal(of restore: EtcdRestore) -> (OneTimeRequests.Refusal, String)? {
        if self.cluster.metadata.deletionTimestamp != nil {
            return (.deleted, "\(self.name) was deleted before the restore completed.")
        }
        if let message = self.specMismatch(of: restore) { return (.outdated, message) }
        guard !self.hasBegun(restore) else { return nil }
        if let problem = self.unknownMemberOfSite { return (.outdated, "Nothing was restored. \(problem)") }
        if let message = self.unknownMembersRefusal { return (.outdated, message) }
        // A restore that has failed must still be replaceable.
        if self.spec.hibernated, self.restoration == nil {
            if self.status.standby == nil, restore.spec.source.isPromotion || restore.spec.source.isFenced {
                return (.hibernated, "\(self.name) is the hibernated source here. Make this request at the standby's site.")
            }
            return (.hibernated, "\(self.name) is hibernated, so nothing is restored. Set spec.hibernated: false first.")
        }
        if let message = self.supersededSiteRefusal { return (.outdated, message) }
        if restore.isAutomatic {
            return self.view.isServing ? (.outdated, "\(self.name) has quorum again, so nothing is restored.") : nil
        }
        if let message = self.leftoverRefusal(of: restore) { return (.outdated, message) }
        let again = self.cluster.howTo(.planAgain(restore), "", " shows a new plan")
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
        return (.paused, "\(self.name) is paused, so nothing is restored. \(self.afterResume), \(again).")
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
        return !self.isQuorumOverdue && restore.status.basis?.clusterID != self.status.clusterID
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

    // MARK: Requests that have already run

    /// Adds to the status what the members' directories record.
    mutating func followRestoreHistory() {
        let known = self.view.members.flatMap { $0.process?.completedRestores ?? [] }
        self.state.completedRestores = RestoreHistory(known, self.status.completedRestores).fingerprints
    }

    mutating func recordRestore(_ fingerprint: String) {
        self.state.completedRestores = RestoreHistory(self.status.completedRestores, [fingerprint]).fingerprints
    }
}
