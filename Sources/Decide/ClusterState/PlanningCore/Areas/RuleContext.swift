package import Backups
package import Platform
package import Resources

/// The result of a rule that applies: one action, or a wait. A rule that does not apply returns nil, and the next one is
/// evaluated.
package struct RuleResult {
    package var action: Action?
    /// One sentence.
    package var why: String
    /// When to look again.
    package var requeueAfter: Duration

    package static let idle = RuleResult(
        why: Plan.nothingToDo, requeueAfter: DecisionBuilder.steadyInterval)
}

/// What the rules of all areas add to a decision.
private struct RuleOutput {
    /// The background jobs that continue.
    var jobs: [JobKind: Job]
    var cancelledJobs: Set<JobKind> = []
    var blocked: [BlockedAction] = []
    var events: [PendingEvent] = []
    var awaitsSource = false
    /// The actions that the rules asked for in this turn, whether or not they are tried now; by ``Action/historyID``.
    var wanted: Set<ActionID> = []
    /// The same, by ``Action/retryID``. Both include the running jobs.
    var wantedKeys: Set<ActionID> = []
}

/// What a rule works with: a read-only view of the whole decision, and write access to the ``state`` of its own area.
///
/// A rule is a method of its area's context, such as ``BackupRules``. A query that several areas share extends `RuleContext`
/// itself. Any rule may choose an action, report what is blocked, and record events. The storage is private to this file, so
/// the calls at its end and in `AreaCalls.swift` are the only way from one area into another.
package struct RuleContext<State> {
    package let input: RuleInput
    package let view: ClusterView
    private var all: PlanningState
    private var output: RuleOutput

    /// How often a cluster that needs nothing is looked at.
    package static var steadyInterval: Duration { .seconds(2) }
    /// How often one is looked at while something is under way.
    package static var busyInterval: Duration { .milliseconds(100) }
    /// How often one is looked at while a background job is running.
    package static var jobInterval: Duration { .seconds(1) }

    package var status: EtcdClusterStatus { self.all.status }
    package var memory: ClusterMemory { self.all.memory }
    package var operation: Operation? { self.all.operation }
    package var catalog: BackupCatalog { self.all.catalog }
    package var snapshotWrites: [EtcdSnapshot] { self.all.snapshotWrites }
    var restoreWrites: [EtcdRestore] { self.all.restoreWrites }
    package var troubles: [ConditionKind: TroubleVerdict] { self.all.troubles }
    package var exitedMembers: Set<String> { self.all.exitedMembers }
    package var blocked: [BlockedAction] { self.output.blocked }
    package var events: [PendingEvent] { self.output.events }
    /// Whether a rule has called ``awaitSource(_:until:isTransient:)``.
    package var awaitsSource: Bool { self.output.awaitsSource }
    package var jobs: [JobKind: Job] { self.output.jobs }
    package var cancelledJobs: Set<JobKind> { self.output.cancelledJobs }
    package var now: Timestamp { self.input.now }
    package var cluster: EtcdCluster { self.input.cluster }
    package var spec: EtcdClusterSpec { self.input.spec }
    package var name: String { self.input.cluster.metadata.name }
    package var mode: ClusterMode { ClusterMode(self.spec, self.status) }
    /// See ``EtcdCluster/desiredReplicas``.
    package var desiredReplicas: Int { self.mode.runsMembers ? self.spec.replicas : max(1, self.view.voters.count) }

    // MARK: Turns

    /// Chooses an action. One that failed, or succeeded without effect, waits as its ``RetryPolicy`` says, and the status shows
    /// that. One that runs as a job, or conflicts with one, waits for that job. Meanwhile the turn is over, unless the action
    /// is `yielding`: the rules after it do not depend on it.
    package mutating func act(_ action: Action, why: String, yielding: Bool = false) -> RuleResult? {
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
    package mutating func forgetSuccessfulAttempts(at action: Action) {
        if self.memory.history[action]?.failure == nil { self.uniqueState().memory.history.entries[action.historyID] = nil }
    }

    /// Keeps the earlier attempts at an action from being forgotten.
    mutating func markWanted(_ action: Action) {
        let now = self.now
        self.output.wanted.insert(action.historyID)
        self.output.wantedKeys.insert(action.retryID)
        self.uniqueState().memory.history.entries[action.historyID]?.wantedAt = now
    }

    /// Ends the turn with nothing done.
    package func wait(_ why: String, for duration: Duration = DecisionBuilder.busyInterval) -> RuleResult {
        RuleResult(why: why, requeueAfter: min(max(duration, .milliseconds(10)), Self.steadyInterval))
    }

    /// Says in the status why something is not done. The turn goes on.
    /// - Parameter isTransient: Whether the wait is expected to end without a person.
    package mutating func block(
        _ action: String, _ reason: String, until: String, since: Timestamp? = nil, isTransient: Bool = false
    ) {
        let before = self.input.cluster.status.blocked.first { $0.action == action && $0.goesOnByItself == isTransient }
        self.output.blocked.append(
            BlockedAction(
                action: action, reason: reason, since: before?.since ?? since ?? self.now,
                unblockedWhen: until, isTransient: isTransient))
    }

    /// The same for an action that another rule or a command looks for.
    package mutating func block(
        _ verb: ActionVerb, _ reason: String, until: String, since: Timestamp? = nil, isTransient: Bool = false
    ) {
        self.block(verb.rawValue, reason, until: until, since: since, isTransient: isTransient)
    }

    /// Asks for a fresh read of the other site's store, and says in the status what is waiting for it.
    package mutating func awaitSource(_ reason: String, until: String, isTransient: Bool = false) {
        self.output.awaitsSource = true
        self.block(StandbyStatus.sourceCheck, reason, until: until, isTransient: isTransient)
    }

    /// - Parameter series: See ``PendingEvent/series``.
    package mutating func event(_ reason: String, _ message: String, _ type: Event.Kind = .normal, series: String? = nil) {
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

    /// Every write to the state goes through this, so that it does not affect copies of the context.
    private mutating func uniqueState() -> PlanningState {
        if !isKnownUniquelyReferenced(&self.all) { self.all = PlanningState(copying: self.all) }
        return self.all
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
    package var state: State {
        get { State(self.all) }
        set { newValue.store(in: self.uniqueState()) }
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
        self.uniqueState().memory.history = history
        for job in input.jobs.values { self.markWanted(job.action) }
    }

    package mutating func membership<Value>(_ body: (inout MembershipRules) -> Value) -> Value {
        self.enter(MembershipState.self, body)
    }
    package mutating func backups<Value>(_ body: (inout BackupRules) -> Value) -> Value { self.enter(BackupState.self, body) }
    package mutating func restore<Value>(_ body: (inout RestoreRules) -> Value) -> Value { self.enter(RestoreState.self, body) }
    package mutating func security<Value>(_ body: (inout SecurityRules) -> Value) -> Value {
        self.enter(SecurityState.self, body)
    }
    package mutating func maintenance<Value>(_ body: (inout MaintenanceRules) -> Value) -> Value {
        self.enter(MaintenanceState.self, body)
    }
    package mutating func health<Value>(_ body: (inout HealthRules) -> Value) -> Value { self.enter(HealthState.self, body) }

    package func decision(_ turn: RuleResult, status: EtcdClusterStatus, requeueAfter: Duration) -> Decision {
        var cluster = self.cluster
        cluster.status = status
        return Decision(
            status: status, action: turn.action, why: turn.why, requeueAfter: requeueAfter, events: self.events,
            memory: self.memory, snapshots: self.snapshotWrites, restores: self.restoreWrites,
            cancelledJobs: self.cancelledJobs,
            work: BackgroundWork(
                cluster, self.input.paths, self.input.observed, awaitsSource: self.awaitsSource,
                isRestoreRequested: !self.input.requests.restores.isEmpty))
    }

    package mutating func cancelJob(_ kind: JobKind) { self.cancel(kind) }

    package mutating func recordFailure(_ error: ActionError, of action: Action) {
        self.uniqueState().memory.record(error, of: action, at: self.now)
    }

    /// Forgets the attempts at actions that no rule asks for any more: their effect was seen. To be called only when no rule
    /// took an action, since the rules after such a one were not asked.
    package mutating func forgetSeenSuccesses() {
        self.uniqueState().memory.history.entries = self.memory.history.entries.filter { id, entry in
            self.output.wanted.contains(id) || self.memory.failures[entry.action.retryID] != nil
                || self.now - entry.wantedAt < entry.policy.retention
        }
    }

    /// Forgets failures of what is not wanted any more, as after a change of mind. To be called only when every rule was asked
    /// and had nothing to do.
    package mutating func forgetSettledFailures() {
        let horizon = self.now - .seconds(5)
        self.uniqueState().memory.failures = self.memory.failures.filter {
            self.output.wantedKeys.contains($0.key) || $0.value.last > horizon
        }
    }

    /// Shows the failures that no rule mentioned in this turn.
    package mutating func blockFailures() {
        let failures = self.memory.sortedFailures.filter { !$0.isTooEarly(at: self.now) }.sorted { $0.action < $1.action }
        for failure in failures where !self.blocked.contains(where: { $0.action == failure.action }) {
            self.block(
                failure.action, failure.message, until: "it is retried, if it is still needed", since: failure.first,
                isTransient: true)
        }
    }
}

// MARK: Calls between areas

/// An area whose rules other areas call. A type conforms only once, so the file that chooses its key controls all such calls.
package protocol CallableArea: AreaState {
    associatedtype Key
}

extension RuleContext {
    package mutating func enter<Area: CallableArea, Value>(
        _ area: Area.Type, _ key: Area.Key, _ body: (inout RuleContext<Area>) -> Value
    ) -> Value {
        self.enter(area, body)
    }
}

extension MembershipRules {
    /// Called when an external cluster begins a timeline, whose revisions may be lower than earlier ones.
    package mutating func beginBackupTimeline() {
        self.enter(BackupState.self) { $0.state.beginTimeline() }
        self.enter(MaintenanceState.self) {
            $0.state.maintenance.lastCompactedRevision = 0
            $0.state.samples = []
        }
        self.uniqueState().memory.compaction = nil
    }
}

extension BackupRules {
    package mutating func forgetFailure(of action: Action) { self.uniqueState().memory.failures[action.retryID] = nil }
}

extension RestoreRules {
    package mutating func forgetUnrestorableFailures() {
        self.uniqueState().memory.failures = self.memory.failures.filter { $0.value.reason != .unrestorable }
    }

    package mutating func cancelRestoreJob() { self.cancel(.restore) }
    package mutating func enterRecovery() { self.enter(MembershipState.self) { $0.state.phase = .recovering } }

    /// Called once the data of the old members has been moved aside.
    package mutating func forgetReplacedCluster(newToken token: String) {
        self.enter(MembershipState.self) { $0.state.forgetCluster(newToken: token) }
    }

    /// Notes the members that the restore could not reach, so that their data gets its label when they are back.
    package mutating func leaveBehind(_ names: [String], label: String) {
        self.enter(MembershipState.self) { $0.state.leaveBehind(names, label: label) }
    }

    /// Called once the restored member leads.
    package mutating func beginTimeline(of clusterID: UInt64) {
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
        self.uniqueState().memory.compaction = nil
    }
}
