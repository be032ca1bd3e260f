internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

extension BackupRules {
    /// Ends the backoff once a snapshot is seen to have shortened the WAL to replay. Until then, the archiver may still be
    /// measuring from the previous snapshot.
    mutating func followCheckpoints() {
        if self.hasSpaceAlarm, self.mode.runsMembers, self.spec.engine.kind == .etcd, self.input.observed.isAuthEnabled == true,
            self.spec.backup?.archive != nil, let newest = self.input.observed.snapshots?.snapshots.last
        {
            self.state.snapshotAtSpaceAlarm = newest.name
        }
        if self.memory.checkpointAttempts?.specGeneration != self.cluster.metadata.generation {
            self.state.checkpointAttempts?.count = 0
        }
        if !self.openSnapshots.isEmpty {
            self.recordCheckpointAttempts(adding: 0)
        } else if let (bytes, limit) = self.walToReplay, bytes <= limit, self.replayDoubt == nil {
            self.state.checkpointAttempts = nil
        }
    }

    /// Creates the object of a checkpoint that is due. It is then taken like any other snapshot.
    mutating func requestCheckpoint() -> RuleResult? {
        guard let reason = self.checkpointReason, self.mayTakeCheckpoint else { return nil }
        let stored = self.removableCheckpointCount
        guard stored < CheckpointPolicy.maxStored else {
            self.block(
                "Checkpoint", "\(stored) earlier checkpoints are still in the backup store", until: "retention removes them",
                isTransient: true)
            return nil
        }
        if let attempts = self.memory.checkpointAttempts, self.now < attempts.next {
            // One observation may come too early to show the effect.
            if attempts.count > 1, self.replayDoubt == nil {
                self.block(
                    "Checkpoint", "\(attempts.count) attempts did not make the WAL to replay shorter than the database",
                    until: "one does; the next attempt is at \(attempts.next)", isTransient: true)
            }
            return nil
        }
        self.recordCheckpointAttempts(adding: 1)
        var snapshot = EtcdSnapshot(
            metadata: ObjectMeta(name: DerivedName.name(self.name, "checkpoint-\(self.now.namePart)")),
            spec: EtcdSnapshotSpec(clusterRef: self.name))
        snapshot.metadata.namespace = self.cluster.metadata.namespace
        snapshot.metadata.labels = [EtcdSnapshot.scheduleLabel: "true", CheckpointPolicy.label: "true"]
        self.write(snapshot)
        return self.wait("A checkpoint is due: \(reason).", for: .milliseconds(10))
    }

    private var hasSpaceAlarm: Bool { self.input.observed.alarms?.contains { $0.alarm == .noSpace } == true }

    /// Why the WAL since the newest snapshot may not give the cluster's data. The next snapshot is a checkpoint, so that a fault
    /// which recurs does not displace scheduled snapshots.
    private var replayDoubt: String? {
        if self.needsSnapshotAfterMismatch { return "replaying the WAL did not give the cluster's data" }
        guard let name = self.memory.snapshotAtSpaceAlarm, name == self.input.observed.snapshots?.snapshots.last?.name,
            self.input.observed.alarms != nil, !self.hasSpaceAlarm
        else { return nil }
        return "during a NOSPACE alarm, etcd applies deletions without permission, which a restore rejects"
    }

    private var checkpointReason: String? {
        if let doubt = self.replayDoubt { return doubt }
        guard let (bytes, limit) = self.walToReplay, bytes > limit else { return nil }
        return "a restore would replay \(bytes >> 20) MiB of WAL"
    }

    /// The bytes of WAL that a restore to the latest point would replay, and the most that need no checkpoint; nil if unknown.
    private var walToReplay: (bytes: Int64, limit: Int64)? {
        guard self.spec.backup?.archive != nil, let archive = self.input.observed.archive,
            archive.clusterID == self.status.currentTimeline, let bytes = archive.bytesSinceSnapshot,
            let member = self.snapshotSource()?.response
        else { return nil }
        // A snapshot under load adds free pages to the file, which must not delay the next one. But it also copies them, so a
        // file that is mostly free is not copied for little WAL.
        return (bytes, max(member.dbSizeInUse, member.dbSize / 2, CheckpointPolicy.minWALBytes))
    }

    private var mayTakeCheckpoint: Bool {
        guard self.spec.backup?.suspend == false, self.ownsStore, self.input.observed.storeTrouble == nil, !self.lacksBase,
            self.view.isQuorate, self.operation == nil,
            self.openSnapshots.isEmpty, self.snapshotWrites.isEmpty, self.jobs[.snapshot] == nil,
            let newest = self.input.observed.snapshots?.snapshots.last
        else { return false }
        // The plan of a restore names its snapshot, and a newer one would outdate it while a person reads it.
        let isPlanned = self.openRestores.contains(where: self.isRecent)
        return !isPlanned && !(.zero..<CheckpointPolicy.minInterval).contains(self.now - newest.labels.takenAt)
    }

    /// The checkpoints of the current timeline, without those that stay because a range of the WAL archive begins with them.
    private var removableCheckpointCount: Int {
        guard let timeline = self.catalog[self.status.currentTimeline] else { return 0 }
        let bases = Set(timeline.ranges.compactMap { $0.snapshots.first?.uri })
        let (pins, retention) = (self.pins, self.retention)
        return timeline.snapshots.count {
            $0.labels.isCheckpoint && !bases.contains($0.uri) && !pins.contains($0.name)
                && retention?.isHeldByChange($0) != true
        }
    }
}

extension EtcdSnapshot {
    var isCheckpoint: Bool { self.metadata.labels[CheckpointPolicy.label] == "true" }
}
