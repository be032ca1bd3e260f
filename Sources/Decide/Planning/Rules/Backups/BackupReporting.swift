internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension BackupRules {
    /// Tells how old the oldest snapshot is, and when one was last verified. While their store cannot be read, what was told
    /// before still holds.
    mutating func reportSnapshots() {
        guard self.input.observed.snapshots != nil else { return }
        let snapshots = self.catalog.usableSnapshots
        // The last snapshot names what an acceptance is for, so that of another store could revive a used one.
        if let last = snapshots.last, self.input.observed.snapshots?.conflict != .missing {
            self.rememberStore(of: last)
            self.state.backup.lastSnapshot = last.artifact
        }
        self.state.backup.oldestSnapshot = snapshots.first?.labels.takenAt
        // A restore may have read another cluster's.
        let last = self.memory.verification.flatMap { last in snapshots.contains { $0.uri == last.uri } ? last.time : nil }
        // A snapshot that is listed was verified after it was begun, whichever controller did it.
        let proven = self.status.backup.verification?.lastGood?.time
        let times = [self.status.backup.lastVerified, last, snapshots.last?.labels.takenAt, proven]
        self.state.backup.lastVerified = times.compactMap(\.self).max()
    }

    /// Tells of the archive's troubles, each once.
    mutating func reportArchive() {
        self.measureArchive()
        let before = self.cluster.status.conditions[.backupReady]?.reason
        let problem = self.archiveProblem
        if let problem, problem.reason != before, problem.reason.rawValue != self.memory.archiveProblemReason {
            self.event(problem.reason.rawValue, problem.message, .warning)
        }
        self.state.archiveProblemReason = problem?.reason.rawValue
    }

    /// Finds how far the archive is, and which times can be restored. The stored status is up to a minute older: in a quiet
    /// cluster nothing else changes it.
    mutating func measureArchive() {
        guard self.spec.backup?.archive != nil, !self.status.isPassive else {
            self.state.backup.archiveLag = nil
            self.state.backup.recoveryWindow = nil
            return
        }
        guard let archive = self.input.observed.archive, !archive.clusterID.isEmpty else {
            // The old lag may be wrong by now. The old window holds until the store has been listed.
            let isListed = self.input.observed.archives.isCurrent && self.input.observed.snapshots != nil
            let isComplete = self.status.hibernation?.isArchived == true
            self.state.backup.archiveLag = isComplete ? ArchiveLag(revisions: 0, seconds: 0) : nil
            self.state.backup.recoveryWindow = self.storedWindow ?? (isListed ? nil : self.status.backup.recoveryWindow)
            return
        }
        // After a restore the archive is of the old cluster until it follows the new one's log.
        let isCurrent = archive.clusterID == self.status.currentTimeline
        self.state.backup.archiveLag = isCurrent ? self.lag(of: archive) : nil
        if isCurrent { self.state.backup.recoveryWindow = self.storedWindow }
    }

    /// A new leader knows only what it has archived itself until it has listed the store. That can extend the recorded window,
    /// but does not show that any of it is gone.
    private var storedWindow: RecoveryWindow? {
        let (observed, window) = (self.input.observed, self.storedPoints.window)
        guard observed.snapshots == nil || observed.archives.isAwaited, var recorded = self.status.backup.recoveryWindow,
            recorded.latest <= self.now
        else { return window }
        if let window, window.earliest <= recorded.latest { recorded.latest = max(recorded.latest, window.latest) }
        return recorded
    }

    private func lag(of archive: ArchiveObservation) -> ArchiveLag? {
        // Where no member tells how far it is, the archive may be behind or not.
        let observed = self.input.observed
        let commit =
            if let external = observed.external { external.revision.map { UInt64(clamping: $0) } } else {
                observed.probes.compactMap { $0.status?.raftIndex }.max() ?? self.status.hibernation?.raftIndex
            }
        guard let commit else { return nil }
        guard commit > archive.position.index else {
            // A member without a leader does not know what the others have committed.
            let isLatest = self.view.isServing || self.isLossPassing || self.status.hibernation != nil
            return isLatest || observed.external != nil ? ArchiveLag(revisions: 0, seconds: 0) : nil
        }
        // After a restart, only the status knows until when the archive was complete.
        let known = archive.completeUntil ?? self.cluster.status.backup.recoveryWindow?.latest
        let age = self.now - (archive.lacksSince ?? known ?? archive.openedAt)
        return ArchiveLag(revisions: Int64(clamping: commit - archive.position.index), seconds: max(0, age.components.seconds))
    }
}

