internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

extension MaintenanceRules {
    mutating func compactExternal() -> RuleResult? {
        guard self.spec.maintenance.compaction != nil, self.input.observed.external?.isCompactedByKubernetes == true else {
            return self.compact()
        }
        self.block("Compact", "kube-apiserver compacts this cluster", until: "spec.maintenance.compaction is removed")
        return nil
    }

    mutating func handleExternalSpaceAlarm() -> RuleResult? {
        guard self.input.observed.alarms?.contains(where: { $0.alarm == .noSpace }) == true else {
            return self.handleSpaceAlarm()
        }
        guard self.spec.external?.clearNoSpace == true else {
            self.state.spaceRecovery = nil
            self.block(
                "Disarm NOSPACE", "spec.external.clearNoSpace is not set",
                until: "it is true, or you compact, defragment and run etcdctl alarm disarm")
            return nil
        }
        guard self.areAllMembersHealthy || self.jobs.defragmentingMember != nil else {
            self.block("Disarm NOSPACE", "not every member is healthy", until: "every member is healthy", isTransient: true)
            return nil
        }
        return self.handleSpaceAlarm()
    }
}

extension RuleContext {
    /// Whether every member is a healthy voter. A proxy hides how they are.
    var areAllMembersHealthy: Bool {
        self.input.observed.external?.isProxied != true && self.view.listed.allSatisfy { $0.isHealthy && !$0.isLearner }
    }

    /// Whether the spool is full or cannot be written. Failed uploads alone do not stop it.
    private var hasSpoolingStopped: Bool {
        guard let archive = self.input.observed.archive, archive.failure != nil else { return false }
        return archive.isSpoolFull || !archive.isSpooling
    }

    /// The highest revision that can be compacted without ending an external cluster's timeline. A spool that has stopped
    /// sets no limit: the cluster must not fill up because of its backups.
    var compactionLimit: Int64 {
        guard self.mode.archivesFromWatch, self.spec.backup?.archive != nil, self.ownsStore,
            !self.hasSpoolingStopped
        else { return .max }
        return Int64(clamping: self.archivedRevisions?.position.index ?? 0)
    }
}
