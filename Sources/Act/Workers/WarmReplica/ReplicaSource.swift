package import Backups
package import Platform
package import Recovery
package import Resources

/// The backups that a warm replica follows. They may be another cluster's, because they are only read.
package struct ReplicaSource: Sendable {
    /// Opens the store's files, and a new disk that decodes them. It may block.
    package typealias Opener = @Sendable () throws -> (files: any BackupFiles, disk: any Disk)

    package enum Role: Sendable, Hashable {
        /// The cluster has the data too, so the replica can be removed at any time.
        case cache
        /// The replica may be all that is left of the source. One of the timeline that this site ran itself is still a cache.
        case standby(ownTimeline: String?)
    }

    /// The snapshots as they were last listed, and the store's archive without any spool.
    var backups: BackupSource
    var spec: ReplicaSpec
    /// How long the archive may take to reach a new snapshot's last entry.
    var maxLag: Duration
    var role: Role
    /// How often an archive that has stopped growing is asked for its next piece.
    package var pollInterval = Duration.seconds(3)
    var open: Opener

    package init(_ backups: BackupSource, spec: ReplicaSpec, maxLag: Duration, role: Role = .cache, open: @escaping Opener) {
        self.role = role
        self.backups = backups
        self.spec = spec
        self.maxLag = maxLag
        self.open = open
    }

    /// The snapshots that are not known to be damaged or distrusted, oldest first.
    var usableSnapshots: [SnapshotManifest] {
        let distrusted = self.backups.snapshots.divergences.distrusted(among: self.backups.snapshots)
        return self.backups.snapshots.filter {
            self.backups.results.damagedSnapshots[$0.name] == nil && distrusted[$0.name] == nil && $0.coldStorageClass == nil
        }
    }

    /// Changes whenever the latest point may have moved to another timeline or store.
    var identity: [String?] {
        [self.backups.currentClusterID, self.backups.snapshots.last?.labels.clusterID] + self.backups.archiveRoots
    }
}

/// A hash that the cluster reported, and that the replica must have too.
package struct ExpectedHash: Sendable, Hashable {
    package var hash: MemberHash
    package var timeline: String
    var time: Timestamp
    /// An entry by which the cluster had the revision; nil if none is known. It exposes a replay that makes too few revisions.
    var entry: UInt64?
    /// Whether the members stored it during a compaction. `time` is then only a lower bound for the time of its revision.
    var isOfCompaction: Bool

    package init(_ hash: MemberHash, timeline: String, time: Timestamp, entry: UInt64? = nil, isOfCompaction: Bool = false) {
        self.isOfCompaction = isOfCompaction
        self.hash = hash
        self.timeline = timeline
        self.time = time
        self.entry = entry
    }
}

/// What a follower has reached.
package struct ReplicaProgress: Sendable {
    package var status = ReplicaStatus()
    /// The last hash that the present database was found to have.
    var match: ExpectedHash?
    /// Every entry after this one was replayed.
    var baseEntry: UInt64 = 0
    /// The bcrypt hash of root's password; nil unless authentication is enabled, and root has a password.
    var rootPasswordHash: String?

    private func match(after snapshot: SnapshotManifest) -> MemberHash? {
        guard let match, self.status.phase == .following, match.timeline == snapshot.labels.clusterID,
            match.hash.revision > snapshot.contents.reached
        else { return nil }
        return match.hash
    }

    /// Whether the WAL after a snapshot was replayed, and the result found equal to the cluster in the last 15 minutes.
    func hasVerifiedWAL(after snapshot: SnapshotManifest, at now: Timestamp) -> Bool {
        guard let match, now - match.time <= .seconds(900), self.baseEntry <= snapshot.lastEntry else { return false }
        return self.match(after: snapshot) != nil
    }

    /// The state that may serve as a checkpoint: one that equals the cluster's, and covers at least three quarters of the
    /// revisions since the newest snapshot. An external cluster has none, because only its snapshots have its current users.
    func checkpoint(after newest: SnapshotManifest, clusterRevision: Int64) -> (hash: MemberHash, time: Timestamp)? {
        guard newest.labels.unit == .raftEntries, let hash = self.match(after: newest), self.match?.isOfCompaction == false,
            let time = self.match?.time, time > newest.labels.takenAt,
            clusterRevision - hash.revision <= (hash.revision - max(0, newest.contents.reached)) / 3
        else { return nil }
        return (hash, time)
    }
}
