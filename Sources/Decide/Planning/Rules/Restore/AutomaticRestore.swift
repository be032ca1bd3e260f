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
        guard self.wakesByRestore else { return nil }
        let requests = self.openRestores.filter { $0.spec.approved && !self.hasBegun($0) }
        let own = requests.first(where: \.isAutomatic)
        if let other = requests.first(where: { !$0.isAutomatic }) {
            if let own { self.refuse(own, .outdated, "It was replaced by the restore \(other.metadata.name).") }
            return nil
        }
        let observed = self.input.observed
        if own == nil {
            // The name is the same until the request has been read back, and soon differs from that of one which has ended.
            let time = Timestamp(seconds: self.now.seconds / 10 * 10)
            self.writeAutomaticRestore(named: EtcdRestore.automaticName(for: self.name, since: time))
        } else if let own, observed.snapshots != nil || observed.storeTrouble != nil || observed.backupFailure != nil {
            if let result = self.attend(to: own) { return result }
            if !self.openRestores.contains(where: { $0.metadata.name == own.metadata.name }) { return nil }
        }
        return self.wait("The members' volumes are gone, so the data is restored from the backups.")
    }

    private mutating func writeAutomaticRestore(named name: String) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: self.name))
        restore.metadata.namespace = self.cluster.metadata.namespace
        restore.spec.approved = true
        self.write(restore)
    }
}
