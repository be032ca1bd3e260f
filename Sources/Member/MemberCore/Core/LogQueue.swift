internal import EtcdWire

/// The WAL writes that a member has requested and still waits for, oldest first.
struct LogQueue {
    struct Pending {
        let write: LogWrite
        /// Raft's messages that must not be sent or delivered before the write is durable.
        let responses: [RaftMessage]
        let since: Duration
        let bytes: Int
    }

    private var pending: [Pending] = []
    private var lastNumber: UInt64 = 0
    /// The number of the last write that is known to be durable.
    var durableNumber: UInt64 = 0
    /// Bytes of the entries that wait.
    private(set) var bytes = 0
    /// The last hard state that was passed to the writer.
    private(set) var hardState: HardState
    /// The index of the newest snapshot that is recorded in the WAL.
    private(set) var recordedSnapshot: UInt64
    /// How many of the pending writes record a leader's snapshot.
    private var receivedSnapshots = 0
    /// The last acknowledgement of entries that was queued.
    private var acknowledged: (term: UInt64, index: UInt64) = (0, 0)

    init(hardState: HardState, snapshot: UInt64) {
        self.hardState = hardState
        self.recordedSnapshot = snapshot
    }

    /// When the oldest write that is not durable was requested.
    var waitingSince: Duration? { self.pending.first { $0.write.number > self.durableNumber }?.since }
    var hasSnapshot: Bool { self.pending.contains { $0.write.snapshot != nil } }
    /// Whether a leader's snapshot waits to be recorded or installed.
    var hasReceivedSnapshot: Bool { self.receivedSnapshots > 0 }
    /// The oldest write, if it is durable.
    var nextDurable: Pending? { self.pending.first.flatMap { $0.write.number <= self.durableNumber ? $0 : nil } }

    /// - Returns: The write with its number, for the ``LogWriter``.
    mutating func add(_ write: consuming LogWrite, responses: [RaftMessage], at uptime: Duration) -> LogWrite {
        let responses = self.isCommitNotice(write, responses) ? [] : responses
        if let last = responses.last(where: \.isAcknowledgement) { self.acknowledged = (last.term, last.index) }
        self.lastNumber += 1
        write.number = self.lastNumber
        write.isAwaited = !responses.isEmpty || write.snapshot != nil
        self.hardState = write.hardState ?? self.hardState
        if case .received = write.snapshot { self.receivedSnapshots += 1 }
        let numbered = write
        if numbered.isAwaited {
            let bytes = numbered.entries.reduce(0) { $0 + $1.data.count }
            self.bytes += bytes
            self.pending.append(Pending(write: numbered, responses: responses, since: uptime, bytes: bytes))
        }
        return numbered
    }

    /// Whether the write only advances the commit index, and its responses only repeat the last acknowledgement.
    ///
    /// After a follower has acknowledged entry 7, the leader sends it an empty append with commit index 7. Acknowledging 7 again
    /// would be a quarter of a single client's Raft messages. A leader that missed the first acknowledgement, or is probing,
    /// repeats the append after each heartbeat. That no longer advances the commit index, so it gets a response.
    private func isCommitNotice(_ write: LogWrite, _ responses: [RaftMessage]) -> Bool {
        guard !write.hasData, let state = write.hardState, state.commit > self.hardState.commit else { return false }
        guard (state.term, state.vote) == (self.hardState.term, self.hardState.vote) else { return false }
        return responses.allSatisfy { $0.isAcknowledgement && ($0.term, $0.index) == self.acknowledged }
    }

    /// For a planted bug.
    mutating func skipSyncs() { self.durableNumber = self.lastNumber }

    mutating func removeFirst() {
        let first = self.pending.removeFirst()
        self.bytes -= first.bytes
        if case .received = first.write.snapshot { self.receivedSnapshots -= 1 }
        switch first.write.snapshot {
        case .own(let snapshot), .received(let snapshot): self.recordedSnapshot = snapshot.metadata.index
        case nil: break
        }
    }
}

extension RaftMessage {
    fileprivate var isAcknowledgement: Bool { self.kind == .appendResponse && !self.reject }
}
