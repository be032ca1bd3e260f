package import Resources

/// Decides what is wrong with a cluster's backups. It is pure.
///
/// The backup conditions, both forms of `quorate check` and `quorate backups`, the heartbeat, the metrics and alerts, the TROUBLE
/// column and the dashboard display these findings. Their severities and conditions are those of their ``Problem``.
package enum BackupVerdict {
    /// The most severe first.
    /// - Parameter writer: Nil if only the stores are known.
    package static func findings(in stores: [StoreFacts], writer: BackupWriterState? = nil) -> [BackupFinding] {
        var all = writer?.findings ?? []
        for store in stores {
            func isFailure(_ finding: BackupFinding) -> Bool {
                finding.severity.isFailure && finding.copy == store.copy && finding.conditionKind != .heartbeatSent
            }
            // Where the writer has found the cause, its consequences are left out.
            let refusal = all.contains(where: isFailure) ? nil : store.refusal
            let hostFiles = all.contains(where: self.stopsBackups) ? nil : store.hostFilesFailure
            all += [refusal, hostFiles].compactMap(\.self) + store.findings
            if store.copy == nil, store.lacksSnapshot, let index = all.firstIndex(where: isFailure) {
                all[index].preventsRestore = true
            }
        }
        guard let writer else { return self.sorted(all) }
        let splitBrain = writer.splitBrain.map {
            BackupFinding(
                .splitBrain, "Possible split brain: \($0.reason). This lasts until \($0.unblockedWhen).")
        }
        return self.sorted(splitBrain + all + writer.scheduleFindings(besides: all))
    }

    /// Whether a finding may be the reason why nothing new reaches the first store.
    private static func stopsBackups(_ finding: BackupFinding) -> Bool {
        finding.conditionKind == .backupReady
            && ![Problem.restoreNotJoined.reason, Problem.replayMismatch.reason].contains(finding.reason)
    }

    /// The finding of a cluster that was hibernated before it had any data.
    /// - Parameter earlierBackups: The path of its store, if that has the backups of a lost cluster.
    package static func finding(ofUncreated name: String, earlierBackups: String?) -> BackupFinding {
        guard let earlierBackups else {
            let message = "\(name) was hibernated before it was created, so it has no snapshot. Set spec.hibernated: false."
            return BackupFinding(.noSnapshot, message)
        }
        let message =
            "\(name) is hibernated, but has no data here: \(earlierBackups) holds the backups of an earlier cluster "
            + "that was lost. To restore them, set spec.hibernated: false."
        return BackupFinding(.existingBackupsWhileHibernated, message)
    }

    /// The value of `status.backup.findings`. A cluster that never wanted backups has none about them. Any cluster has one while
    /// its spec is refused, because the refused change may be to its backups.
    package static func status(_ findings: [BackupFinding], of cluster: EtcdCluster, hasSnapshot: Bool) -> [BackupFinding] {
        let annotations = cluster.metadata.annotations
        let refusal =
            annotations[SpecRefusal.annotation] ?? SpecFileNote(annotations[SpecFileNote.annotation])?.problem?.message
        let spec = refusal.map { [BackupFinding(.specRefused, $0)] } ?? []
        guard cluster.spec.backup != nil || hasSnapshot else { return spec }
        return self.sorted(findings.filter { $0.conditionKind != .synced } + spec)
    }

    static func sorted(_ findings: [BackupFinding]) -> [BackupFinding] {
        Severity.allCases.flatMap { severity in findings.filter { $0.severity == severity } }
    }
}
