internal import EtcdWire
internal import MemberCore
internal import Raft
internal import Store

/// What a cluster must achieve while clients write, some or all disks are steadily slow, and nothing else fails: its leadership
/// settles, and leases that nobody renews expire.
struct SlowDiskChecker {
    /// How long one leader must last: twenty election timeouts. The longest TTL is 4 s, so all leases expire in that time.
    private static let stableTime = Duration.seconds(10)
    private static let timeLimit = Duration.seconds(40)
    /// The leader that was left, one that an earlier fault still brings about, its successor, and a member with a faster disk.
    private static let maximumLeaders = 4

    private let start: Duration
    private var leader: (term: UInt64, since: Duration)?
    private var leaderCount = 0

    init(at start: Duration) {
        self.start = start
    }

    /// Checks the cluster after a step.
    /// - Returns: Whether the check has ended, with or without a violation.
    mutating func check(_ cluster: inout SimulatedCluster) -> Bool {
        let leaders = cluster.members.filter { member in member.withCore { $0.isLeader } == true }
        let terms = leaders.map { member in member.withCore { $0.raft.term } ?? 0 }
        if let term = terms.max(), term > self.leader?.term ?? 0 {
            self.leader = (term, cluster.now)
            self.leaderCount += 1
        }
        if let leader, terms == [leader.term], cluster.now - leader.since >= Self.stableTime {
            if let lease = leaders[0].withCore({ $0.store.leaseLeases().leases.first?.id }) ?? nil {
                cluster.violate("on slow disks, lease \(lease) has not expired after \(Self.stableTime) without a renewal")
            }
            return true
        }
        guard self.leaderCount > Self.maximumLeaders || cluster.now - self.start >= Self.timeLimit else { return false }
        cluster.violate("on slow disks, leadership does not settle: \(self.leaderCount) leaders in \(cluster.now - self.start)")
        return true
    }
}
