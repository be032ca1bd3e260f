internal import Glibc
internal import NIOCore
internal import Synchronization

/// Whether a connection is in use. Its event loop writes this, and the limiter reads it.
final class ConnectionActivity: Sendable {
    /// Nanoseconds of uptime; 0 while it is in use.
    private let since = Atomic(NIODeadline.now().uptimeNanoseconds)

    var idleSince: NIODeadline? {
        let since = self.since.load(ordering: .relaxed)
        return since == 0 ? nil : .uptimeNanoseconds(since)
    }

    func isUsed() { self.since.store(0, ordering: .relaxed) }

    func isIdle(since: NIODeadline) { self.since.store(max(1, since.uptimeNanoseconds), ordering: .relaxed) }
}

/// A pipeline event that asks a connection to close for a new one. A connection in use declines.
struct CloseIfIdle: Sendable {
    let stays: @Sendable () -> Void
}

/// The open connections of a server, admitted by its ``ConnectionLimiter``.
final class OpenConnections: Sendable {
    private struct Connection {
        var channel: any Channel
        var activity: ConnectionActivity
        var client: ConnectionLimiter.Client
    }

    private struct State {
        var limiter: ConnectionLimiter
        var openConnections: [Int: Connection] = [:]
        var lastID = 0
    }

    private let state: Mutex<State>

    init(room: Int, hasOwner: Bool) {
        self.state = Mutex(State(limiter: ConnectionLimiter(room: room, hasOwner: hasOwner)))
    }

    /// Lets a new connection in, on its event loop.
    /// - Returns: Why it cannot stay; nil when it can.
    func admit(_ channel: any Channel, _ activity: ConnectionActivity) -> ConnectionRefusal? {
        let guest = Connection(channel: channel, activity: activity, client: Self.client(of: channel))
        let (id, refusal, leaving) = self.state.withLock { state in
            state.lastID += 1
            let id = state.lastID
            state.openConnections[id] = guest
            let openConnections = state.openConnections
            let verdict = state.limiter.connectionOpened(id, guest.client, at: .now()) {
                openConnections[$0]?.activity.idleSince
            }
            switch verdict {
            case .enters(let leaving): return (id, nil as ConnectionRefusal?, leaving.map { ($0, openConnections[$0]) })
            case .refused(let refusal, let leaving): return (id, refusal, leaving.map { ($0, openConnections[$0]) })
            }
        }
        channel.closeFuture.whenComplete { _ in
            self.state.withLock { state in
                state.openConnections[id] = nil
                state.limiter.left(id)
            }
        }
        for case (let id, let guest?) in leaving { self.ask(id, guest, isRefused: refusal != nil) }
        return refusal
    }

    private func ask(_ id: Int, _ connection: Connection, isRefused: Bool) {
        let wanted = CloseIfIdle {
            guard !isRefused else { return connection.channel.close(promise: nil) }
            // A new stream seems idle until the next tick. Each newcomer would ask it again, and no idle connection would go.
            connection.activity.isUsed()
            self.state.withLock { state in
                if state.openConnections[id] != nil { state.limiter.stayed(id, connection.client) }
            }
        }
        connection.channel.eventLoop.execute {
            connection.channel.pipeline.syncOperations.fireUserInboundEventTriggered(wanted)
        }
    }

    /// The kernel's `struct ucred`.
    private struct Credentials: Sendable {
        var process: Int32 = 0
        var user: UInt32 = 0
        var group: UInt32 = 0
    }

    private static func client(of channel: any Channel) -> ConnectionLimiter.Client {
        if let address = channel.remoteAddress?.ipAddress { return .address(address) }
        var user = UInt32.max
        if let options = channel as? any SocketOptionProvider {
            let credentials: EventLoopFuture<Credentials> = options.unsafeGetSocketOption(
                level: .socket, name: .init(rawValue: SO_PEERCRED))
            // On the connection's own loop it is known at once.
            credentials.assumeIsolated().whenSuccess { user = $0.user }
        }
        return user == geteuid() || user == 0 ? .owner : .user(user)
    }
}
