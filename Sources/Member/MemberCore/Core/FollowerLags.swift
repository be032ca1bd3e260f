internal import Platform
internal import Raft

/// How long a leader's followers have recently taken to acknowledge entries. That includes their WAL syncs and the network.
///
/// One entry per follower is timed: the leader's last when the previous one was acknowledged. Its wait counts while it lasts, so
/// a follower that is stalled or down looks slower with every tick.
struct FollowerLags {
    struct Follower {
        let id: UInt64
        var match: UInt64 = 0
        var isRecentlyActive = false
        fileprivate var awaited: (index: UInt64, since: Duration)?
        /// The longest waits in the current and the previous period.
        fileprivate var peaks = (current: Duration.zero, previous: Duration.zero)

        /// The longest wait in the last five to ten election timeouts.
        var peakLag: Duration { max(self.peaks.current, self.peaks.previous) }
    }

    /// When the member became the leader.
    let since: Duration
    private let period: Duration
    private var periodStart: Duration
    /// The other voters, sorted by ID.
    private var followers: [Follower] = []

    init(since: Duration, _ configuration: MemberConfiguration) {
        self.since = since
        self.period = configuration.electionTimeout * 5
        self.periodStart = since
    }

    /// The responding follower with the lowest peak lag.
    func fastest(among candidates: [UInt64]) -> Follower? {
        self.followers.filter { $0.isRecentlyActive && candidates.contains($0.id) }.min { $0.peakLag < $1.peakLag }
    }

    mutating func update(_ status: RaftStatus, lastIndex: UInt64, at now: Duration) {
        let isNewPeriod = now - self.periodStart >= self.period
        if isNewPeriod { self.periodStart = now }
        self.followers = status.progress.filter { !$0.isLearner && $0.id != status.id }.map { progress in
            var follower = self.followers.first { $0.id == progress.id } ?? Follower(id: progress.id)
            follower.match = progress.match
            follower.isRecentlyActive = progress.isRecentlyActive
            if isNewPeriod { follower.peaks = (.zero, follower.peaks.current) }
            if let awaited = follower.awaited, progress.match < awaited.index {
                follower.peaks.current = max(follower.peaks.current, now - awaited.since)
            } else {
                follower.awaited = progress.match < lastIndex ? (lastIndex, now) : nil
            }
            return follower
        }
    }
}
