package import Platform

/// What the controller last saw, and what it is doing.
package struct EtcdClusterStatus: Sendable, Hashable {
    /// Written last: when it equals `metadata.generation`, every field below describes that spec.
    package var observedGeneration: Int64 = 0
    package var phase: ClusterPhase = .pending
    /// Hexadecimal; set once members agreed on it, and from then on no member is ever started as a new cluster.
    package var clusterID: String?
    /// Hexadecimal. Only an external cluster has one, because its owner can restore it without changing its cluster ID.
    package var timelineID: String?
    /// The ID of an external cluster's last rollback, until a snapshot records that the user has accepted it.
    package var rollbackID: String?
    /// The value of `spec.external.clusterID`, if a restore has replaced that cluster.
    package var replacedClusterID: String?
    /// The `--initial-cluster-token` of this incarnation.
    package var token: String?
    /// The leader's name.
    package var leader: String?
    package var readyReplicas = 0
    /// Which pods are members, for autoscalers; nil where there are none.
    package var selector: String?
    /// The highest store revision the controller has seen, and when.
    package var revision: Int64 = 0
    package var members: [MemberStatus] = []
    /// The highest number that a member in a pod was ever named by: it only grows, so that no name is used twice.
    package var lastMemberNumber = 0
    /// How many planned replacements of a healthy member have begun since one succeeded, or the spec changed.
    package var moveAttempts = 0
    /// Fingerprints of the request annotations that were valid when they were seen, oldest first. Nil in a status that an
    /// earlier version wrote.
    package var acceptedRequests: [String]?
    /// Nil until the first reconciliation, and in a status that an earlier version wrote.
    package var defaults: [ClusterDefault]?
    /// Whether the keys of a kube-apiserver have been seen in the cluster. False says nothing.
    package var holdsKubernetesData = false
    @Indirect package var backup = BackupStatus()
    @Indirect package var maintenance = MaintenanceStatus()
    /// Nil for a cluster without TLS.
    package var tls: TLSStatus?
    /// The one change in flight, written before it is carried out.
    package var operation: OperationStatus?
    /// The background jobs that are running or about to start.
    package var jobs: [JobStatus] = []
    /// The alarms that etcd has raised; empty if there are none, or they are not known.
    package var alarms: [ClusterAlarm] = []
    /// The last order to restart members; nil where there was none.
    package var restart: RestartStatus?
    /// Nil unless a member is trying a changed spec, or did not come up with it.
    package var rollout: RolloutStatus?
    /// The last restore of this cluster; nil where there was none.
    package var lastRestore: LastRestore?
    /// The fingerprints of the restore requests that the data has been through, oldest first.
    package var completedRestores: [String] = []
    /// Old members that a restore could not move aside, each with the label that their data gets when their hosts are back.
    package var leftBehind: [String: String] = [:]
    /// Nil where no running cluster was adopted.
    @Indirect package var adoption: AdoptionStatus?
    @Indirect package var hibernation: HibernationStatus?
    /// Nil unless this is a standby cluster.
    @Indirect package var standby: StandbyStatus?
    /// Nil for a cluster that never had `spec.standby`, and until its own store has been read.
    @Indirect package var site: SiteRecord?
    /// Why nothing is happening.
    package var blocked: [BlockedAction] = []
    package var conditions: [Condition] = []

    package init() {}
}

/// How a cluster stands, in one word.
package enum ClusterPhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case creating = "Creating"
    case running = "Running"
    case scaling = "Scaling"
    case degraded = "Degraded"
    /// A member's database reached its quota. Until the alarm is disarmed, etcd refuses writes that need space.
    case noSpace = "NOSPACE"
    case quorumLost = "QuorumLost"
    case recovering = "Recovering"
    case paused = "Paused"
    case deleting = "Deleting"
    case hibernating = "Hibernating"
    case hibernated = "Hibernated"
    case standby = "Standby"
}

/// An alarm of etcd, by etcd's name for it.
package enum ClusterAlarm: String, Sendable, Hashable, CaseIterable {
    case noSpace = "NOSPACE"
    case corrupt = "CORRUPT"
}

