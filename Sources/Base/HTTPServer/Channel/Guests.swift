internal import Glibc
internal import NIOCore
internal import Synchronization

/// Whether a connection is in use: written by its event loop, read by whoever looks for room.
final class Presence: Sendable {
    /// Nanoseconds of uptime; 0 while it is in use.
    private let since = Atomic(NIODeadline.now().uptimeNanoseconds)

    var idleSince: NIODeadline? {
        let since = self.since.load(ordering: .relaxed)
        return since == 0 ? nil : .uptimeNanoseconds(since)
    }

    func isUsed() { self.since.store(0, ordering: .relaxed) }

    func isIdle(since: NIODeadline) { self.since.store(max(1, since.uptimeNanoseconds), ordering: .relaxed) }
}

/// Asks a connection, through its pipeline, to make room for another one. One that is in use says that it stays.
struct RoomWanted: Sendable {
    let stays: @Sendable () -> Void
}

/// The connections of a server, as its ``Doorkeeper`` lets them in.
final class Guests: Sendable {
    private struct Guest {
        var channel: any Channel
        var presence: Presence
        var client: Doorkeeper.Client
    }

    private struct State {
        var doorkeeper: Doorkeeper
        var guests: [Int: Guest] = [:]
        var lastID = 0
    }

    private let state: Mutex<State>

    init(room: Int, hasOwner: Bool) {
        self.state = Mutex(State(doorkeeper: Doorkeeper(room: room, hasOwner: hasOwner)))
    }

    /// Lets a new connection in, on its event loop.
    /// - Returns: Why it cannot stay; nil when it can.
    func admit(_ channel: any Channel, _ presence: Presence) -> ConnectionRefusal? {
        let guest = Guest(channel: channel, presence: presence, client: Self.client(of: channel))
        let (id, refusal, leaving) = self.state.withLock { state in
            state.lastID += 1
            let id = state.lastID
            state.guests[id] = guest
            let guests = state.guests
            let verdict = state.doorkeeper.arrived(id, guest.client, at: .now()) { guests[$0]?.presence.idleSince }
            switch verdict {
            case .enters(let leaving): return (id, nil as ConnectionRefusal?, leaving.map { ($0, guests[$0]) })
            case .refused(let refusal, let leaving): return (id, refusal, leaving.map { ($0, guests[$0]) })
            }
        }
        channel.closeFuture.whenComplete { _ in
            self.state.withLock { state in
                state.guests[id] = nil
                state.doorkeeper.left(id)
            }
        }
        for case (let id, let guest?) in leaving { self.ask(id, guest, isRefused: refusal != nil) }
        return refusal
    }

    private func ask(_ id: Int, _ guest: Guest, isRefused: Bool) {
        let wanted = RoomWanted {
            guard !isRefused else { return guest.channel.close(promise: nil) }
            // A new stream seems idle until the next tick. Each newcomer would ask it again, and no idle connection would go.
            guest.presence.isUsed()
            self.state.withLock { state in
                if state.guests[id] != nil { state.doorkeeper.stayed(id, guest.client) }
            }
        }
        guest.channel.eventLoop.execute { guest.channel.pipeline.syncOperations.fireUserInboundEventTriggered(wanted) }
    }

    /// The kernel's `struct ucred`.
    private struct Credentials: Sendable {
        var process: Int32 = 0
        var user: UInt32 = 0
        var group: UInt32 = 0
    }

    private static func client(of channel: any Channel) -> Doorkeeper.Client {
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
