internal import EtcdWire
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import Platform

/// One gRPC call on one HTTP/2 stream: sends a request, and buffers the responses until ``read()`` takes them.
///
/// It is used only on its connection's event loop. Sending and every way to fail are therefore ordered, and a call that is
/// reported as unsent is never sent.
final class CallHandler: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload

    private static let userAgent = "quorate/\(Version.number)"

    private let transport: MemberTransport
    private let path: String
    private let options: CallOptions
    /// Nil once it has been sent.
    private var request: ByteBuffer?
    private var context: ChannelHandlerContext?
    private var timers: [Scheduled<Void>] = []
    private var parser = ResponseParser()
    private var hasResponse = false
    private var messages: [ByteBuffer] = []
    private var outcome: Result<Void, CallFailure>?
    private var reader: EventLoopPromise<[ByteBuffer]>?
    /// Set while unread messages hold up the stream, so that HTTP/2's flow control stops the server.
    private var isPaused = false

    init(_ path: String, _ message: some WireMessage, _ options: CallOptions, over transport: MemberTransport) {
        let bytes = message.encoded()
        var request = ByteBufferAllocator().buffer(capacity: ResponseParser.prefixBytes + bytes.count)
        request.writeMultipleIntegers(UInt8(0), UInt32(clamping: bytes.count))
        request.writeBytes(bytes)
        self.request = request
        self.path = path
        self.options = options
        self.transport = transport
    }

    var isFinished: Bool { self.outcome != nil }

    func start() {
        guard !self.isFinished else { return }
        self.limit(self.options.timeout) { true }
        self.limit(self.options.sendTimeout) { self.request != nil }
        self.limit(self.options.firstResponseTimeout) { !self.hasResponse }
        self.transport.add(self)
    }

    /// The next messages, or none if the call has succeeded. Fails with a ``CallFailure`` after the last message.
    func read() -> EventLoopFuture<[ByteBuffer]> {
        let reader = self.transport.eventLoop.makePromise(of: [ByteBuffer].self)
        self.reader = reader
        self.deliver()
        if self.isPaused {
            self.isPaused = false
            self.context?.read()
        }
        return reader.futureResult
    }

    /// The only message of a call that has succeeded.
    func readOne() -> EventLoopFuture<ByteBuffer> {
        self.read().flatMap { first in
            self.read().flatMapThrowing { more in
                guard first.count == 1, more.isEmpty else {
                    throw self.invalidResponse(first.isEmpty ? "no response" : "more than one response")
                }
                return first[0]
            }
        }.flatMapErrorThrowing { error in
            self.fail(.canceled)
            throw error
        }
    }

    /// The first message of a call that stays open. The request stream ends after it, and the status is ignored.
    ///
    /// etcd's grpc-proxy cancels a call as soon as its requests end. A reset would end the call too, but etcd's metrics would
    /// count it as failed.
    func readFirst() -> EventLoopFuture<ByteBuffer> {
        self.read().flatMapThrowing { messages in
            guard let first = messages.first else { throw self.invalidResponse("no response") }
            // Later, because the frames that are being read may close the stream.
            self.transport.eventLoop.execute {
                let end = HTTP2Frame.FramePayload.Data(data: .byteBuffer(ByteBuffer()), endStream: true)
                self.context?.writeAndFlush(Self.wrapOutboundOut(.data(end)), promise: nil)
            }
            return first
        }
    }

    /// Fails the call if the server will not process its stream. Even a write can then be repeated.
    func failIfExcluded(by goAway: GoAway) {
        guard let id = try? self.context?.channel.syncOptions?.getOption(HTTP2StreamChannelOptions.streamID),
            id > goAway.lastStreamID
        else { return }
        self.fail(CallFailure(connectionTo: self.transport.endpoint, .unavailable, goAway.reason, isUnsent: !self.hasResponse))
    }

    /// Ends the call and resets its stream, unless it has ended.
    func fail(_ failure: CallFailure) {
        guard !self.isFinished else { return }
        var failure = failure
        if self.request != nil { failure.error.isUnsent = true }
        if failure.isConnectionLost, let proxy = self.transport.proxy {
            failure.error.message += " (through the proxy \(proxy))"
        }
        // The frames that are being read may have closed the stream already, and resetting it then would end the connection.
        if let stream = self.context?.channel { stream.eventLoop.execute { stream.close(promise: nil) } }
        self.finish(.failure(failure))
    }

    /// Can be called on any thread.
    func invalidResponse(_ reason: String) -> CallFailure {
        CallFailure(EtcdError(.internal, "\(self.transport.endpoint): \(reason)"))
    }

    // MARK: Stream events

    func channelActive(context: ChannelHandlerContext) {
        guard !self.isFinished else { return context.close(promise: nil) }
        self.context = context
        // The server may have announced its shutdown while the stream was being created.
        if let failure = self.transport.closeReason { return self.fail(failure) }
        guard let request = self.request.take() else { return }
        context.write(Self.wrapOutboundOut(.headers(.init(headers: self.headers))), promise: nil)
        let data = HTTP2Frame.FramePayload.Data(data: .byteBuffer(request), endStream: !self.options.staysOpen)
        context.writeAndFlush(Self.wrapOutboundOut(.data(data)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !self.isFinished else { return }
        do throws(EtcdError) {
            switch Self.unwrapInboundIn(data) {
            case .headers(let block):
                try self.parser.check(block.headers, isLast: block.endStream)
                if block.endStream { self.finish(.success(())) }
            case .data(let part):
                guard case .byteBuffer(let bytes) = part.data else { return }
                self.messages += try self.parser.messages(in: bytes)
                if !self.messages.isEmpty { self.hasResponse = true }
                if part.endStream { throw ResponseParser.missingStatus }
            case .rstStream(let code): self.reset(by: code)
            default: break
            }
        } catch {
            self.fail(CallFailure(response: error))
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { self.deliver() }

    func read(context: ChannelHandlerContext) {
        if self.messages.isEmpty { context.read() } else { self.isPaused = true }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let closed = error as? NIOHTTP2Errors.StreamClosed { return self.reset(by: closed.errorCode) }
        self.fail(self.transport.failure(for: error))
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.fail(self.transport.failure(for: ChannelError.eof))
    }

    // MARK: State

    private var headers: HPACKHeaders {
        let endpoint = self.transport.endpoint
        var headers: HPACKHeaders = [
            ":method": "POST", ":scheme": endpoint.scheme.rawValue, ":authority": endpoint.authority, ":path": self.path,
            "content-type": "application/grpc", "te": "trailers", "user-agent": Self.userAgent,
        ]
        if let timeout = self.options.timeout {
            // gRPC allows eight digits. Rounding up lets the local timer fire first.
            let milliseconds = min(max(1, (timeout / .milliseconds(1)).rounded(.up)), 99_999_999)
            headers.add(name: "grpc-timeout", value: "\(Int(milliseconds))m", indexing: .nonIndexable)
        }
        if let token = self.options.token { headers.add(name: "token", value: token) }
        if self.options.requiresLeader { headers.add(name: "hasleader", value: "true") }
        return headers
    }

    private func limit(_ timeout: Duration?, isExceeded: @escaping () -> Bool) {
        guard let timeout else { return }
        let timer = self.transport.eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(timeout)) {
            if isExceeded() { self.fail(CallFailure(timeout: self.options.timeout ?? timeout, of: self.transport.endpoint)) }
        }
        self.timers.append(timer)
    }

    private func reset(by code: HTTP2ErrorCode) {
        self.fail(CallFailure(reset: code, by: self.transport.endpoint))
    }

    private func finish(_ outcome: Result<Void, CallFailure>) {
        self.outcome = outcome
        self.context = nil
        for timer in self.timers { timer.cancel() }
        self.timers = []
        self.transport.remove(self)
        self.deliver()
    }

    private func deliver() {
        guard !self.messages.isEmpty || self.isFinished, let reader = self.reader.take() else { return }
        let messages = self.messages
        self.messages = []
        if messages.isEmpty, case .failure(let failure) = self.outcome {
            reader.fail(failure)
        } else {
            reader.succeed(messages)
        }
    }
}
