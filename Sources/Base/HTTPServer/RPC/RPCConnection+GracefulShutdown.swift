extension RPCConnection {
    /// Whether the client has been told to go elsewhere.
    var isDraining: Bool {
        if case .no = self.http2.draining { false } else { true }
    }

    /// Whether a call of this method lasts for as long as its client likes, as a watch does.
    func lastsAtWill(_ route: Int) -> Bool {
        if case .bidirectional = self.methods.handlers[route] { true } else { false }
    }

    /// Tells the client to go elsewhere, and ends the calls that would last for as long as it likes. The others end by
    /// themselves.
    ///
    /// In this order: who is told first that a watch has ended opens it again here. And always with a status: where a
    /// connection ends after GOAWAY with a stream open, the gRPC library of etcdctl 3.5.1 reports the code `Unknown`, on which
    /// etcd's client gives up a watch for good. It goes on after `Unavailable`.
    mutating func drain() {
        self.http2.drain()
        self.endCalls(onlyAtWill: true)
    }

    /// Ends all calls: there is no more time.
    mutating func endCalls() {
        self.http2.finishAnnouncing()
        self.endCalls(onlyAtWill: false)
    }

    private mutating func endCalls(onlyAtWill: Bool) {
        for slot in self.calls.indices where self.calls[slot].phase != .none {
            if onlyAtWill, !self.lastsAtWill(self.calls[slot].route) { continue }
            let key = StreamKey(slot: UInt32(slot), generation: self.calls[slot].generation)
            let isWithHandler = self.calls[slot].phase == .answering
            self.finish(slot, key, self.farewell)
            if isWithHandler { self.methods.unaryCancelled?(self.id(key)) }
        }
        if self.http2.hasPending { self.work() }
    }
}
