internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// A member whose database is larger than its quota takes no writes, and the alarm that it raises costs history. So a quota is
// not lowered below what is there.
//
// A restored database may be that large only because of history and free pages, as after a NOSPACE alarm. Its members start
// with a higher quota, are defragmented, and are then restarted with the spec's.

extension MaintenanceRules {
    mutating func reportQuota() {
        if self.status.maintenance.isQuotaRaised, let present = self.presentQuota, present <= self.spec.storage.quota {
            self.state.maintenance.isQuotaRaised = false
        }
        guard let refusal = self.quotaRefusal, !self.isShrinkingRestoredData else { return }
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
    fileprivate var presentQuota: Int64? {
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

    /// Whether a restored member's file is too large for the spec's quota, and a defragmentation may change that. The first one
    /// is tried whatever `dbSizeInUse` says, which may be stale.
    func mayShrinkToQuota(_ member: MemberView) -> Bool {
        func fits(_ bytes: Int64?) -> Bool { StorageSpec.leastQuota(forDatabaseOf: bytes ?? 0) <= self.spec.storage.quota }
        guard self.status.maintenance.isQuotaRaised, !fits(member.response?.dbSize ?? member.previous?.dbSize) else {
            return false
        }
        return self.status.maintenance.lastDefragmentation[member.name] == nil
            || fits(member.response?.dbSizeInUse ?? member.previous?.dbSizeInUse)
                && self.memory.history[member.defragmentation]?.isSuspended != true
    }

    /// Whether it is too early to say that the restored data does not fit into the spec's quota.
    var isShrinkingRestoredData: Bool {
        if self.restoration != nil || self.view.members.contains(where: self.mayShrinkToQuota) { return true }
        // The sizes may have been observed just before the last defragmentation ended.
        let status = self.status.maintenance
        return status.isQuotaRaised && status.lastDefragmentation.values.contains { self.now - $0 < .seconds(5) }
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
