internal import EtcdWire
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Synchronization

/// What goes between this member and the others, and how well. Told by the transport, from any thread.
///
/// Source: what etcd's `rafthttp`, `raftNode` and `backend` count under the same names.
final class PeerMeter: Sendable {
    struct Peer: Sendable, Hashable {
        /// Streams that stand, of both directions.
        var streams = 0
        /// How often the last of them was lost.
        var disconnections: UInt64 = 0
        var sentBytes: UInt64 = 0
        var receivedBytes: UInt64 = 0
        /// Messages that did not reach the peer.
        var failures: UInt64 = 0
        var roundTrip = Histogram(from: 0.0001, count: 16)
    }

    struct Stats: Sendable, Hashable {
        var peers: [UInt64: Peer] = [:]
        /// Heartbeats sent later than twice their interval after the one before.
        var lateHeartbeats: UInt64 = 0
        /// How long copies of the database were read, by clients and by peers.
        var snapshots = Histogram(from: 0.01, count: 17)
    }

    private struct State {
        var stats = Stats()
        /// The last one to each peer. Those of another term are of another time as the leader.
        var heartbeats: [UInt64: (term: UInt64, sent: Duration)] = [:]
    }

    private let heartbeatInterval: Duration
    private let state = Mutex(State())

    init(heartbeatInterval: Duration) { self.heartbeatInterval = heartbeatInterval }

    var stats: Stats { self.state.withLock { $0.stats } }

    // MARK: Peers

    func add(_ id: UInt64) { self.state.withLock { $0.stats.peers[id] = $0.stats.peers[id] ?? Peer() } }

    func remove(_ id: UInt64) {
        self.state.withLock { state in
            state.stats.peers[id] = nil
            state.heartbeats[id] = nil
        }
    }

    /// Nothing for who is no peer, or none any more.
    private func change(_ id: UInt64, _ body: (inout Peer) -> Void) {
        self.state.withLock { state in
            guard let index = state.stats.peers.index(forKey: id) else { return }
            body(&state.stats.peers.values[index])
        }
    }

    func opened(_ id: UInt64) { self.change(id) { $0.streams += 1 } }

    func closed(_ id: UInt64) {
        self.change(id) { peer in
            guard peer.streams > 0 else { return }
            peer.streams -= 1
            if peer.streams == 0 { peer.disconnections += 1 }
        }
    }

    func sent(_ bytes: Int, to id: UInt64) { self.change(id) { $0.sentBytes += UInt64(bytes) } }
    func received(_ bytes: Int, from id: UInt64) { self.change(id) { $0.receivedBytes += UInt64(bytes) } }
    func failed(_ messages: Int = 1, to id: UInt64) { self.change(id) { $0.failures += UInt64(messages) } }
    func answered(_ id: UInt64, after duration: Duration) { self.change(id) { $0.roundTrip.observe(duration) } }

    /// Asks a peer for something small, and notes how long the answer took.
    func probe(_ id: UInt64, _ url: String, _ client: PeerClient, _ headers: [(String, String)]) {
        let begin = SystemClock().uptime()
        client.send(.GET, url, PeerPath.probing, headers: headers).whenSuccess { response in
            if response.status == 200 { self.answered(id, after: SystemClock().uptime() - begin) }
        }
    }

    // MARK: This member

    /// Looks for heartbeats among messages that are sent now.
    func sending(_ messages: [RaftMessage], at uptime: Duration) {
        guard messages.contains(where: { $0.kind == .heartbeat }) else { return }
        self.state.withLock { state in
            for message in messages where message.kind == .heartbeat {
                if let last = state.heartbeats[message.to], last.term == message.term,
                    uptime - last.sent > self.heartbeatInterval * 2
                {
                    state.stats.lateHeartbeats += 1
                }
                state.heartbeats[message.to] = (message.term, uptime)
            }
        }
    }

    func closedSnapshot(after duration: Duration) { self.state.withLock { $0.stats.snapshots.observe(duration) } }
}
