internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// The plan and the report of a restore. Both are made from the same values, so they agree.

extension RestoreRules {
    /// Completes the restores whose cluster has grown to its size.
    mutating func completeGrownRestores() {
        let wanted = self.spec.replicas
        let ready = self.view.voters.count(where: \.isHealthy)
        let isGrown =
            self.view.isQuorate && self.view.voters.count == wanted && ready == wanted && self.operation == nil
        for restore in self.input.requests.restores where restore.status.phase == .growing {
            let message =
                "\(ready) of \(wanted) members are up (\(min(100, ready * 100 / max(1, wanted))) %)" + self.growthObstacle
            if isGrown {
                // First: after a crash in between, this one is still there to tell them by.
                self.answerRepeated(of: restore)
                self.write(restore, .succeeded, restore.status.report?.summary ?? "")
            } else if restore.status.message != message {
                self.write(restore, .growing, message)
            }
        }
    }

    /// What keeps a restored cluster from growing, as sentences to append; empty if nothing has for more than a few seconds.
    private var growthObstacle: String {
        let blocked = self.cluster.status.blocked.first {
            Conditions.concernsMembers($0) && (!$0.goesOnByItself || self.now - $0.since >= .seconds(15))
        }
        guard let blocked else { return "" }
        return ". The data is restored\(self.view.isQuorate ? ", and the cluster serves clients" : ""). "
            + "\(blocked.action) is blocked: \(blocked.reason). It continues when: \(blocked.unblockedWhen)"
    }

    /// Shows what a restore would do. It changes and blocks nothing.
    mutating func preview(_ restore: EtcdRestore, _ choice: RestoreChoice) {
        var restore = restore
        var report = self.restoration(of: choice, for: restore).report(artifact: choice.resolved.snapshot?.artifact, nil)
        if restore.spec.source.isUndo { report.summary += self.silenceNote }
        if choice.resolved.usesSurvivors { report.summary += " The surviving members' WALs were read for this plan." }
        report.usesReplica = choice.resolved.usesReplica
        if report.usesReplica { report.summary += " The data comes from the warm replica, so no snapshot was read." }
        report.summary += self.usersNote(of: choice) + self.quotaNote(of: choice) + self.copiesNote(on: choice)
        if self.isOpenEndedPromotion(restore), restore.spec.source.from == nil {
            report.summary += " Writes that reach the source's store before the approval are restored too."
        }
        if self.status.standby != nil, !self.isLossless(choice, for: restore) {
            report.summary += " The source may have later writes, or a later restore, that its backups here do not show."
        }
        report.summary += self.promotionNote
        let unreachable = self.view.members.filter(\.mayRunUnobserved).map(\.name)
        if !unreachable.isEmpty {
            report.summary +=
                " \(unreachable.joined(separator: ", ")) cannot be stopped, because their \(self.whereabouts) do "
                + "not respond. If they are running, clients may still write to them, and those writes would be "
                + "lost. Bring them back first if you can."
        }
        if self.isMajorityOutOfReach {
            report.summary +=
                " They are a majority, and could serve beside the restored cluster: your approval confirms that they are "
                + "off, or that no client can reach them."
        }
        restore.status.report = report
        restore.status.basis = self.basis
        restore.status.basis?.sourceEnd = self.sourceState
        restore.status.basis?.specHash = restore.spec.requestedSource.specHash
        restore.status.basis?.generation = restore.metadata.generation
        // However long it took to read the snapshot, a person has time to read this.
        restore.status.expires = self.now + OneTimeRequests.timeout
        let end = restore.end ?? self.now
        self.write(restore, .awaitingApproval, "To run it, approve it before \(end): \(self.cluster.howTo(.approve(restore)))")
    }

    /// A warning if the restored database does not fit the quota of the spec: sentences after a space, or nothing.
    private func quotaNote(of choice: RestoreChoice) -> String {
        let (size, quota) = (choice.resolved.sizeBytes, self.spec.storage.quota)
        let least = StorageSpec.leastQuota(forDatabaseOf: size)
        guard quota < least else { return "" }
        return " The restored database (\(size >> 20) MiB) would \(size > quota ? "exceed" : "nearly fill") "
            + "spec.storage.quota (\(StorageSpec.text(quota))). Raise the quota above \(StorageSpec.text(least)), or the "
            + "cluster may soon refuse writes."
    }

