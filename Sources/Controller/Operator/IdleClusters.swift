internal import ClusterState
internal import EtcdAPI
internal import EtcdWire
internal import Planning
internal import Platform
internal import Resources
internal import Synchronization

/// Lets a healthy cluster that takes no writes be reconciled rarely.
///
/// Between its turns, only the status of each member is polled, as often as turns would. Any difference, a timeout or a
/// broken connection starts a turn at once. Changes that no member shows, as in the backup store, wait for the next turn.
final class IdleClusters: Sendable {
    /// How long nothing must have changed before a cluster counts as idle.
    static let settlingTime = Duration.seconds(60)
    /// The time between the turns of an idle cluster.
    static let interval = Duration.seconds(20)

    /// What must stay the same.
    struct Baseline: Equatable {
        var uid: String
        var generation: Int64
        /// By client URL.
        var statuses: [String: StatusResponse]
    }

    /// The I/O for idle clusters.
    protocol Monitor: Sendable {
        /// - Returns: A function that stops the polling; nil if this monitor cannot poll.
        func pollStatus(
            at endpoint: String, of cluster: EtcdCluster, onEvent: @escaping @Sendable (StatusPollEvent) -> Void
        ) -> (@Sendable () -> Void)?
        /// Tells the WAL archive that nothing after `index` was committed at `time`, which advances the recovery point.
        /// - Returns: Whether the archive has no new problem.
        func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) async -> Bool
    }

    private struct Entry {
        let baseline: Baseline
        /// The uptime of the first turn with this baseline. It also tells the events of earlier entries apart.
        let since: Duration
        /// Empty until the cluster has settled.
        var stops: [@Sendable () -> Void] = []
        /// When each member that has responded in this round was asked.
        var round: [String: Timestamp] = [:]
    }

    private let monitor: any Monitor
    private let clock: any WallClock
    private let wake: @Sendable (String) -> Void
    private let entries = Mutex<[String: Entry]>([:])

    /// - Parameter wake: Receives the store key of a cluster that needs a turn.
    init(monitor: any Monitor, clock: any WallClock, wake: @escaping @Sendable (String) -> Void) {
        self.monitor = monitor
        self.clock = clock
        self.wake = wake
    }

    /// Records a turn. The turns of one cluster do not overlap.
    /// - Returns: Whether the next one can wait for ``interval``.
    func record(_ input: DecisionInput, _ decision: Decision) -> Bool {
        guard self.record(Baseline(input, decision), of: input.cluster) else { return false }
        // Decisions are pure, so one for a later time shows whether a schedule or a deadline is due by then.
        var later = input
        later.cluster.status = decision.status
        later.memory = decision.memory
        later.now = input.now + Self.interval
        return decide(later).changesNothing(in: decision.status)
    }

    /// - Parameter baseline: Nil if the cluster is unhealthy or has work to do.
    /// - Returns: Whether its members are being polled.
    func record(_ baseline: Baseline?, of cluster: EtcdCluster) -> Bool {
        let (key, uptime) = (cluster.storeKey, self.clock.uptime())
        guard let entry = self.entries.withLock({ $0[key] }), entry.baseline == baseline else {
            self.forget(key)
            self.entries.withLock { $0[key] = baseline.map { Entry(baseline: $0, since: uptime) } }
            return false
        }
        guard entry.stops.isEmpty, uptime - entry.since >= Self.settlingTime else { return !entry.stops.isEmpty }
        let (since, hasArchive) = (entry.since, cluster.spec.backup?.archive != nil)
        let stops = entry.baseline.statuses.compactMap { endpoint, expected in
            self.monitor.pollStatus(at: endpoint, of: cluster) { event in
                guard case .status(expected, let requestedAt) = event else { return self.interrupt(key, since) }
                if hasArchive { self.confirm(endpoint, requestedAt, key, since) }
            }
        }
        // An event may have removed the entry already.
        guard self.entries.withLock({ $0[key]?.stops = stops }) != nil else {
            for stop in stops { stop() }
            return false
        }
        return !stops.isEmpty
    }

    func forget(_ key: String) {
        for stop in self.entries.withLock({ $0.removeValue(forKey: key) })?.stops ?? [] { stop() }
    }

    func forgetAll() { self.entries.withLock { Array($0.keys) }.forEach(self.forget) }

    private func interrupt(_ key: String, _ since: Duration) {
        guard let entry = self.entries.withLock({ $0[key]?.since == since ? $0.removeValue(forKey: key) : nil }) else { return }
        for stop in entry.stops { stop() }
        self.wake(key)
    }

    /// Waits for all members: a leader that is cut off does not know yet what its successor has committed.
    private func confirm(_ endpoint: String, _ requestedAt: ContinuousClock.Instant, _ key: String, _ since: Duration) {
        let time = self.clock.now() - requestedAt.duration(to: .now)
        let complete = self.entries.withLock { entries -> Entry? in
            guard entries[key]?.since == since else { return nil }
            entries[key]?.round[endpoint] = time
            guard let entry = entries[key], entry.round.count == entry.baseline.statuses.count else { return nil }
            entries[key]?.round = [:]
            return entry
        }
        guard let earliest = complete?.round.values.min(), let index = complete?.baseline.statuses.values.map(\.raftIndex).max()
        else { return }
        Task { if await !self.monitor.confirmCommit(index, at: earliest, of: key) { self.interrupt(key, since) } }
    }
}

extension IdleClusters.Baseline {
    /// Nil unless the cluster is managed and healthy, and has no work to do.
    fileprivate init?(_ input: DecisionInput, _ decision: Decision) {
        let (cluster, status) = (input.cluster, decision.status)
        guard cluster.mode.runsMembers, status.phase == .running, status.operation == nil, status.blocked.isEmpty,
            input.observed.storeTrouble == nil, input.observed.comparison?.verdict ?? .same == .same,
            decision.changesNothing(in: cluster.status)
        else { return nil }
        self.init(uid: cluster.metadata.uid, generation: cluster.metadata.generation, statuses: [:])
        for member in status.members {
            guard let response = input.observed.probes.first(where: { $0.name == member.name })?.status else { return nil }
            self.statuses[member.endpoint] = response
        }
    }
}

extension Decision {
    fileprivate func changesNothing(in old: EtcdClusterStatus) -> Bool {
        self.action == nil && self.requeueAfter >= DecisionBuilder.steadyInterval && self.events.isEmpty
            && self.snapshots.isEmpty && self.restores.isEmpty && self.status.withoutMeasurements == old.withoutMeasurements
    }
}
