internal import Certificates
package import EtcdAPI
internal import EtcdWire
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import NIOPosix

extension GRPCConnector: StatusPoller {
    /// All members are polled from one event loop at the same instants, so that it wakes once for all of them.
    private static let pollingLoop = MultiThreadedEventLoopGroup.singleton.next()

    package func pollStatus(
        of endpoint: String, as credentials: ClientCredentials?, every interval: Duration, timeout: Duration,
        onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) -> @Sendable () -> Void {
        let connected = Self.pollingLoop.makeCompletedFuture {
            try self.channel(to: Target(Endpoint(endpoint), as: credentials))
        }.flatMap { member in
            ClientBootstrap(group: Self.pollingLoop).connectTimeout(TimeAmount(timeout)).channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let security = try MemberTransport.security(for: member.target) {
                        try pipeline.addHandler(security.makeHandler(for: channel, to: member.endpoint.host))
                    }
                    try pipeline.addHandler(NIOHTTP2Handler(mode: .client))
                    try pipeline.addHandler(StatusPollHandler(member, TimeAmount(interval), TimeAmount(timeout), onEvent))
                }
            }.connect(host: member.endpoint.host, port: member.endpoint.port)
        }
        connected.whenFailure { _ in onEvent(.ended) }
        return { connected.whenSuccess { $0.close(promise: nil) } }
    }
}

/// Makes one `Maintenance/Status` call after another as HTTP/2 frames. A call through grpc-swift takes several tasks and
/// threads, and about ten times the CPU time. Errors need no detail here: the caller finds the cause with an ordinary call.
private final class StatusPollHandler: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame
    typealias OutboundOut = HTTP2Frame

    /// The prefix of a gRPC message: a flag for compression, and its length.
    private static let prefixBytes = 5

    private let member: MemberChannel
    private let interval: TimeAmount
    private let timeout: TimeAmount
    /// Nil after the last event.
    private var onEvent: (@Sendable (StatusPollEvent) -> Void)?
    private var stream = -1
    /// Nil between calls.
    private var requestedAt: ContinuousClock.Instant?
    /// Limited by the stream's flow-control window, which is never enlarged.
    private var response: [UInt8] = []
    /// The next call, or the timeout of the current one.
    private var timer: Scheduled<Void>?

    init(
        _ member: MemberChannel, _ interval: TimeAmount, _ timeout: TimeAmount,
        _ onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) {
        self.member = member
        self.interval = interval
        self.timeout = timeout
        self.onEvent = onEvent
    }

    func channelActive(context: ChannelHandlerContext) { self.scheduleCall(context) }
    func channelInactive(context: ChannelHandlerContext) { self.end(context) }
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Failures to connect are reported by the bootstrap, which may try another address first.
        if self.timer != nil { self.end(context) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch Self.unwrapInboundIn(data).payload {
        case .data(let part):
            if case .byteBuffer(let bytes) = part.data { self.response += bytes.readableBytesView }
        case .headers(let trailers) where trailers.endStream:
            guard let requestedAt = self.requestedAt.take(), trailers.headers.first(name: "grpc-status") == "0",
                self.response.first == 0,
                let status = try? StatusResponse(decoding: Array(self.response.dropFirst(Self.prefixBytes)))
            else { return self.end(context) }
            self.scheduleCall(context)
            self.onEvent?(.status(status, requestedAt: requestedAt))
        case .goAway, .rstStream: self.end(context)
        default: break
        }
    }

    private func scheduleCall(_ context: ChannelHandlerContext) {
        let interval = UInt64(self.interval.nanoseconds)
        let deadline = NIODeadline.uptimeNanoseconds((NIODeadline.now().uptimeNanoseconds / interval + 1) * interval)
        self.timer?.cancel()
        self.timer = context.eventLoop.assumeIsolated().scheduleTask(deadline: deadline) { self.call(context) }
    }

    private func call(_ context: ChannelHandlerContext) {
        func write(_ payload: HTTP2Frame.FramePayload, on stream: Int) {
            context.write(Self.wrapOutboundOut(HTTP2Frame(streamID: HTTP2StreamID(stream), payload: payload)), promise: nil)
        }
        let endpoint = self.member.endpoint
        let host = endpoint.host.utf8.contains(UInt8(ascii: ":")) ? "[\(endpoint.host)]" : endpoint.host
        var headers: HPACKHeaders = [
            ":method": "POST", ":scheme": endpoint.scheme == .https ? "https" : "http",
            ":authority": "\(host):\(endpoint.port)",
            ":path": "/etcdserverpb.Maintenance/Status", "content-type": "application/grpc", "te": "trailers",
        ]
        if let token = self.member.token { headers.add(name: "token", value: token) }
        self.timer = context.eventLoop.assumeIsolated().scheduleTask(in: self.timeout) { self.end(context) }
        self.stream += 2
        self.requestedAt = .now
        if !self.response.isEmpty { write(.windowUpdate(windowSizeIncrement: self.response.count), on: 0) }
        self.response.removeAll(keepingCapacity: true)
        write(.headers(.init(headers: headers)), on: self.stream)
        let request = ByteBuffer(repeating: 0, count: Self.prefixBytes)
        write(.data(.init(data: .byteBuffer(request), endStream: true)), on: self.stream)
        context.flush()
    }

    /// Reports the end first: closing TLS waits for the member.
    private func end(_ context: ChannelHandlerContext) {
        self.timer?.cancel()
        self.requestedAt = nil
        guard let onEvent = self.onEvent.take() else { return }
        onEvent(.ended)
        context.close(promise: nil)
    }
}
