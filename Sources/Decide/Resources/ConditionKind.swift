/// The type of a cluster's condition, in the order of `status.conditions`. `ClusterMode.conditions` says which a cluster has.
package enum ConditionKind: String, Sendable, CaseIterable, CustomStringConvertible {
    case ready = "Ready"
    case reconciling = "Reconciling"
    case stalled = "Stalled"
    case dataLost = "DataLost"
    case available = "Available"
    case progressing = "Progressing"
    case degraded = "Degraded"
    case quorate = "Quorate"
    case allMembersReady = "AllMembersReady"
    case allMembersUpdated = "AllMembersUpdated"
    case backupReady = "BackupReady"
    case authenticationRequired = "AuthenticationRequired"
    case certificateExpiry = "CertificateExpiry"
    case schedulesReady = "SchedulesReady"
    case alarmsActive = "AlarmsActive"
    case clusterIDMismatch = "ClusterIDMismatch"
    case recovering = "Recovering"
    case paused = "Paused"
    case hibernated = "Hibernated"
    case standbyReady = "StandbyReady"
    case backupVerified = "BackupVerified"
    case updateAdvised = "UpdateAdvised"
    case synced = "Synced"
    case removedDataKept = "RemovedDataKept"
    case membersShareNode = "MembersShareNode"
    case storageAdvised = "StorageAdvised"
    case backupStoreLimited = "BackupStoreLimited"
    /// Sums up all copies.
    case backupCopiesReady = "BackupCopiesReady"
    /// Present while heartbeat requests fail.
    case heartbeatSent = "HeartbeatSent"
    case backupRemovalPending = "BackupRemovalPending"
    case retentionDiffers = "RetentionDiffers"
    case policyDiffers = "PolicyDiffers"
    case requestIgnored = "RequestIgnored"
    case predecessorBackups = "PredecessorBackups"
    /// True until the rollback is accepted.
    case rollbackDetected = "RollbackDetected"
    /// Present while `restore-host` has restored too few hosts for a quorum.
    case restoreIncomplete = "RestoreIncomplete"
    /// Present while a cluster that a restore has replaced, or a restored copy, serves beside the one that is backed up.
    case secondCluster = "SecondCluster"
    /// What a standby controller has instead of `BackupReady`.
    case standby = "Standby"
    case encryptionKeysAtRisk = "EncryptionKeysAtRisk"
    case adopting = "Adopting"
    case quorumAtRisk = "QuorumAtRisk"
    case fieldsDeferred = "FieldsDeferred"
    case restartAdvised = "RestartAdvised"
    case restarting = "Restarting"
    case slowLog = "SlowLog"
    case slowCommits = "SlowCommits"
    case slowNetwork = "SlowNetwork"
    case leaderUnstable = "LeaderUnstable"
    case overloaded = "Overloaded"
    case largeDatabase = "LargeDatabase"
    case fragmented = "Fragmented"
    case diskFilling = "DiskFilling"
    case logGrowing = "LogGrowing"
    case memberDiffers = "MemberDiffers"
    case statusStored = "StatusStored"

    /// Those that rules evaluate. The first three are derived from them, and the last is added when the status is read.
    package static let evaluated = Array(Self.allCases.dropFirst(3).dropLast())
    static let byType = Dictionary(uniqueKeysWithValues: Self.allCases.map { ($0.rawValue, $0) })

    package var description: String { self.rawValue }
}

extension [Condition] {
    package subscript(kind: ConditionKind) -> Condition? { self.first { $0.type == kind.rawValue } }

    package func has(_ kind: ConditionKind, _ status: Condition.Status) -> Bool { self[kind]?.status == status }
}
