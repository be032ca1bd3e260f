internal import EtcdFiles
internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import Platform

/// The snapshot transfers to one peer: runs them, logs how they end, and reports that to Raft. Lives on the link's event loop.
///
/// Raft sends the next snapshot at the first heartbeat response after it learns of a failure. So a failure is logged at once,
/// but reported only after the retry delay.
final class PeerSnapshots {
    private let peer: UInt64
    private let context: PeerContext
    /// By their numbers. Raft waits only for the newest.
    private var running: [UInt64: SnapshotPost] = [:]
    private var newest: UInt64 = 0
    private var failures = 0
    private var delayedReport: Scheduled<Void>?

    init(to peer: UInt64, _ context: PeerContext) {
        self.peer = peer
        self.context = context
    }

    /// - Parameter onFailure: Called if the transfer fails, so that the next one can use another URL.
    func send(_ transfer: SnapshotTransfer, to url: String, onFailure: @escaping () -> Void) {
        // Raft would take a report about an earlier transfer for one about this transfer.
        self.delayedReport.take()?.cancel()
        self.newest += 1
        // The peer ignores a snapshot of an earlier term.
        for post in self.running.values where post.term < transfer.message.term { post.fail("the term has changed") }
        let (number, begin) = (self.newest, SystemClock().uptime())
        self.running[number] = SnapshotPost(transfer, to: url, self.context) { outcome in
            self.context.meter.closedSnapshot(after: SystemClock().uptime() - begin)
            if outcome != .accepted { onFailure() }
            self.ended(number, outcome)
        }
    }

    /// The peer was removed, or this member stops.
    func cancel() {
        for post in self.running.values { post.fail("the peer was removed, or this member is stopping") }
        self.delayedReport.take()?.cancel()
    }

    private func ended(_ number: UInt64, _ outcome: SnapshotPost.Outcome) {
        let (peer, mailbox, meter) = (self.peer, self.context.mailbox, self.context.meter)
        let bytes = self.running.removeValue(forKey: number)?.sentBytes ?? 0
        if outcome == .accepted { meter.sent(Int(bytes), to: peer) } else { meter.failed(to: peer) }
        guard number == self.newest else { return }
        switch outcome {
        case .accepted:
            self.failures = 0
            mailbox.send(.noted(.snapshotSent(peer)))
            mailbox.send(.snapshotSent(peer, succeeded: true))
        case .removed: mailbox.send(.removedByPeers)
        case .failed(let reason):
            self.failures += 1
            mailbox.send(.noted(.snapshotSendFailed(peer, reason: reason)))
            mailbox.send(.unreachable(peer))
            let delay = self.context.snapshotTimeouts.retryDelay(afterFailures: self.failures, sentBytes: bytes)
            self.delayedReport = self.context.loop.scheduleTask(in: delay) {
                _ = mailbox.send(.snapshotSent(peer, succeeded: false))
            }
        }
    }
}
