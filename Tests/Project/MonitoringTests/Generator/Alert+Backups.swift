internal import Resources

/// The alerts that display `status.backup.findings`. They judge nothing: each finding that `quorate check` prints as `FAIL` has a
/// critical alert, and each `WARN` has a warning. The rules only choose the name, and leave out what another critical alert explains.
/// A failure of a host for which another one answers raises `QuorateHostFailing` instead.
extension Alert {
    /// A kind of finding that has an alert of its own.
    private struct Selector {
        let severity: Severity
        /// A label matcher of `quorate_backup_findings`.
        let matcher: String

        init(_ severity: Severity, _ matcher: String) {
            self.severity = severity
            self.matcher = matcher
        }

        init(_ severity: Severity, _ condition: ConditionKind) {
            self.init(severity, "condition='\(condition)'")
        }

        /// One entry of the catalogue: by its condition if it has one, or else by its reason.
        init(_ problem: Problem) {
            self.init(problem.severity, problem.display.map { "condition='\($0.condition)'" } ?? "reason='\(problem.reason)'")
        }

        var query: String {
            let matchers = [self.severity.findingsMatcher, self.matcher].filter { !$0.isEmpty }
            return "quorate_backup_findings{\(matchers.joined(separator: ","))}"
        }
    }

    /// Leaves five of 15 minutes for the controller to notice a problem, and for Prometheus to scrape it.
    private static let delay = 10

    /// Includes the failures that no condition displays, such as a snapshot that is too old.
    private static let failing = Selector(
        .critical, "condition=~'\(ConditionKind.backupReady)|',reason!='\(Problem.verificationOverdue.reason)'")
    private static let damaged = Selector(.critical, "condition='\(ConditionKind.backupVerified)',severity='critical'")
    private static let unverified = Selector(.critical, "condition='\(ConditionKind.backupVerified)',severity='unknown'")
    private static let verificationOverdue = Selector(.critical, "reason='\(Problem.verificationOverdue.reason)'")
    private static let copyFailing = Selector(.critical, .backupCopiesReady)
    private static let rolledBack = Selector(.rolledBack)
    private static let restoreIncomplete = Selector(.restoreIncomplete)
    private static let twoClusters = Selector(.secondClusterServes)
    /// `QuorateHostDown` names the host.
    private static let hostStopped = Selector(.passiveHostStopped)
    private static let removalPending = Selector(.removalPending)
    private static let specRefused = Selector(.specRefused)
    private static let olderDamaged = Selector(.olderSnapshotDamaged)
    private static let selectors = [
        Self.failing, Self.damaged, Self.unverified, Self.verificationOverdue, Self.copyFailing, Self.rolledBack,
        Self.removalPending, Self.specRefused, Self.olderDamaged, Self.restoreIncomplete, Self.twoClusters, Self.hostStopped,
    ]

    /// Stays the same series when another controller takes over.
    private static func perCluster(_ query: String, _ labels: String...) -> String {
        "max by (\(([Self.key] + labels).joined(separator: ", "))) (\(query))"
    }

    /// Leaves out the hosts for which another one answers.
    private static func ofWriter(_ query: String) -> String { "(\(query)) unless \(Self.sameController) \(Self.relievedHosts)" }

    /// A cluster without quorum has `EtcdQuorumLost`, or is being created or restored. A hibernated one has no such condition.
    private static let failingWithQuorum =
        "\(Self.ofWriter(Self.failing.query)) unless \(Self.sameController) (\(Self.reports(.quorate, .false)))"

    /// The clusters with a WAL archive whose lag is above its limit, or is unknown.
    private static var lagging: String {
        let limit = Self.perCluster("quorate_backup_archive_max_lag_seconds")
        return "(\(limit) unless min by (\(Self.key)) (quorate_backup_archive_lag_seconds) <= \(limit))"
    }

    /// Every finding that has no alert of its own, so that a new kind needs no rule.
    private static func ofOtherFindings(_ severity: Severity) -> Alert {
        let others = Self.selectors.filter { $0.severity.isFailure == severity.isFailure }.map { " unless \($0.query)" }
            .joined()
        let query = Selector(severity, "").query + others
        return Alert(
            "EtcdBackupFinding",
            severity.isFailure ? Self.perCluster(Self.ofWriter(query), "reason") : Self.perHost(query, "reason"),
            minutes: Self.delay, severity,
            "The backups have a problem: {{ $labels.reason }}.", advice: "Fix the cause that status.backup.findings names.",
            part: "Findings")
    }

