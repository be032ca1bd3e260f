internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Planning
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization
internal import WALArchive
internal import Workers

/// Lets a healthy cluster that takes few or no writes be reconciled rarely.
///
/// Between its turns, only the status of each member is polled, as often as turns would. A timeout, a broken connection, or
/// any difference other than a steady trickle of writes starts a turn at once.
/// Changes that no member shows, as in the backup store, wait for the next turn.
final class IdlePoller: Sendable {
    /// How long nothing but keys must have changed before a cluster counts as idle.
    static let settlingTime = Duration.seconds(60)
    /// The time between the turns of an idle cluster.
    static let interval = Duration.seconds(20)
    /// The same if it takes writes. At this interval, metrics are scraped and the status is stored as often as ever.
    static let writingInterval = MetricsPoller.interval

    /// What must stay the same.
    struct Baseline {
        var uid: String
        var generation: Int64
        /// By client URL.
        var statuses: [String: StatusResponse]
        /// False if writes need turns, which pass them on to backup copies and the warm replica.
        var allowsWrites = true

        func matches(_ status: StatusResponse, at endpoint: String) -> Bool {
            self.allowsWrites
                ? self.statuses[endpoint]?.withoutProgress == status.withoutProgress : self.statuses[endpoint] == status
        }

        func matches(_ other: Baseline) -> Bool {
            self.uid == other.uid && self.generation == other.generation && self.statuses.count == other.statuses.count
                && other.statuses.allSatisfy { self.matches($0.value, at: $0.key) }
        }
    }

    /// The I/O for idle clusters.
    protocol Monitor: Sendable {
        /// - Returns: A function that stops the polling; nil if this monitor cannot poll.
        func pollStatus(
            at endpoint: String, of cluster: EtcdCluster, onEvent: @escaping @Sendable (StatusPollEvent) -> Void
        ) -> (@Sendable () -> Void)?
        /// Tells the WAL archive that nothing after `index` was committed at `time`, which advances the recovery point.
        /// - Returns: Whether the archive has no new problem.
        func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) -> Bool
    }

    private struct Entry {
        /// Of the last turn.
        var baseline: Baseline
        /// The uptime of the first turn with this baseline. It also tells the events of earlier entries apart.
        let since: Duration
        /// Empty until the cluster has settled.
        var stops: [@Sendable () -> Void] = []
        /// When each member that has responded in this round was asked.
        var round: [String: Timestamp] = [:]
        /// Each member's last polled commit index, and whether that had advanced.
        var polled: [String: (index: UInt64, isAdvancing: Bool)] = [:]
        /// Whether a poll has asked for a turn since the last one.
        var isWoken = false
        /// The uptime of the last turn.
        var turnAt = Duration.zero
    }

    private let monitor: any Monitor
    private let clock: any WallClock
    private let wake: @Sendable () -> Void
    private let current = Mutex<Entry?>(nil)

    /// - Parameter wake: Starts a turn of the cluster.
    init(monitor: any Monitor, clock: any WallClock, wake: @escaping @Sendable () -> Void) {
        self.monitor = monitor
        self.clock = clock
        self.wake = wake
    }

    /// Records a turn. The turns of one cluster do not overlap.
    /// - Returns: How long the next one can wait; nil if no longer than usual.
    func record(_ input: DecisionInput, _ decision: Decision) -> Duration? {
        let last = self.current.withLock { $0 }
        guard self.record(Baseline(input, decision), of: input.cluster) else { return nil }
        // A busy cluster is woken by every poll, so looking ahead would be wasted.
        let afterNextPoll = DecisionBuilder.steadyInterval * 1.25
        if let last, last.isWoken, self.clock.uptime() - last.turnAt < afterNextPoll { return afterNextPoll }
        let interval = last?.polled.values.contains(where: \.isAdvancing) == true ? Self.writingInterval : Self.interval
        // Decisions are pure, so one for a later time shows whether a schedule or a deadline is due by then.
        var later = input
        later.cluster.status = decision.status
        later.memory = decision.memory
        later.now = input.now + interval
        // The polls check the archive's lag.
        later.observed.archive?.lacksSince = input.now + interval
        return decide(later).changesNothing(in: decision.status) ? interval : nil
    }

    /// - Parameter baseline: Nil if the cluster is unhealthy or has work to do.
    /// - Returns: Whether its members are being polled.
    func record(_ baseline: Baseline?, of cluster: EtcdCluster) -> Bool {
        let (key, uptime) = (cluster.storeKey, self.clock.uptime())
        guard let entry = self.current.withLock({ $0 }), let baseline, entry.baseline.matches(baseline) else {
            self.stop()
            self.current.withLock { $0 = baseline.map { Entry(baseline: $0, since: uptime) } }
            return false
        }
        let isCurrent = self.current.withLock { current in
            current?.baseline = baseline
            current?.isWoken = false
            current?.turnAt = uptime
            return current != nil
        }
        guard isCurrent else { return false }
        guard entry.stops.isEmpty, uptime - entry.since >= Self.settlingTime else { return !entry.stops.isEmpty }
        let (since, hasArchive) = (entry.since, cluster.spec.backup?.archive != nil)
        let stops = baseline.statuses.keys.compactMap { endpoint in
            self.monitor.pollStatus(at: endpoint, of: cluster) { event in
                guard case .status(let status, let requestedAt) = event, self.receive(status, from: endpoint, since) else {
                    return self.interrupt(since)
                }
                if hasArchive { self.confirm(endpoint, requestedAt, key, since) }
            }
        }
        // An event may have removed the entry already.
        guard self.current.withLock({ $0?.stops = stops }) != nil else {
            for stop in stops { stop() }
            return false
        }
        return !stops.isEmpty
    }

    func stop() {
        for stop in self.current.withLock({ $0.take() })?.stops ?? [] { stop() }
    }

    private func interrupt(_ since: Duration) {
        guard let entry = self.current.withLock({ $0?.since == since ? $0.take() : nil }) else { return }
        for stop in entry.stops { stop() }
        self.wake()
    }

    /// Starts a turn if a member's progress needs one. So do writes that begin, and writes that stop, as when a disk hangs.
    /// - Returns: Whether the polling continues.
    private func receive(_ status: StatusResponse, from endpoint: String, _ since: Duration) -> Bool {
        let wakes = self.current.withLock { current -> Bool? in
            guard let entry = current, entry.since == since, let seen = entry.baseline.statuses[endpoint],
                entry.baseline.matches(status, at: endpoint)
            else { return nil }
            let last = entry.polled[endpoint] ?? (index: seen.raftIndex, isAdvancing: false)
            let isAdvancing = status.raftIndex > last.index
            current?.polled[endpoint] = (status.raftIndex, isAdvancing)
            guard !entry.isWoken, isAdvancing != last.isAdvancing || status.needsTurn(after: seen) else { return false }
            current?.isWoken = true
            return true
        }
        if wakes == true { self.wake() }
        return wakes != nil
    }

    /// Waits for all members: a leader that is cut off does not know yet what its successor has committed.
    private func confirm(_ endpoint: String, _ requestedAt: ContinuousClock.Instant, _ key: String, _ since: Duration) {
        let time = self.clock.now() - requestedAt.duration(to: .now)
        let complete = self.current.withLock { current -> Entry? in
            guard current?.since == since else { return nil }
            current?.round[endpoint] = time
            guard let entry = current, entry.round.count == entry.baseline.statuses.count else { return nil }
            current?.round = [:]
            return entry
        }
        guard let earliest = complete?.round.values.min(), let index = complete?.polled.values.map(\.index).max()
        else { return }
        if !self.monitor.confirmCommit(index, at: earliest, of: key) { self.interrupt(since) }
    }
}

