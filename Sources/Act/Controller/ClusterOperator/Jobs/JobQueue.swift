internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization
internal import Workers

/// Queues the jobs of all clusters for the slots that they share, tracks their progress, and holds their results until the
/// cluster's next turn. `decide` starts and cancels jobs, and their work runs in the cluster's ``ClusterSupervisor``.
///
/// A cancelled job gives up its slot at once, because one that is blocked on a hung file server may never end.
final class JobQueue: Sendable {
    typealias Work = @Sendable (_ progress: @escaping @Sendable (ActionProgress) -> Void) async -> Result<Outcome, ActionError>

    /// A job that has ended.
    struct Completion: Sendable {
        var action: Action
        var result: Result<Outcome, ActionError>
    }

    private struct Entry {
        let number: Int
        /// The cluster's key in the state store, and its uid.
        let key: String
        let uid: String
        let kind: JobKind
        let work: Work
        let probe: StoreProbe?
        var job: Job
        var meter: ProgressMeter
        var claim: JobSlots.Claim
        /// Nil while the job is queued.
        var handle: (any JobHandle)?
        var result: Result<Outcome, ActionError>?
    }

    private struct State {
        /// Oldest first.
        var entries: [Entry] = []
        var lastNumber = 0
        var slots: [JobKind: JobSlots] = [:]
    }

    private let executor: any JobExecutor
    private let clock: any WallClock
    private let onCompletion: @Sendable (_ key: String) -> Void
    private let state = Mutex(State())

    init(executor: any JobExecutor, clock: any WallClock, onCompletion: @escaping @Sendable (_ key: String) -> Void) {
        self.executor = executor
        self.clock = clock
        self.onCompletion = onCompletion
    }

    func start(_ action: Action, as kind: JobKind, on cluster: EtcdCluster, probe: StoreProbe? = nil, _ work: @escaping Work) {
        let (job, now) = (Job(action, startedAt: self.clock.now()), self.clock.uptime())
        var claim = JobSlots.Claim(
            namespace: cluster.metadata.namespace, lastActivity: now, idleLimit: .seconds(10), canProbe: probe != nil)
        // Some steps of a verification report no progress. They get a second for each 8 MiB.
        if case .proveSnapshot(let manifest, _, _) = action { claim.idleLimit += .seconds(max(0, manifest.sizeBytes >> 23)) }
        self.state.withLock { state in
            state.lastNumber += 1
            state.entries.append(
                Entry(
                    number: state.lastNumber, key: cluster.storeKey, uid: cluster.metadata.uid, kind: kind, work: work,
                    probe: probe, job: job, meter: ProgressMeter(start: now), claim: claim))
        }
        self.launchQueued()
    }

    /// Returns the cluster's running jobs, and removes and returns those that have ended.
    func poll(_ cluster: EtcdCluster) -> (running: [JobKind: Job], completed: [Completion]) {
        let key = cluster.storeKey
        guard self.hasJobs(key) else { return ([:], []) }
        // An earlier cluster of the same name may have left some.
        self.cancel { $0.key == key && $0.uid != cluster.metadata.uid }
        let now = self.clock.uptime()
        let own = self.state.withLock { state in
            defer { state.entries.removeAll { $0.key == key && $0.result != nil } }
            return state.entries.filter { $0.key == key }
        }
        var running: [JobKind: Job] = [:]
        for entry in own where entry.result == nil {
            var job = entry.job
            job.isQueued = entry.handle == nil
            job.idleTime = job.isQueued ? .zero : now - entry.claim.lastActivity
            // The last report before a stall says where the job is stuck.
            if job.idleTime >= ProgressMeter.interval { job.sample = entry.meter.latest }
            running[entry.kind] = job
        }
        return (running, own.compactMap { entry in entry.result.map { Completion(action: entry.job.action, result: $0) } })
    }

    func cancel(_ kinds: Set<JobKind>, of key: String) {
        if !kinds.isEmpty { self.cancel { $0.key == key && kinds.contains($0.kind) } }
    }

    private func hasJobs(_ key: String) -> Bool {
        self.state.withLock { state in state.entries.indices.contains { state.entries[$0].key == key } }
    }

    /// Cancels every job.
    /// - Returns: Those that cannot be abandoned, and must be waited for.
    func cancelAll() -> [any JobHandle] {
        self.cancel { _ in true }.filter { !$0.job.action.canBeAbandoned }.compactMap(\.handle)
    }

    /// Returns when the jobs that are running now have ended.
    func wait() async {
        for handle in self.state.withLock({ $0.entries.compactMap(\.handle) }) { await handle.wait() }
    }

    @discardableResult
    private func cancel(where isCancelled: (Entry) -> Bool) -> [Entry] {
        let cancelled = self.state.withLock { state in
            defer { state.entries.removeAll(where: isCancelled) }
            return state.entries.filter(isCancelled)
        }
        for entry in cancelled { entry.handle?.cancel() }
        self.launchQueued()
        return cancelled
    }

    private func launchQueued() {
        let now = self.clock.uptime()
        self.state.withLock { state in
            for kind in JobKind.allCases {
                let indices = state.entries.indices.filter { state.entries[$0].kind == kind && state.entries[$0].result == nil }
                var claims = indices.map { state.entries[$0].claim }
                guard claims.contains(where: { !$0.isRunning }) else { continue }
                let (started, probed) = state.slots[kind, default: JobSlots(for: kind)].assign(&claims, now: now)
                for (index, claim) in zip(indices, claims) { state.entries[index].claim = claim }
                for position in probed { self.probe(state.entries[indices[position]], at: now) }
                for position in started {
                    let entry = state.entries[indices[position]]
                    state.entries[indices[position]].handle = self.executor.launch(entry.job.action) {
                        [number = entry.number, work = entry.work] in
                        self.finish(number, await work { self.report($0, of: number) })
                    }
                }
            }
        }
    }

    private func probe(_ entry: Entry, at start: Duration) {
        Task { [number = entry.number, probe = entry.probe] in
            await probe?()
            let isSlow = self.clock.uptime() - start >= JobSlots.probeTimeout
            self.update(number) { entry in
                entry.claim.isProbePending = false
                entry.claim.isStoreSlow = isSlow
            }
            self.launchQueued()
        }
    }

    private func report(_ progress: ActionProgress, of number: Int) {
        let now = self.clock.uptime()
        self.update(number) { entry in
            entry.claim.lastActivity = now
            entry.job.progress = progress
            if let sample = entry.meter.report(progress, at: now) { entry.job.sample = sample }
        }
    }

    private func finish(_ number: Int, _ result: Result<Outcome, ActionError>) {
        let key = self.update(number) { $0.result = result }
        self.launchQueued()
        if let key { self.onCompletion(key) }
    }

    /// - Returns: The key of the job's cluster; nil if the job was cancelled.
    @discardableResult
    private func update(_ number: Int, _ body: (inout Entry) -> Void) -> String? {
        self.state.withLock { state in
            guard let index = state.entries.firstIndex(where: { $0.number == number }) else { return nil }
            body(&state.entries[index])
            return state.entries[index].key
        }
    }
}