/// How a member stands, in one word.
package enum MemberState: String, Sendable, Hashable, CaseIterable {
    case starting = "Starting"
    case ready = "Ready"
    case learner = "Learner"
    case unhealthy = "Unhealthy"
    case removing = "Removing"
    /// A voter of a hibernated or standby cluster.
    case stopped = "Stopped"
    /// A member of an external cluster that has no client URL of its own which the controller could reach.
    case unknown = "Unknown"
}

/// What the controller last saw of a member.
package struct MemberStatus: Sendable, Hashable {
    package var name: String
    /// Hexadecimal, empty until known.
    package var id = ""
    /// `Leader`, `Follower`, `Learner`, or empty when unknown.
    package var role = ""
    package var state: MemberState = .starting
    /// `Etcd` or `Native`, by its process; empty until known.
    package var engine = ""
    /// The release of etcd that it reports.
    package var version = ""
    /// Whether its program was replaced since it started, so that a restart would run another one.
    package var runsOldProgram = false
    /// Bytes of the database file, and of it in use.
    package var dbSize: Int64 = 0
    package var dbSizeInUse: Int64 = 0
    package var raftIndex: UInt64 = 0
    package var raftTerm: UInt64 = 0
    /// The client URL.
    package var endpoint = ""
    package var peerURL = ""
    /// The machine that it is on; empty for the controller's own.
    package var host = ""
    /// The zone of its host or node; nil if that has no such label.
    package var zone: String?
    package var pid: Int32?
    package var dataDirectory = ""
    /// Whether its host or pod does not respond.
    package var isUnreachable = false
    /// Whether its data differs from that of a majority of the members.
    package var hasDifferentData = false
    /// When the member became unhealthy.
    package var unhealthySince: Timestamp?
    /// Why it does not serve, if the controller caused that on purpose.
    package var disruption: MemberDisruption?
    package var errors: [String] = []

    package init(name: String) {
        self.name = name
    }
}

/// How a cluster's backups stand.
package struct BackupStatus: Sendable, Hashable {
    package var lastSnapshot: SnapshotArtifact?
    /// When the oldest whole snapshot was taken: nothing before it can be restored, since each restore begins with one.
    package var oldestSnapshot: Timestamp?
    /// When a snapshot was last read whole and found good: after it was taken, or before a restore.
    package var lastVerified: Timestamp?
    /// The newest scheduled time for which a snapshot was taken or given up.
    package var lastScheduledTime: Timestamp?
    package var nextScheduledTime: Timestamp?
    /// Scheduled times that passed with no snapshot (the controller was down, or the cluster not able).
    package var missedRuns: Int64 = 0
    package var lastFailure: String?
    /// Snapshots that were given up, since the cluster was made.
    package var failedSnapshots: Int64 = 0
    /// The times that can be restored.
    package var recoveryWindow: RecoveryWindow?
    package var archiveLag: ArchiveLag?
    /// Nil where the spec asks for no proofs.
    package var verification: VerificationStatus?
    /// Nil until the members' data has been compared.
    package var lastAgreement: DataAgreement?
    package var divergences: [DivergenceStatus] = []
    /// Nil unless the cluster is external, and its backup store has a lease.
    package var writer: BackupWriter?
    /// The ID of the store that has the last snapshot.
    package var storeID: String?
    /// Until the cluster is created: the path of the newest snapshot of its name that was found in each store.
    package var foundSnapshots: [String] = []
    /// Nil unless the cluster is external.
    @Indirect package var policy: BackupPolicyStatus? = nil
    /// The most severe first.
    package var findings: [BackupFinding] = []
    package var copies: [BackupCopyStatus] = []
    /// Nil unless the controller keeps a warm replica.
    @Indirect package var replica: ReplicaStatus? = nil
    package var pendingRemovals: [PendingRemoval] = []
    /// The names of the snapshots that planned and running restores begin with. Retention spares them in every store.
    package var restoreSnapshots: [String] = []
    /// The names in the unpin annotation that have been unpinned in every store, and must not cancel a later pin.
    package var completedUnpins: [String] = []

    package init() {}
}

