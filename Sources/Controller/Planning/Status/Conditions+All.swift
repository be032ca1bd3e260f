internal import ClusterState
internal import Resources

extension Conditions {
    /// The conditions that the cluster's mode supplies, after their summary.
    func all() -> [Condition] {
        let mode = self.builder.mode
        let details = mode.conditions.flatMap { kind in
            (mode.runsMembers ? nil : self.seenAsClient(kind)) ?? self.evaluate(kind)
        }
        return self.status.isDormant ? self.whileDormant(details) : self.summary(of: details) + details
    }

    private func evaluate(_ kind: ConditionKind) -> [Condition] {
        func ifAny(_ condition: Condition?) -> [Condition] { condition.map { [$0] } ?? [] }
        return switch kind {
        case .dataLost: self.dataLost()
        case .available: [self.available()]
        case .progressing: [self.progressing(self.allMembersUpdated())]
        case .degraded: [self.degraded()]
        case .quorate: [self.quorate()]
        case .allMembersReady: [self.allMembersReady()]
        case .allMembersUpdated: [self.allMembersUpdated()]
        case .backupReady: ifAny(self.backupReady())
        case .authenticationRequired: [self.authenticationRequired()]
        case .certificateExpiry: [self.certificateExpiry()]
        case .schedulesReady: [self.schedulesReady()]
        case .alarmsActive: [self.alarmsActive()]
        case .clusterIDMismatch: [self.clusterIDMismatch()]
        case .recovering: [self.recovering()]
        case .paused: [self.paused()]
        case .hibernated: ifAny(self.hibernated())
        case .standbyReady: ifAny(self.standbyReady())
        case .backupVerified: ifAny(self.backupVerified())
        case .updateAdvised: ifAny(self.updateAdvised())
        case .synced: ifAny(self.synced())
        case .removedData: ifAny(self.removedData())
        case .membersShareNode: ifAny(self.membersShareNode())
        case .storageAdvised: ifAny(self.storageAdvised())
        case .backupStoreLimited: ifAny(self.backupStoreLimited())
        case .backupCopiesReady: ifAny(self.backupCopiesReady())
        case .heartbeatSent: ifAny(self.displayFinding(as: HeartbeatSpec.condition))
        case .backupRemovalPending: ifAny(self.backupRemovalPending())
        case .retentionDiffers: ifAny(self.displayFinding(as: "RetentionDiffers", failing: .true))
        case .policyDiffers: ifAny(self.displayFinding(as: "PolicyDiffers", failing: .true))
        case .requestIgnored: ifAny(self.requestIgnored())
        case .predecessorBackups: ifAny(self.predecessorBackups())
        case .rollbackDetected: ifAny(self.displayFinding(as: RollbackAcceptance.condition, failing: .true))
        case .standby: ifAny(self.standby())
        case .encryptionKeysAtRisk: ifAny(self.displayFinding(as: "EncryptionKeysAtRisk", failing: .true))
        case .adopting: ifAny(self.adopting())
        case .quorumAtRisk: ifAny(self.quorumAtRisk())
        case .fieldsDeferred: ifAny(self.fieldsDeferred())
        case .restarts: self.restarts()
        // A standby leaves the comparison of the members' data to the writer.
        case .troubles: self.troubles().filter { !self.status.isStandby || $0.type != TroubleKind.memberDiffers.type }
        }
    }
}
