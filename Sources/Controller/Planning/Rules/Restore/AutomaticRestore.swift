internal import ClusterState
internal import Platform
internal import Resources

extension RestoreRules {
    /// One for each loss of quorum.
    private var automaticName: String { EtcdRestore.automaticName(for: self.name, since: self.lostSince) }

    mutating func requestAutomaticRestore() -> RuleResult? {
        if let open = self.openRestores.first(where: { $0.spec.approved && !self.hasBegun($0) }) {
            if !open.status.message.isEmpty {
                self.block("Restore", open.status.message, until: "it succeeds; it is retried", isTransient: true)
            }
            // It begins only here, where the loss was proven just now: since it was asked for, members may have come back.
            if open.isAutomatic, let turn = self.attend(to: open) { return turn }
        } else {
            self.writeAutomaticRestore(named: self.automaticName)
        }
        return self.wait("An automatic restore begins.")
    }

    /// Restores a waking cluster that has lost its volumes. No member starts meanwhile, so the last write stays the last.
    /// - Returns: Nil if the cluster wakes on what is left: also if this restore has failed, or a person has approved another.
    mutating func restoreHibernatedData() -> RuleResult? {
        guard self.wakesByRestore, let since = self.status.hibernation?.since else { return nil }
        let name = EtcdRestore.automaticName(for: self.name, since: since)
        let own = self.openRestores.first { $0.metadata.name == name }
        if let other = self.openRestores.first(where: { $0.spec.approved && !$0.isAutomatic && !self.hasBegun($0) }) {
            if let own { self.refuse(own, .outdated, "It was replaced by the restore \(other.metadata.name).") }
            return nil
        }
        let observed = self.input.observed
        if !self.input.requests.restores.contains(where: { $0.metadata.name == name }) {
            self.writeAutomaticRestore(named: name)
        } else if observed.snapshots != nil || observed.storeTrouble != nil || observed.backupFailure != nil {
            if let own, let result = self.attend(to: own) { return result }
            if !self.openRestores.contains(where: { $0.metadata.name == name }) { return nil }
        }
        return self.wait("The members' volumes are gone, so the restore \(name) brings the data back from the backups.")
    }

    private mutating func writeAutomaticRestore(named name: String) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: self.name))
        restore.metadata.namespace = self.cluster.metadata.namespace
        restore.spec.approved = true
        self.write(restore)
    }
}
