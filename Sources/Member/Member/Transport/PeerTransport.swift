internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Platform
internal import Store
internal import Synchronization

/// A member's way to the others and theirs to it: listens on its peer URLs, and keeps a ``PeerLink`` to every member it knows.
final class PeerTransport: Sendable {
    let mailbox: Mailbox<MemberMessage>
    let meter: PeerMeter
    private let context: PeerContext
    private let book: PeerDirectory
    private let files: SnapshotFiles
    private let disk: any Disk
    private let group: any EventLoopGroup
    private let links: NIOLoopBoundBox<[UInt64: PeerLink]>
    private let state = Mutex(State())
    private let uploads = Atomic<UInt64>(0)
    private let kept: KeptConnections
    private let security: ServingSecurity
    private let bounds = ConnectionBounds(connections: PeerTransport.maximumConnections, handshakes: 400)

    /// From others: each member has a few, and more while its streams are not there.
    private static let maximumConnections = min(1000, OpenFiles.limit / 4)

    /// Snapshots that are being written at once. On a stalled disk each failed attempt leaves a blocked thread and its buffers.
    static let maximumUploads = 4

    var loop: any EventLoop { self.context.loop }
    var snapshotTimeouts: SnapshotTimeouts { self.context.snapshotTimeouts }

    private struct State {
        var listeners: [any Channel] = []
        var accepted: [ObjectIdentifier: any Channel] = [:]
        var heartbeats: RepeatedTask?
        var activeUploads = 0
        var isDown = false
    }

    init(
        _ configuration: MemberConfiguration, _ identity: MemberIdentity, remotes: [ClusterMember], disk: any Disk,
        group: any EventLoopGroup, scheduler: MemberScheduler, security: ServingSecurity, meter: PeerMeter,
        snapshotTimeouts: SnapshotTimeouts = SnapshotTimeouts()
    ) {
        guard let version = ReleaseVersion(configuration.level.server) else { preconditionFailure("our own version is one") }
        let endpoint = PeerEndpoint(clusterID: identity.clusterID, memberID: identity.memberID, version: version)
        let loop = group.next()
        self.mailbox = scheduler.mailbox
        self.meter = meter
        self.context = PeerContext(
            endpoint: endpoint, advertised: configuration.initialAdvertisePeerURLs, scheduler: scheduler,
            dialer: security.dialer,
            loop: loop, meter: meter, snapshotTimeouts: snapshotTimeouts)
        self.security = security
        self.book = PeerDirectory(
            memberID: identity.memberID, version: PeerVersion(configuration.level, cluster: nil, storage: nil), remotes: remotes
        )
        self.files = MemberDirectory(configuration, disk).snapshots
        self.disk = disk
        self.group = group
        self.kept = KeptConnections(loop, security.dialer)
        self.links = NIOLoopBoundBox.makeBoxSendingValue([:], eventLoop: loop)
    }

    // MARK: Life

