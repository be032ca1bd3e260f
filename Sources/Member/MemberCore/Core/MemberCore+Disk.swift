internal import EtcdWire
internal import Platform
internal import Raft
internal import Store

/// What a member does when its WAL or its database is slow.
extension MemberCore {
    /// How long one database sync may hold back proposals before the leader transfers its leadership.
    private static let databaseStallLimit = Duration.seconds(30)
    /// How many times longer than a follower the leader must wait before it transfers its leadership. Equal disks differ by a
    /// few times: a write may wait for the previous one, and take several syncs if it begins a segment or records a snapshot.
    private static let slownessFactor = 8

    /// Whether so much waits for the disk, or to be applied, that the member takes no more entries. A leader postpones
    /// proposals. A follower drops appends, and its leader sends them again.
    var isBacklogged: Bool {
        self.files.log.bytes >= self.configuration.maximumQueuedLogBytes
            || self.files.unsyncedBytes >= self.configuration.maximumUnsyncedBytes
            || self.storage.bytes(after: self.store.appliedIndex) >= self.configuration.maximumQueuedLogBytes && self.isApplying
    }

    /// Whether the election timeout is suspended, because the member waits for its WAL. A vote must be synced by the candidate
    /// and then by the voter; on a slow disk, both would start another election if that time counted.
    var isElectionTimerPaused: Bool {
        !self.isLeader && self.files.log.waitingSince != nil && !planted(.leadsBeforeVoteIsDurable)
    }

    /// A leader sends heartbeats while its disk is stalled, so no follower would replace it. It cannot apply entries either, so
    /// it transfers its leadership, but only to a member that has been much faster all along. Called once per tick.
    mutating func transferLeadershipIfDiskIsSlow() {
        guard self.isLeader, var lags = self.followerLags else { return }
        lags.update(self.raft.status, lastIndex: self.raft.lastIndex, at: self.uptime)
        self.followerLags = lags
        guard self.raft.leadTransferee == 0, let follower = lags.fastest(among: self.respondingVoters) else { return }
        let minimum = planted(.transfersToEquallySlowMember) ? .zero : follower.peakLag * Self.slownessFactor
        func hasWaited(since start: Duration?, _ limit: Duration) -> Bool {
            start.map { self.uptime - max($0, lags.since) >= max(limit, minimum) } ?? false
        }
        let isLogSlow =
            hasWaited(since: self.files.log.waitingSince, self.configuration.electionTimeout)
            && follower.match > self.storage.lastIndex
        let isDatabaseSlow = hasWaited(since: self.files.syncingSince, Self.databaseStallLimit) && self.isBacklogged
        if isLogSlow || isDatabaseSlow { self.raft.transferLeadership(to: follower.id) }
    }
}
