internal import HTTPServer
internal import MemberCore

/// How long each stream whose client wants a member with a leader has been without one.
///
/// Clients of etcd give up such a watch for good when they hear that there is no leader, so they hear it late: where the leader
/// was lost, after three elections, as etcd does. A member that has just started has known none yet. etcd keeps its clients
/// waiting for a connection then, for as long as a request may take; here they are let in, and the stream waits as long.
struct LeaderlessStreams {
    /// Whether there has been a leader since the member started.
    private(set) var hasHadLeader = false
    private var nextLook = Duration.zero
    /// When each was first seen without a leader.
    private var since: [StreamID: Duration] = [:]

    /// Whether to look who has waited for too long: a few times in an election, and only without a leader.
    mutating func isDue(hasLeader: Bool, at uptime: Duration, election: Duration) -> Bool {
        guard !hasLeader else {
            self.hasHadLeader = true
            self.nextLook = .zero
            if !self.since.isEmpty { self.since = [:] }
            return false
        }
        guard uptime >= self.nextLook else { return false }
        self.nextLook = uptime + election / 4
        return true
    }

    /// - Parameter streams: All that are open and want a leader.
    /// - Returns: Those to be ended.
    mutating func overdue(_ streams: some Sequence<StreamID>, at uptime: Duration, timeout: Duration) -> [StreamID] {
        let earlier = self.since
        self.since = [:]
        var overdue: [StreamID] = []
        for stream in streams {
            let start = earlier[stream] ?? uptime
            if uptime - start >= timeout { overdue.append(stream) } else { self.since[stream] = start }
        }
        return overdue
    }
}

extension Metadata {
    /// Whether the caller would rather hear that nobody leads than wait (`clientv3.WithRequireLeader`).
    var requiresLeader: Bool { self["hasleader"] == "true" }
}
