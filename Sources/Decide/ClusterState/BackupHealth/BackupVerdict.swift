package import Resources

/// Decides what is wrong with a cluster's backups. It is pure.
///
/// The backup conditions, both forms of `quorate check` and `quorate backups`, the heartbeat, the metrics and alerts, the TROUBLE
/// column and the dashboard display these findings. A new kind of finding is added in this module and nowhere else.
package enum BackupVerdict {
    /// The reason of a finding that has an alert of its own, but no condition to select it by.
    package static let olderSnapshotDamagedReason = "OlderSnapshotDamaged"

    /// The most severe first. `BackupReady` displays a critical finding that names no other condition.
    /// - Parameter writer: Nil if only the stores are known.
    package static func findings(in stores: [StoreFacts], writer: BackupWriterState? = nil) -> [BackupFinding] {
        var all = writer?.findings ?? []
        for store in stores {
            func isFailure(_ finding: BackupFinding) -> Bool {
                finding.severity.isFailure && finding.copy == store.copy && finding.conditionKind != .heartbeatSent
            }
            // Where the writer has found the cause, its consequences are left out.
            let refusal = all.contains(where: isFailure) ? nil : store.refusal
            let hostFiles = all.contains { $0.conditionKind == .backupReady } ? nil : store.hostFilesFailure
            all += [refusal, hostFiles].compactMap(\.self) + store.findings
            if store.copy == nil, store.lacksSnapshot, let index = all.firstIndex(where: isFailure) {
                all[index].preventsRestore = true
            }
        }
        for index in all.indices where all[index].severity == .critical && all[index].condition == nil {
            all[index].conditionKind = .backupReady
        }
        guard let writer else { return self.sorted(all) }
        let splitBrain = writer.splitBrain.map {
            // The backups themselves work, so `BackupReady` does not display it.
            BackupFinding(
                .critical, "SplitBrain", "Possible split brain: \($0.reason). This lasts until \($0.unblockedWhen).",
                condition: .standbyReady)
        }
        return self.sorted(splitBrain + all + writer.scheduleFindings(besides: all))
    }

    /// The finding of a cluster that was hibernated before it had any data.
    /// - Parameter earlierBackups: The path of its store, if that has the backups of a lost cluster.
    package static func finding(ofUncreated name: String, earlierBackups: String?) -> BackupFinding {
        guard let earlierBackups else {
            let message = "\(name) was hibernated before it was created, so it has no snapshot. Set spec.hibernated: false."
            return BackupFinding(.critical, "NoSnapshot", message, condition: .backupReady)
        }
        let message =
            "\(name) is hibernated, but has no data here: \(earlierBackups) holds the backups of an earlier cluster "
            + "that was lost. To restore them, set spec.hibernated: false."
        return BackupFinding(.critical, "ExistingBackups", message, condition: .hibernated)
    }

    /// The value of `status.backup.findings`. A cluster that never wanted backups has none about them. Any cluster has one while
    /// its spec is refused, because the refused change may be to its backups.
    package static func status(_ findings: [BackupFinding], of cluster: EtcdCluster, hasSnapshot: Bool) -> [BackupFinding] {
        let annotations = cluster.metadata.annotations
        let refusal =
            annotations[SpecRefusal.annotation] ?? SpecFileNote(annotations[SpecFileNote.annotation])?.problem?.message
        let spec = refusal.map { [BackupFinding(.warning, "SpecRefused", $0, condition: .synced)] } ?? []
        guard cluster.spec.backup != nil || hasSnapshot else { return spec }
        return self.sorted(findings.filter { $0.conditionKind != .synced } + spec)
    }

    static func sorted(_ findings: [BackupFinding]) -> [BackupFinding] {
        BackupFinding.Severity.allCases.flatMap { severity in findings.filter { $0.severity == severity } }
    }
}
