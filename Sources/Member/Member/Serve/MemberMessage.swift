internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Store

/// What event loops hand to the member's thread.
enum MemberMessage: Sendable {
    /// Who asks is told while requests need a user.
    case call(CallID, ClientRequest, Credentials?)
    /// A call of `KV.RangeStream`, or why it is refused.
    case rangeStream(CallID, Result<RangeRequest, GRPCStatus>, Credentials?)
    case watchOpened(StreamID, StreamCall)
    case watch(StreamID, WatchRequest)
    case keepAliveOpened(StreamID, StreamCall)
    case keepAlive(StreamID, LeaseKeepAliveRequest)
    case writable(StreamID)
    /// The client says no more on a stream, and waits for what it has asked.
    case halfClosed(StreamID)
    /// A status ends a stream. Nil: it is gone.
    case streamEnded(StreamID, GRPCStatus?)
    case snapshot(StreamCall, SnapshotSender)
    /// A call whose password has been hashed.
    case hashed(CallID, AuthCall, Credentials?)
    /// Nil: there was no time to look at it.
    case passwordChecked(PasswordCheck, isRight: Bool?)
    case probe(HealthProbe, HealthProbes.Respond)
    case metrics(@Sendable (MemberStats, CallCounts) -> Void)
    case version(@Sendable (HTTP1Response) -> Void)
    /// From peers.
    case peer([RaftMessage])
    case unreachable(UInt64)
    /// No connection with a peer is left.
    case disconnected(UInt64)
    /// A peer is heard on a stream of its own, or on none any more.
    case contact(UInt64, isThere: Bool)
    case snapshotSent(UInt64, succeeded: Bool)
    /// The others say that this member is one no more.
    case removedByPeers
    /// What a peer asks for that this member's thread must answer, and the body of its request.
    case peerRequest(PeerRoute, [UInt8], @Sendable (PeerReply) -> Void)
    /// What became of a request that was handed on to the leader.
    case forwarded(MemberCore.Forward, Result<PeerClient.Response, any Error>)
    /// What each other member says its release is; nil where it does not answer.
    case versions([UInt64: String?])
    /// What the others hold. It is settled once this member has applied all that they had then.
    case hashes(KeyHashes, isSettled: Bool)
    /// What came of a step of a defragmentation.
    case defragmented(Result<BoltCopy, StoreError>)
    /// The result of WAL writes, of a database sync, or of the search for free pages.
    case disk(MemberCore.Event)
    /// Something that the log may tell of.
    case noted(MemberEventLog.Event)
    case tick
    /// The member is about to end: it hands over what it leads, and then answers.
    case resign(@Sendable () -> Void)
    case stop(@Sendable (MemberError?) -> Void)
}

typealias MemberScheduler = TurnScheduler<MemberMessage>

extension MemberScheduler {
    /// Lets event loops and the WAL's thread take the turns of single reads and writes. A read then stays on its loop, and
    /// a write goes only to the WAL's thread and back.
    convenience init() {
        self.init(wakeUp: .tick) { $0.isShortTurn }
    }
}

extension [MemberMessage] {
    var isShortTurn: Bool { (1...2).contains(self.count) && self.allSatisfy(\.isShort) }
}

extension MemberMessage {
    fileprivate var isShort: Bool {
        switch self {
        case .call(_, let request, _): request.usesSingleKeys
        case .disk(.logWritten): true
        case .peer(let messages):
            messages.allSatisfy { $0.kind != .snapshot }
                && messages.reduce(0) { $0 + max(1, $1.entries.count) } <= MemberCore.shortTurnLimit
        default: false
        }
    }
}
