/// A condition of a cluster, or a group of conditions that are evaluated together, in the order of `status.conditions`.
/// ``ClusterMode/conditions`` says which of them a cluster has. `Ready`, `Reconciling` and `Stalled` are derived from these.
package enum ConditionKind: Sendable, Hashable, CaseIterable {
    case dataLost, available, progressing, degraded, quorate, allMembersReady, allMembersUpdated, backupReady
    case authenticationRequired, certificateExpiry, schedulesReady, alarmsActive, clusterIDMismatch, recovering, paused
    case hibernated, standbyReady
    case backupVerified, updateAdvised, synced, removedData, membersShareNode, storageAdvised, backupStoreLimited
    case backupCopiesReady, heartbeatSent, backupRemovalPending, retentionDiffers, policyDiffers, requestIgnored
    case predecessorBackups, rollbackDetected, standby, encryptionKeysAtRisk, adopting, quorumAtRisk, fieldsDeferred, restarts,
        troubles
}