extension RuleContext {
    /// The times that can be restored now: what a bucket still lacks is read from this machine.
    var restorableWindow: RecoveryWindow? {
        self.restorablePoints(self.input.observed, includesSpool: true).window ?? self.status.backup.recoveryWindow
    }

    /// Whether the backup store does not answer, and may soon do so again.
    var awaitsStore: Bool {
        guard let trouble = self.input.observed.storeTrouble, trouble.error.code == .unavailable else { return false }
        return trouble.since.map { self.now - $0 < .seconds(600) } ?? false
    }

    /// Why the backup store cannot be read. One that does not respond usually comes back by itself, so that is reported after
    /// a minute.
    var storeProblem: BackupFinding? {
        let observed = self.input.observed
        // That writes are no longer archived at all matters more, and its message names the store's error too.
        guard observed.archive?.isSpoolFull != true else { return nil }
        guard let trouble = observed.storeTrouble else {
            return observed.backupFailure.map { BackupFinding(.storeUnreadable, $0) }
        }
        let (error, isAway) = (trouble.error, trouble.error.code == .unavailable)
        if isAway, !error.isLasting, let since = trouble.since, self.now - since < .seconds(60) { return nil }
        var message = error.message
        if isAway { message += ". This is retried automatically" }
        if error.code == .conflict { message += ". Something else writes to it, which no other cluster or program may do" }
        if let time = trouble.listedAt { message += ". Until it can be read, the listing from \(time) is used" }
        message += self.copyRemedy
        let problem: Problem =
            switch error.code {
            case .unavailable: .storeUnavailable
            case .denied: .storeDenied
            case .full: .storeFull
            case .conflict: .storeChanged
            default: .storeUnreadable
            }
        return BackupFinding(problem, message)
    }

    /// Damage in the WAL archive that no usable snapshot makes up for: a restore of the latest data would end there.
    var archiveDamage: Timeline.Gap? {
        guard let gap = self.catalog[self.status.currentTimeline].flatMap({ $0.path(from: $0.snapshots.last).gap }) else {
            return nil
        }
        return gap.cause == .damagedArchive ? gap : nil
    }

