internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// The result of a rule that applies: one action, or a wait. A rule that does not apply returns nil, and the next one is
/// evaluated.
struct RuleResult {
    var action: Action?
    /// One sentence.
    var why: String
    /// When to look again.
    var requeueAfter: Duration

    static let idle = RuleResult(
        why: "Nothing to do: the cluster matches its spec.", requeueAfter: DecisionBuilder.steadyInterval)
}

/// What the rules of all areas add to a decision.
private struct RuleOutput {
    /// The background jobs that continue.
    var jobs: [JobKind: Job]
    var cancelledJobs: Set<JobKind> = []
    var blocked: [BlockedAction] = []
    var events: [PendingEvent] = []
    /// The actions that the rules asked for in this turn, whether or not they are tried now; by ``Action/historyID``.
    var wanted: Set<ActionID> = []
    /// The same, by ``Action/retryID``. Both include the running jobs.
    var wantedKeys: Set<ActionID> = []
}

/// What a rule works with: a read-only view of the whole decision, and write access to the ``state`` of its own area.
///
/// A rule is a method of its area's context, such as ``BackupRules``. A query that several areas share extends `RuleContext`
/// itself. Any rule may choose an action, report what is blocked, and record events. The storage is private to this file, so
/// the calls at its end are the only way from one area into another.
package struct RuleContext<State> {
    let input: RuleInput
    let view: ClusterView
    private var all: PlanningState
    private var output: RuleOutput

    /// How often a cluster that needs nothing is looked at.
    package static var steadyInterval: Duration { .seconds(2) }
    /// How often one is looked at while something is under way.
    static var busyInterval: Duration { .milliseconds(100) }
    /// How often one is looked at while a background job is running.
    static var jobInterval: Duration { .seconds(1) }

    var status: EtcdClusterStatus { self.all.status }
    var memory: ClusterMemory { self.all.memory }
    var operation: Operation? { self.all.operation }
    var catalog: BackupCatalog { self.all.catalog }
    var snapshotWrites: [EtcdSnapshot] { self.all.snapshotWrites }
    var restoreWrites: [EtcdRestore] { self.all.restoreWrites }
    var troubles: [TroubleVerdict] { self.all.troubles }
    var exitedMembers: Set<String> { self.all.exitedMembers }
    var blocked: [BlockedAction] { self.output.blocked }
    var events: [PendingEvent] { self.output.events }
    var jobs: [JobKind: Job] { self.output.jobs }
    var cancelledJobs: Set<JobKind> { self.output.cancelledJobs }
    var now: Timestamp { self.input.now }
    var cluster: EtcdCluster { self.input.cluster }
    var spec: EtcdClusterSpec { self.input.cluster.spec }
    var name: String { self.input.cluster.metadata.name }
    var mode: ClusterMode { ClusterMode(self.spec, self.status) }
    /// See ``EtcdCluster/desiredReplicas``.
    var desiredReplicas: Int { self.mode.runsMembers ? self.spec.replicas : max(1, self.view.voters.count) }

    // MARK: Turns

    /// Chooses an action. One that failed, or succeeded without effect, waits as its ``RetryPolicy`` says, and the status shows
    /// that. One that runs as a job, or conflicts with one, waits for that job. Meanwhile the turn is over, unless the action
    /// is `yielding`: the rules after it do not depend on it.
    mutating func act(_ action: Action, why: String, yielding: Bool = false) -> RuleResult? {
        if case .restart(let start, _, _) = action, let member = self.view[start.name], member.isRunning, member.isLost {
            self.block(
                action.retryKey, "\(start.name) would not come back: \(Self.lostData)", until: "the member is replaced",
                isTransient: true)
            return nil
        }
        self.markWanted(action)
        if self.jobs.values.contains(where: { $0.action.retryID == action.retryID }) {
            return yielding ? nil : self.wait("\(action.description) is running.", for: Self.jobInterval)
        }
        if let delay = self.retryDelay(of: action) { return yielding ? nil : delay }
        if let job = self.resolveConflicts(of: action) {
            self.block(action.retryKey, "\(job.action.description) is running", until: "it completes", isTransient: true)
            return yielding
                ? nil : self.wait("\(action.description) waits for \(job.action.description).", for: Self.jobInterval)
        }
        return RuleResult(action: action, why: why, requeueAfter: .zero)
    }

    /// For a rule that has seen the effect of the earlier attempts, and asks for the action because of a new fault.
    mutating func forgetSuccessfulAttempts(at action: Action) {
        if self.memory.history[action]?.failure == nil { self.all.memory.history.entries[action.historyID] = nil }
    }

    /// Keeps the earlier attempts at an action from being forgotten.
    mutating func markWanted(_ action: Action) {
        let now = self.now
        self.output.wanted.insert(action.historyID)
        self.output.wantedKeys.insert(action.retryID)
        self.all.memory.history.entries[action.historyID]?.wantedAt = now
    }

    /// Ends the turn with nothing done.
    func wait(_ why: String, for duration: Duration = DecisionBuilder.busyInterval) -> RuleResult {
        RuleResult(why: why, requeueAfter: min(max(duration, .milliseconds(10)), Self.steadyInterval))
    }

    /// Says in the status why something is not done. The turn goes on.
    /// - Parameter isTransient: Whether the wait is expected to end without a person.
    mutating func block(_ action: String, _ reason: String, until: String, since: Timestamp? = nil, isTransient: Bool = false) {
        let before = self.input.cluster.status.blocked.first { $0.action == action && $0.goesOnByItself == isTransient }
        self.output.blocked.append(
            BlockedAction(
                action: action, reason: reason, since: before?.since ?? since ?? self.now,
                unblockedWhen: until, isTransient: isTransient))
    }

    /// - Parameter series: See ``PendingEvent/series``.
    mutating func event(_ reason: String, _ message: String, _ type: Event.Kind = .normal, series: String? = nil) {
        var event = PendingEvent(type, reason, message)
        event.series = series
        self.output.events.append(event)
    }

    /// Cancels the jobs that are in the way of an action, unless one of them must finish first.
    /// - Returns: The job that the action has to wait for; nil if it may be carried out.
    private mutating func resolveConflicts(of action: Action) -> Job? {
        let conflicts = JobKind.allCases.compactMap { kind in
            self.jobs[kind].flatMap { self.conflicts(action, with: $0.action) ? (kind: kind, job: $0) : nil }
        }
        if let conflict = conflicts.first(where: { !self.preempts(action, $0.job.action) }) { return conflict.job }
        for conflict in conflicts { self.cancel(conflict.kind) }
        return nil
    }

    private mutating func cancel(_ kind: JobKind) {
        if self.output.jobs.removeValue(forKey: kind) != nil { self.output.cancelledJobs.insert(kind) }
    }

    /// Runs `body` with the write access of another area.
    private mutating func enter<Area, Value>(_ area: Area.Type, _ body: (inout RuleContext<Area>) -> Value) -> Value {
        var context = RuleContext<Area>(input: self.input, view: self.view, all: self.all, output: self.output)
        let value = body(&context)
        self.all = context.all
        self.output = context.output
        return value
    }
}

