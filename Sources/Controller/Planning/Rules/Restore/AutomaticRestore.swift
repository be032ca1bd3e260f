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
            var restore = EtcdRestore(
                metadata: ObjectMeta(name: self.automaticName), spec: EtcdRestoreSpec(clusterRef: self.name))
            restore.metadata.namespace = self.cluster.metadata.namespace
            restore.spec.approved = true
            self.write(restore)
        }
        return self.wait("An automatic restore begins.")
    }
}