    /// Why not every point in time can be restored.
    var archiveProblem: BackupFinding? {
        if let problem = self.coldStorageProblem(in: self.catalog) { return problem }
        guard let spec = self.spec.backup?.archive else { return nil }
        if let archive = self.input.observed.archive, archive.isSpoolFull {
            return BackupFinding(.spoolFull, archive.failure ?? "")
        }
        if let gap = self.archiveDamage, self.input.observed.archive?.loss == nil {
            let remedy = self.needsNewChain ? "A new snapshot begins another chain" : "Take a snapshot if this lasts"
            return BackupFinding(
                .archiveDamaged, "Later writes cannot be restored from the backup store: \(gap.message). \(remedy).")
        }
        guard let archive = self.input.observed.archive else { return nil }
        let isCovered = self.catalog.usableSnapshots.contains {
            $0.labels.clusterID == self.status.currentTimeline && $0.contents.revision >= archive.disagreementRevision
        }
        if let disagreement = archive.disagreement, !isCovered {
            return BackupFinding(
                .archiveDisagrees, "The WAL archive lacks entries that the cluster reported: \(disagreement). Take a snapshot."
            )
        }
        // A restore moves the WAL aside that the old cluster's archiver was reading.
        let isSuperseded = self.operation?.type == .restore && !["", self.status.currentTimeline].contains(archive.clusterID)
        if let failure = archive.failure, !isSuperseded {
            return self.sourceProblem(of: archive) ?? BackupFinding(.archiveFailed, failure)
        }
        if let lag = self.status.backup.archiveLag, .seconds(lag.seconds) > spec.maxLag {
            // No entry waits for the store, and the archived member cannot tell what is committed.
            if archive.lacksSince == nil, let wal = self.input.observed.memberWAL, wal.commit == nil {
                return BackupFinding(
                    .archiveSourceUnreachable,
                    "New writes cannot be archived: no member whose WAL the controller can read is known to be in step with a "
                        + "quorum. Check the members, and the network between them and the controller. Archiving resumes "
                        + "automatically.")
            }
            return BackupFinding(
                .archiveBehind, "The WAL archive is \(lag.revisions) entries and \(lag.seconds) s behind."
            )
        }
        let window = self.status.backup.recoveryWindow
        // Nothing brings it back: who was told for an hour, and can restore what came after it, need not be told for longer.
        if let loss = archive.loss, window == nil || self.now - loss.foundAt < .seconds(3600) {
            let rest = window.map { "Point-in-time recovery is possible from \($0.earliest) on." }
            return BackupFinding(
                .archiveIncomplete,
                "\(loss.message). \(rest ?? "Take a snapshot: point-in-time recovery is possible from then on.")"
            )
        }
        if let cause = self.uncoveredInterruption ?? self.chainBreak?.message ?? (window == nil ? archive.began : nil) {
            return BackupFinding(.archiveInterrupted, "\(cause). Point-in-time recovery resumes with the next snapshot.")
        }
        return nil
    }

    /// Why the WAL archive was interrupted, if no snapshot has been taken since; a sentence without its full stop.
    var uncoveredInterruption: String? {
        guard let archive = self.input.observed.archive, let timeline = self.status.currentTimeline,
            let snapshots = self.input.observed.snapshots?.snapshots.filter({ $0.labels.clusterID == timeline })
        else { return nil }
        if let began = archive.began, archive.clusterID == timeline,
            !snapshots.contains(where: { $0.lastEntry >= archive.base.index })
        {
            return began
        }
        if self.needsNewChain { return self.chainBreak?.message }
        // Archiving resumes once the spool is uploaded. Only then does a gap show, which would need a second snapshot.
        if archive.isSpoolFull, archive.spool?.position.index ?? 0 > archive.position.index { return nil }
        // After the clock was set back, no snapshot could be later than the pause.
        guard let pausedAt = archive.pausedAt, pausedAt <= self.now,
            !snapshots.contains(where: { $0.labels.takenAt.seconds >= pausedAt.seconds })
        else { return nil }
        return "Archiving was paused at \(pausedAt), because the spool was full"
    }

    /// The finding of an archive that fails because a member's host or pod is unreachable, and not its store.
    private func sourceProblem(of archive: ArchiveObservation) -> BackupFinding? {
        guard let path = archive.unreachablePath,
            let member = self.input.observed.processes.first(where: { path.hasPrefix("\($0.place.dataDirectory)/") })?.place,
            member.host != nil || self.runtime.choosesNodes
        else { return nil }
        let subject = self.runtime.choosesNodes ? "the pod and its node" : "the host and its agent"
        return BackupFinding(
            .archiveSourceUnreachable,
            "The WAL of \(member.name) cannot be archived: \(self.unreachable(member.host ?? "")). Check that \(subject) are "
                + "running and reachable. Archiving resumes automatically."
        )
    }
}

extension ArchiveListing {
    /// Whether the first listing has neither arrived nor failed, so that the absence of segments means nothing.
    var isAwaited: Bool { !self.isCurrent && self.failure == nil && self.segments.isEmpty }
}
