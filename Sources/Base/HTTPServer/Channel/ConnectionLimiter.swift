internal import NIOCore
internal import NIOHTTP1

/// Decides which connections a server accepts, and which it closes to make room. It holds no connection and reads no clock.
///
/// Idle connections lock nobody out: where there is no room, those that have been idle for longest make it. Only where all are
/// in use is someone refused. No client has more than its share, and the server's owner has places that no one else takes.
struct ConnectionLimiter {
    enum Client: Hashable, Sendable {
        /// Whom the server's process belongs to, or root, on a socket's file.
        case owner
        /// Another user there.
        case user(UInt32)
        case address(String)

        /// Behind a proxy on this machine all clients are one.
        var isLocal: Bool {
            guard case .address(let address) = self else { return false }
            return address.hasPrefix("127.") || address == "::1" || address.hasPrefix("::ffff:127.")
        }
    }

    enum Verdict: Hashable {
        case enters(leaving: [Int])
        /// It stays for as long as it takes to tell it why.
        case refused(ConnectionRefusal, leaving: [Int])
    }

    private struct ClientGroup {
        var openConnections: Set<Int> = []
        /// After a search that found no idle one. With thousands of guests a search takes a while.
        var nextSearch = NIODeadline.uptimeNanoseconds(0)
    }

    private static let pause = TimeAmount.milliseconds(100)

    let room: Int
    /// Places for the owner alone.
    let reserve: Int
    private var clients: [Int: Client] = [:]
    private var crowds: [Client: ClientGroup] = [:]
    private var nextSearch = NIODeadline.uptimeNanoseconds(0)
    /// Those that are told why they cannot stay, the first one first.
    private var refused: [Int] = []

    /// - Parameter hasOwner: Whether the server listens on a socket's file, where it sees whose a connection is.
    init(room: Int, hasOwner: Bool) {
        self.room = max(1, room)
        self.reserve = hasOwner ? self.room / 8 : 0
    }

    /// How many a client may have.
    func share(of client: Client) -> Int {
        if client == .owner { return self.room }
        return max(1, client.isLocal ? self.room - self.room / 8 : self.room / 4)
    }

    /// How many can be told at once why they are refused.
    var refusals: Int { min(64, max(1, self.room / 8)) }

    /// A connection has come.
    /// - Parameter idleSince: Since when a connection does nothing; nil while it is in use.
    mutating func connectionOpened(
        _ id: Int, _ client: Client, at now: NIODeadline, idleSince: (Int) -> NIODeadline?
    ) -> Verdict {
        var leaving: [Int] = []
        let (own, share) = (self.crowds[client]?.openConnections.count ?? 0, self.share(of: client))
        if own >= share {
            leaving = self.idle(of: client, excess: own - share, now, idleSince)
            if leaving.isEmpty { return self.refuse(id, .client(client.name, connections: own)) }
        } else if self.clients.count >= (client == .owner ? self.room : self.room - self.reserve) {
            leaving = self.idle(for: client, excess: max(0, self.clients.count - self.room), now, idleSince)
            if leaving.isEmpty { return self.refuse(id, .full(connections: self.clients.count)) }
        }
        for connection in leaving { self.remove(connection) }
        self.add(id, client)
        return .enters(leaving: leaving)
    }

    /// One that was to leave was in use after all. It exceeds the limit until the next arrival makes room for it.
    mutating func stayed(_ id: Int, _ client: Client) { self.add(id, client) }

    mutating func left(_ id: Int) {
        self.remove(id)
        self.refused.removeAll { $0 == id }
    }

    private mutating func add(_ id: Int, _ client: Client) {
        self.clients[id] = client
        self.crowds[client, default: ClientGroup()].openConnections.insert(id)
    }

    private mutating func remove(_ id: Int) {
        guard let client = self.clients.removeValue(forKey: id) else { return }
        self.crowds[client]?.openConnections.remove(id)
        if self.crowds[client]?.openConnections.isEmpty == true { self.crowds[client] = nil }
    }

    private mutating func refuse(_ id: Int, _ refusal: ConnectionRefusal) -> Verdict {
        self.refused.append(id)
        guard self.refused.count > self.refusals else { return .refused(refusal, leaving: []) }
        return .refused(refusal, leaving: [self.refused.removeFirst()])
    }

    /// Makes room among a client's own.
    private mutating func idle(
        of client: Client, excess: Int, _ now: NIODeadline, _ idleSince: (Int) -> NIODeadline?
    ) -> [Int] {
        guard let crowd = self.crowds[client], client == .owner || now >= crowd.nextSearch else { return [] }
        let idle = Self.longestIdle(crowd.openConnections, excess: excess, idleSince)
        if idle.isEmpty { self.crowds[client]?.nextSearch = now + Self.pause }
        return idle
    }

    /// Makes room among all: the client with most connections goes first, and the owner's stay.
    private mutating func idle(
        for client: Client, excess: Int, _ now: NIODeadline, _ idleSince: (Int) -> NIODeadline?
    ) -> [Int] {
        guard client == .owner || now >= self.nextSearch else { return [] }
        let others = self.crowds.filter { $0.key != .owner }.sorted {
            $0.value.openConnections.count > $1.value.openConnections.count
        }
        for (_, crowd) in others {
            let idle = Self.longestIdle(crowd.openConnections, excess: excess, idleSince)
            if !idle.isEmpty { return idle }
        }
        if client == .owner { return self.idle(of: client, excess: excess, now, idleSince) }
        self.nextSearch = now + Self.pause
        return []
    }

    /// Several of many, so that not every newcomer costs a search.
    /// - Parameter excess: How many connections exceed the limit. That many more leave.
    private static func longestIdle(_ openConnections: Set<Int>, excess: Int, _ idleSince: (Int) -> NIODeadline?) -> [Int] {
        let idle = openConnections.compactMap { connection in idleSince(connection).map { (since: $0, guest: connection) } }
        let count = max(1 + excess, openConnections.count / 64)
        return idle.sorted { ($0.since, $0.guest) < ($1.since, $1.guest) }.prefix(count).map(\.guest)
    }
}

extension ConnectionLimiter.Client {
    fileprivate var name: String {
        switch self {
        case .owner: "the server's owner"
        case .user(let user): "user \(user)"
        case .address(let address): address
        }
    }
}

/// Why a connection cannot stay.
package enum ConnectionRefusal: Hashable, Sendable, CustomStringConvertible {
    /// The client has its share of them, and uses all.
    case client(String, connections: Int)
    /// All that the server has room for are in use.
    case full(connections: Int)

    package var description: String {
        switch self {
        case .client(let name, let count):
            "too many connections from \(name): all \(count) are in use; end some of them, or try again later"
        case .full(let count): "no room for another connection: all \(count) are in use; try again later"
        }
    }

    /// 429 where the client can do something about it, else 503.
    package var response: HTTP1Response {
        switch self {
        case .client: HTTP1Response(.tooManyRequests, "text/plain; charset=utf-8", "\(self)\n")
        case .full: HTTP1Response(.serviceUnavailable, "text/plain; charset=utf-8", "\(self)\n")
        }
    }
}
