public import Platform

/// What the controller last saw, and what it is doing.
public struct EtcdClusterStatus: Sendable, Hashable {
    /// Written last: when it equals `metadata.generation`, every field below describes that spec.
    public var observedGeneration: Int64 = 0
    public var phase: ClusterPhase = .pending
    /// Hexadecimal; set once members agreed on it, and from then on no member is ever started as a new cluster.
    public var clusterID: String?
    /// Hexadecimal. Only an external cluster has one, because its owner can restore it without changing its cluster ID.
    package var timelineID: String?
    /// The ID of an external cluster's last rollback, until a snapshot records that the user has accepted it.
    package var rollbackID: String?
    /// The value of `spec.external.clusterID`, if a restore has replaced that cluster.
    package var replacedClusterID: String?
    /// The `--initial-cluster-token` of this incarnation.
    public var token: String?
    /// The leader's name.
    public var leader: String?
    public var readyReplicas = 0
    /// Which pods are members, for autoscalers; nil where there are none.
    public var selector: String?
    /// The highest store revision the controller has seen, and when.
    public var revision: Int64 = 0
    public var members: [MemberStatus] = []
    /// The highest number that a member in a pod was ever named by: it only grows, so that no name is used twice.
    public var lastMemberNumber = 0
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
    public var tls: TLSStatus?
    /// The one change in flight, written before it is carried out.
    public var operation: OperationStatus?
    /// The background jobs that are running or about to start.
    public var jobs: [JobStatus] = []
    /// The alarms that etcd has raised; empty if there are none, or they are not known.
    public var alarms: [ClusterAlarm] = []
    /// The last order to restart members; nil where there was none.
    public var restart: RestartStatus?
    /// Nil unless a member is trying a changed spec, or did not come up with it.
    package var rollout: RolloutStatus?
    /// The last restore of this cluster; nil where there was none.
    public var lastRestore: LastRestore?
    /// The fingerprints of the restore requests that the data has been through, oldest first.
    package var completedRestores: [String] = []
    /// Nil where no running cluster was adopted.
    @Indirect package var adoption: AdoptionStatus?
    @Indirect package var hibernation: HibernationStatus?
    /// Nil unless this is a standby cluster.
    @Indirect package var standby: StandbyStatus?
    /// Nil for a cluster that never had `spec.standby`, and until its own store has been read.
    @Indirect package var site: SiteRecord?
    /// Why nothing is happening.
    public var blocked: [BlockedAction] = []
    public var conditions: [Condition] = []

    public init() {}
}

/// How a cluster stands, in one word.
public enum ClusterPhase: String, Sendable, Hashable, CaseIterable {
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
public enum ClusterAlarm: String, Sendable, Hashable, CaseIterable {
    case noSpace = "NOSPACE"
    case corrupt = "CORRUPT"
}

/// How a member stands, in one word.
public enum MemberState: String, Sendable, Hashable, CaseIterable {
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
public struct MemberStatus: Sendable, Hashable {
    public var name: String
    /// Hexadecimal, empty until known.
    public var id = ""
    /// `Leader`, `Follower`, `Learner`, or empty when unknown.
    public var role = ""
    public var state: MemberState = .starting
    /// `Etcd` or `Native`, by its process; empty until known.
    public var engine = ""
    /// The release of etcd that it reports.
    public var version = ""
    /// Whether its program was replaced since it started, so that a restart would run another one.
    public var runsOldProgram = false
    /// Bytes of the database file, and of it in use.
    public var dbSize: Int64 = 0
    public var dbSizeInUse: Int64 = 0
    public var raftIndex: UInt64 = 0
    public var raftTerm: UInt64 = 0
    /// The client URL.
    public var endpoint = ""
    public var peerURL = ""
    /// The machine that it is on; empty for the controller's own.
    public var host = ""
    /// The zone of its host or node; nil if that has no such label.
    package var zone: String?
    public var pid: Int32?
    public var dataDirectory = ""
    /// Whether its host or pod does not respond.
    public var isUnreachable = false
    /// Whether its data differs from that of a majority of the members.
    public var hasDifferentData = false
    /// When the member became unhealthy.
    public var unhealthySince: Timestamp?
    /// Why it does not serve, if the controller caused that on purpose.
    package var disruption: MemberDisruption?
    public var errors: [String] = []

