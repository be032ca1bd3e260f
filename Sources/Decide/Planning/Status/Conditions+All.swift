internal import ClusterState
internal import Resources

extension Conditions {
    /// The conditions that the cluster's mode supplies, after their summary.
    func all() -> [Condition] {
        let mode = self.builder.mode
        let details = mode.conditions.compactMap { (mode.runsMembers ? nil : self.seenAsClient($0)) ?? self.evaluate($0) }
        return self.status.isDormant ? self.whileDormant(details) : self.summary(of: details) + details
    }

    private func evaluate(_ kind: ConditionKind) -> Condition? {
        switch kind {
        case .dataLost: self.dataLost()
        case .available: self.available()
        case .progressing: self.progressing(self.allMembersUpdated())
        case .degraded: self.degraded()
        case .quorate: self.quorate()
        case .allMembersReady: self.allMembersReady()
        case .allMembersUpdated: self.allMembersUpdated()
        case .backupReady: self.backupReady()
        case .authenticationRequired: self.authenticationRequired()
        case .certificateExpiry where !self.builder.mode.runsMembers && self.status.tls == nil: nil
        case .certificateExpiry: self.certificateExpiry()
        case .schedulesReady: self.schedulesReady()
        case .alarmsActive: self.alarmsActive()
        case .clusterIDMismatch: self.clusterIDMismatch()
        case .recovering: self.recovering()
        case .paused: self.paused()
        case .hibernated: self.hibernated()
        case .standbyReady: self.standbyReady()
        case .backupVerified where !self.builder.mode.runsMembers && self.status.isPassive: nil
        case .backupVerified: self.backupVerified()
        case .updateAdvised: self.updateAdvised()
        case .synced: self.synced()
        case .removedDataKept: self.removedData()
        case .membersShareNode: self.membersShareNode()
        case .storageAdvised: self.storageAdvised()
        case .backupStoreLimited: self.backupStoreLimited()
        case .backupCopiesReady: self.backupCopiesReady()
        case .heartbeatSent: self.displayFinding(as: .heartbeatSent)
        case .backupRemovalPending: self.backupRemovalPending()
        case .requestIgnored: self.requestIgnored()
        case .predecessorBackups: self.predecessorBackups()
        case .standby: self.standby()
        case .adopting: self.adopting()
        case .quorumAtRisk: self.quorumAtRisk()
        case .fieldsDeferred: self.fieldsDeferred()
        case .restartAdvised: self.restartAdvised()
        case .restarting: self.restarting()
        // A standby leaves the comparison of the members' data to the writer.
        case .memberDiffers where self.status.isPassive: nil
        default:
            self.builder.troubles[kind].map { self.make(kind, $0.status, $0.reason, $0.message) }
                ?? self.displayFinding(as: kind)
        }
    }
}