extension RuleContext where State: AreaState {
    /// The part of the decision that this area may change.
    var state: State {
        get { State(self.all) }
        set { newValue.store(in: &self.all) }
    }
}

// MARK: Running the rules

/// The context of `decide` itself, which runs each rule in the context of its area.
package typealias DecisionBuilder = RuleContext<Never>

extension DecisionBuilder {
    package init(_ given: DecisionInput) {
        let input = given.withAdopted.withoutReplacedArchiveFailure
        let view = ClusterView(input)
        self.init(input: RuleInput(input), view: view, all: PlanningState(input, view), output: RuleOutput(jobs: input.jobs))
        var history = self.memory.history
        history.forgetSnapshot(ifListedIn: input.observed.snapshots)
        for copy in input.observed.copies { history.forgetSnapshot(ifListedIn: copy.snapshots, ofCopy: copy.name) }
        history.update { self.circumstances(of: $0) }
        self.all.memory.history = history
        for job in input.jobs.values { self.markWanted(job.action) }
    }

    mutating func membership<Value>(_ body: (inout MembershipRules) -> Value) -> Value {
        self.enter(MembershipState.self, body)
    }
    mutating func backups<Value>(_ body: (inout BackupRules) -> Value) -> Value { self.enter(BackupState.self, body) }
    mutating func restore<Value>(_ body: (inout RestoreRules) -> Value) -> Value { self.enter(RestoreState.self, body) }
    mutating func security<Value>(_ body: (inout SecurityRules) -> Value) -> Value { self.enter(SecurityState.self, body) }
    mutating func maintenance<Value>(_ body: (inout MaintenanceRules) -> Value) -> Value {
        self.enter(MaintenanceState.self, body)
    }
    mutating func health<Value>(_ body: (inout HealthRules) -> Value) -> Value { self.enter(HealthState.self, body) }

    mutating func cancelJob(_ kind: JobKind) { self.cancel(kind) }