extension IdlePoller.Baseline {
    /// Nil unless the cluster is managed and healthy, and has no work to do.
    fileprivate init?(_ input: DecisionInput, _ decision: Decision) {
        let (cluster, status) = (input.cluster, decision.status)
        guard cluster.mode.runsMembers, status.phase == .running, status.operation == nil, status.blocked.isEmpty,
            input.jobs.isEmpty,
            input.observed.storeTrouble == nil, input.observed.comparison?.verdict ?? .same == .same,
            decision.changesNothing(in: cluster.status)
        else { return nil }
        self.init(uid: cluster.metadata.uid, generation: cluster.metadata.generation, statuses: [:])
        self.allowsWrites = input.observed.copies.isEmpty && input.observed.replica == nil
        for member in status.members {
            guard let response = input.observed.probes.first(where: { $0.name == member.name })?.status else { return nil }
            self.statuses[member.endpoint] = response
        }
    }
}

extension StatusResponse {
    /// Without what every write changes.
    fileprivate var withoutProgress: StatusResponse {
        var status = self
        status.header.revision = 0
        status.raftIndex = 0
        status.raftAppliedIndex = 0
        status.dbSize = 0
        status.dbSizeInUse = 0
        return status
    }

    /// Whether more has happened than a few small writes. An entry without a revision may have changed members or users, or
    /// be stuck unapplied. A counter that went back wraps around, and so counts as a large step.
    fileprivate func needsTurn(after old: StatusResponse) -> Bool {
        let entries = self.raftIndex &- old.raftIndex
        return entries >= 256 || entries != UInt64(truncatingIfNeeded: self.header.revision &- old.header.revision)
            || max((self.dbSize &- old.dbSize).magnitude, (self.dbSizeInUse &- old.dbSizeInUse).magnitude) >= 1 << 20
    }
}

extension Decision {
    fileprivate func changesNothing(in old: EtcdClusterStatus) -> Bool {
        self.action == nil && self.requeueAfter >= DecisionBuilder.steadyInterval && self.events.isEmpty
            && self.snapshots.isEmpty && self.restores.isEmpty && self.status.idleState == old.idleState
    }
}

extension EtcdClusterStatus {
    /// Without measurements, and without the health checks that found no problem. Those go from Unknown to False in the first
    /// minutes of every cluster, which is no reason to observe it more often.
    fileprivate var idleState: EtcdClusterStatus {
        var status = self.withoutMeasurements
        status.conditions.removeAll { condition in
            condition.status != .true && TroubleKind.all.contains { $0.type == condition.type }
        }
        return status
    }
}

struct LiveIdleMonitor: IdlePoller.Monitor {
    let members: MemberClient
    let archives: LogArchives

    func pollStatus(
        at endpoint: String, of cluster: EtcdCluster, onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) -> (@Sendable () -> Void)? {
        // A timeout only starts a turn, whose own probe decides. So a short one is safe, and adds little to the detection time.
        (self.members.connector as? any StatusPoller)?.pollStatus(
            of: endpoint, as: self.members.credentials[endpoint], every: DecisionBuilder.steadyInterval,
            timeout: MemberClient.probeTimeout / 4, onEvent: onEvent)
    }

    func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) -> Bool {
        self.archives.confirmCommit(index, at: time, of: key)
    }
}
