internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import StateStore

/// Compares the voters' data between the turns of their cluster, in a way that stops none of them.
struct DataWatch: Sendable {
    /// The least time between two comparisons that read the whole database.
    static let interval: Duration = .seconds(60)
    /// How many times longer than such a comparison the pause after it is.
    static let rest = 200
    /// The same after one that failed, or after a scan that showed a difference, which must be confirmed.
    private static let retryInterval: Duration = .seconds(10)
    static let retryRest = 10
    /// A day of kube-apiserver's compactions.
    private static let maxAgreedHashes = 288
    private static let waiting =
        "etcd would pause to scan this much data, and the next comparison by stored hashes or snapshots is not due yet"
        + " (after a compaction or a restore, stored hashes are waited for up to 15 minutes)"

    struct State: Sendable {
        private(set) var comparison: DataComparison?
        /// The hashes that large members have agreed on, oldest first, each with its timeline.
        private(set) var agreed: [(hash: MemberHash, timeline: String)] = []
        private var large = LargeComparisons()
        /// The last result for large members, which holds until the next.
        private var lastLarge: DataComparison?
        private var number = 0
        private var mismatch: Timestamp?

        /// A replica that differs from a member's snapshot may be the one that is right, so the voters are compared at once.
        /// - Parameter mismatch: When the replica was last found to differ.
        mutating func note(mismatch: Timestamp?) {
            guard let mismatch, mismatch != self.mismatch else { return }
            self.mismatch = mismatch
            self.large.snapshotsDueAt = .zero
        }

        /// Compares the voters, if that is possible and due.
        /// - Returns: The pause until the next call.
        mutating func advance(
            _ plan: Result<([VoterHashes.Voter], Int64), VoterHashes.Obstacle>, _ hashes: VoterHashes, observedAt: Timestamp?,
            clock: any WallClock
        ) async -> Duration {
            self.number += 1
            let (number, start) = (self.number, clock.uptime())
            switch plan {
            case .failure(let obstacle):
                self.comparison = DataComparison(number: number, revision: 0, hashes: [:], failure: obstacle.message)
                return DataWatch.retryInterval
            case .success(let (voters, revision)) where voters.allSatisfy(\.isScanHarmless):
                self.comparison = await hashes.compareByScans(voters, number, at: revision)
                self.comparison?.observedAt = observedAt
                (self.large, self.lastLarge) = (LargeComparisons(), nil)
                let duration = clock.uptime() - start
                return self.comparison?.verdict == .same
                    ? max(DataWatch.interval, duration * DataWatch.rest)
                    : max(DataWatch.retryInterval, duration * DataWatch.retryRest)
            case .success(let (voters, revision)):
                if let result = await self.large.poll(
                    voters, number, at: revision, observedAt: observedAt, hashes, clock: clock)
                {
                    self.publish(result)
                } else if let last = self.lastLarge, last.failure != nil || last.covers(voters) {
                    self.comparison = last
                } else if voters.count == 1 {
                    self.comparison = DataComparison(number: number, revision: revision, of: voters[0].id)
                } else {
                    self.comparison = DataComparison(number: number, revision: 0, hashes: [:], failure: DataWatch.waiting)
                }
                return LargeComparisons.pollInterval
            }
        }

        private mutating func publish(_ comparison: DataComparison) {
            self.comparison = comparison
            self.lastLarge = comparison
            guard let hash = comparison.agreedHash, let timeline = comparison.timelineID else { return }
            self.agreed = self.agreed.suffix(DataWatch.maxAgreedHashes - 1) + [(hash, timeline)]
        }
    }

    private let clock: any WallClock
    /// Its input is the time of the replica's last mismatch.
    private let task: PeriodicTask<Timestamp?, State>

    init(_ workers: WorkerGroup) {
        self.clock = workers.clock
        self.task = PeriodicTask(in: workers)
    }

    /// Nil until the first comparison has ended.
    var state: State? { self.task.output }

    /// Starts a comparison if one is due.
    /// - Parameter observedAt: When the observation began.
    func run(_ observed: ObservedCluster, _ hashes: VoterHashes, observedAt: Timestamp?) async {
        guard let membership = observed.membership else { return }
        let mismatch = observed.replica?.lastMismatch?.time
        await self.task.startIfDue(for: mismatch) { last in
            var state = last ?? State()
            state.note(mismatch: mismatch)
            let plan = VoterHashes.plan(observed, membership)
            let pause = await state.advance(plan, hashes, observedAt: observedAt, clock: self.clock)
            return (state, .after(pause))
        }
    }
}
