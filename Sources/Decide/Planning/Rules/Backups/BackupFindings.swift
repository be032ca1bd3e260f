internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

extension DecisionBuilder {
    /// - Parameter status: The status of this turn, except for its conditions.
    func backupFindings(_ status: EtcdClusterStatus) -> [BackupFinding] {
        if let problem = self.unknownMemberOfSite { return [BackupVerdict.finding(ofUnknownMember: problem)] }
        if status.isDormant, status.standby != nil {
            // A plan does not read the source.
            if self.input.isPlan, self.cluster.status.standby != nil { return self.cluster.status.backup.findings }
            return BackupVerdict.findings(
                ofStandby: self.spec.standby, self.input.observed, ownTimeline: status.clusterID, now: self.now)
        }
        if status.isDormant, status.clusterID == nil {
            guard self.hasNoMembers, case .otherCluster? = self.input.observed.snapshots?.conflict else {
                return [BackupVerdict.finding(ofUncreated: self.name, earlierBackups: nil)]
            }
            return [BackupVerdict.finding(ofUncreated: self.name, earlierBackups: self.storePath)]
        }
        var writer = BackupWriterState(self.cluster, status, self.input.observed, now: self.now)
        writer.ownershipProblem = self.ownershipProblem ?? self.restoreWaitNotice
        writer.storeProblem = self.storeProblem
        // A snapshot is tried for ten minutes before it counts as failed: nobody should wait so long to hear why.
        let trials = self.memory.sortedFailures.filter { $0.reason == .storeAway && $0.count >= 3 }
        writer.snapshotProblem =
            trials.last.map { BackupFinding(.storeUnavailableForSnapshot, $0.message) }
            ?? self.stalledSnapshot.map { BackupFinding(.snapshotStalled, $0.message) }
        writer.archiveProblem = self.divergenceProblem ?? self.archiveProblem
        writer.ephemeralStore = self.ephemeralStore
        writer.recentDamage = self.recentDamage
        writer.rollbackNotice = self.rollbackNotice
        writer.archiveDamage = self.archiveDamage
        writer.lacksBase = self.lacksBase && !self.continuesStoredArchive || self.lastSnapshotIsOfEarlierTimeline
        writer.hasRebuiltBase =
            self.catalog[self.status.currentTimeline].map { $0.snapshots.isEmpty && $0.rebuiltBase != nil } ?? false
        writer.hasUnsavedUsers = self.hasUnsavedUsers
        writer.unknownZone = self.unknownBackupZone
        writer.splitBrain = self.blocked.filter { $0.action == Self.splitBrainAction }
        return BackupVerdict.findings(in: writer.stores(self.catalog, divergences: self.divergences), writer: writer)
    }

    /// What the status shows while there is no listing, as after a restore without the store.
    private var lastSnapshotIsOfEarlierTimeline: Bool {
        guard self.input.observed.snapshots == nil, let current = self.status.currentTimeline else { return false }
        return !["", current].contains(self.status.backup.lastSnapshot?.clusterID ?? "")
    }

    /// Whether the store leads from a snapshot into this controller's archive without a gap, as it does after a takeover.
    private var continuesStoredArchive: Bool {
        guard self.mode.archivesFromWatch, self.uncoveredInterruption == nil, self.status.backup.divergences.isEmpty,
            let archive = self.input.observed.archive, let timeline = self.catalog[self.status.currentTimeline],
            timeline.clusterID == archive.clusterID, let snapshot = timeline.snapshots.last
        else { return false }
        return timeline.ranges.contains { $0.after <= snapshot.lastEntry && archive.base.index <= $0.last }
    }

    private var stalledSnapshot: ClusterMemory.Failure? {
        let stalled = self.memory.failures.filter {
            $0.key.kind == .takeSnapshot && $0.value.reason == .stalled
        }
        return stalled.values.max { $0.last < $1.last }
    }
}

extension RuleContext {
    /// What can be restored from the backup store alone.
    var storedPoints: RestorablePoints {
        self.restorablePoints(self.input.observed, includesSpool: planted(.windowIncludesSpool))
    }

    /// - Parameter includesSpool: Whether what only the controller's host has counts too, as it does for its restores.
    func restorablePoints(_ observed: ObservedCluster, includesSpool: Bool) -> RestorablePoints {
        RestorablePoints(
            includesSpool ? BackupCatalog(observed, self.status, includesSpool: true) : self.catalog,
            current: self.status.currentTimeline, divergences: self.divergences,
            completeUntil: self.completeUntil(includesSpool: includesSpool))
    }

    private func completeUntil(includesSpool: Bool) -> Timestamp? {
        let (archive, timeline) = (self.input.observed.archive, self.status.currentTimeline)
        // Without an archiver, only the time marks are known.
        guard let archive, archive.clusterID == timeline else { return self.now }
        let spool = archive.spool.flatMap { includesSpool && $0.clusterID == timeline ? $0.completeUntil : nil }
        // What the status recorded before a restart still holds, unless the clock was ahead then.
        let recorded = self.cluster.status.backup.recoveryWindow.flatMap { $0.latest <= self.now ? $0.latest : nil }
        return [archive.completeUntil, spool, recorded].compactMap(\.self).max().map { min($0, self.now) }
    }

    /// Why backups would be lost with the operator's pod; nil if they would not.
    var ephemeralStore: String? {
        guard case .directory(let path) = self.input.paths.backups,
            self.input.observed.volumes?.controllerMounts?.isDurable(path) == false
        else { return nil }
        return "\(path) is not on a persistent volume of the operator, and is lost with its pod"
    }
}

extension RecoveryWindow {
    /// Sentences for `BackupReady`, each after a space. They leave out the end, which would change the message all the time.
    package var summary: String {
        // Rounded up, so that the time as printed is in the window.
        let start = self.earliest.roundedUp
        let revisions = self.byRevision.map { " Earlier writes can be restored by revision, from \($0.revision) on." }
        return " The latest continuous recovery window starts at \(start).\(revisions ?? "")"
    }
}
