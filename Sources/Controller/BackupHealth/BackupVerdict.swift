package import Resources

/// Decides what is wrong with a cluster's backups. It is pure.
///
/// The backup conditions, both forms of `quorate check` and `quorate backups`, the heartbeat, the metrics and alerts, the TROUBLE
/// column and the dashboard display these findings. A new kind of finding is added in this module and nowhere else.
package enum BackupVerdict {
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
        return BackupFinding.Severity.allCases.flatMap { severity in all.filter { $0.severity == severity } }
    }
}
