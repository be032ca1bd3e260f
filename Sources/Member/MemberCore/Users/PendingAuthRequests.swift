internal import Store

/// Requests with a token from another member, held until this member has applied the entry that issued it.
struct PendingAuthRequests {
    struct Waiting {
        var event: MemberCore.Event
        /// After which the token is not good.
        var deadline: Duration
        /// Of the entry that must be applied first.
        var index: UInt64
    }

    /// In the order in which they came.
    private(set) var all: [Waiting] = []

    var isEmpty: Bool { self.all.isEmpty }

    /// Whether one can go on.
    func isDue(applied: UInt64) -> Bool { self.all.contains { $0.index <= applied } }

    mutating func add(_ waiting: Waiting) { self.all.append(waiting) }

    mutating func removeAll() -> [Waiting] {
        defer { self.all = [] }
        return self.all
    }

    /// The entry that a stream waits for: what is asked on it is answered in order.
    func index(of stream: StreamID) -> UInt64? { self.all.first { $0.event.stream == stream }?.index }

    mutating func remove(_ stream: StreamID) { self.all.removeAll { $0.event.stream == stream } }
}

extension MemberCore.Event {
    fileprivate var stream: StreamID? { if case .watch(let stream, _) = self { stream } else { nil } }
}

extension MemberCore {
    /// Puts off what must wait for its token.
    mutating func postpone(_ event: Event, until deadline: Duration) -> Bool {
        guard self.store.isAuthEnabled, deadline > self.uptime, let index = self.entryBefore(event) else { return false }
        self.pendingAuth.add(PendingAuthRequests.Waiting(event: event, deadline: deadline, index: index))
        return true
    }

    /// The entry that must be applied before something is looked at; nil for none.
    private func entryBefore(_ event: Event) -> UInt64? {
        let who: Credentials?
        switch event {
        case .call(_, _, let caller), .keepAlive(_, _, let caller): who = caller
        case .watch(let stream, _):
            if let index = self.pendingAuth.index(of: stream) { return index }
            who = self.watches.credentials(of: stream)
        default: return nil
        }
        guard self.tokenVerifier == nil, let token = who?.token, let (letters, index) = SimpleTokens.split(token) else {
            return nil
        }
        let applied = self.store.appliedIndex
        guard index >= applied, !self.tokens.knows(letters) else { return nil }
        // Newer releases of etcd name the entry before the one that gives the token.
        return index == applied ? index + 1 : index
    }

    /// Looks again at what waited for a token.
    mutating func resumeTardy() {
        guard !self.pendingAuth.isEmpty else { return }
        for waiting in self.pendingAuth.removeAll() where !self.postpone(waiting.event, until: waiting.deadline) {
            self.carryOut(waiting.event)
        }
    }
}