    /// Writes to the restore that asked how far it is.
    /// - Parameters:
    ///   - restored: What was restored, once that is known.
    ///   - source: What the data was built from, when the restore begins.
    mutating func report(_ phase: RestorePhase, _ restored: RestoredData? = nil, source: ResolvedTarget? = nil) {
        guard let restoration = self.restoration,
            var restore = self.openRestores.first(where: { $0.metadata.name == restoration.request })
        else { return }
        if restore.status.startedAt == nil { restore.status.startedAt = self.now }
        var report = restoration.report(artifact: source?.snapshot?.artifact ?? restore.status.report?.artifact, restored)
        report.usesReplica = source?.usesReplica ?? restore.status.report?.usesReplica ?? false
        restore.status.report = report
        let failure = self.memory.sortedFailures.last { self.now - $0.last < .seconds(60) }
        self.write(
            restore, phase, failure.map { "\($0.action): \($0.message); it will be retried" } ?? self.operation?.intent ?? "")
    }

    mutating func write(_ restore: EtcdRestore, _ phase: RestorePhase, _ message: String) {
        var restore = restore
        restore.status.phase = phase
        restore.status.message = message
        if phase == .succeeded || phase == .failed { restore.status.completedAt = restore.status.completedAt ?? self.now }
        if phase == .failed { self.recordFailure(of: restore) }
        self.write(restore)
    }
}

extension Restoration {
    /// - Parameter restored: Nil until the data is in place.
    fileprivate func report(artifact: SnapshotArtifact?, _ restored: RestoredData?) -> RestoreResult {
        let revision = restored?.revision ?? self.revision
        var report = RestoreResult(
            artifact: artifact, lastSeenRevision: self.lastSeen, possiblyLost: self.lostRevisions(after: revision),
            summary: self.summary(restored: restored?.revision), movedAside: self.movedAside)
        report.keepsAllWrites = self.losesNoWrite(restored: restored?.revision)
        if report.keepsAllWrites { report.possiblyLost = nil }
        report.target = self.target
        report.revision = revision
        report.writtenBy = revision == self.revision ? self.writtenBy : nil
        report.resolved = self.target == .latest ? "" : self.meaning
        report.timing = self.timing
        report.startRevision = restored?.startRevision ?? 0
        report.sources = restored?.sources ?? self.sources
        return report
    }

    /// - Parameter restored: The revision that was restored; nil for a plan.
    private func losesNoWrite(restored: Int64?) -> Bool { self.keepsAllWrites && restored ?? .max >= self.lastSeen }

    /// The revisions that the controller saw and that are not restored.
    private func lostRevisions(after revision: Int64) -> ClosedRange<Int64>? {
        // After a restore the cluster continued far above the old data: no write had the revisions between.
        let kept = self.since > 0 && !self.undone.isEmpty ? self.since : max(self.since, revision, 1)
        return self.lastSeen > kept ? (kept + 1)...self.lastSeen : nil
    }

    /// The recovery point and what is lost, in sentences.
    /// - Parameter restored: The revision that was restored; nil for a plan.
    func summary(restored: Int64?) -> String {
        let revision = restored ?? self.revision
        let time = (revision == self.revision ? self.writtenBy : nil).map { ", written at or before \($0)" } ?? ""
        let point = "\(restored == nil ? "Restores" : "Restored") up to revision \(revision)\(time)"
        if self.losesNoWrite(restored: restored) {
            let start = restored.map { "Restored up to revision \($0)," } ?? "Restores everything up to"
            return "\(start) the last write before the members \(restored == nil ? "stop" : "stopped"), so no acknowledged "
                + "write is lost."
        }
        if self.isLossless, self.lostCluster != nil {
            return "\(point). That is the last write before the hibernation, so no acknowledged write is lost."
        }
        if self.isLossless {
            return "\(point). The source has handed over to this site, so no acknowledged write is lost, unless it was forced "
                + "to wake by removing its spec.standby."
        }
        let undone = self.undone.isEmpty ? "" : ", as the cluster was before the last restore"
        let known = self.lostRevisions(after: revision).map { lost in
            lost.count == 1
                ? ", including revision \(lost.lowerBound)" : ", including revisions \(lost.lowerBound) to \(lost.upperBound)"
        }
        let omitted = self.omitted.map { " \($0.prefix(1).uppercased())\($0.dropFirst())." }.joined()
        // The range names only the current timeline's revisions.
        let isEarlier = self.undone.isEmpty && revision < self.since
        let earlier = isEarlier ? " The point precedes the last restore, so the writes between the two are lost as well." : ""
        let lost = "Writes after that revision \(restored == nil ? "will be" : "are") lost\(known ?? "")."
        return "\(point)\(undone). \(lost)\(earlier)\(omitted)"
    }
}
