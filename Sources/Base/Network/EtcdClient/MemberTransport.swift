internal import EtcdWire
internal import NIOCore
internal import NIOHTTP2
internal import NIOPosix
internal import Platform

/// One HTTP/2 connection to one member. It is never reopened.
///
/// Calls wait for the server's first SETTINGS frame. So a call to a member that accepts connections but hangs, or that rejects
/// the client's certificate, is known to be unsent. The mutable state is used only on ``eventLoop``.
final class MemberTransport: @unchecked Sendable {
    let endpoint: Endpoint
    let eventLoop: any EventLoop
    private let security: ClientSecurity?
    private let dialer: Dialer
    private let pingTimeout: Duration?
    private var onClosing: (@Sendable () -> Void)?
    private var channel: (any Channel)?
    private var multiplexer: NIOHTTP2Handler.StreamMultiplexer?
    private var isReady = false
    private var isClosed = false
    private var calls: [ObjectIdentifier: CallHandler] = [:]
    private var streamCount = 0
    private var readCount = 0
    private var nextPing: Scheduled<Void>?
    /// The interval before the last ping, and ``readCount`` when it was sent.
    private var lastPing: (interval: Duration, readCount: Int)?
    private var goAway: GoAway?
    /// The proxy that this connection goes through, for error messages.
    private(set) var proxy: HTTPProxy?
    /// Why no more calls are sent; nil while they are. Calls that were sent may still succeed.
    private(set) var closeReason: CallFailure?

    /// Bytes that the server may send ahead of the reader.
    private static let windowBytes = 8 << 20
    /// A client has 2^30 stream IDs on a connection.
    private static let maxStreams = 1_000_000_000

    /// Starts to connect.
    ///
    /// - Parameter pingTimeout: Closes the connection if a ping gets no response within it. For calls without a deadline.
    /// - Parameter onClosing: Called once, on the event loop, when the connection stops taking calls.
    init(
        to target: GRPCConnector.Target, on eventLoop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next(),
        dialer: Dialer = Dialer(), pingTimeout: Duration? = nil, onClosing: (@Sendable () -> Void)? = nil
    ) throws(CallFailure) {
        self.endpoint = target.endpoint
        self.eventLoop = eventLoop
        self.security = try Self.security(for: target)
        self.dialer = dialer
        self.pingTimeout = pingTimeout
        self.onClosing = onClosing
        eventLoop.execute { self.connect() }
    }

    /// Fails the calls in flight, and closes the connection. Can be called on any thread.
    func close() {
        self.eventLoop.execute {
            self.close(CallFailure(connectionTo: self.endpoint, .unavailable, "the connection was closed"))
        }
    }

    func add(_ call: CallHandler) {
        if let closeReason { return call.fail(closeReason) }
        self.calls[ObjectIdentifier(call)] = call
        if self.isReady { self.openStream(for: call) }
    }

    func remove(_ call: CallHandler) {
        self.calls[ObjectIdentifier(call)] = nil
    }

    /// Describes an error of the connection or of a stream.
    func failure(for error: any Error) -> CallFailure {
        if let goAway { return CallFailure(connectionTo: self.endpoint, .unavailable, goAway.reason) }
        let refusal = self.security.flatMap { security in
            security.lastRefusal.map { "the server is not trusted: \($0)" } ?? HandshakeFailure.reason(error)
        }
        if let refusal { return CallFailure(connectionTo: self.endpoint, .unauthenticated, refusal) }
        return CallFailure(connectionTo: self.endpoint, .unavailable, ConnectionFailure.reason(error) ?? "\(error)")
    }

    // MARK: Connecting

    private static func security(for target: GRPCConnector.Target) throws(CallFailure) -> ClientSecurity? {
        guard target.endpoint.scheme == .https else { return nil }
        let credentials = target.credentials
        do throws(CertificateError) {
            return try ClientSecurity(
                certificate: credentials?.certificate, key: credentials?.key, authorities: credentials?.authorities,
                protocols: ["h2"])
        } catch {
            throw CallFailure(EtcdError(.invalidArgument, "\(target.endpoint): \(error)", isUnsent: true))
        }
    }

    private func connect() {
        do {
            let (connected, proxy) = try self.dialer.connect(to: self.endpoint, on: self.eventLoop)
            self.proxy = proxy
            // Handlers are added last, because the bootstrap may try several addresses of a name.
            connected.flatMapThrowing { try self.configure($0) }.whenFailure { self.close(self.failure(for: $0)) }
        } catch {
            self.close(self.failure(for: error))
        }
    }

