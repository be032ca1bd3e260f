internal import EtcdWire
internal import Raft

/// Reads that must see everything acknowledged before they came. They are answered in rounds: one question to the cluster
/// of how far it is, then, once that much is applied here, all reads that were waiting when it was asked.
struct Reads {
    enum Read {
        case call(MemberCore.Caller, ClientRequest, Credentials?)
        /// A transaction that is proposed if its client has the permissions.
        case permission(MemberCore.Caller, TxnRequest, Credentials?)
        case keepAlive(StreamID, LeaseKeepAliveRequest)
        /// A write that seems to exceed the quota.
        case quota(QuotaCheck)
        /// The member's own, after it has started; see ``MemberCore/hasRejoined``.
        case rejoin

        /// Whether handling it may scan a range or commit the database.
        fileprivate var isSlow: Bool {
            switch self {
            case .call(_, let request, _): !request.usesSingleKeys
            case .quota: true
            case .permission, .keepAlive, .rejoin: false
            }
        }
    }

    private struct Waiting {
        var read: Read
        var deadline: Duration
    }

    private struct Round {
        var number: UInt64
        var reads: [Waiting]
    }

    private var waiting: [Waiting] = []
    /// Rounds that are not answered, the oldest first. The answer to one is one to all before it.
    private var asked: [Round] = []
    /// The number of the last round, which is its question's context; none is used twice, by no run of the member: an answer
    /// to an earlier one's may still be on its way.
    private var round: UInt64
    /// When the last question was asked; nil when it is answered, or its answer can come no more.
    private var askedAt: Duration?
    /// Reads that may be answered once so much is applied.
    private var confirmed: [(index: UInt64, reads: [Waiting])] = []
    /// How many of the pending reads are too slow for a short turn.
    private(set) var slowCount = 0

    /// Within which a question is asked again: it, or its answer, may have been lost.
    private static var timeout: Duration { .milliseconds(500) }

    /// - Parameters:
    ///   - memberID: Keeps the contexts of members apart: an etcd leader tracks reads by their context alone.
    ///   - start: Beyond the rounds of all earlier runs.
    init(memberID: UInt64, start: UInt64) {
        self.round = memberID << 48 | start & 0xFFFF_FFFF_FFFF
    }

    mutating func add(_ read: Read, until deadline: Duration) {
        if read.isSlow { self.slowCount += 1 }
        self.waiting.append(Waiting(read: read, deadline: deadline))
    }

    /// The context of a question to be asked now, if there is one.
    mutating func question(at now: Duration) -> [UInt8]? {
        if let askedAt {
            guard now - askedAt >= Self.timeout else { return nil }
        } else {
            guard !self.waiting.isEmpty || !self.asked.isEmpty else { return nil }
        }
        self.round &+= 1
        self.asked.append(Round(number: self.round, reads: self.waiting))
        self.waiting = []
        self.askedAt = now
        return (0..<8).map { UInt8(truncatingIfNeeded: self.round >> (56 - 8 * UInt64($0))) }
    }

    /// Takes an answer. It may be to any round that is not answered yet: one takes as long as the network does.
    mutating func confirm(_ state: ReadState) {
        let number = state.context.reduce(0) { $0 << 8 | UInt64($1) }
        guard let last = self.asked.lastIndex(where: { $0.number == number }) else { return }
        self.confirmed.append((state.index, self.asked[...last].flatMap(\.reads)))
        self.asked.removeSubrange(...last)
        if number == self.round { self.askedAt = nil }
    }

    /// Another member leads now: what the last one was asked is to be asked again at once.
    mutating func leaderChanged() { self.askedAt = nil }

    /// Those that may be answered, now that so much is applied.
    mutating func removeConfirmed(applied: UInt64) -> [Read] {
        guard let first = self.confirmed.first, first.index <= applied else { return [] }
        var reads: [Read] = []
        while let next = self.confirmed.first, next.index <= applied {
            for waiting in next.reads { reads.append(waiting.read) }
            self.confirmed.removeFirst()
        }
        if self.slowCount > 0 { self.slowCount -= reads.count(where: \.isSlow) }
        return reads
    }

    /// Gives up those whose time is over.
    mutating func expire(at now: Duration) -> [Read] {
        let all = self.waiting + self.asked.flatMap(\.reads) + self.confirmed.flatMap(\.reads)
        let late = all.filter { $0.deadline <= now }
        guard !late.isEmpty else { return [] }
        self.waiting.removeAll { $0.deadline <= now }
        for place in self.asked.indices { self.asked[place].reads.removeAll { $0.deadline <= now } }
        if self.asked.allSatisfy(\.reads.isEmpty) { self.asked = [] }
        for place in self.confirmed.indices { self.confirmed[place].reads.removeAll { $0.deadline <= now } }
        if self.asked.isEmpty { self.askedAt = nil }
        self.slowCount -= late.count(where: \.read.isSlow)
        return late.map(\.read)
    }
}
