internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources
internal import Runtimes

// A member whose database is larger than its quota takes no writes, and the alarm that it raises costs history. So a quota is
// not lowered below what is there.

extension MaintenanceRules {
    mutating func reportQuota() {
        guard let refusal = self.quotaRefusal else { return }
        self.block("Change the quota", refusal.reason, until: refusal.until)
    }
}

extension RuleContext {
    /// The quota that members get: the spec's or, while their databases would not fit into that, the one that they have.
    var quota: Int64 {
        let wanted = self.spec.storage.quota
        guard let present = self.presentQuota, wanted < present else { return wanted }
        return self.hasUnknownSize || wanted < self.leastQuota ? present : wanted
    }

    /// The quota that a member runs with. Nil for a member of an external cluster whose quota is unknown.
    func runningQuota(of member: MemberView) -> Int64? {
        self.mode.runsMembers ? member.process?.tuning?.quota ?? self.quota : self.externalQuota(of: member)
    }

    /// Whether there is data that was not seen yet, as when a deleted cluster comes back.
    private var hasUnknownSize: Bool {
        self.view.members.contains { $0.process?.data == .present && ($0.response?.dbSize ?? $0.previous?.dbSize ?? 0) == 0 }
    }

    /// The highest that a member runs with, or last did. What is being restored gets one that it fits into.
    private var presentQuota: Int64? {
        let tunings = self.view.members.compactMap { $0.process?.tuning ?? $0.process?.lastTuning }
        return tunings.map(\.quota).max() ?? (self.restoredSize == nil ? nil : self.leastQuota)
    }

    private var leastQuota: Int64 {
        let sizes = self.view.members.compactMap { $0.response?.dbSize ?? $0.previous?.dbSize }
        return StorageSpec.leastQuota(forDatabaseOf: (sizes + [self.restoredSize ?? 0]).max() ?? 0)
    }

    /// The size of the database that is being restored.
    private var restoredSize: Int64? {
        guard let restoration = self.restoration else { return nil }
        let listed = self.input.observed.snapshots?.snapshots.first { $0.uri == restoration.snapshot?.uri }
        return restoration.sizeBytes > 0 ? restoration.sizeBytes : listed?.sizeBytes
    }

    /// Why members do not have the quota of the spec, and which one they could have.
    var quotaRefusal: (reason: String, until: String)? {
        let (wanted, quota) = (self.spec.storage.quota, self.quota)
        guard quota != wanted, !self.hasUnknownSize else { return nil }
        return (
            "spec.storage.quota is \(StorageSpec.text(wanted)), which the largest database would fill, making the "
                + "cluster read-only. Members keep the quota of \(StorageSpec.text(quota))",
            "spec.storage.quota is \(StorageSpec.text(self.leastQuota)) or more, or the databases are smaller"
        )
    }
}
