internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension BackupRules {
    /// Remembers when the members last agreed, and what came from one since then if its data is found to differ.
    ///
    /// The status holds such a divergence until a manifest records it, and a snapshot is due meanwhile. An external cluster also
    /// begins a new timeline, because the majority's revisions may not continue those of the member.
    mutating func followDivergences() {
        guard let timeline = self.status.currentTimeline else { return }
        let recorded = Set(self.input.observed.snapshots?.snapshots.divergences ?? [])
        let (isExternal, hasBackups) = (self.spec.external != nil, self.spec.backup != nil)
        self.state.backup.divergences.removeAll { pending in
            let awaitsTimeline = isExternal && pending.timelineID == timeline
            return !awaitsTimeline && (!hasBackups || recorded.contains(Divergence(pending)))
        }
        for member in self.differing where !member.wasDiffering { self.addDivergence(of: member, in: timeline) }
        if hasBackups { self.recordAgreement(in: timeline) }
    }

    private mutating func addDivergence(of member: MemberView, in timeline: String) {
        guard !self.status.backup.divergences.contains(where: { $0.member == member.name }) else { return }
        // The status keeps whole seconds.
        var pending = DivergenceStatus(
            member: member.name, timelineID: timeline, foundAt: Timestamp(seconds: self.now.seconds + 1))
        pending.lastAgreement = self.status.backup.lastAgreement
        if self.spec.external != nil, self.spec.backup?.archive != nil {
            let sources = self.input.observed.archive?.sources
            pending.affectsArchive = sources?.mayInclude(member.id ?? 0, since: pending.lastAgreement?.time) ?? true
        }
        let divergence = Divergence(pending)
        // A store that cannot be listed may have a snapshot of the member, and a running snapshot may become one.
        let affectsSnapshots =
            self.jobs[.snapshot] != nil
            || self.input.observed.snapshots?.snapshots.contains(where: { divergence.affects($0.labels) }) != false
        guard self.spec.external != nil || self.spec.backup != nil && affectsSnapshots else { return }
        // A restore gives a managed cluster new members, but an external cluster keeps its members across a gap.
        if self.spec.external != nil, let first = pending.lastAgreement?.timelineID {
            for id in self.catalog.timelines.map(\.clusterID).drop(while: { $0 != first }) where id != timeline {
                var earlier = pending
                earlier.timelineID = id
                earlier.affectsArchive = self.spec.backup?.archive != nil
                self.state.backup.divergences.append(earlier)
            }
        }
        self.state.backup.divergences.append(pending)
    }

    private mutating func recordAgreement(in timeline: String) {
        guard let comparison = self.memory.data.last, comparison.verdict == .same, comparison.hashes.count > 1,
            let observedAt = comparison.observedAt,
            // One from before a restore, or before the timeline's first snapshot, may be of other data.
            let first = self.catalog[timeline]?.snapshots.first, first.labels.takenAt <= observedAt
        else { return }
        let agreement = DataAgreement(
            timelineID: timeline, revision: comparison.revision, time: Timestamp(seconds: observedAt.seconds))
        // An idle cluster's status is written again only to vouch for a new snapshot.
        if let last = self.status.backup.lastAgreement, last.timelineID == timeline, last.revision == agreement.revision,
            self.status.backup.lastSnapshot.map({ $0.takenAt < last.time }) ?? true
        {
            return
        }
        self.state.backup.lastAgreement = agreement
    }
}

extension RuleContext {
    /// What the next manifest records: the pending divergences, and the earlier ones of which backups remain in any store.
    var divergences: [Divergence] {
        let listings = [self.input.observed.snapshots] + self.input.observed.copies.map(\.snapshots)
        let snapshots = listings.flatMap { $0?.snapshots ?? [] }
        let pending = self.status.backup.divergences.map { Divergence($0) }
        let earlier = snapshots.divergences.filter { divergence in
            !pending.contains(divergence) && snapshots.contains { $0.labels.takenAt <= divergence.foundAt }
        }
        return earlier + pending
    }

    /// Not nil while the latest backups may have come from a member whose data differs.
    var divergenceProblem: BackupFinding? {
        guard self.spec.backup != nil, let pending = self.status.backup.divergences.first else { return nil }
        return BackupFinding(
            .sourceDiffers,
            "The data of \(pending.member) differs from the majority's, and the latest backups may have come from it. A snapshot "
                + "of another member is due."
        )
    }

    /// Sentences for `quorate backups` about the backups that a restore does not trust.
    var divergenceNotes: [String] {
        let snapshots = self.input.observed.snapshots?.snapshots ?? []
        return self.divergences.compactMap { divergence in
            var backups = snapshots.filter { divergence.affects($0.labels) }.map(\.name)
            if divergence.affectsArchive { backups.append("the end of the archive of timeline \(divergence.timelineID)") }
            guard !backups.isEmpty else { return nil }
            return "restores do not use what \(divergence.explanation): \(backups.joined(separator: ", "))"
        }
    }
}

extension Divergence {
    fileprivate init(_ status: DivergenceStatus) {
        self.init(member: status.member, timelineID: status.timelineID, foundAt: status.foundAt)
        if let agreement = status.lastAgreement, agreement.timelineID == status.timelineID {
            self.agreedRevision = agreement.revision
        }
        self.agreedAt = status.lastAgreement?.time
        self.affectsArchive = status.affectsArchive
    }
}
