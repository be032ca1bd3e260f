package import EtcdWire
package import Raft
package import Store

/// Decides what a member logs: once when a problem starts, then rarely and with a count, and once when it ends.
///
/// It is told what happened and what the core knows, with the time, and returns lines. Nothing else depends on it, so a member
/// without one does the same. Where etcd's log has a line for it, the message begins with etcd's words: people search for them.
package struct MemberEventLog: Sendable {
    /// What is not known to the core, or only in passing.
    package enum Event: Sendable, Hashable {
        /// A peer answers on a stream.
        case peerHeard(UInt64)
        /// A peer cannot be called, or does not want this member.
        case peerFailed(UInt64, url: String, reason: String)
        /// A member of another cluster has called, or was called; 0 where it does not say which.
        case stranger(UInt64, clusterID: UInt64)
        /// A sync that took at least ``slowSync``.
        case synced(File, took: Duration)
        case snapshotBegan(UInt64, bytes: Int64)
        case snapshotSent(UInt64)
        case snapshotSendFailed(UInt64, reason: String)
        case snapshotReceived(from: UInt64, bytes: Int64, took: Duration)
        /// The sender is 0 if the request did not name it.
        case snapshotReceiveFailed(from: UInt64, reason: String)
    }

    package enum File: String, Sendable, Hashable {
        case log, database
    }

    /// What the core knows that is worth a line when it changes.
    package struct View: Sendable, Hashable {
        package var leader: UInt64 = 0
        package var term: UInt64 = 0
        package var elections = ElectionHistory()
        /// Whether an election is held because all connections with the leader have ended.
        var isSuccession = false
        package var alarms: [AlarmMember] = []
        var isDefragmenting = false
        package var databaseBytes: Int64 = 0
        package var quotaBytes: Int64 = 0

        package init() {}
    }

    /// Half of etcd's default election timeout: a leader whose disk takes longer is about to lose its followers.
    package static let slowSync = Duration.milliseconds(500)

    let identity: MemberIdentity
    let electionTimeout: Duration
    let heartbeatInterval: Duration
    package private(set) var view = View()
    var members: [ClusterMember] = []
    /// Looked up, and iterated by the order of ``members`` alone.
    var reaches: [UInt64: PeerReach] = [:]
    var strangers = Recurrence()
    var lastStranger = (id: UInt64(0), clusterID: UInt64(0))
    /// Nil while there is a leader.
    var leaderless: Lasting?
    /// Who led last, and in which term.
    var lastLeader = (id: UInt64(0), term: UInt64(0))
    /// Elections, and lost ones, since there was a leader.
    var (elections, defeats) = (0, 0)
    var slowLogSyncs = Recurrence()
    var slowDatabaseSyncs = Recurrence()
    var pauses = Recurrence()
    var snapshots: [UInt64: (began: Duration, bytes: Int64)] = [:]
    /// Consecutive failed snapshot transfers to each peer, and to this member.
    var sendFailures: [UInt64: SnapshotFailures] = [:]
    var receiveFailures: SnapshotFailures?
    var defragmentation: (began: Duration, bytes: Int64)?
    private var lastTurn: Duration?
    private var lastLook: Duration

    package init(
        _ identity: MemberIdentity, electionTimeout: Duration, heartbeatInterval: Duration, members: [ClusterMember],
        uptime: Duration
    ) {
        self.identity = identity
        self.electionTimeout = electionTimeout
        self.heartbeatInterval = heartbeatInterval
        self.members = members
        self.lastLook = uptime
        self.leaderless = Lasting(since: uptime, timeout: electionTimeout * 2)
    }

    /// The cluster's members are these now.
    package mutating func update(_ members: [ClusterMember]) {
        self.members = members
        // A new member does not know the others by its log yet.
        guard !members.isEmpty else { return }
        self.reaches = self.reaches.filter { id, _ in members.contains { $0.id == id } }
    }

    /// What is to be said because time has passed. Called each turn; most often it compares two numbers.
    package mutating func turn(at uptime: Duration) -> [MemberLogLine] {
        // Ticks come with each heartbeat, so that turns do too.
        let pause = self.lastTurn.map { uptime - $0 } ?? .zero
        self.lastTurn = uptime
        guard uptime - self.lastLook >= self.heartbeatInterval else { return [] }
        self.lastLook = uptime
        var lines: [MemberLogLine] = []
        if pause >= self.electionTimeout / 2 { lines += self.paused(pause, at: uptime) }
        lines += self.lookAtLeader(at: uptime)
        lines += self.lookAtPeers(at: uptime)
        lines += self.lookAtDisk(at: uptime)
        return lines
    }

    /// What is to be said of what the core knows now.
    package mutating func see(_ view: View, at uptime: Duration) -> [MemberLogLine] {
        let before = self.view
        self.view = view
        return self.seeElections(before, at: uptime) + self.seeLeader(before, at: uptime) + self.seeAlarms(before)
            + self.seeDefragmentation(at: uptime)
    }

    /// What is to be said of an event.
    package mutating func take(_ event: Event, at uptime: Duration) -> [MemberLogLine] {
        switch event {
        case .peerHeard(let id): self.heard(id, at: uptime)
        case .peerFailed(let id, let url, let reason): self.failed(id, url, reason, at: uptime)
        case .stranger(let id, let clusterID): self.met(id, clusterID, at: uptime)
        case .synced(let file, let took): self.synced(file, took, at: uptime)
        case .snapshotBegan(let id, let bytes): self.beganSnapshot(id, bytes, at: uptime)
        case .snapshotSent(let id): self.sentSnapshot(id, at: uptime)
        case .snapshotSendFailed(let id, let reason): self.failedToSendSnapshot(id, reason, at: uptime)
        case .snapshotReceived(let id, let bytes, let took): self.receivedSnapshot(id, bytes, took)
        case .snapshotReceiveFailed(let id, let reason): self.failedToReceiveSnapshot(id, reason, at: uptime)
        }
    }

    // MARK: Names

    /// A member as people know it, and by the id that `etcdctl member list` shows.
    func name(of id: UInt64) -> String {
        let text = String(id, radix: 16)
        guard let member = self.members.first(where: { $0.id == id }), !member.name.isEmpty else { return text }
        return "\(member.name) (\(text))"
    }

    func fields(of id: UInt64, as key: String = "peer") -> [String: String] {
        var fields = ["\(key)-id": String(id, radix: 16)]
        fields[key] = self.members.first { $0.id == id }?.name
        return fields
    }
}

extension Int64 {
    /// For people.
    var inMegabytes: String {
        let tenths = self / 100_000
        return "\(tenths / 10).\(tenths % 10) MB"
    }
}
