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

/// The input of `decide` and the decision so far. Rules read it and add to it.
package struct DecisionBuilder {
    let input: DecisionInput
    let view: ClusterView
    var status: EtcdClusterStatus
    var memory: ClusterMemory
    var operation: Operation?
    /// What can be restored from the backup store alone.
    var catalog: BackupCatalog
    private(set) var blocked: [BlockedAction] = []
    private(set) var events: [PendingEvent] = []
    private(set) var snapshotWrites: [EtcdSnapshot] = []
    private(set) var restoreWrites: [EtcdRestore] = []
    var troubles: [TroubleVerdict] = []
    /// The background jobs that continue, and the kinds of those that this turn cancels.
    var jobs: [JobKind: Job]
    var cancelledJobs: Set<JobKind> = []
    /// Members that exited by themselves, and are started again after a pause.
    var exitedMembers: Set<String> = []
    /// The actions that the rules asked for in this turn, whether or not they are tried now.
    private var wanted: Set<ActionID> = []
    /// The same, and the running jobs, by what failures are remembered under.
    private var wantedKeys: Set<ActionID>

    /// How often a cluster that needs nothing is looked at.
    package static let steadyInterval: Duration = .seconds(2)
    /// How often one is looked at while something is under way.
    static let busyInterval: Duration = .milliseconds(100)
    /// How often one is looked at while a background job is running.
    static let jobInterval: Duration = .seconds(1)

    package init(_ given: DecisionInput) {
        let input = given.withAdopted
        self.input = input
        self.view = ClusterView(input)
        self.status = input.cluster.status
        self.status.forgetFuture(after: input.now)
        if self.status.observedGeneration != input.cluster.metadata.generation { self.status.moveAttempts = 0 }
        self.catalog = BackupCatalog(input.observed, self.status)
        self.memory = input.memory
        self.jobs = input.jobs
        // A failure that did not recur for two minutes no longer matters, unless the next attempt is still running.
        let running = Set(input.jobs.values.map(\.action.retryID))
        self.wantedKeys = running
        self.memory.failures = input.memory.failures.filter {
            $0.value.last > input.now - .seconds(120) || running.contains($0.key)
        }
        self.operation = self.status.operation.flatMap { Operation($0) }
        // What is missing while people work on a paused cluster is not held against it afterwards.
        let isWatched = input.observed.runtimeFailure == nil && !input.cluster.spec.paused
        let unreachable = input.observed.processes.filter(\.isUnreachable).map(\.place.name)
        self.memory.absences.observe(
            isWatched ? self.view : nil, unreachable: unreachable, busy: input.jobs.defragmentingMember, self.memory.restarts,
            now: input.now)
        self.memory.revision = max(self.memory.revision, self.view.revision)
        self.status.revision = max(self.status.revision, self.memory.revision)
    }

    var now: Timestamp { self.input.now }
    var cluster: EtcdCluster { self.input.cluster }
    var spec: EtcdClusterSpec { self.input.cluster.spec }
    var name: String { self.input.cluster.metadata.name }

    // MARK: Turns

    /// Chooses an action. One that just failed, or succeeded without effect, is tried again after a pause, and the status says
    /// so. One that runs as a job, or conflicts with one, waits for that job. Meanwhile the turn is over, unless the action is
    /// `yielding`: the rules after it do not depend on it.
    mutating func act(_ action: Action, why: String, yielding: Bool = false) -> RuleResult? {
        if case .restart(let start, _, _) = action, let member = self.view[start.name], member.isRunning, member.isLost {
            self.block(
                action.retryKey, "\(start.name) would not come back: \(Self.lostData)", until: "the member is replaced",
                isTransient: true)
            return nil
        }
        self.wanted.insert(action.id)
        self.wantedKeys.insert(action.retryID)
        if self.jobs.values.contains(where: { $0.action.retryID == action.retryID }) {
            return yielding ? nil : self.wait("\(action.description) is running.", for: Self.jobInterval)
        }
        if let failure = self.memory.failures[action.retryID] {
            let isEarly = failure.isTooEarly(at: self.now)
            let retry = failure.last + (isEarly ? Self.earlyPause : Self.backoff(afterFailures: failure.count))
            let until =
                isEarly ? "etcd accepts it; it is retried twice a second" : "it succeeds; the next attempt is at \(retry)"
            self.block(action.retryKey, failure.message, until: until, since: failure.first, isTransient: true)
            if retry > self.now {
                if yielding { return nil }
                let verb = isEarly ? "waits" : "failed"
                return self.wait("\(action.description) \(verb): \(failure.message).", for: retry - self.now)
            }
        }
        if let success = self.memory.successes[action.id] {
            let retry = success.last + Self.backoff(afterFailures: success.count)
            // One observation may come too early to show the effect.
            if success.count > 1 {
                self.block(
                    action.retryKey, "it succeeded, but had no effect",
                    until: "it takes effect; the next attempt is at \(retry)",
                    isTransient: true)
            }
            if retry > self.now {
                if yielding { return nil }
                return self.wait("\(action.description) succeeded, but its effect is not visible yet.", for: retry - self.now)
            }
        }
        if let job = self.resolveConflicts(of: action) {
            self.block(action.retryKey, "\(job.action.description) is running", until: "it completes", isTransient: true)
            return yielding
                ? nil : self.wait("\(action.description) waits for \(job.action.description).", for: Self.jobInterval)
        }
        return RuleResult(action: action, why: why, requeueAfter: .zero)
    }

    /// Ends the turn with nothing done.
    func wait(_ why: String, for duration: Duration = DecisionBuilder.busyInterval) -> RuleResult {
        RuleResult(why: why, requeueAfter: min(max(duration, .milliseconds(10)), Self.steadyInterval))
    }

    /// Says in the status why something is not done. The turn goes on.
    /// - Parameter isTransient: Whether the wait is expected to end without a person.
    mutating func block(_ action: String, _ reason: String, until: String, since: Timestamp? = nil, isTransient: Bool = false) {
        let before = self.input.cluster.status.blocked.first { $0.action == action && $0.goesOnByItself == isTransient }
        self.blocked.append(
            BlockedAction(
                action: action, reason: reason, since: before?.since ?? since ?? self.now,
                unblockedWhen: until, isTransient: isTransient))
    }

    /// Forgets successes that no rule asks for again: their effect was seen. To be called only when no rule took an action,
    /// since the rules after such a one were not asked.
    mutating func forgetSeenSuccesses() {
        self.memory.successes = self.memory.successes.filter { self.wanted.contains($0.key) }
    }

    /// Forgets failures of what is not wanted any more, as after a change of mind. To be called only when every rule was asked
    /// and had nothing to do.
    mutating func forgetSettledFailures() {
        let horizon = self.now - .seconds(5)
        self.memory.failures = self.memory.failures.filter { self.wantedKeys.contains($0.key) || $0.value.last > horizon }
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

    /// How long to wait before etcd is asked again for a change that it refused for now.
    static let earlyPause: Duration = .milliseconds(500)

    static func backoff(afterFailures count: Int) -> Duration {
        .milliseconds(min(200 << min(count - 1, 8), 30_000))
    }

    // MARK: What the rules write

    mutating func begin(_ change: Operation.Change, step: Operation.Step, intent: String) {
        self.operation = Operation(change: change, step: step, startedAt: self.now, intent: intent)
    }

    mutating func endOperation(_ why: String) -> RuleResult {
        self.operation = nil
        return self.wait(why, for: .milliseconds(10))
    }

    /// - Parameter series: See ``PendingEvent/series``.
    mutating func event(_ reason: String, _ message: String, _ type: Event.Kind = .normal, series: String? = nil) {
        var event = PendingEvent(type, reason, message)
        event.series = series
        self.events.append(event)
    }

    mutating func write(_ snapshot: EtcdSnapshot) {
        self.snapshotWrites.removeAll { $0.metadata.name == snapshot.metadata.name }
        self.snapshotWrites.append(snapshot)
    }

    mutating func write(_ restore: EtcdRestore) {
        self.restoreWrites.removeAll { $0.metadata.name == restore.metadata.name }
        self.restoreWrites.append(restore)
    }
}
