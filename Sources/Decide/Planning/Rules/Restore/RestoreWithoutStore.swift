internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// A restore leaves out a backup store that does not respond. What that store has is compared with the restored data afterwards.

extension RuleContext {
    /// The terms on which a request does without the first store.
    /// - Returns: Nil if it waits for the store instead, as a new cluster, a promotion and a wake do.
    func storeFallback(for question: TargetQuery, of restore: EtcdRestore?) -> StoreFallback? {
        guard let restore, self.spec.backup != nil, self.status.standby == nil, !self.isWaking(restore),
            !restore.spec.source.isUndo
        else { return nil }
        let observed = self.input.observed
        var fallback = StoreFallback()
        fallback.isListed = observed.snapshots != nil
        if !fallback.isListed, let error = observed.storeTrouble?.error, error.code != .unavailable {
            fallback.listingFailure = error.message
        }
        guard question.from == nil else { return fallback }
        guard question.includesLaterWrites || question.target != .latest, !question.clusterID.isEmpty,
            question.options.timeline ?? question.clusterID == question.clusterID
        else {
            fallback.obstacle = "this restore begins with one of its snapshots"
            return fallback
        }
        if question.target == .latest { self.addKnownEnd(of: question.clusterID, to: &fallback) }
        guard restore.spec.approved, restore.status.basis == nil else { return fallback }

        // Nobody has seen what is left out.
        let remedy = self.cluster.howTo(.planAgain(restore), "", " shows what can be restored without it")
        fallback.lossRemedy = remedy
        if case .revision = question.target { return fallback }
        let spooled = self.lastUploadableEntry(of: question.clusterID)
        guard restore.isAutomatic || question.target != .latest else {
            // Nothing bounds the store, so it is taken to have all that the cluster was seen to have.
            if spooled == nil { fallback.revision = max(fallback.revision, self.status.revision) }
            return fallback
        }
        guard let spooled else {
            fallback.obstacle = "it may have writes that this controller lacks; \(remedy)"
            return fallback
        }
        if question.target == .latest {
            // The response to an upload may have been lost, also to that of a snapshot.
            fallback.lastEntry = max(fallback.lastEntry, spooled)
            fallback.revision = max(fallback.revision, self.status.revision)
        }
        return fallback
    }

    private func addKnownEnd(of clusterID: String, to fallback: inout StoreFallback) {
        fallback.lastEntry = self.catalog[clusterID]?.lastKnownEntry ?? 0
        // The last listing may be much older than the last upload.
        if let archive = self.input.observed.archive, archive.clusterID == clusterID {
            fallback.lastEntry = max(fallback.lastEntry, archive.position.index)
        }
        guard let last = self.status.backup.lastSnapshot, last.clusterID == clusterID else { return }
        fallback.revision = last.revision
    }

    /// The entry beyond which the store's WAL archive cannot go; nil if that is not known.
    ///
    /// Every upload comes from the spool. That bounds the archive only if this controller has compared the two since it began
    /// to lead, and still owned the store when it last looked: another controller's spool may have gone further.
    private func lastUploadableEntry(of clusterID: String) -> UInt64? {
        let observed = self.input.observed
        guard let listing = observed.snapshots, listing.conflict == nil else { return nil }
        guard self.spec.backup?.archive != nil else { return 0 }
        guard let archive = observed.archive, archive.clusterID == clusterID, let spool = archive.spool,
            spool.clusterID == clusterID
        else { return nil }
        return max(spool.position.index, archive.position.index)
    }

    /// Whether a request that found nothing to restore stays pending, because the store may soon respond or be listed.
    func awaitsStore(for restore: EtcdRestore) -> Bool {
        guard self.awaitsStore else { return false }
        guard self.spec.backup != nil, self.status.standby == nil, !self.isWaking(restore) else { return true }
        if case .storeUnavailable? = self.memory.resolved[restore.metadata.name]?.resolution { return false }
        return self.input.observed.snapshots == nil && restore.spec.source.isOfOwnStore
    }

    // MARK: Afterwards

    /// The snapshots that retention spares, because the WAL after them has, or may have, writes that a restore lacks.
    var snapshotsOfSkippedBackups: [String] {
        (self.status.lastRestore?.skippedBackups ?? []).compactMap { self.catalog[$0.clusterID]?.snapshots.last?.name }
    }

    /// What the store has that a restore lacks, and how to get it: a sentence without its full stop for each such restore.
    var laterWritesNotes: [String] { (self.status.lastRestore?.skippedBackups ?? []).compactMap(self.note) }

    fileprivate func note(on skipped: SkippedBackups) -> String? {
        guard let keptUntil = skipped.keptUntil else { return nil }
        return "\(self.name) was restored to revision \(skipped.revision) without \(self.storePath), whose backups go further "
            + "and may have writes that the cluster lacks. They are kept until at least \(keptUntil). To write them to a file: "
            + "quorate restore-files --from \(shellQuoted(self.storePath)) --timeline \(skipped.clusterID) --snapshot-file later.db"
    }
}

extension RestoreSource {
    fileprivate var isOfOwnStore: Bool { self.from == nil && !self.isUndo }
}

extension RestoreRules {
    /// How long later writes are kept once they were found, whatever the retention policy.
    private static var laterWritesLifetime: Duration { .seconds(7 * 86_400) }

    /// Compares the store with each restore that was made without it, once it can be listed again.
    mutating func followSkippedBackups() {
        let observed = self.input.observed
        guard let known = self.status.lastRestore?.skippedBackups, !known.isEmpty else { return }
        let isListed =
            self.restoration == nil && observed.snapshots != nil && observed.snapshots?.conflict == nil
            && observed.storeTrouble == nil && observed.archives.isCurrent
        var remaining: [SkippedBackups] = []
        for var skipped in known {
            if skipped.keptUntil == nil, isListed {
                guard self.catalog[skipped.clusterID]?.lastKnownEntry ?? 0 > skipped.lastEntry else { continue }
                skipped.keptUntil = self.now + Self.laterWritesLifetime
                if let note = self.note(on: skipped) { self.event("LaterWritesFound", note, .warning) }
            }
            if skipped.keptUntil.map({ self.now < $0 }) ?? true { remaining.append(skipped) }
        }
        self.state.lastRestore?.skippedBackups = remaining
    }
}

extension Restoration {
    /// What is left to compare with the store; nil if that was used, or later writes were given up on purpose.
    func skippedBackups(restored revision: Int64) -> SkippedBackups? {
        guard let store = self.plan.skippedStore, self.target == .latest, let clusterID = self.replacedClusterID else {
            return nil
        }
        return SkippedBackups(clusterID: clusterID, revision: revision, lastEntry: Int64(clamping: store.lastEntry))
    }
}
