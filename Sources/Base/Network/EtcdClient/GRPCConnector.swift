package import EtcdWire
internal import Synchronization

/// Opens connections to real clusters, over gRPC. Connections to the same endpoint share one HTTP/2 connection.
package final class GRPCConnector: EtcdConnector {
    let dialer: Dialer
    private let configuration: Configuration
    private let state = Mutex(State())

    /// How connections are kept.
    package struct Configuration: Sendable {
        /// Pings keep a load balancer from closing the connection of a long call, and detect a dead member under a stream.
        package var keepalive = Keepalive()
        /// An endpoint that was not used for this long is removed.
        var idleLimit = Duration.seconds(600)

        package init() {}
    }

    /// HTTP/2 pings on a connection with a call in progress.
    package struct Keepalive: Sendable, Hashable {
        /// Between pings. Servers close connections that ping more often than they allow: etcd allows one in 5 s.
        package var time = Duration.seconds(10)
        /// Without a response within this time, a watch or snapshot fails. Other calls wait for their deadline.
        package var timeout = Duration.seconds(5)

        package init() {}
    }

    private struct State {
        var channels: [Target: MemberChannel] = [:]
        var streams: [ObjectIdentifier: MemberTransport] = [:]
        /// The connections among `streams` that wait for another watch. The WAL archiver runs one short watch after another.
        var spares: [Target: StreamConnection] = [:]
        var lastSweep = ContinuousClock.now
        var isClosed = false
    }

    /// A connection that carries one stream at a time.
    struct StreamConnection {
        let target: Target
        let transport: MemberTransport
        /// It gets no new stream after this, because a NAT may have dropped it, or its name may lead to another server.
        let expiry = ContinuousClock.now + .seconds(300)
    }

    /// Whom to connect to, and as whom.
    struct Target: Hashable {
        var endpoint: Endpoint
        var credentials: ClientCredentials?
    }

    package convenience init(_ configuration: Configuration = Configuration()) {
        self.init(configuration, dialer: Dialer(keepalive: configuration.keepalive))
    }

    init(_ configuration: Configuration, dialer: Dialer) {
        self.configuration = configuration
        self.dialer = dialer
    }

    package func connect(
        to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?
    ) -> any EtcdConnection {
        self.sweep()
        return GRPCConnection(to: endpoints, as: credentials, timeout: timeout, connector: self)
    }

    package func close() async {
        let (channels, streams) = self.state.withLock { state in
            defer {
                state.channels = [:]
                state.streams = [:]
                state.spares = [:]
                state.isClosed = true
            }
            return (Array(state.channels.values), Array(state.streams.values))
        }
        for channel in channels { channel.close() }
        for stream in streams { stream.close() }
    }

    /// The shared channel to an endpoint.
    func channel(to target: Target) throws(EtcdError) -> MemberChannel {
        let channel = self.state.withLock { state -> MemberChannel? in
            guard !state.isClosed else { return nil }
            if let channel = state.channels[target] { return channel }
            let channel = MemberChannel(to: target, dialer: self.dialer) { [weak self] in await self?.newToken(for: $0) }
            state.channels[target] = channel
            return channel
        }
        guard let channel else { throw Self.closed }
        return channel
    }

    /// A new token for the channel's user, from another member of the same cluster that has accepted that user.
    private func newToken(for channel: MemberChannel) async -> String? {
        guard let user = channel.target.credentials?.user, !user.cluster.isEmpty else { return nil }
        let others = self.state.withLock { state in
            state.channels.values.filter { $0 !== channel && $0.target.credentials?.user == user }
        }
        let request = AuthenticateRequest(name: user.name, password: user.password)
        let candidates = others.filter { $0.token != nil }.sorted { $0.lastUse > $1.lastUse }
        for other in candidates.filter({ !$0.isSuspect }) + candidates.filter(\.isSuspect) {
            if let token = try? await other.authenticate(request) { return token }
        }
        return nil
    }

    /// A connection of its own for one stream.
    func openStream(to target: Target) throws(CallFailure) -> StreamConnection {
        let transport = try MemberTransport(to: target, dialer: self.dialer, pingTimeout: self.configuration.keepalive.timeout)
        let isClosed = self.state.withLock { state in
            if !state.isClosed { state.streams[ObjectIdentifier(transport)] = transport }
            return state.isClosed
        }
        guard !isClosed else {
            transport.close()
            throw CallFailure(Self.closed)
        }
        return StreamConnection(target: target, transport: transport)
    }

    /// The connection of an earlier watch, if one was kept. The server may have closed it since.
    func takeSpare(to target: Target) -> StreamConnection? {
        guard let spare = self.state.withLock({ $0.spares.removeValue(forKey: target) }) else { return nil }
        if spare.expiry > .now { return spare }
        self.endStream(spare)
        return nil
    }

    /// Closes a stream's connection, or keeps it as the endpoint's one spare.
    func endStream(_ connection: StreamConnection, isReusable: Bool = false) {
        let isKept = self.state.withLock { state in
            guard isReusable, !state.isClosed, state.spares[connection.target] == nil else {
                state.streams[ObjectIdentifier(connection.transport)] = nil
                return false
            }
            state.spares[connection.target] = connection
            return true
        }
        if !isKept { connection.transport.close() }
    }

    /// Forgets endpoints that are no longer used, looking at most once in a tenth of the limit.
    private func sweep() {
        let now = ContinuousClock.now
        let limit = self.configuration.idleLimit
        let (unused, expired) = self.state.withLock { state -> ([MemberChannel], [StreamConnection]) in
            guard now - state.lastSweep > limit / 10 else { return ([], []) }
            state.lastSweep = now
            let unused = state.channels.values.filter { now - $0.lastUse > limit }
            for channel in unused { state.channels[channel.target] = nil }
            let expired = state.spares.values.filter { $0.expiry <= now }
            for spare in expired { state.spares[spare.target] = nil }
            return (unused, expired)
        }
        for spare in expired { self.endStream(spare) }
        for channel in unused { channel.shutDown() }
    }

    private static let closed = EtcdError(.unavailable, "the connector is closed", isUnsent: true)
}

extension GRPCConnector.Target {
    /// Leaves the certificates out for a plaintext endpoint.
    init(_ endpoint: Endpoint, as credentials: ClientCredentials?) {
        let user = credentials?.user.map { ClientCredentials(certificate: nil, key: nil, authorities: nil, user: $0) }
        self.init(endpoint: endpoint, credentials: endpoint.scheme == .http ? user : credentials)
    }
}