/// A period of time. In the status: the newest one in which every point in time can be restored from the backup store alone.
package struct RecoveryWindow: Sendable, Hashable {
    package var earliest: Timestamp
    package var latest: Timestamp
    /// Set in the status if earlier writes lead up to it without a gap, but not all of their times are known.
    package var byRevision: RevisionWindow?

    package init(earliest: Timestamp, latest: Timestamp) {
        self.earliest = earliest
        self.latest = latest
    }
}

/// The start of the revisions that can be restored without a gap, up to the end of a ``RecoveryWindow``.
package struct RevisionWindow: Sendable, Hashable {
    package var revision: Int64
    /// When that revision had been written.
    package var time: Timestamp

    package init(revision: Int64, time: Timestamp) {
        self.revision = revision
        self.time = time
    }
}

/// How far the archive is behind the cluster.
package struct ArchiveLag: Sendable, Hashable {
    /// Entries of the replicated log: each makes at most one revision.
    package var revisions: Int64
    /// For how long at most; 0 when there are none.
    package var seconds: Int64

    package init(revisions: Int64, seconds: Int64) {
        self.revisions = revisions
        self.seconds = seconds
    }
}

/// One whole snapshot file and what was read from inside it.
package struct SnapshotArtifact: Sendable, Hashable {
    package var uri: String
    package var sizeBytes: Int64
    /// Hexadecimal SHA-256 of the database image (etcd's trailing hash not included).
    package var sha256: String
    package var revision: Int64
    package var raftIndex: UInt64
    package var raftTerm: UInt64
    package var clusterID: String
    package var takenAt: Timestamp
    package var member: String

    package init(
        uri: String, sizeBytes: Int64, sha256: String, revision: Int64, raftIndex: UInt64, raftTerm: UInt64, clusterID: String,
        takenAt: Timestamp, member: String
    ) {
        self.uri = uri
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.revision = revision
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
        self.clusterID = clusterID
        self.takenAt = takenAt
        self.member = member
    }
}

/// How a cluster's compaction and defragmentation stand.
package struct MaintenanceStatus: Sendable, Hashable {
    package var lastCompactedRevision: Int64 = 0
    package var lastCompactionTime: Timestamp?
    /// When the running or last defragmentation cycle began; a member whose `lastDefragmentation` is older still waits.
    package var defragmentationCycle: Timestamp?
    package var lastDefragmentation: [String: Timestamp] = [:]
    package var request: MaintenanceRequestStatus?
    /// Whether members run with more than the spec's quota, because the database of a restore did not fit into it.
    package var isQuotaRaised = false
    package var compaction = DelayedSetting<CompactionSpec>()
    package var keepRemoved = DelayedSetting<Duration>()

    package init() {}
}

/// The kinds of work on a cluster that take several steps.
package enum OperationType: String, Sendable, Hashable, CaseIterable {
    case bootstrap = "Bootstrap"
    case scaleUp = "ScaleUp"
    case scaleDown = "ScaleDown"
    case replace = "Replace"
    case restore = "Restore"
    case snapshot = "Snapshot"
    case defragment = "Defragment"
    case delete = "Delete"
}

/// The one change in flight, with all that a newly started controller needs to finish it.
package struct OperationStatus: Sendable, Hashable {
    package var type: OperationType
    package var step: String
    package var startedAt: Timestamp
    /// One sentence for a person.
    package var intent: String
    /// The member concerned.
    package var member: String?
    /// What the steps need to know, by name.
    package var details: [String: String] = [:]

    package init(type: OperationType, step: String, startedAt: Timestamp, intent: String, member: String? = nil) {
        self.type = type
        self.step = step
        self.startedAt = startedAt
        self.intent = intent
        self.member = member
    }
}

/// What the controller would do and may not, and why.
package struct BlockedAction: Sendable, Hashable {
    package var action: String
    package var reason: String
    package var since: Timestamp
    package var unblockedWhen: String
    /// Whether the wait is expected to end without a person.
    package var goesOnByItself: Bool

    package init(action: String, reason: String, since: Timestamp, unblockedWhen: String, isTransient: Bool = false) {
        self.goesOnByItself = isTransient
        self.action = action
        self.reason = reason
        self.since = since
        self.unblockedWhen = unblockedWhen
    }
}
