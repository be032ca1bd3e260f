public import ClusterState
public import Platform
public import Resources

/// All that a decision is made from.
public struct DecisionInput: Sendable {
    public var cluster: EtcdCluster
    public var requests: Requests
    public var observed: ObservedCluster
    public var memory: ClusterMemory
    /// The cluster's background jobs that have not ended.
    public var jobs: [JobKind: Job]
    /// Whether the decision is part of a plan, which leaves scheduled verifications out.
    package var isPlan = false
    /// What the delay of a ``BackupSchedule`` is derived from; nil for no delay.
    var scheduleKey: String?
    public var now: Timestamp
    /// The rules of the time zones that the spec names, by name.
    public var zones: [String: ZoneRules]

    public init(
        cluster: EtcdCluster, requests: Requests, observed: ObservedCluster, memory: ClusterMemory,
        jobs: [JobKind: Job] = [:], now: Timestamp, zones: [String: ZoneRules] = [:]
    ) {
        self.cluster = cluster
        self.requests = requests
        self.observed = observed
        self.memory = memory
        self.jobs = jobs
        self.now = now
        self.zones = zones
    }
}

/// What to do now: the status to write first, then at most one action.
public struct Decision: Sendable {
    /// To be stored before the action is carried out: it holds the action's intent.
    public var status: EtcdClusterStatus
    public var action: Action?
    /// Why that action, or why none; one sentence.
    public var why: String
    /// When to look again.
    public var requeueAfter: Duration
    public var events: [PendingEvent] = []
    public var memory: ClusterMemory
    /// Objects to write before the action, with their new status.
    public var snapshots: [EtcdSnapshot] = []
    public var restores: [EtcdRestore] = []

    /// The background jobs to cancel, before anything else is done.
    public var cancelledJobs: Set<JobKind> = []

    /// What is to run in the background once ``status`` is stored.
    package var work = BackgroundWork()

    /// Why what is wanted is not done.
    public var blocked: [BlockedAction] { self.status.blocked }
}

/// Where an operation's details say how far its long action has come.
public let progressDetail = "progress"

/// An event about the cluster that has no timestamp yet.
public struct PendingEvent: Sendable, Hashable {
    public var type: Event.Kind
    public var reason: String
    public var message: String
    /// What repeats of it have in common, which are counted, where their messages differ; nil for the message.
    public var series: String?

    public init(_ type: Event.Kind, _ reason: String, _ message: String) {
        self.type = type
        self.reason = reason
        self.message = message
    }
}
