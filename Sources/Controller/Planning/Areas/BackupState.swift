internal import Backups
internal import Resources

/// The rules for snapshots, retention, verification and the WAL archive.
typealias BackupRules = RuleContext<BackupState>

struct BackupState: AreaState {
    var backup: BackupStatus
    var catalog: BackupCatalog
    var archiveProblemReason: String?
    var checkpointAttempts: CheckpointAttempts?
    var snapshotAtDamage: [String: String]
    var snapshotWrites: [EtcdSnapshot]

    init(_ all: PlanningState) {
        self.backup = all.status.backup
        self.catalog = all.catalog
        self.archiveProblemReason = all.memory.archiveProblemReason
        self.checkpointAttempts = all.memory.checkpointAttempts
        self.snapshotAtDamage = all.memory.snapshotAtDamage
        self.snapshotWrites = all.snapshotWrites
    }

    func store(in all: inout PlanningState) {
        all.status.backup = self.backup
        all.catalog = self.catalog
        all.memory.archiveProblemReason = self.archiveProblemReason
        all.memory.checkpointAttempts = self.checkpointAttempts
        all.memory.snapshotAtDamage = self.snapshotAtDamage
        all.snapshotWrites = self.snapshotWrites
    }

    /// After a restore, new writes are in no backup, so the next snapshot is due at once.
    mutating func beginTimeline() {
        self.backup.recoveryWindow = nil
        self.backup.lastScheduledTime = nil
    }
}

extension BackupRules {
    mutating func write(_ snapshot: EtcdSnapshot) {
        self.state.snapshotWrites = self.snapshotWrites.filter { $0.metadata.name != snapshot.metadata.name } + [snapshot]
    }
}