    mutating func recordFailure(_ error: ActionError, of action: Action) {
        self.all.memory.record(error, of: action, at: self.now)
    }

    /// Forgets the attempts at actions that no rule asks for any more: their effect was seen. To be called only when no rule
    /// took an action, since the rules after such a one were not asked.
    mutating func forgetSeenSuccesses() {
        self.all.memory.history.entries = self.memory.history.entries.filter { id, entry in
            self.output.wanted.contains(id) || self.memory.failures[entry.action.retryID] != nil
                || self.now - entry.wantedAt < entry.policy.retention
        }
    }

    /// Forgets failures of what is not wanted any more, as after a change of mind. To be called only when every rule was asked
    /// and had nothing to do.
    mutating func forgetSettledFailures() {
        let horizon = self.now - .seconds(5)
        self.all.memory.failures = self.memory.failures.filter {
            self.output.wantedKeys.contains($0.key) || $0.value.last > horizon
        }
    }

    /// Shows the failures that no rule mentioned in this turn.
    mutating func blockFailures() {
        let failures = self.memory.sortedFailures.filter { !$0.isTooEarly(at: self.now) }.sorted { $0.action < $1.action }
        for failure in failures where !self.blocked.contains(where: { $0.action == failure.action }) {
            self.block(
                failure.action, failure.message, until: "it is retried, if it is still needed", since: failure.first,
                isTransient: true)
        }
    }
}

// MARK: Calls between areas

extension MembershipRules {
    /// Called when an external cluster begins a timeline, whose revisions may be lower than earlier ones.
    mutating func beginBackupTimeline() {
        self.enter(BackupState.self) { $0.state.beginTimeline() }
        self.enter(MaintenanceState.self) {
            $0.state.maintenance.lastCompactedRevision = 0
            $0.state.samples = []
        }
        self.all.memory.compaction = nil
    }

    mutating func restoreTrust() -> RuleResult? { self.enter(SecurityState.self) { $0.restoreTrust() } }
    mutating func waitForRootPassword() -> RuleResult? { self.enter(SecurityState.self) { $0.waitForRootPassword() } }
    mutating func requestAutomaticRestore() -> RuleResult? { self.enter(RestoreState.self) { $0.requestAutomaticRestore() } }

    mutating func beginBootstrapRestore(from source: RestoreSource, insteadOf kept: [String]) -> RuleResult? {
        self.enter(RestoreState.self) { $0.beginBootstrapRestore(from: source, insteadOf: kept) }
    }

    mutating func beginBootstrapRestore(fromLatestOf snapshots: [SnapshotManifest]) -> RuleResult? {
        self.enter(RestoreState.self) { $0.beginBootstrapRestore(fromLatestOf: snapshots) }
    }
}

extension BackupRules {
    mutating func forgetFailure(of action: Action) { self.all.memory.failures[action.retryID] = nil }
}

extension RestoreRules {
    mutating func forgetUnrestorableFailures() {
        self.all.memory.failures = self.memory.failures.filter { $0.value.reason != ActionError.unrestorable }
    }

    mutating func cancelRestoreJob() { self.cancel(.restore) }
    mutating func issueCertificates() -> RuleResult? { self.enter(SecurityState.self) { $0.issueCertificates() } }
    mutating func startMembers() -> RuleResult? { self.enter(MembershipState.self) { $0.startMembers() } }
    mutating func takeNames(_ count: Int) -> [String] { self.enter(MembershipState.self) { $0.takeNames(count) } }
    mutating func enterRecovery() { self.enter(MembershipState.self) { $0.state.phase = .recovering } }

    mutating func provision(_ members: [String], why: String) -> RuleResult? {
        self.enter(MembershipState.self) { $0.provision(members, why: why) }
    }

    /// Called once the data of the old members has been moved aside.
    mutating func forgetReplacedCluster(newToken token: String) {
        self.enter(MembershipState.self) { $0.state.forgetCluster(newToken: token) }
    }

    /// Called once the restored member leads.
    mutating func beginTimeline(of clusterID: UInt64) {
        let revision = self.view.revision
        self.enter(MembershipState.self) { $0.state.recordRestoredCluster(clusterID, revision: revision) }
        self.enter(BackupState.self) { $0.state.beginTimeline() }
        let isQuotaRaised = self.quota > self.spec.storage.quota
        self.enter(MaintenanceState.self) {
            $0.state.maintenance.isQuotaRaised = isQuotaRaised
            // New members may have the names of the old ones.
            $0.state.maintenance.lastDefragmentation = [:]
            $0.state.defragmented = [:]
        }
        self.all.memory.compaction = nil
    }
}
