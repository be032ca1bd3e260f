package import Backups
package import Platform
package import Resources

/// The rules for snapshots, retention, verification and the WAL archive.
package typealias BackupRules = RuleContext<BackupState>

/// What ``BackupRules`` may change.
package struct BackupState: AreaState {
    package var backup: BackupStatus
    package var catalog: BackupCatalog
    package var archiveProblemReason: String?
    package var checkpointAttempts: CheckpointAttempts?
    package var snapshotAtDamage: [String: String]
    package var snapshotAtSpaceAlarm: String?
    var snapshotWrites: [EtcdSnapshot]

    package init(_ all: PlanningState) {
        self.backup = all.status.backup
        self.catalog = all.catalog
        self.archiveProblemReason = all.memory.archiveProblemReason
        self.checkpointAttempts = all.memory.checkpointAttempts
        self.snapshotAtDamage = all.memory.snapshotAtDamage
        self.snapshotAtSpaceAlarm = all.memory.snapshotAtSpaceAlarm
        self.snapshotWrites = all.snapshotWrites
    }

    package func store(in all: PlanningState) {
        all.status.backup = self.backup
        all.catalog = self.catalog
        all.memory.archiveProblemReason = self.archiveProblemReason
        all.memory.checkpointAttempts = self.checkpointAttempts
        all.memory.snapshotAtDamage = self.snapshotAtDamage
        all.memory.snapshotAtSpaceAlarm = self.snapshotAtSpaceAlarm
        all.snapshotWrites = self.snapshotWrites
    }

    /// After a restore, new writes are in no backup, so the next snapshot is due at once.
    mutating func beginTimeline() {
        self.backup.recoveryWindow = nil
        self.backup.lastScheduledTime = nil
    }
}

extension BackupRules {
    package mutating func recordCheckpointAttempts(adding count: Int) {
        self.state.checkpointAttempts = CheckpointAttempts(
            count: (self.memory.checkpointAttempts?.count ?? 0) + count, last: self.now,
            specGeneration: self.cluster.metadata.generation)
    }

    package mutating func write(_ snapshot: EtcdSnapshot) {
        self.state.snapshotWrites = self.snapshotWrites.filter { $0.metadata.name != snapshot.metadata.name } + [snapshot]
    }
}

/// A checkpoint is a snapshot that is taken because the WAL since the newest snapshot has outgrown the database. Checkpoints
/// bound the recovery time whatever the schedule is. Each reads at most twice as much as was written since the last snapshot.
package enum CheckpointPolicy {
    /// Less WAL than this, in bytes, is replayed in a few seconds.
    package static let minWALBytes: Int64 = 256 << 20
    /// The minimum time from the start of any snapshot to a checkpoint.
    package static let minInterval = Duration.seconds(60)
    /// The delay after snapshots that failed, or after which the WAL to replay was still too long.
    static let backoff = Backoff(base: .seconds(60), cap: .seconds(900))
    /// With this many checkpoints in the store, no more are taken until retention has removed one.
    package static let maxStored = Retention.checkpointDepth + 2
    /// Marks the `EtcdSnapshot` of a checkpoint.
    package static let label = "quorate.dev/checkpoint"
}

/// The checkpoints that were requested since the WAL to replay was last seen to be short.
package struct CheckpointAttempts: Sendable, Hashable {
    package var count: Int
    /// When any snapshot was last pending.
    package var last: Timestamp
    /// A change of the spec ends the backoff.
    package var specGeneration: Int64

    package var next: Timestamp { self.last + CheckpointPolicy.backoff.longestDelay(after: self.count) }
}

extension SnapshotManifest {
    /// The manifest as resources carry it.
    package var artifact: SnapshotArtifact {
        SnapshotArtifact(
            uri: self.uri, sizeBytes: self.sizeBytes, sha256: self.sha256, revision: self.contents.revision,
            raftIndex: self.contents.raftIndex, raftTerm: self.contents.raftTerm, clusterID: self.labels.clusterID,
            takenAt: self.labels.takenAt, member: self.labels.member)
    }
}
