internal import Backups
internal import EtcdWire
internal import Resources
internal import Runtimes

extension RuleContext {
    /// The quota of a member of an external cluster: the one that it reports, or else the spec's. Nil if there is neither.
    func externalQuota(of member: MemberView) -> Int64? {
        let metrics = MemberMetrics.merged(
            self.input.observed.metrics[member.name], status: member.response, declaredQuota: self.spec.external?.quota,
            at: self.now)
        return metrics?.quotaBytes.flatMap { Int64(exactly: $0) }
    }

    /// The quota that members get: the spec's or, while their databases would not fit into that, the one that they have.
    package var quota: Int64 {
        let wanted = self.spec.storage.quota
        guard let present = self.presentQuota, wanted < present else { return wanted }
        return self.hasUnknownSize || wanted < self.leastQuota ? present : wanted
    }

    /// The quota that a member runs with. Nil for a member of an external cluster whose quota is unknown.
    package func runningQuota(of member: MemberView) -> Int64? {
        self.mode.runsMembers ? member.process?.tuning?.quota ?? self.quota : self.externalQuota(of: member)
    }

    /// Whether there is data that was not seen yet, as when a deleted cluster comes back.
    package var hasUnknownSize: Bool {
        self.view.members.contains { $0.process?.data == .present && ($0.response?.dbSize ?? $0.previous?.dbSize ?? 0) == 0 }
    }

    /// The highest that a member runs with, or last did. What is being restored gets one that it fits into.
    package var presentQuota: Int64? {
        self.view.largestQuota ?? (self.restoredSize == nil ? nil : self.leastQuota)
    }

    package var leastQuota: Int64 {
        let sizes = self.view.members.compactMap { $0.response?.dbSize ?? $0.previous?.dbSize }
        return StorageSpec.leastQuota(forDatabaseOf: (sizes + [self.restoredSize ?? 0]).max() ?? 0)
    }

    /// The size of the database that is being restored.
    private var restoredSize: Int64? {
        guard let restoration = self.restoration else { return nil }
        let listed = self.input.observed.snapshots?.snapshots.first { $0.uri == restoration.snapshot?.uri }
        return restoration.sizeBytes > 0 ? restoration.sizeBytes : listed?.sizeBytes
    }
}
