internal import Backups
internal import ClusterState
internal import Resources

extension BackupRules {
    /// Warns once that the backup store has a predecessor's snapshots.
    mutating func reportPredecessors() {
        let isKnown = self.cluster.status.conditions[.predecessorBackups] != nil
        if !isKnown, let notice = self.predecessorNotice {
            self.event(ConditionKind.predecessorBackups.rawValue, notice, .warning)
        }
    }
}

extension RuleContext {
    var lineage: SnapshotLineage { SnapshotLineage(self.cluster, self.status, self.input.observed.snapshots) }

    /// Why retention leaves some snapshots alone, as a sentence without its full stop; nil if there are none.
    var predecessorNotice: String? { self.notice(ofPredecessors: self.lineage.predecessors) }

    func notice(ofPredecessors predecessors: [SnapshotManifest]) -> String? {
        let count = predecessors.count
        guard let name = predecessors.first?.labels.cluster else { return nil }
        let run = self.cluster.isOperatedWithKubectl ? "an administrator can run" : "run"
        return "Retention keeps \(count) snapshot\(count == 1 ? "" : "s") of an earlier \(name), whose data this cluster "
            + "may not have. If that data is not needed, \(run): quorate backups \(self.name) --remove-predecessors"
    }

    /// How to remove the backups in the store that may be from before a rename: those of a deleted cluster, and those that this
    /// cluster was restored from. A sentence for each such cluster, without its full stop.
    /// - Parameter clusters: The clusters in the state store. Nothing is offered for their backups.
    func formerNameNotices(among clusters: [EtcdCluster]) -> [String] {
        let (predecessors, source) = (Set(self.lineage.predecessors.map(\.uri)), self.status.lastRestore?.sourceClusterID)
        let listing = self.input.observed.snapshots
        let former = (listing?.others ?? []).filter { !predecessors.contains($0.uri) }.map(\.labels).filter {
            !$0.originUID.isEmpty && ($0.isReleased || $0.clusterID == source)
        }
        let removable = Dictionary(former.map { ($0.uid, $0) }) { $1 }.filter {
            $0.value.removalObstacle(for: self.cluster, among: clusters, listing) == nil
        }
        return removable.sorted { $0.key < $1.key }.map { mark, labels in
            "the store also has backups of \(mark.contains("/") ? mark : labels.cluster). If that cluster is gone and they are "
                + "not needed, set spec.backup.supersedes: \(mark.contains("/") ? labels.originUID : mark), and run: quorate "
                + "backups \(self.name) --remove-predecessors"
        }
    }
}
