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
