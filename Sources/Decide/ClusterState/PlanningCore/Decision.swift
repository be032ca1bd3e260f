package import Platform
package import Resources

/// All that a decision is made from.
package struct DecisionInput: Sendable {
    package var cluster: EtcdCluster
    package var requests: Requests
    package var observed: ObservedCluster
    package var memory: ClusterMemory
    /// The cluster's background jobs that have not ended.
    package var jobs: [JobKind: Job]
    /// Whether the decision is part of a plan, which leaves scheduled verifications out.
    package var isPlan = false
    /// What the delay of a ``BackupSchedule`` is derived from; nil for no delay.
    var scheduleKey: String?
    package var now: Timestamp
    /// The rules of the time zones that the spec names, by name.
    package var zones: [String: ZoneRules]

    package init(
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
package struct Decision: Sendable {
    /// To be stored before the action is carried out: it holds the action's intent.
    package var status: EtcdClusterStatus
    package var action: Action?
    /// Why that action, or why none; one sentence.
    package var why: String
    /// When to look again.
    package var requeueAfter: Duration
    package var events: [PendingEvent] = []
    package var memory: ClusterMemory
    /// Objects to write before the action, with their new status.
    package var snapshots: [EtcdSnapshot] = []
    package var restores: [EtcdRestore] = []

    /// The background jobs to cancel, before anything else is done.
    package var cancelledJobs: Set<JobKind> = []

    /// What is to run in the background once ``status`` is stored.
    package var work = BackgroundWork()

    /// Why what is wanted is not done.
    package var blocked: [BlockedAction] { self.status.blocked }
}

/// Where an operation's details say how far its long action has come.
package let progressDetail = "progress"

/// An event about the cluster that has no timestamp yet.
package struct PendingEvent: Sendable, Hashable {
    package var type: Event.Kind
    package var reason: String
    package var message: String
    /// What repeats of it have in common, which are counted, where their messages differ; nil for the message.
    package var series: String?

    package init(_ type: Event.Kind, _ reason: String, _ message: String) {
        self.type = type
        self.reason = reason
        self.message = message
    }
}
