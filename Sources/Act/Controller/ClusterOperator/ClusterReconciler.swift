package import ClusterState
package import Logging
internal import Planning
package import Platform
package import Resources
internal import Runtimes
package import StateStore

/// Brings one cluster a step nearer to its spec each time: observes it, decides, stores what it is about to do, does it, and
/// says when to come back. It may be killed between any two lines: what it keeps in memory, it can lose.
///
/// Long actions run as background jobs (see ``Action/jobKind``): a turn starts one and returns, and a later turn gets its
/// result.
package final class ClusterReconciler: Sendable {
    let objects: ObjectStore
    let clock: any WallClock
    let log: Logger
    let jobs: JobQueue
    /// Whether this controller may act now: false once its election lease may have ended.
    let mayAct: @Sendable () -> Bool
    private let clusters: DecodingCache<EtcdCluster>
    private let supervisors: SupervisorTable
    private let requests: RequestSource
    private let zones: @Sendable (String) -> ZoneRules?
    private let events: EventRecorder
    private let wake: @Sendable (_ key: String) -> Void
    private let baseDirectory: String

    /// What the steps of one turn share.
    struct Turn {
        let entry: SupervisorTable.Entry
        /// With the status that is stored: the last one at first, and the new one after the step that stores it.
        var cluster: EtcdCluster
        /// Those that were running when the turn began.
        let jobs: [JobKind: Job]
        let claims: ClusterClaims

        var supervisor: any ClusterSupervisor { self.entry.supervisor }
    }

    /// The requests of a cluster that are not finished. They may be a little old: every write compares revisions.
    package typealias RequestSource = @Sendable (EtcdCluster) async throws -> Requests

    /// - Parameters:
    ///   - baseDirectory: What relative paths of a spec are relative to, if nothing was recorded at its creation: absolute.
    ///   - zones: The rules of a time zone, by IANA name.
    ///   - onJobCompletion: Receives the store key of a cluster whose job has ended, or that is no longer idle, so that
    ///     its next turn need not wait. Without it, idle clusters notice changes late.
    package init(
        objects: ObjectStore, supervisors: SupervisorTable, clock: any WallClock, baseDirectory: String,
        requests: @escaping RequestSource, zones: @escaping @Sendable (String) -> ZoneRules?,
        mayAct: @escaping @Sendable () -> Bool, log: Logger, jobExecutor: any JobExecutor = TaskJobExecutor(),
        onJobCompletion: @escaping @Sendable (_ key: String) -> Void = { _ in }
    ) {
        self.jobs = JobQueue(executor: jobExecutor, clock: clock, onCompletion: onJobCompletion)
        self.wake = onJobCompletion
        self.objects = objects
        self.clusters = DecodingCache(objects.reader)
        self.events = EventRecorder(objects: objects)
        self.supervisors = supervisors
        self.clock = clock
        self.baseDirectory = baseDirectory
        self.requests = requests
        self.zones = zones
        self.mayAct = mayAct
        self.log = log
    }

    /// One turn for one cluster.
    /// - Parameter onStatus: Receives the cluster with its new status, whether or not that is stored, and its members' figures.
    /// - Returns: When to reconcile again; nil when the cluster is gone, or only others' finalizers hold its object.
    /// - Throws: The store's error when it could not be read or written. Reconcile again then.
    package func reconcile(
        _ namespace: String, _ name: String, onStatus: (EtcdCluster, [String: MetricsHistory]) -> Void = { _, _ in }
    ) async throws -> Duration? {
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: namespace, name: name)
        guard let stored = try await self.clusters.get(key), !stored.metadata.isHeldByOthers else {
            await self.endWork(on: key, .handOver)
            return nil
        }
        guard self.mayAct() else { return DecisionBuilder.steadyInterval }

        var turn = try await self.claim(stored)
        let observation = await turn.supervisor.observe(turn.cluster, turn.claims)
        // The workers' results may be missing or outdated, as in a first turn, and a status must not be decided from those.
        let observed = try await self.catchUp(with: observation, turn)
        var (decision, leftovers) = try await self.decide(observed, turn, onStatus)
        do {
            turn.cluster = try await self.store(&decision, ending: leftovers, on: turn.cluster)
        } catch {
            await self.continueUnstored(decision, observed, turn, after: error)
            throw error
        }
        guard await self.supervise(decision, observed, turn) else { return .milliseconds(1) }
        return try await self.act(decision, turn)
    }

    /// Returns when the background jobs that are running now have ended. The next turn of each cluster gets their results.
    package func waitForJobs() async { await self.jobs.wait() }

    /// Ends all background work. Call it after the last turn.
    package func shutDown(_ ending: WorkEnding) async {
        let essential = self.jobs.cancelAll()
        await withTaskGroup(of: Void.self) { group in
            for key in self.supervisors.keys { group.addTask { await self.endWork(on: key, ending) } }
        }
        for job in essential { await job.wait() }
    }

    /// Removes a cluster from the table, cancels its jobs and ends its supervisor. Does nothing if it has none.
    func endWork(on key: String, _ ending: WorkEnding) async {
        guard let supervisor = self.supervisors.remove(key) else { return }
        self.jobs.cancel(Set(JobKind.allCases), of: key)
        await supervisor.end(ending)
    }

    // MARK: Claim

    /// Stores what the claims depend on, collects the results of jobs, and renews the claims.
    private func claim(_ stored: EtcdCluster) async throws -> Turn {
        let entry = await self.entry(of: stored)
        var cluster = try await self.recordBaseDirectory(stored)
        cluster = try await self.recordPolicy(cluster, entry.supervisor).effective
        // Results are collected first, so that the claims' listings and the observation show their effects.
        let (jobs, completed) = self.jobs.poll(cluster)
        for job in completed {
            var memory = entry.memory
            await self.record(job.result, of: job.action, on: cluster, in: &memory)
            entry.remember(memory)
        }
        return Turn(entry: entry, cluster: cluster, jobs: jobs, claims: await entry.supervisor.claim(cluster))
    }

    /// Adds the entry in a cluster's first turn, after it has ended that of an earlier cluster of the same name.
    private func entry(of cluster: EtcdCluster) async -> SupervisorTable.Entry {
        if let known = self.supervisors.find(cluster) { return known }
        let key = cluster.storeKey
        await self.endWork(on: key, .handOver)
        return self.supervisors.add(cluster, log: self.log) { [wake] in wake(key) }
    }

    /// Records once what relative paths start from, so that they mean the same after a restart elsewhere.
    private func recordBaseDirectory(_ cluster: EtcdCluster) async throws -> EtcdCluster {
        guard cluster.metadata.annotations[baseDirectoryAnnotation] == nil else { return cluster }
        var cluster = cluster
        cluster.metadata.annotations[baseDirectoryAnnotation] = self.baseDirectory
        return try await self.objects.update(cluster)
    }

    /// Stores what has changed in an external cluster's shared policy, before anything acts on it.
    private func recordPolicy(_ cluster: EtcdCluster, _ supervisor: any ClusterSupervisor) async throws -> EtcdCluster {
        guard let policy = await supervisor.sharePolicy(of: cluster), policy != cluster.status.backup.policy else {
            return cluster
        }
        var cluster = cluster
        cluster.status.backup.policy = policy
        do throws(ObjectStoreError) {
            return try await self.objects.update(cluster)
        } catch {
            // The lease is renewed and the WAL archived while the state store is full.
            guard error.code == .unavailable || error.code == .refused else { throw error }
            return cluster
        }
    }

    // MARK: Decide

    private func catchUp(with observation: ObservedCluster, _ turn: Turn) async throws -> ObservedCluster {
        let observed = await turn.supervisor.catchUp(
            with: turn.cluster, observation, among: self.objects.reader, mayAct: self.mayAct)
        // A cancelled turn has waited for no response.
        try Task.checkCancellation()
        return observed
    }

    /// Decides, and does what needs no stored intent: it cancels jobs, and reports the status.
    /// - Returns: With the decision, the requests that were left by an earlier cluster of this name.
    private func decide(
        _ observed: ObservedCluster, _ turn: Turn, _ onStatus: (EtcdCluster, [String: MetricsHistory]) -> Void
    ) async throws -> (decision: Decision, leftovers: Requests) {
        var (cluster, memory) = (turn.cluster, turn.entry.memory)
        var requests = try await self.requests(cluster)
        let leftovers = requests.removeOthers(than: cluster)
        let now = self.time(&memory)
        let input = DecisionInput(
            cluster: cluster, requests: requests, observed: observed, memory: memory, jobs: turn.jobs, now: now,
            zones: cluster.spec.zones(self.zones)
        ).spreadingSchedules()
        var decision = Planning.decide(input)
        if let pause = turn.supervisor.idlePause(after: input, decision) { decision.requeueAfter = pause }
        self.jobs.cancel(decision.cancelledJobs, of: cluster.storeKey)
        cluster.status = decision.status
        onStatus(cluster, decision.memory.metrics)
        turn.entry.problems.update(cluster, events: decision.events, at: now)
        return (decision, leftovers)
    }

    /// The clock's time. Remembered times are adjusted to it first.
    func time(_ memory: inout ClusterMemory) -> Timestamp {
        let now = self.clock.now()
        memory.follow(now: now, uptime: self.clock.uptime())
        return now
    }

    // MARK: Store

    /// Stores the requests, the status and the events of a decision.
    /// - Returns: The cluster with the new status. Its measurements may be stored only later.
    private func store(
        _ decision: inout Decision, ending leftovers: Requests, on stored: EtcdCluster
    ) async throws -> EtcdCluster {
        var cluster = stored
        cluster.status = decision.status
        try await self.end(leftovers, "it was requested for an earlier cluster of this name")
        try await self.writeRequests(decision, of: stored)
        let now = self.time(&decision.memory)
        if Self.isWorthWriting(stored.status, decision.status, decision.memory.lastStatusWrite, now) {
            cluster = try await self.objects.update(cluster.declared).effective
            cluster.status = decision.status
            decision.memory.lastStatusWrite = now
        }
        for event in decision.events { await self.record(event, on: cluster) }
        return cluster
    }

    /// The lease is renewed and the WAL archived while the state store fails, but only as the stored status says.
    private func continueUnstored(_ decision: Decision, _ observed: ObservedCluster, _ turn: Turn, after error: any Error) async
    {
        var work = BackgroundWork(turn.cluster, ClusterPaths(turn.cluster), observed)
        work.heartbeat = decision.work.heartbeat
        if self.mayAct() { await turn.supervisor.supervise(work, for: turn.cluster, observed) }
        if let error = error as? ObjectStoreError, error.code == .unavailable || error.code == .refused {
            await self.startUnstored(decision, observed, turn)
        }
    }

    func record(_ draft: PendingEvent, on cluster: EtcdCluster) async {
        var event = Event(
            regarding: "\(EtcdCluster.kind)/\(cluster.metadata.name)", type: draft.type, reason: draft.reason,
            message: draft.message, time: self.clock.now())
        event.uid = cluster.metadata.uid
        let level: Logger.Level = draft.type == .warning ? .warning : .info
        self.log.log(level: level, "\(draft.reason): \(draft.message)", metadata: .cluster(cluster, reason: draft.reason))
        await self.events.record(event, namespace: cluster.metadata.namespace, series: draft.series)
    }

    // MARK: Supervise

    /// - Returns: False if the decision is outdated, and must not be acted on.
    private func supervise(_ decision: Decision, _ observed: ObservedCluster, _ turn: Turn) async -> Bool {
        if self.mayAct(), await !turn.supervisor.supervise(decision.work, for: turn.cluster, observed) {
            turn.entry.remember(decision.memory)
            return false
        }
        return true
    }
}
