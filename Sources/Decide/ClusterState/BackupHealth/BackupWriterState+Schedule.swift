internal import Platform
internal import Resources

/// Findings about backups that work, but do not keep up with the cluster. `BackupReady` does not display them.
extension BackupWriterState {
    /// For how long after the first missed snapshot the removal of `spec.backup` is reported. It may have been intended.
    private static let removalNoticePeriod = Duration.seconds(7 * 86_400)

    /// - Parameter known: The other findings. An age is left out where one of them is its cause.
    func scheduleFindings(besides known: [BackupFinding]) -> [BackupFinding] {
        // A passive host follows no schedule, and its listing of the WAL archive is not kept up to date.
        guard !self.status.isPassive else { return [] }
        let causes = known.filter { $0.severity.isFailure && $0.copy == nil }.map(\.conditionKind)
        let isStoreFailing = causes.contains(.backupReady)
        guard self.spec.backup != nil else { return isStoreFailing ? [] : [self.removal].compactMap(\.self) }
        var current = self.cluster
        current.status = self.status
        let point = isStoreFailing ? nil : self.newestPoint(of: current)
        let verification = isStoreFailing || causes.contains(.backupVerified) ? nil : AgeLimits().verification(of: current)
        let ages = [point?.finding(at: self.now), verification?.finding(at: self.now)]
        return ([self.suspension, self.waitingSchedule, self.unarchivedLastWrite] + ages).compactMap(\.self)
    }

    private func newestPoint(of cluster: EtcdCluster) -> BackupAge? {
        guard let last = self.status.backup.lastSnapshot else { return nil }
        let window = self.status.backup.recoveryWindow
        // The end of the WAL archive is not known before it has been listed.
        guard window != nil || self.spec.backup?.archive == nil else { return nil }
        return AgeLimits().newestPoint(
            of: cluster, at: max(last.takenAt, window?.latest ?? last.takenAt), revision: last.revision, now: self.now)
    }

    private var suspension: BackupFinding? {
        guard let backup = self.spec.backup, backup.suspend, !self.status.isDormant else { return nil }
        let effect = backup.archive == nil ? "new writes are not backed up" : "the WAL archive grows with one snapshot a week"
        return BackupFinding(
            backup.archive == nil ? .suspended : .suspendedWithArchive,
            "spec.backup.suspend is true, so \(effect). Set it to false.")
    }

    private var waitingSchedule: BackupFinding? {
        guard let zone = self.unknownZone, !self.status.isDormant else { return nil }
        return BackupFinding(
            .unknownTimeZone,
            "This host does not have the time zone \(zone), so no scheduled snapshot or verification runs. Correct "
                + "spec.backup.timeZone, or install tzdata.")
    }

    private var removal: BackupFinding? {
        guard let due = self.status.backup.nextScheduledTime ?? self.status.backup.lastScheduledTime,
            self.now - due < Self.removalNoticePeriod
        else { return nil }
        return BackupFinding(
            .backupsRemoved,
            "spec.backup was removed, so new writes are not backed up. Put it back. If that was intended, this finding ends at "
                + "\(due + Self.removalNoticePeriod).")
    }

    private var unarchivedLastWrite: BackupFinding? {
        guard self.status.hibernation?.step == .archiving,
            let block = self.status.blocked.first(where: { $0.isFor(.hibernate) })
        else { return nil }
        return BackupFinding(
            .lastWriteNotArchived, "the backups are not known to have the last write: \(block.reason)")
    }
}
