internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// A request without a source or target means all that remains after a quorum loss, and no more than the newest snapshot otherwise.
// One that is approved without a plan keeps the meaning that it had when the controller first saw it, also through a reboot.
extension RestoreRules {
    /// Stores whether the cluster has quorum, once that is known.
    mutating func recordQuorum(in restore: EtcdRestore) -> EtcdRestore {
        guard restore.spec.approved, restore.status.basis == nil, restore.status.hadQuorum == nil, self.restoration == nil,
            self.effectiveSource(restore.spec.source).from == nil, !restore.spec.source.isUndo,
            self.view.isQuorate || !self.view.isServing && !self.isLossPassing
        else { return restore }
        var restore = restore
        restore.status.hadQuorum = self.view.isQuorate
        self.write(restore)
        return restore
    }

    /// Why the request would now restore other data than it meant; nil if it would not.
    func quorumChange(since restore: EtcdRestore) -> String? {
        if restore.status.hadQuorum == false, self.view.isQuorate {
            return
                "\(self.name) had no quorum when the controller first saw the request, and has regained quorum, so it would be stopped"
        }
        guard self.meansNewestSnapshot(restore), !self.view.isQuorate, self.isQuorumOverdue else { return nil }
        return "\(self.quorumChangeText) since the request was made, so the data of its members can be recovered too"
    }

    /// Whether members that have only just exited may still come back. After a reboot, a request from before it would otherwise
    /// race with their start.
    func awaitsRestartedMembers(_ restore: EtcdRestore) -> Bool {
        guard restore.status.hadQuorum == false, self.restoration == nil, self.status.clusterID != nil,
            self.status.phase != .quorumLost,
            self.memory.absences.quorum ?? .zero < Self.slowMemberGrace
        else { return false }
        let startable = self.view.voters.count { $0.process?.data == .present && !$0.isUnreachable }
        return startable >= ClusterView.quorum(of: max(1, self.view.voters.count))
    }

    func meansNewestSnapshot(_ restore: EtcdRestore) -> Bool {
        let source = restore.spec.requestedSource
        return restore.status.hadQuorum == true && source.target == .latest && !source.isEndOfArchive
    }
}
