internal import Backups
internal import ClusterState
internal import PlanningCore
internal import Resources

extension BackupRules {
    /// Warns once that the backup store has a predecessor's snapshots.
    package mutating func reportPredecessors() {
        let isKnown = self.cluster.status.conditions[.predecessorBackups] != nil
        if !isKnown, let notice = self.predecessorNotice {
            self.event(ConditionKind.predecessorBackups.rawValue, notice, .warning)
        }
    }
}

extension RuleContext {
    var lineage: SnapshotLineage { SnapshotLineage(self.cluster, self.status, self.input.observed.snapshots) }

    /// Why retention leaves some snapshots alone, as a sentence without its full stop; nil if there are none.
    package var predecessorNotice: String? {
        let count = self.lineage.predecessors.count
        guard count > 0 else { return nil }
        let run = self.cluster.isOperatedWithKubectl ? "an administrator can run" : "run"
        return "Retention keeps \(count) snapshot\(count == 1 ? "" : "s") of an earlier \(self.name), whose data this cluster "
            + "may not have. If that data is not needed, \(run): quorate backups \(self.name) --remove-predecessors"
    }
}
