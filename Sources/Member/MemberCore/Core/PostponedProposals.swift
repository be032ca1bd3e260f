internal import EtcdWire

/// Proposals that wait because there is no leader, or it is handing over, or its disk is behind. Each is made again later.
///
/// They are in no log, for raft refused them. What was on its way to a leader that is gone is not here: it may still come to
/// be committed, and proposed twice it could be carried out twice.
struct PostponedProposals {
    private var waiting: [(message: RaftMessage, until: Duration)] = []
    private var bytes = 0

    /// Bytes that are kept; what is beyond is dropped, and times out at its clients.
    private static let limit = 64 << 20

    var isEmpty: Bool { self.waiting.isEmpty }

    mutating func add(_ message: RaftMessage, until deadline: Duration) {
        let size = message.entries.reduce(0) { $0 + $1.data.count }
        guard self.bytes + size <= Self.limit else { return }
        self.bytes += size
        self.waiting.append((message, deadline))
    }

    /// All that somebody still waits for, the oldest first. They are here no more.
    mutating func removeAll(at now: Duration) -> [(message: RaftMessage, until: Duration)] {
        let waiting = self.waiting.filter { $0.until > now }
        self.waiting = []
        self.bytes = 0
        return waiting
    }
}