    private func configure(_ channel: any Channel) throws {
        guard !self.isClosed else { return channel.close(promise: nil) }
        self.channel = channel
        var connection = NIOHTTP2Handler.ConnectionConfiguration()
        connection.initialSettings += [
            HTTP2Setting(parameter: .enablePush, value: 0),
            HTTP2Setting(parameter: .initialWindowSize, value: Self.windowBytes),
        ]
        connection.targetWindowSize = Self.windowBytes
        // etcd estimates the bandwidth with a ping for nearly every request. The default limit would take that for an attack.
        // The window is short, because HTTP/2 keeps the time of each frame in it.
        connection.controlFrameRateLimit.maximumCount = 2_000
        connection.controlFrameRateLimit.windowLength = .milliseconds(100)
        // Responses can still arrive for calls that were cancelled together.
        connection.maximumRecentlyResetStreams = 1024
        var stream = NIOHTTP2Handler.StreamConfiguration()
        stream.targetWindowSize = Self.windowBytes
        let pipeline = channel.pipeline.syncOperations
        if let security { try pipeline.addHandler(security.makeHandler(for: channel, to: self.endpoint.host)) }
        self.multiplexer = try pipeline.configureHTTP2Pipeline(
            mode: .client, connectionConfiguration: connection, streamConfiguration: stream
        ) { $0.close() }
        try pipeline.addHandler(ConnectionEvents(transport: self))
    }

    private func becomeReady() {
        guard !self.isReady, !self.isClosed else { return }
        self.isReady = true
        for call in self.calls.values { self.openStream(for: call) }
        self.schedulePing()
    }

    private func openStream(for call: CallHandler) {
        self.multiplexer?.createStreamChannel { stream in
            stream.eventLoop.makeCompletedFuture { try stream.pipeline.syncOperations.addHandler(call) }
        }.whenFailure { call.fail(self.failure(for: $0)) }
        self.streamCount += 1
        if self.streamCount >= Self.maxStreams { self.stopCalls("the connection has no stream IDs left") }
    }

    private func schedulePing() {
        let interval = self.pingTimeout == nil ? self.dialer.keepalive.time : self.dialer.pingInterval(for: self.endpoint)
        self.nextPing = self.eventLoop.scheduleTask(in: TimeAmount(interval)) {
            guard !self.isClosed else { return }
            self.schedulePing()
            self.ping(after: interval)
        }
    }

    /// Any bytes count as a response, because the acknowledgement can be queued behind a window full of data.
    private func ping(after interval: Duration) {
        let readCount = self.readCount
        // etcd closes a connection for pings without a call, and for pings that it reads in a burst after a stall.
        guard !self.calls.isEmpty, self.goAway?.isTooManyPings != true, self.lastPing?.readCount != readCount else { return }
        self.lastPing = (interval, readCount)
        guard let pingTimeout else {
            // A call with a deadline needs only traffic, for load balancers. Empty SETTINGS are acknowledged like a ping, but
            // --grpc-keepalive-min-time does not limit them, so they cannot abort a long defragmentation.
            self.channel?.writeAndFlush(HTTP2Frame(streamID: .rootStream, payload: .settings(.settings([]))), promise: nil)
            return
        }
        self.channel?.writeAndFlush(
            HTTP2Frame(streamID: .rootStream, payload: .ping(HTTP2PingData(), ack: false)), promise: nil)
        self.eventLoop.scheduleTask(in: TimeAmount(pingTimeout)) {
            guard self.readCount == readCount else { return }
            self.close(CallFailure(connectionTo: self.endpoint, .unavailable, "it did not respond to a keepalive ping"))
        }
    }

    // MARK: Closing

    /// Runs before NIO closes the unprocessed streams, which it reports as if the server had reset them.
    private func receive(_ goAway: GoAway) {
        self.goAway = goAway
        if goAway.isTooManyPings, let lastPing { self.dialer.slowPings(to: self.endpoint, rejected: lastPing.interval) }
        self.stopCalls(goAway.reason)
        for call in self.calls.values { call.failIfExcluded(by: goAway) }
    }

    private func stopCalls(_ reason: String) {
        self.stopCalls(CallFailure(connectionTo: self.endpoint, .unavailable, reason))
    }

    private func stopCalls(_ failure: CallFailure) {
        if self.closeReason == nil { self.closeReason = failure }
        self.onClosing.take()?()
    }

    private func close(_ failure: CallFailure) {
        guard !self.isClosed else { return }
        self.isClosed = true
        self.stopCalls(failure)
        self.nextPing.take()?.cancel()
        for call in self.calls.values { call.fail(failure) }
        self.multiplexer = nil
        self.channel.take()?.close(promise: nil)
    }

    /// Receives what HTTP/2 passes on about the connection as a whole.
    private final class ConnectionEvents: ChannelInboundHandler {
        typealias InboundIn = HTTP2Frame

        private let transport: MemberTransport

        init(transport: MemberTransport) {
            self.transport = transport
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch Self.unwrapInboundIn(data).payload {
            case .settings(.settings): self.transport.becomeReady()
            case .goAway(let lastStreamID, let code, let debugData):
                self.transport.receive(GoAway(lastStreamID: lastStreamID, code: code, debugData: debugData))
            default: break
            }
        }

        func channelReadComplete(context: ChannelHandlerContext) { self.transport.readCount += 1 }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            self.transport.close(self.transport.failure(for: error))
        }

        func channelInactive(context: ChannelHandlerContext) {
            self.transport.close(self.transport.failure(for: ChannelError.eof))
        }
    }
}