    public init(name: String) {
        self.name = name
    }
}

/// How a cluster's backups stand.
public struct BackupStatus: Sendable, Hashable {
    public var lastSnapshot: SnapshotArtifact?
    /// When the oldest whole snapshot was taken: nothing before it can be restored, since each restore begins with one.
    public var oldestSnapshot: Timestamp?
    /// When a snapshot was last read whole and found good: after it was taken, or before a restore.
    public var lastVerified: Timestamp?
    /// The newest scheduled time for which a snapshot was taken or given up.
    public var lastScheduledTime: Timestamp?
    public var nextScheduledTime: Timestamp?
    /// Scheduled times that passed with no snapshot (the controller was down, or the cluster not able).
    public var missedRuns: Int64 = 0
    public var lastFailure: String?
    /// Snapshots that were given up, since the cluster was made.
    public var failedSnapshots: Int64 = 0
    /// The times that can be restored.
    public var recoveryWindow: RecoveryWindow?
    public var archiveLag: ArchiveLag?
    /// Nil where the spec asks for no proofs.
    public var verification: VerificationStatus?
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

    public init() {}
}

/// A period of time. In the status: the newest one in which every point in time can be restored from the backup store alone.
public struct RecoveryWindow: Sendable, Hashable {
    public var earliest: Timestamp
    public var latest: Timestamp
    /// Set in the status if earlier writes lead up to it without a gap, but not all of their times are known.
    package var byRevision: RevisionWindow?

    public init(earliest: Timestamp, latest: Timestamp) {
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
public struct ArchiveLag: Sendable, Hashable {
    /// Entries of the replicated log: each makes at most one revision.
    public var revisions: Int64
    /// For how long at most; 0 when there are none.
    public var seconds: Int64

    public init(revisions: Int64, seconds: Int64) {
        self.revisions = revisions
        self.seconds = seconds
    }
}

/// One whole snapshot file and what was read from inside it.
public struct SnapshotArtifact: Sendable, Hashable {
    public var uri: String
    public var sizeBytes: Int64
    /// Hexadecimal SHA-256 of the database image (etcd's trailing hash not included).
    public var sha256: String
    public var revision: Int64
    public var raftIndex: UInt64
    public var raftTerm: UInt64
    public var clusterID: String
    public var takenAt: Timestamp
    public var member: String

    public init(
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
public struct MaintenanceStatus: Sendable, Hashable {
    public var lastCompactedRevision: Int64 = 0
    public var lastCompactionTime: Timestamp?
    /// When the running or last defragmentation cycle began; a member whose `lastDefragmentation` is older still waits.
    public var defragmentationCycle: Timestamp?
    public var lastDefragmentation: [String: Timestamp] = [:]
    package var request: MaintenanceRequestStatus?
    /// Whether members run with more than the spec's quota, because the database of a restore did not fit into it.
    package var isQuotaRaised = false
    package var compaction = DelayedSetting<CompactionSpec>()
    package var keepRemoved = DelayedSetting<Duration>()

    public init() {}
}

/// The kinds of work on a cluster that take several steps.
public enum OperationType: String, Sendable, Hashable, CaseIterable {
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
public struct OperationStatus: Sendable, Hashable {
    public var type: OperationType
    public var step: String
    public var startedAt: Timestamp
    /// One sentence for a person.
    public var intent: String
    /// The member concerned.
    public var member: String?
    /// What the steps need to know, by name.
    public var details: [String: String] = [:]

    public init(type: OperationType, step: String, startedAt: Timestamp, intent: String, member: String? = nil) {
        self.type = type
        self.step = step
        self.startedAt = startedAt
        self.intent = intent
        self.member = member
    }
}

/// What the controller would do and may not, and why.
public struct BlockedAction: Sendable, Hashable {
    public var action: String
    public var reason: String
    public var since: Timestamp
    public var unblockedWhen: String
    /// Whether the wait is expected to end without a person.
    public var goesOnByItself: Bool

    public init(action: String, reason: String, since: Timestamp, unblockedWhen: String, isTransient: Bool = false) {
        self.goesOnByItself = isTransient
        self.action = action
        self.reason = reason
        self.since = since
        self.unblockedWhen = unblockedWhen
    }
}
