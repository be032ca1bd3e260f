/// Since when this member has heard each of the others without a break, as etcd's `ActiveSince` tells. Looked up only.
struct PeerContacts: Sendable {
    private var since: [UInt64: Duration] = [:]
    /// When each connected peer last responded to a Raft message.
    private var lastResponse: [UInt64: Duration] = [:]

    /// For how long members must have heard each other before one of them takes a change of members; etcd's
    /// `HealthInterval`. A connection that comes and goes is none to count on.
    static let settled = Duration.seconds(5)

    mutating func begin(_ peer: UInt64, at uptime: Duration) {
        if self.since[peer] == nil { self.since[peer] = uptime }
    }

    mutating func end(_ peer: UInt64) {
        self.since[peer] = nil
        self.lastResponse[peer] = nil
    }

    mutating func recordResponse(from peer: UInt64, at uptime: Duration) {
        if self.isHeard(peer) { self.lastResponse[peer] = uptime }
    }

    /// Those of `peers` whose last response is at most `tolerance` older than the newest one. They are compared with each other
    /// and not with the clock, so that a stall of this member excludes none.
    func responding(among peers: [UInt64], tolerance: Duration) -> [UInt64] {
        guard let newest = peers.compactMap({ self.lastResponse[$0] }).max() else { return [] }
        return peers.filter { peer in self.lastResponse[peer].map { newest - $0 <= tolerance } ?? false }
    }

    func isHeard(_ peer: UInt64) -> Bool { self.since[peer] != nil }

    func isSettled(_ peer: UInt64, at uptime: Duration) -> Bool {
        self.since[peer].map { uptime - $0 >= Self.settled } ?? false
    }
}
