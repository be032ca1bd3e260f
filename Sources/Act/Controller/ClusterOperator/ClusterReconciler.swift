internal import Backups
package import ClusterState
package import Logging
internal import Planning
package import Platform
package import Resources
internal import Runtimes
package import StateStore
internal import Synchronization
internal import Workers

/// Brings one cluster a step nearer to its spec each time: observes it, decides, stores what it is about to do, does it, and
/// says when to come back. It may be killed between any two lines: what it keeps in memory, it can lose.
///
/// Long actions run as background jobs (see ``Action/jobKind``): a turn starts one and returns, and a later turn gets its
/// result.
package final class ClusterReconciler: Sendable {
    private let objects: ObjectStore
    private let clusters: DecodingCache<EtcdCluster>
    private let executor: any ActionExecutor
    private let hooks: ReconcilerHooks
    private let clock: any WallClock
    private let requests: RequestSource
    private let zones: @Sendable (String) -> ZoneRules?
    private let log: Logger
    private let events: EventRecorder
    private let jobs: JobQueue
    private let wake: @Sendable (_ key: String) -> Void
    private let baseDirectory: String
    /// Whether this controller may act now: false once its election lease may have ended.
    private let mayAct: @Sendable () -> Bool
    /// By the cluster's key in the state store.
    private let states = Mutex<[String: TurnState]>([:])

    /// What one turn of a cluster leaves to the next.
    private struct TurnState {
        let uid: String
        /// Nil if the executor has no background work.
        let supervisor: ClusterSupervisor?
        let idle: IdlePoller?
        let problems: ProblemLog
        var memory = ClusterMemory()
    }

    /// The requests of a cluster that are not finished. They may be a little old: every write compares revisions.
    package typealias RequestSource = @Sendable (EtcdCluster) async throws -> Requests

    /// - Parameters:
    ///   - baseDirectory: What relative paths of a spec are relative to, if nothing was recorded at its creation: absolute.
    ///   - zones: The rules of a time zone, by IANA name.
    ///   - onJobCompletion: Receives the store key of a cluster whose job has ended, or that is no longer idle, so that
    ///     its next turn need not wait. Without it, idle clusters notice changes late.
    package init(
        objects: ObjectStore, executor: any ActionExecutor, clock: any WallClock, baseDirectory: String,
        requests: @escaping RequestSource, zones: @escaping @Sendable (String) -> ZoneRules?,
        mayAct: @escaping @Sendable () -> Bool, log: Logger, jobExecutor: any JobExecutor = TaskJobExecutor(),
        onJobCompletion: @escaping @Sendable (_ key: String) -> Void = { _ in }
    ) {
        self.jobs = JobQueue(executor: jobExecutor, clock: clock, onCompletion: onJobCompletion)
        self.wake = onJobCompletion
        self.hooks = executor.hooks
        self.objects = objects
        self.clusters = DecodingCache(objects.reader)
        self.events = EventRecorder(objects: objects)
        self.executor = executor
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
        guard var cluster = try await self.clusters.get(key), !cluster.metadata.isHeldByOthers else {
            await self.endWork(on: key, .handOver)
            return nil
        }
        guard self.mayAct() else { return DecisionBuilder.steadyInterval }
        let state = await self.state(of: cluster)
        cluster = try await self.recordBaseDirectory(cluster)
        cluster = try await self.recordPolicy(cluster, state.supervisor).effective
        var stored = cluster
        var memory = state.memory
        // Results are collected first, so that the observation shows their effects.
        let (jobs, completed) = self.jobs.poll(cluster)
        for job in completed {
            await self.record(job.result, of: job.action, on: cluster, in: &memory)
            self.remember(memory, of: cluster)
        }
        let observed = try await self.observe(cluster, state.supervisor)
        var requests = try await self.requests(cluster)
        let others = requests.removeOthers(than: cluster)
        let now = self.time(&memory)
        let input = DecisionInput(
            cluster: cluster, requests: requests, observed: observed, memory: memory, jobs: jobs, now: now,
            zones: cluster.spec.zones(self.zones)
        ).spreadingSchedules()
        var decision = decide(input)
        if let pause = state.idle?.record(input, decision) { decision.requeueAfter = pause }
        self.jobs.cancel(decision.cancelledJobs, of: key)
        cluster.status = decision.status
        onStatus(cluster, decision.memory.metrics)
        state.problems.update(cluster, events: decision.events, at: now)
        do {
            try await self.end(others, "it was requested for an earlier cluster of this name")
            stored = try await self.store(&decision, on: stored)
        } catch {
            // The lease is renewed and the WAL archived while the state store fails, but only as the stored status says.
            var work = BackgroundWork(stored, ClusterPaths(stored), observed)
            work.heartbeat = decision.work.heartbeat
            if self.mayAct() { await state.supervisor?.run(work, for: stored, observed) }
            if let error = error as? ObjectStoreError, error.code == .unavailable || error.code == .refused {
                await self.startUnstored(decision, observed, on: stored)
            }
            throw error
        }
        if self.mayAct(), await state.supervisor?.run(decision.work, for: stored, observed) == false {
            self.remember(decision.memory, of: stored)
            return .milliseconds(1)
        }
        return try await self.act(decision, on: stored, state.supervisor)
    }

    /// Returns when the background jobs that are running now have ended. The next turn of each cluster gets their results.
    package func waitForJobs() async { await self.jobs.wait() }

    /// Ends all background work. Call it after the last turn.
    package func shutDown(_ ending: WorkEnding) async {
        let essential = self.jobs.cancelAll()
        await withTaskGroup(of: Void.self) { group in
            for key in self.states.withLock({ $0.keys }) { group.addTask { await self.endWork(on: key, ending) } }
        }
        for job in essential { await job.wait() }
    }

    /// Creates the state in a cluster's first turn, after it has ended that of an earlier cluster of the same name.
    private func state(of cluster: EtcdCluster) async -> TurnState {
        let key = cluster.storeKey
        if let known = self.states.withLock({ $0[key] }), known.uid == cluster.metadata.uid,
            known.supervisor?.workers.isClosed != true
        {
            return known
        }
        await self.endWork(on: key, .handOver)
        let supervisor = self.hooks.supervisors?.supervisor(of: cluster)
        let idle = (self.hooks.pollsIdleClusters ? supervisor : nil).map {
            IdlePoller(monitor: LiveIdleMonitor(members: $0.members, archives: $0.stores.archives), clock: self.clock) {
                [wake] in wake(key)
            }
        }
        let state = TurnState(uid: cluster.metadata.uid, supervisor: supervisor, idle: idle, problems: ProblemLog(self.log))
        self.states.withLock { $0[key] = state }
        return state
    }

    private func endWork(on key: String, _ ending: WorkEnding) async {
        guard let state = self.states.withLock({ $0.removeValue(forKey: key) }) else { return }
        state.idle?.stop()
        self.jobs.cancel(Set(JobKind.allCases), of: key)
        await self.hooks.supervisors?.end(key: key, uid: state.uid, ending)
    }

    /// Starts members on their own data though the store takes no writes: that needs no intent. A hibernation that is still
    /// stored says that none has run since its last entry, so that must end first.
    private func startUnstored(_ decision: Decision, _ observed: ObservedCluster, on cluster: EtcdCluster) async {
        guard case .start(let members)? = decision.action, cluster.status.clusterID != nil,
            cluster.status.hibernation == nil, decision.status.operation == cluster.status.operation, self.mayAct()
        else { return }
        let own = members.filter { member in
            observed.processes.contains { $0.place.name == member.name && $0.data == .present }
        }
        guard !own.isEmpty else { return }
        let action = Action.start(members: own)
        self.log.warning(
            "\(action.description), although the status cannot be stored", metadata: .cluster(cluster))
        var memory = decision.memory
        do {
            let outcome = try await self.executor.perform(action, on: cluster)
            memory.record(outcome, of: action, at: self.time(&memory))
        } catch let error as ActionError {
            memory.record(error, of: action, at: self.time(&memory))
        } catch {
            self.log.warning("\(action.description) failed: \(error)", metadata: .cluster(cluster))
        }
        self.remember(memory, of: cluster)
    }

    private func observe(_ cluster: EtcdCluster, _ supervisor: ClusterSupervisor?) async throws -> ObservedCluster {
        guard let supervisor else { return await self.executor.observe(cluster) }
        var observed = await supervisor.beginTurn(cluster, mayAct: self.mayAct, observe: self.executor.observe)
        observed.orphanSearch = await supervisor.stores.orphans.search(for: cluster, observed) { [objects] in
            try await objects.reader.list(EtcdCluster.self).items
        }
        // A cancelled turn has waited for no response.
        try Task.checkCancellation()
        return observed
    }

    /// The clock's time. Remembered times are adjusted to it first.
    private func time(_ memory: inout ClusterMemory) -> Timestamp {
        let now = self.clock.now()
        memory.follow(now: now, uptime: self.clock.uptime())
        return now
    }

    // MARK: Carrying out

    /// Stores the requests, the status and the events of a decision.
    /// - Returns: The cluster with the new status. Its measurements may be stored only later.
    private func store(_ decision: inout Decision, on stored: EtcdCluster) async throws -> EtcdCluster {
        var cluster = stored
        cluster.status = decision.status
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

    private func act(_ decision: Decision, on cluster: EtcdCluster, _ supervisor: ClusterSupervisor?) async throws -> Duration?
    {
        var memory = decision.memory
        let now = self.time(&memory)
        guard let action = decision.action else {
            self.remember(memory, of: cluster)
            return decision.requeueAfter
        }
        guard self.mayAct() else { return DecisionBuilder.steadyInterval }
        // An action that is repeated because it came too early is logged once.
        let isAgain = memory.failures[action.retryID]?.isTooEarly(at: now) ?? false
        self.log.log(
            level: isAgain ? .debug : .info, "\(action.description)",
            metadata: .cluster(cluster).merging(["why": "\(decision.why)"]) { $1 })
        // Their objects go first: while a snapshot is there its removal is asked for again, and nothing asks after it.
        for snapshot in action.removedSnapshots { try await self.removeObject(of: snapshot.name, cluster) }
        if let kind = action.jobKind {
            self.remember(memory, of: cluster)
            self.startJob(action, as: kind, on: cluster, stores: supervisor?.stores)
            return .milliseconds(1)
        }
        do {
            let outcome = try await self.executor.perform(action, on: cluster)
            if action == .forget { return try await self.finishDeletion(of: cluster) }
            await self.record(.success(outcome), of: action, on: cluster, in: &memory)
        } catch let error as ActionError {
            await self.record(.failure(error), of: action, on: cluster, in: &memory)
        }
        self.remember(memory, of: cluster)
        return .milliseconds(1)
    }

    private func startJob(_ action: Action, as kind: JobKind, on cluster: EtcdCluster, stores: StoreAccess?) {
        let probe = stores?.storeProbe(for: action, on: cluster)
        self.jobs.start(action, as: kind, on: cluster, probe: probe) { [executor, mayAct, objects] progress in
            func failure(_ message: String) -> Result<Outcome, ActionError> {
                .failure(ActionError(action: action.description, reason: "Other", message: message))
            }
            // The job may have been queued for long.
            guard mayAct() else { return failure("this controller is no longer the leader") }
            do {
                if case .removeSnapshots(let old) = action {
                    try await stores?.requireLostOwners(of: old, for: cluster, in: objects.reader)
                }
                return .success(try await executor.perform(action, on: cluster, progress: progress))
            } catch let error as BackupError {
                return .failure(ActionError(action: action.description, reason: error.reason, message: error.message))
            } catch let error as ActionError {
                return .failure(error)
            } catch {
                return failure("\(error)")
            }
        }
    }

    /// Records the result of an action in the cluster's memory, and as an event.
    private func record(
        _ result: Result<Outcome, ActionError>, of action: Action, on cluster: EtcdCluster, in memory: inout ClusterMemory
    ) async {
        let now = self.time(&memory)
        switch result {
        case .success(let outcome):
            memory.record(outcome, of: action, at: now)
            if let event = Self.event(of: action) { await self.record(event, on: cluster) }
        case .failure(let error):
            let before = memory.failures[action.retryID]
            memory.record(error, of: action, at: now)
            await self.report(error, of: action, before: before, on: cluster)
        }
    }

    private func finishDeletion(of cluster: EtcdCluster) async throws -> Duration? {
        await self.endWork(on: cluster.storeKey, .stop)
        // The next cluster of this name is another one: what was asked of this one is not for it.
        let unfinished = try await Self.listedRequests(self.objects.reader)(cluster)
        try await self.end(unfinished, "the cluster was deleted first")
        let isGone = try await self.objects.finish(cluster.declared, at: self.clock.now())
        let holders = cluster.metadata.foreignFinalizers.joined(separator: ", ")
        self.log.info(
            isGone
                ? "The cluster is gone"
                : "The cluster is gone; its object remains until these finalizers are removed: \(holders)",
            metadata: .cluster(cluster))
        return nil
    }

    private func remember(_ memory: ClusterMemory, of cluster: EtcdCluster) {
        self.states.withLock { $0[cluster.storeKey]?.memory = memory }
    }

    /// Records a new failure as an event. A repeated one, and an action that came too early, are only logged.
    private func report(
        _ error: ActionError, of action: Action, before: ClusterMemory.Failure?, on cluster: EtcdCluster
    ) async {
        let isEarly = error.reason == ActionError.tooEarly
        guard isEarly || before?.message == error.message && before?.reason != ActionError.tooEarly else {
            return await self.record(
                PendingEvent(.warning, "\(action.name)Failed", "\(action.description): \(error.message)"), on: cluster)
        }
        self.log.log(
            level: isEarly ? .debug : .warning, "\(action.description) failed: \(error.message)",
            metadata: .cluster(cluster))
    }

    // MARK: Requests

    /// Reads the requests from the store at each turn.
    package static func listedRequests(_ objects: ObjectStore) -> RequestSource { self.listedRequests(objects.reader) }

    static func listedRequests(_ objects: ObjectReader) -> RequestSource {
        { cluster in
            let namespace = cluster.metadata.namespace
            let snapshots = try await objects.list(
                EtcdSnapshot.self, prefix: ObjectKey.prefix(plural: EtcdSnapshot.plural, namespace: namespace))
            let restores = try await objects.list(
                EtcdRestore.self, prefix: ObjectKey.prefix(plural: EtcdRestore.plural, namespace: namespace))
            return Requests(of: cluster, snapshots: snapshots.items, restores: restores.items)
                .withNamedSnapshots(of: cluster) { key in snapshots.items.first { $0.storeKey == key } }
        }
    }

    private func writeRequests(_ decision: Decision, of cluster: EtcdCluster) async throws {
        for snapshot in decision.snapshots { try await self.write(snapshot, of: cluster) }
        for restore in decision.restores { try await self.write(restore, of: cluster) }
    }

    /// Ends requests that will never be carried out.
    private func end(_ requests: Requests, _ reason: String) async throws {
        let now = self.clock.now()
        for var snapshot in requests.snapshots {
            (snapshot.status.phase, snapshot.status.message, snapshot.status.completedAt) = (
                .failed, "Not done: \(reason).", now
            )
            _ = try await self.objects.update(snapshot)
        }
        for var restore in requests.restores {
            restore.status.phase = .failed
            restore.status.message = "Not done: \(reason)."
            restore.status.completedAt = now
            _ = try await self.objects.update(restore)
        }
    }

    /// Updates an object, or makes one that was never stored. One that is there already was made before a crash.
    private func write<Object: Resource & StoredObject>(_ object: Object, of cluster: EtcdCluster) async throws {
        var object = object
        object.metadata.annotations[clusterUIDAnnotation] = cluster.metadata.uid
        if object.modRevision > 0 {
            _ = try await self.objects.update(object)
            return
        }
        object.metadata.creationTimestamp = self.clock.now()
        object.metadata.generation = 1
        object.metadata.uid = "\(object.metadata.name)-\(self.clock.now().nanoseconds)"
        do throws(ObjectStoreError) {
            _ = try await self.objects.create(object)
        } catch {
            if error.code != .alreadyExists { throw error }
        }
    }

    /// Deletes the object of a snapshot that is being removed, or records the removal in it.
    private func removeObject(of name: String, _ cluster: EtcdCluster) async throws(ObjectStoreError) {
        let key = ObjectKey.key(plural: EtcdSnapshot.plural, namespace: cluster.metadata.namespace, name: name)
        guard let snapshot = try await self.objects.get(EtcdSnapshot.self, key: key) else { return }
        do {
            if let kept = snapshot.afterRemoval {
                if kept.status != snapshot.status { _ = try await self.objects.update(kept) }
            } else {
                try await self.objects.finish(snapshot, at: self.clock.now())
            }
        } catch {
            if error.code != .notFound { throw error }
        }
    }

    // MARK: Small things

    /// Records once what relative paths start from, so that they mean the same after a restart elsewhere.
    private func recordBaseDirectory(_ cluster: EtcdCluster) async throws -> EtcdCluster {
        guard cluster.metadata.annotations[baseDirectoryAnnotation] == nil else { return cluster }
        var cluster = cluster
        cluster.metadata.annotations[baseDirectoryAnnotation] = self.baseDirectory
        return try await self.objects.update(cluster)
    }

    /// Stores what has changed in an external cluster's shared policy, before anything acts on it.
    private func recordPolicy(_ cluster: EtcdCluster, _ supervisor: ClusterSupervisor?) async throws -> EtcdCluster {
        guard let policy = await supervisor?.externalTasks?.sharePolicy(of: cluster),
            policy != cluster.status.backup.policy
        else { return cluster }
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

    private func record(_ draft: PendingEvent, on cluster: EtcdCluster) async {
        var event = Event(
            regarding: "\(EtcdCluster.kind)/\(cluster.metadata.name)", type: draft.type, reason: draft.reason,
            message: draft.message, time: self.clock.now())
        event.uid = cluster.metadata.uid
        let level: Logger.Level = draft.type == .warning ? .warning : .info
        self.log.log(level: level, "\(draft.reason): \(draft.message)", metadata: .cluster(cluster, reason: draft.reason))
        await self.events.record(event, namespace: cluster.metadata.namespace, series: draft.series)
    }

    private static func event(of action: Action) -> PendingEvent? {
        switch action {
        case .addLearner(let member, _, _): PendingEvent(.normal, "MemberAdded", "\(member) joined as a learner.")
        case .takeOver(let processes):
            PendingEvent(
                .normal, "MembersTakenOver",
                processes.sorted { $0.key < $1.key }.map { "\($0.value.name) is now named \($0.key)" }
                    .joined(separator: ", ") + ". Their processes and data stay in place.")
        case .moveLeader(let to, _, _): PendingEvent(.normal, "LeaderMoved", "\(to) is now the leader.")
        case .enableDowngrade(let level, _):
            PendingEvent(.normal, "DowngradeEnabled", "The cluster is being downgraded to etcd \(level). Its members follow.")
        case .cancelDowngrade: PendingEvent(.normal, "DowngradeCancelled", "The downgrade was cancelled.")
        case .compact(let revision, _):
            PendingEvent(.normal, "CompactionSucceeded", "The history before revision \(revision) was compacted.")
        case .defragment(let member, _): PendingEvent(.normal, "DefragmentationSucceeded", "\(member) was defragmented.")
        case .removeSnapshots(let old): PendingEvent(.normal, "SnapshotsRemoved", "Removed: \(Action.names(of: old)).")
        case .clearRemoved(let data):
            PendingEvent(.normal, "RemovedDataCleared", "Deleted after spec.recovery.keepRemoved: \(data.message).")
        case .changeAuthority(let id):
            PendingEvent(.normal, "AuthorityChanged", "New certificates are now issued by the CA \(id).")
        case .issueCertificates(let members, _):
            PendingEvent(.normal, "CertificatesIssued", "New certificates were issued for \(members.joined(separator: ", ")).")
        case .enableAuthentication:
            PendingEvent(.normal, "AuthenticationEnabled", "Clients must now authenticate.")
        case .changeRootPassword:
            PendingEvent(.normal, "RootPasswordChanged", "The root password was changed to the one in spec.auth.")
        default: nil
        }
    }
}
