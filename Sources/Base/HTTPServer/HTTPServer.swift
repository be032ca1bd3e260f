internal import Glibc
package import NIOCore
internal import NIOHTTP1
package import NIOPosix
internal import NIOSSL
internal import Network
internal import Platform
internal import Synchronization

/// Serves gRPC, and other requests over HTTP/1 and HTTP/2 beside it, on the same addresses: a connection's first bytes tell
/// which it speaks.
///
/// Handlers run on the event loops. Answers that come later are handed over by ``send(_:)``, from any thread.
package final class HTTPServer: Sendable {
    private struct State {
        var listeners: [any Channel] = []
        var ticks: [RepeatedTask] = []
        var connections = 0
        var isOpen = false
        var isDown = false
        var shutdown: Task<Void, Never>?
        /// Told when there is no connection left.
        var whenEmpty: EventLoopPromise<Void>?
    }

    let configuration: HTTPServerConfiguration
    let methods: MethodTable
    private let http1: HTTP1Handler
    private let onOpen: @Sendable () -> Void
    private let group: MultiThreadedEventLoopGroup
    /// One for each event loop.
    let mailboxes: [LoopMailbox]
    private let state = Mutex(State())
    private let bounds: ConnectionBounds
    private let openConnections: OpenConnections
    /// With those that are closing: over TLS a client may take seconds to agree to it.
    private let maxChannels: Int
    private let refusal: @Sendable (ConnectionRefusal) -> HTTP1Response
    /// Every connection is closed, and the event loops may end.
    private let isOver = Atomic(false)
    private let innerCalls = Atomic<UInt64>(0)
    var hasEnded: Bool { self.isOver.load(ordering: .acquiring) }

    /// - Parameters:
    ///   - onOpen: Called by ``open()``.
    ///   - refusal: What a client over HTTP/1 is told that there is no room for.
    ///   - http1: Answers requests that are not gRPC; by default each is told 404.
    ///   - group: The event loops; the caller ends them, after ``shutdown(grace:)``.
    package init(
        configuration: HTTPServerConfiguration, methods: MethodTable, group: MultiThreadedEventLoopGroup,
        onOpen: @escaping @Sendable () -> Void = {},
        refusal: @escaping @Sendable (ConnectionRefusal) -> HTTP1Response = { $0.response },
        http1: @escaping HTTP1Handler = { _, respond in respond(HTTP1Response(.notFound)) }
    ) {
        self.configuration = configuration
        let limits = configuration.limits
        let hasOwner = configuration.addresses.contains { if case .unix = $0 { true } else { false } }
        let capacity = min(limits.maxConnections, OpenFiles.forConnections)
        self.openConnections = OpenConnections(room: capacity, hasOwner: hasOwner)
        self.maxChannels = capacity + min(max(8, capacity / 2), (OpenFiles.limit - capacity) / 2)
        self.bounds = ConnectionBounds(connections: limits.maxConnections, handshakes: limits.maxHandshakes)
        self.refusal = refusal
        self.methods = methods
        self.http1 = http1
        self.onOpen = onOpen
        self.group = group
        self.mailboxes = group.makeIterator().enumerated().map { number, loop in
            LoopMailbox(
                loop: loop, number: UInt32(number), methods: methods.handlers.count, timesCalls: configuration.timesCalls)
        }
    }

    /// Connections that are open.
    var connectionCount: Int { self.state.withLock(\.connections) }

    /// Tells, on some event loop, what has been counted since the server started.
    package func countCalls(_ body: @escaping @Sendable (CallCounts) -> Void) {
        let empty = self.methods.counts
        let parts = self.mailboxes.map { mailbox in
            mailbox.loop.submit { mailbox.connections.value.counter.counts(empty) }
        }
        let all = EventLoopFuture.reduce(into: empty, parts, on: self.group.next()) { $0.add($1) }
        all.whenSuccess { body($0) }
    }

    /// Listens on every address of the configuration, or on none and throws.
    /// - Parameter opens: Whether connections are taken from now on. Otherwise they wait for ``open()``.
    /// - Returns: The addresses, ports chosen.
    package func start(opens: Bool = true) async throws -> [SocketAddress] {
        if opens { self.state.withLock { $0.isOpen = true } }
        var listeners: [any Channel] = []
        do {
            for address in self.configuration.addresses {
                listeners.append(try await self.listen(address, self.configuration.security[address]))
            }
        } catch {
            for listener in listeners { try? await listener.close() }
            throw error
        }
        let bound = listeners.map(\.localAddress)
        for (address, local) in zip(self.configuration.addresses, bound) {
            // The host may have no IPv6, or the port may be in use there.
            guard let wildcard = HTTPServerConfiguration.Address.ipv6Counterpart(of: local),
                let listener = try? await self.listen(wildcard, self.configuration.security[address], isIPv6Only: true)
            else { continue }
            listeners.append(listener)
        }
        let ticks = self.mailboxes.map { mailbox in
            mailbox.loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
                mailbox.connections.value.tick()
            }
        }
        let isOpen = self.state.withLock { state in
            precondition(state.listeners.isEmpty && !state.isDown, "a server starts once")
            state.listeners = listeners
            state.ticks = ticks
            return state.isOpen
        }
        if isOpen { Self.open(listeners) }
        return bound.compactMap(\.self)
    }

    /// Takes the connections that wait, and those to come.
    package func open() {
        let listeners = self.state.withLock { state in
            state.isOpen = true
            return state.listeners
        }
        Self.open(listeners)
        self.onOpen()
    }

    private static func open(_ listeners: [any Channel]) {
        for listener in listeners { listener.setOption(.autoRead, value: true).whenFailure { _ in } }
    }

    /// Spreads the calls of this process over the event loops.
    func nextMailbox() -> LoopMailbox {
        let number = self.innerCalls.add(1, ordering: .relaxed).newValue
        return self.mailboxes[Int(number % UInt64(self.mailboxes.count))]
    }

    /// Hands answers to the connections, waking each event loop at most once. Those that come after ``shutdown(grace:)`` are
    /// dropped.
    package func send(_ batch: ReplyBatch) {
        guard !self.hasEnded else { return }
        for (number, part) in batch.parts.enumerated() where !part.entries.isEmpty { self.mailboxes[number].send(part) }
    }

    /// Stops listening, tells every client to go elsewhere (GOAWAY), ends the streams that only their clients would end, and
    /// waits for the other calls under way. Those that are left after `grace` are ended too, and who does not read that within
    /// half a second, or `grace` if that is less, is closed. A later call waits for the first one.
    package func shutdown(grace: TimeAmount) async {
        await self.state.withLock { state in
            let shutdown = state.shutdown ?? Task { await self.closeConnections(grace: grace) }
            state.shutdown = shutdown
            return shutdown
        }.value
    }

    private func closeConnections(grace: TimeAmount) async {
        let listeners = self.state.withLock { state in
            state.isDown = true
            defer { state.listeners = [] }
            return state.listeners
        }
        for listener in listeners { try? await listener.close() }
        let empty = self.group.next().makePromise(of: Void.self)
        let isEmpty = self.state.withLock { state in
            if state.connections > 0 { state.whenEmpty = empty }
            return state.connections == 0
        }
        if isEmpty { empty.succeed() }
        for mailbox in self.mailboxes { mailbox.gate.execute { mailbox.connections.value.drain() } }
        let loop = self.group.next()
        let timers = [
            loop.scheduleTask(in: grace) {
                for mailbox in self.mailboxes { mailbox.gate.execute { mailbox.connections.value.endCalls() } }
            },
            loop.scheduleTask(in: grace + min(grace, .milliseconds(500))) {
                for mailbox in self.mailboxes { mailbox.gate.execute { mailbox.connections.value.closeAll() } }
            },
        ]
        try? await empty.futureResult.get()
        self.isOver.store(true, ordering: .releasing)
        for timer in timers { timer.cancel() }
        for tick in self.state.withLock(\.ticks) { tick.cancel() }
        // Calls that this process makes itself have no connection that was waited for.
        for mailbox in self.mailboxes { await mailbox.gate.close { mailbox.connections.value.closeAll() } }
    }

    // MARK: Listening

    private func listen(
        _ address: HTTPServerConfiguration.Address, _ security: HTTPServerConfiguration.Security?, isIPv6Only: Bool = false
    ) async throws -> any Channel {
        var bootstrap = ServerBootstrap(group: self.group)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.autoRead, value: false)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 64 << 10, high: 512 << 10))
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try self.accept(channel, security) }
            }
        if isIPv6Only {
            bootstrap = bootstrap.serverChannelOption(
                ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only), value: 1)
        }
        switch address {
        case .tcp(let host, let port):
            return try await bootstrap.childChannelOption(.tcpOption(.tcp_nodelay), value: 1).bind(host: host, port: port).get()
        case .unix(let path):
            await self.removeStaleSocket(path)
            return try await bootstrap.bind(unixDomainSocketPath: path).get()
        }
    }

    /// Removes a socket's file when no one listens on it any more, as after a crash. Any other file is left alone.
    private func removeStaleSocket(_ path: String) async {
        var file = stat()
        guard unsafe lstat(path, &file) == 0, file.st_mode & S_IFMT == S_IFSOCK else { return }
        do {
            let other = try await ClientBootstrap(group: self.group).connect(unixDomainSocketPath: path).get()
            other.close(promise: nil)
        } catch let error as IOError where error.errnoCode == ECONNREFUSED {
            unsafe unlink(path)
        } catch {}
    }

    /// A new connection.
    private func accept(_ channel: any Channel, _ security: HTTPServerConfiguration.Security?) throws {
        guard let mailbox = self.mailboxes.first(where: { $0.loop === channel.eventLoop }) else {
            preconditionFailure("a connection is on a loop of the server's group")
        }
        let isWelcome = self.state.withLock { state in
            guard !state.isDown, state.connections < self.maxChannels else { return false }
            state.connections += 1
            return true
        }
        guard isWelcome else { throw ChannelError.ioOnClosedChannel }
        channel.closeFuture.whenComplete { _ in self.connectionClosed() }
        let activity = ConnectionActivity()
        let refusal = self.openConnections.admit(channel, activity)
        if let security { try self.bounds.secure(channel, security, timeout: self.configuration.limits.handshakeTimeout) }
        let sniffer = ProtocolSniffer(
            connections: mailbox.connections.value, timeout: self.configuration.limits.handshakeTimeout
        ) { channel, place, isHTTP2 in
            if let refusal {
                try self.refuse(channel, place, isHTTP2, mailbox.connections.value, refusal)
            } else {
                try self.configure(channel, place, isHTTP2, mailbox.connections.value, activity)
            }
        }
        try channel.pipeline.syncOperations.addHandler(sniffer)
    }

    private func configure(
        _ channel: any Channel, _ place: RPCConnection.Place, _ isHTTP2: Bool, _ connections: LoopConnections,
        _ activity: ConnectionActivity
    ) throws {
        guard isHTTP2 else { return try self.addHTTP1(channel, place, connections, activity, self.http1) }
        let rpc = self.rpc(channel, place, connections)
        try channel.pipeline.syncOperations.addHandler(RPCHandler(rpc, connections: connections, activity: activity))
    }

    /// Tells a client, in the protocol that it speaks, why it cannot stay.
    private func refuse(
        _ channel: any Channel, _ place: RPCConnection.Place, _ isHTTP2: Bool, _ connections: LoopConnections,
        _ refusal: ConnectionRefusal
    ) throws {
        guard isHTTP2 else {
            var response = self.refusal(refusal)
            response.headers.replaceOrAdd(name: "connection", value: "close")
            return try self.addHTTP1(channel, place, connections, ConnectionActivity()) { [response] _, respond in
                respond(response)
            }
        }
        var rpc = self.rpc(channel, place, connections)
        rpc.http2.fail(HTTP2Error(.enhanceYourCalm, "\(refusal)"))
        try channel.pipeline.syncOperations.addHandler(
            RPCHandler(rpc, connections: connections, activity: ConnectionActivity()))
    }

    private func addHTTP1(
        _ channel: any Channel, _ place: RPCConnection.Place, _ connections: LoopConnections, _ activity: ConnectionActivity,
        _ response: @escaping HTTP1Handler
    ) throws {
        // A client may end its side once it has asked.
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        let handler = HTTP1Channel(
            response, configuration: self.configuration, connections: connections, gate: self.gate(of: connections),
            place: place,
            client: Self.client(channel), activity: activity)
        try channel.pipeline.syncOperations.addHandler(handler)
    }

    private func rpc(_ channel: any Channel, _ place: RPCConnection.Place, _ connections: LoopConnections) -> RPCConnection {
        let (gate, bound) = (self.gate(of: connections), NIOLoopBound(connections, eventLoop: channel.eventLoop))
        var plain = PlainRequests.Service(handler: self.http1) { turn, gone in
            if !gate.execute({ if !bound.value.turn(place, turn) { gone() } }) { gone() }
        }
        plain.streamsBody = self.configuration.streamsBody
        return RPCConnection(
            configuration: self.configuration, methods: self.methods, place: place, client: Self.client(channel),
            counter: connections.counter, plain: plain, now: .now())
    }

    private func gate(of connections: LoopConnections) -> LoopGate { self.mailboxes[Int(connections.number)].gate }

    private func connectionClosed() {
        let whenEmpty = self.state.withLock { state in
            state.connections -= 1
            guard state.connections == 0 else { return nil as EventLoopPromise<Void>? }
            defer { state.whenEmpty = nil }
            return state.whenEmpty
        }
        whenEmpty?.succeed()
    }

    /// Asked for once the client has begun to speak: it has shown its certificate by then.
    private static func client(_ channel: any Channel) -> ConnectedClient {
        let tls = try? channel.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)
        return ConnectedClient(peer: self.text(channel.remoteAddress), commonName: tls?.clientName, isSecure: tls != nil)
    }

    /// As Go prints a remote address.
    private static func text(_ address: SocketAddress?) -> String {
        guard let address, let ip = address.ipAddress, let port = address.port else { return "@" }
        return HostAndPort(host: ip, port: port).description
    }
}
