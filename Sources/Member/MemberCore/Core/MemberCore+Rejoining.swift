/// The state of the linearizable read with which a member finds out that it is part of a working cluster.
enum Rejoining {
    case due, asked, done
}

extension MemberCore {
    /// Whether a quorum has confirmed a commit index since this member started, and the member has applied that much. A rolling
    /// restart must wait for this.
    package var hasRejoined: Bool { self.rejoining == .done }

    mutating func rejoin() {
        guard self.rejoining == .due, self.leader != 0 else { return }
        self.rejoining = .asked
        // It has no client to time out, and catching up can take long.
        self.reads.add(.rejoin, until: self.uptime + .seconds(3600))
    }
}