    static let ofBackups: [Alert] = [
        Alert(
            "EtcdTwoClusters", Self.perCluster(Self.twoClusters.query), minutes: 1, Self.twoClusters.severity,
            "Two clusters accept writes, and only one of them is backed up.",
            advice: "Stop etcd on the hosts that sudo quorate check \(Self.cluster) names. Do not set spec.backup.supersedes.",
            part: ConditionKind.secondCluster),
        Alert(
            "EtcdRestoreIncomplete", Self.perCluster(Self.restoreIncomplete.query), minutes: 3, Self.restoreIncomplete.severity,
            "A restore is half done. Writes that the old cluster still accepts will be discarded.",
            advice:
                "Continue or cancel it with the restore-host command that sudo quorate check \(Self.cluster) prints on any host.",
            part: ConditionKind.restoreIncomplete),
        Alert(
            "EtcdArchiveBehind", Self.perCluster(Self.failingWithQuorum) + " and \(Self.lagging)",
            minutes: 5, .critical, "Recent writes are not known to be in the backup store, and could not be restored from it.",
            advice: "Check whether the backup store is reachable, full or slow.", part: ConditionKind.backupReady),
        Alert(
            "EtcdBackupFailed",
            Self.perCluster("\(Self.failingWithQuorum) unless \(Self.sameController) \(Self.damaged.query)")
                + " unless \(Self.sameCluster) ALERTS{alertname='EtcdArchiveBehind',alertstate='firing'}",
            minutes: Self.delay, .critical, "The latest data is not backed up, or the backup store cannot be read.",
            advice: "Fix the cause that status.backup.findings names, then take a snapshot.", part: ConditionKind.backupReady),
        Alert(
            "EtcdBackupCopyBehind",
            Self.perCluster(
                "quorate_backup_copy_ready == 0 and \(Self.sameController) (\(Self.ofWriter(Self.copyFailing.query))) "
                    + "unless \(Self.sameController) \(Selector(.critical, .backupReady).query)", "copy"),
            minutes: Self.delay, .critical,
            "A copy of the backups is not up to date, so the loss of the first store would lose data.",
            advice: "Fix the cause that status.backup.copies names for {{ $labels.copy }}.",
            part: ConditionKind.backupCopiesReady),
        Alert(
            "EtcdBackupDamaged", Self.perCluster(Self.ofWriter(Self.damaged.query)), minutes: 0, .critical,
            "A snapshot is damaged: the cluster cannot be restored from it.",
            advice: "Take another snapshot, and check the backup store's disk.", part: ConditionKind.backupVerified),
        Alert(
            "EtcdRolledBack", Self.perCluster(Self.ofWriter(Self.rolledBack.query)), minutes: 0, Self.rolledBack.severity,
            "The cluster was restored or replaced, and may lack data that its earlier backups have.",
            advice: "Restore the earlier timeline, or accept the rollback as the condition says.",
            part: ConditionKind.rollbackDetected),
        Alert(
            "EtcdBackupRemovalPending", Self.perCluster(Self.removalPending.query), minutes: Self.delay,
            Self.removalPending.severity,
            "A changed retention policy will remove backups within 24 hours.",
            advice: "Revert the change, or approve it as the condition says.", part: ConditionKind.backupRemovalPending),
        Alert(
            "EtcdBackupUnverified",
            Self.perCluster(Self.ofWriter("\(Self.unverified.query) or \(Self.verificationOverdue.query)")),
            minutes: Self.delay, .critical, "Backups could not be verified, so it is unknown whether they can be restored.",
            advice: "Fix the cause that status.backup.findings names, such as the identity, the backup store or free space.",
            part: ConditionKind.backupVerified),
        Alert(
            "EtcdOldBackupDamaged", Self.perCluster(Self.olderDamaged.query), minutes: 0, Self.olderDamaged.severity,
            "An older snapshot is damaged. The newest one is intact.",
            advice: "Check the backup store's disk. The alert resolves when that snapshot is removed.",
            part: ConditionKind.backupVerified),
        Alert(
            "EtcdSpecRefused", Self.perHost(Self.specRefused.query), minutes: Self.delay, Self.specRefused.severity,
            "The controller refuses the cluster's spec, and keeps the previous one.",
            advice: "Correct the spec as the Synced condition says.", part: ConditionKind.synced),
        Self.ofOtherFindings(.critical), Self.ofOtherFindings(.warning),
    ]
}
