/// Since when this member has heard each of the others without a break, as etcd's `ActiveSince` tells. Looked up only.
struct PeerContacts: Sendable {
    private var since: [UInt64: Duration] = [:]

    /// For how long members must have heard each other before one of them takes a change of members; etcd's
    /// `HealthInterval`. A connection that comes and goes is none to count on.
    static let settled = Duration.seconds(5)

    mutating func begin(_ peer: UInt64, at uptime: Duration) {
        if self.since[peer] == nil { self.since[peer] = uptime }
    }

    mutating func end(_ peer: UInt64) { self.since[peer] = nil }

    func isHeard(_ peer: UInt64) -> Bool { self.since[peer] != nil }

    func isSettled(_ peer: UInt64, at uptime: Duration) -> Bool {
        self.since[peer].map { uptime - $0 >= Self.settled } ?? false
    }
}