    /// Listens on all URLs, or on none and throws. Links are made from now on.
    func start(_ urls: [String]) async throws {
        var listeners: [any Channel] = []
        do {
            let listening = try HTTPServerConfiguration(urls: urls, security: self.security.peers)
            for address in listening.addresses {
                listeners.append(try await self.listen(address, listening.security[address]))
            }
            for (address, local) in zip(listening.addresses, listeners.map(\.localAddress)) {
                // The host may have no IPv6, or the port may be in use there.
                guard let wildcard = HTTPServerConfiguration.Address.ipv6Counterpart(of: local),
                    let listener = try? await self.listen(wildcard, listening.security[address], isIPv6Only: true)
                else { continue }
                listeners.append(listener)
            }
        } catch {
            for listener in listeners { try? await listener.close() }
            throw error
        }
        let (links, kept) = (self.links, self.kept)
        let interval = TimeAmount.nanoseconds(PeerContext.readTimeout.nanoseconds / 3)
        let heartbeats = self.context.loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            for link in links.value.values {
                link.heartbeat()
                link.probe(kept)
            }
        }
        self.state.withLock { ($0.listeners, $0.heartbeats) = (listeners, heartbeats) }
        self.renew()
    }

    /// Linux's `TCP_USER_TIMEOUT`: for how many milliseconds data may stay unacknowledged before the connection is closed.
    private static let userTimeout = NIOBSDSocket.Option(rawValue: 18)

    private func listen(
        _ address: HTTPServerConfiguration.Address, _ security: HTTPServerConfiguration.Security?, isIPv6Only: Bool = false
    ) async throws -> any Channel {
        let (bounds, timeout) = (self.bounds, PeerContext.handshakeTimeout)
        var bootstrap = ServerBootstrap(group: self.group)
            .serverChannelOption(.backlog, value: 128)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            // What is under way to a peer that reads slowly; raft holds back long before that.
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 8 << 20, high: 64 << 20))
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    guard self.accept(channel), bounds.admit(channel) else { throw ChannelError.ioOnClosedChannel }
                    if let security { try bounds.secure(channel, security, timeout: timeout) }
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
                    try channel.pipeline.syncOperations.addHandler(PeerChannel(self))
                }
            }
        if isIPv6Only {
            bootstrap = bootstrap.serverChannelOption(
                ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only), value: 1)
        }
        switch address {
        case .tcp(let host, let port):
            // A stream whose packets are lost takes writes for many minutes. Once it is closed, messages are posted instead.
            return try await bootstrap.childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelOption(.tcpOption(Self.userTimeout), value: 10_000).bind(host: host, port: port).get()
        case .unix(let path):
            return try await bootstrap.bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
        }
    }

    private func accept(_ channel: any Channel) -> Bool {
        let key = ObjectIdentifier(channel)
        let isWelcome = self.state.withLock { state in
            guard !state.isDown, state.accepted.count < Self.maximumConnections else { return false }
            state.accepted[key] = channel
            return true
        }
        channel.closeFuture.whenComplete { _ in self.state.withLock { _ = $0.accepted.removeValue(forKey: key) } }
        return isWelcome
    }

    func shutdown() async {
        let state = self.state.withLock { state in
            state.isDown = true
            defer { (state.listeners, state.heartbeats) = ([], nil) }
            return state
        }
        state.heartbeats?.cancel()
        for listener in state.listeners { try? await listener.close() }
        let links = self.links
        try? await self.context.loop.submit {
            for link in links.value.values { link.end() }
            links.value = [:]
        }.get()
        for closed in state.accepted.values.map({ $0.close() }) { try? await closed.get() }
    }

    // MARK: Who is there

    /// The cluster is now so. Called after each turn that changed it.
    func update(_ core: borrowing MemberCore) {
        self.book.write(
            core.store.members, removed: core.store.removedMembers, core.version,
            isDowngradeEnabled: core.store.downgrade?.isEnabled == true)
        self.renew()
    }

    private func renew() {
        let (links, context, book) = (self.links, self.context, self.book)
        let isListening = self.state.withLock { !$0.listeners.isEmpty && !$0.isDown }
        guard isListening else { return }
        context.loop.execute {
            let peers = book.peers()
            for (id, link) in links.value {
                guard peers[id] == nil else { continue }
                link.end()
                links.value[id] = nil
            }
            for (id, urls) in peers where !urls.isEmpty {
                if let link = links.value[id] { link.update(urls) } else { links.value[id] = PeerLink(id, urls: urls, context) }
            }
        }
    }

    func urls(of member: UInt64) -> [String] { self.book.peers()[member] ?? [] }

    // MARK: Out

    func send(_ messages: [RaftMessage]) {
        self.meter.sending(messages, at: SystemClock().uptime())
        let links = self.links
        self.context.loop.execute {
            for (id, part) in Dictionary(grouping: messages, by: \.to) { links.value[id]?.send(part) }
        }
    }

    func send(_ transfer: SnapshotTransfer) {
        let (links, mailbox) = (self.links, self.mailbox)
        self.context.loop.execute {
            if let link = links.value[transfer.message.to] { return link.send(transfer) }
            transfer.database.close()
            mailbox.send(.noted(.snapshotSendFailed(transfer.message.to, reason: "no peer URL is known for it")))
            mailbox.send(.snapshotSent(transfer.message.to, succeeded: false))
        }
    }

    /// A request to another member, with the headers that members tell each other.
    ///
    /// - Parameters:
    ///   - isRepeatable: Whether it may come twice; then it may go over a connection that was used before.
    ///   - token: Of the client on whose behalf it is made.
    func request(
        _ method: HTTPMethod, _ member: UInt64, _ path: String, body: [UInt8] = [], isRepeatable: Bool = false,
        token: String? = nil, timeout: TimeAmount = .seconds(5)
    ) -> EventLoopFuture<PeerClient.Response> {
        let headers = self.context.headers(to: nil) + (token.map { [(name: "Authorization", value: $0)] } ?? [])
        let client = PeerClient(dialer: self.context.dialer, group: self.context.loop, kept: isRepeatable ? self.kept : nil)
        let none = self.context.loop.makeFailedFuture(ChannelError.ioOnClosedChannel) as EventLoopFuture<PeerClient.Response>
        // One that changes over to TLS, or moves, may not be there yet at the first URL.
        return self.urls(of: member).prefix(isRepeatable || method == .GET ? 4 : 1).reduce(none) { response, url in
            response.flatMapError { _ in client.send(method, url, path, headers: headers, body: body, timeout: timeout) }
        }
    }

    /// The release that each member reports; nil for one that does not respond.
    /// - Parameter members: Nil for all known peers.
    func releases(of members: [UInt64]? = nil, timeout: TimeAmount) -> EventLoopFuture<[UInt64: String?]> {
        let responses = (members ?? Array(self.book.peers().keys)).map { id in
            self.request(.GET, id, PeerPath.version, timeout: timeout)
                .map { (id, $0.status == 200 ? (try? PeerVersion(json: $0.body))?.server : nil) }
                .flatMapErrorThrowing { _ in (id, nil) }
        }
        return EventLoopFuture.whenAllSucceed(responses, on: self.loop).map { Dictionary($0) { first, _ in first } }
    }

    // MARK: In

    func decide(_ request: PeerRequest) -> PeerDecision {
        let page = self.book.read()
        let peers = self.book.peers()
        let decision = self.context.endpoint.decide(
            request, isPeer: { peers[$0] != nil }, isRemoved: { page.removed.contains($0) })
        if let event = MemberEventLog.Event(request, decision) { self.mailbox.send(.noted(event)) }
        if let remote = decision.remote, self.book.add(remote) { self.renew() }
        return decision
    }

    func attach(_ kind: PeerStreamKind, _ peer: UInt64, _ channel: any Channel) {
        let links = self.links
        self.context.loop.execute {
            guard let link = links.value[peer] else { return channel.close(promise: nil) }
            link.attach(kind, channel)
        }
    }

    /// Starts to write a database to disk; see ``SnapshotReceiver``.
    /// - Returns: Nil if ``maximumUploads`` are being written already.
    func receiveDatabase(
        _ index: UInt64, bytes: Int64?, took: @escaping @Sendable (Int) -> Void,
        done: @escaping @Sendable (MemberError?) -> Void
    ) -> SnapshotReceiver? {
        let isAdmitted = self.state.withLock { state in
            guard state.activeUploads < Self.maximumUploads else { return false }
            state.activeUploads += 1
            return true
        }
        guard isAdmitted else { return nil }
        let number = self.uploads.add(1, ordering: .relaxed).newValue
        return SnapshotReceiver(index, self.files, self.disk, number: number, expectedBytes: bytes, took: took) { error in
            self.state.withLock { $0.activeUploads -= 1 }
            done(error)
        }
    }

    /// Everything but streams and snapshots.
    func respond(to response: PeerRoute, _ body: [UInt8], _ respond: @escaping @Sendable (PeerReply) -> Void) {
        switch response {
        case .openStream, .receiveSnapshot: break
        case .refuse(let refusal): respond(.refusal(refusal))
        case .receiveMessage: respond(self.receive(body))
        case .probing: respond(.json(PeerHealth(now: SystemClock().now()).json()))
        case .members: respond(.json(PeerMembers.json(self.book.read().members)))
        case .version: respond(.json(self.book.read().version.json()))
        case .downgradeEnabled:
            respond(PeerReply(status: 200, body: Array(String(self.book.read().isDowngradeEnabled).utf8)))
        case .promote, .leases, .leasesInternal, .hashKV:
            if !self.mailbox.send(.peerRequest(response, body, respond)) { respond(.text(503, "the member is ending")) }
        }
    }

    /// Why a message is not for this member to take, whatever it says.
    func refusal(of message: RaftMessage) -> PeerRefusal? {
        if self.book.read().removed.contains(message.from) { return .removedSender }
        return message.to == self.context.endpoint.memberID ? nil : .unprocessedMessage
    }

    private func receive(_ body: [UInt8]) -> PeerReply {
        guard let message = try? RaftMessage(decoding: body[...]) else { return .refusal(.malformedMessage) }
        if let refusal = self.refusal(of: message) { return .refusal(refusal) }
        self.meter.received(body.count, from: message.from)
        return self.mailbox.send(.peer([message])) ? .noContent : .refusal(.unprocessedMessage)
    }
}
