internal import NIOCore
internal import NIOHTTP1

/// HTTP/1 on a connection: puts each request together, asks for its answer, and sends it as fast as the client reads. NIO's
/// handlers before it let a request in once the answer to the one before has ended.
final class HTTP1Channel: ChannelInboundHandler, LoopConnection {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private enum Phase {
        /// A request is coming. A connection begins so: its first bytes have told what it speaks.
        case receiving
        /// The request is with the handler.
        case asked
        /// The head of the answer is sent.
        case answering
        /// The answer is sent, and the next request may come.
        case idle
        /// The last answer is sent. What still comes is not looked at.
        case ended
    }

    private let handler: HTTP1Handler
    private let limits: HTTPServerConfiguration.Limits
    private let connections: LoopConnections
    private let gate: LoopGate
    private let place: RPCConnection.Place
    private let client: ConnectedClient
    private let streamsBody: @Sendable (Substring) -> Bool
    private let activity: ConnectionActivity
    private var context: ChannelHandlerContext?
    private var phase = Phase.receiving
    /// Of the latest request.
    private var head: HTTPRequestHead?
    /// Of the request that is coming; nil when it is too large.
    private var body: [UInt8]? = []
    /// Takes the body of a request that is with the handler already, until it ends.
    private var bodyStream: RequestBodyStream?
    /// Whether the request asks for a WebSocket, on a path that takes one.
    private var opensWebSocket = false
    /// Writes the body of the answer, where that is a stream.
    private var stream: Task<Void, Never>?
    /// Of the client, while a request of its is answered.
    private var departure: ClientDisconnect?
    /// Told when the client has read enough to be sent more.
    private var waiting: [HTTP1Writer.Continuation] = []
    /// All of the answer is written but its end.
    private var isWritten = false
    /// The answer under way is the connection's last.
    private var isLast = false
    /// The client or the server is going.
    private var isDraining = false
    /// Since when nothing has come from the client, nor been taken by it.
    private var silentSince = NIODeadline.now()
    /// Bytes that the client has not taken.
    private var untaken = 0

    init(
        _ handler: @escaping HTTP1Handler, configuration: HTTPServerConfiguration, connections: LoopConnections,
        gate: LoopGate, place: RPCConnection.Place, client: ConnectedClient, activity: ConnectionActivity
    ) {
        self.handler = handler
        self.limits = configuration.limits
        self.streamsBody = configuration.streamsBody
        self.connections = connections
        self.gate = gate
        self.place = place
        self.client = client
        self.activity = activity
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        self.connections.replace(self.place, self)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        self.departure?.happen()
        self.drain()
        self.connections.remove(self.place)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        self.close()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let wanted = event as? CloseIfIdle { return self.isInUse(.now()) ? wanted.stays() : self.close() }
        // The client sends no more. What it has asked is still answered, and a stream is ended.
        if event as? ChannelEvent == .inputClosed {
            self.departure?.happen()
            if self.phase == .receiving { self.close() } else { self.drain() }
        }
        context.fireUserInboundEventTriggered(event)
    }

    // MARK: The request

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard self.phase != .ended else { return }
        switch self.unwrapInboundIn(data) {
        case .head(let head):
            self.phase = .receiving
            self.head = head
            self.body = []
            self.silentSince = .now()
            let isOpenEnded = head.headers.contains(name: "transfer-encoding") || head.opensWebSocket
            guard isOpenEnded, self.streamsBody(head.uri.prefix { $0 != "?" }) else { return }
            self.opensWebSocket = head.opensWebSocket
            self.bodyStream = RequestBodyStream()
            self.callHandler(context)
        case .body(let part) where self.bodyStream != nil: self.bodyStream?.yield(part.readableBytesView)
        // The handshake has ended, and the messages are still to come.
        case .end where self.opensWebSocket: break
        case .end where self.bodyStream != nil: self.bodyStream.take()?.finish()
        case .body(let part):
            // The rest of what is too large is read too: a client reads its answer when it has sent everything.
            let size = (self.body?.count ?? 0) + part.readableBytes
            if size <= self.limits.maxHTTP1Body {
                self.body?.append(contentsOf: part.readableBytesView)
            } else {
                self.body = nil
            }
        case .end: self.callHandler(context)
        }
    }

    private func callHandler(_ context: ChannelHandlerContext) {
        guard let head = self.head else { return }
        let request = HTTP1Request(
            method: head.method, target: head.uri, headers: head.headers, body: self.body, peer: self.client.peer,
            isSecure: self.client.isSecure, bodyStream: self.bodyStream, opensWebSocket: self.opensWebSocket,
            commonName: self.client.commonName)
        self.phase = .asked
        self.body = []
        self.departure = request.departure
        self.activity.isUsed()
        let (channel, gate) = (NIOLoopBound(self, eventLoop: context.eventLoop), self.gate)
        self.handler(request) { response in
            // Never at once: the end of an answer lets the next request in, and thousands may have come in one go.
            gate.execute { channel.value.respond(response) }
        }
    }

    // MARK: The answer

    private func respond(_ response: HTTP1Response) {
        guard let context = self.context, let request = self.head, self.phase == .asked else { return }
        self.phase = .answering
        self.isLast = self.isDraining || !request.isKeepAlive || response.headers["connection"].contains("close")
        // The rest of an unfinished request must not be taken for the next one.
        if self.bodyStream != nil { self.isLast = true }
        if self.opensWebSocket, response.status == .switchingProtocols, case .stream(let body) = response.body {
            return self.upgrade(context, request.acceptingWebSocket(with: response.headers), body)
        }
        var head = HTTPResponseHead(version: request.version, status: response.status, headers: response.headers)
        let isHead = request.method == .HEAD
        switch response.body {
        case .whole(let bytes): head.headers.replaceOrAdd(name: "content-length", value: "\(bytes.count)")
        case .stream where isHead || request.version != .http1_1:
            // It ends with the connection: HTTP/1.0 knows no chunks, and the last one would be a body.
            head.version = .http1_0
            self.isLast = true
        case .stream: break
        }
        if self.isLast { head.headers.replaceOrAdd(name: "connection", value: "close") }
        context.write(self.wrapOutboundOut(.head(head)), promise: nil)
        switch response.body {
        case .whole(let bytes) where !isHead && !bytes.isEmpty:
            context.write(self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: bytes)))), promise: nil)
            self.end()
        case .stream(let body) where !isHead:
            context.flush()
            self.run(body, context.eventLoop)
        default: self.end()
        }
    }

    private func upgrade(
        _ context: ChannelHandlerContext, _ head: HTTPResponseHead,
        _ body: @escaping @Sendable (HTTP1Writer) async throws -> Void
    ) {
        // Flushed only once the pipeline can read frames.
        context.write(self.wrapOutboundOut(.head(head)), promise: nil)
        guard let installed = try? WebSocketBodies.install(before: context, maxFrameSize: self.limits.maxHTTP1Body) else {
            return self.close()
        }
        installed.assumeIsolated().whenComplete { result in
            guard case .success = result else { return self.close() }
            self.context?.flush()
            self.run(body, context.eventLoop)
        }
    }

    private func run(_ body: @escaping @Sendable (HTTP1Writer) async throws -> Void, _ loop: any EventLoop) {
        let (channel, gate) = (NIOLoopBound(self, eventLoop: loop), self.gate)
        let writer = HTTP1Writer { bytes, hasRoom in
            if !gate.execute({ channel.value.write(bytes, hasRoom) }) { hasRoom.resume(throwing: CancellationError()) }
        }
        let stream = Task {
            do {
                try await body(writer)
                gate.execute { channel.value.end() }
            } catch {
                gate.execute { channel.value.close() }
            }
        }
        if self.isDraining { stream.cancel() }
        self.stream = stream
    }

    /// Sends a part of a stream.
    /// - Parameter hasRoom: Resumed when the client has read enough to be sent more, or with an error if it never will.
    func write(_ bytes: [UInt8], _ hasRoom: HTTP1Writer.Continuation) {
        if self.phase == .answering {
            self.context?.writeAndFlush(
                self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: bytes)))), promise: nil)
        }
        // Asked for anew: the write may have found that the client is gone.
        guard let context = self.context, self.phase == .answering else { return hasRoom.resume(throwing: CancellationError()) }
        if context.channel.isWritable { return hasRoom.resume() }
        if self.isDraining { return hasRoom.resume(throwing: CancellationError()) }
        self.waiting.append(hasRoom)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            let waiting = self.waiting
            self.waiting = []
            for writer in waiting { writer.resume() }
            if self.isWritten { self.end() }
        }
        context.fireChannelWritabilityChanged()
    }

    /// Ends the answer, once the client has read most of it: until then its next request is not let in, so that who reads
    /// nothing is not given more and more to read.
    private func end() {
        guard let context = self.context, self.phase == .answering else { return }
        self.isWritten = true
        guard context.channel.isWritable else { return context.flush() }
        self.isWritten = false
        self.stream = nil
        self.departure = nil
        self.silentSince = .now()
        self.phase = self.isLast || self.isDraining ? .ended : .idle
        self.activity.isIdle(since: self.silentSince)
        let sent = context.eventLoop.makePromise(of: Void.self)
        if self.phase == .ended { sent.futureResult.assumeIsolated().whenComplete { _ in self.close() } }
        context.writeAndFlush(self.wrapOutboundOut(.end(nil)), promise: sent)
    }

    // MARK: What the loop asks for

    func drain() {
        self.isDraining = true
        self.stream?.cancel()
        let waiting = self.waiting
        self.waiting = []
        for writer in waiting { writer.resume(throwing: CancellationError()) }
        if self.phase == .idle { self.close() }
    }

    func close() {
        guard let context = self.context else { return }
        // Over TLS both sides say that they end. While a client may end its side alone, its answer to our end would end
        // nothing, and the connection stay for seconds.
        try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: false)
        context.close(promise: nil)
    }

    /// Whether there is a request that is worked on, or an answer that its client reads. A watch may be silent for long.
    private func isInUse(_ now: NIODeadline) -> Bool {
        guard self.phase == .asked || self.phase == .answering else { return false }
        return self.untaken == 0 || now - self.silentSince < .seconds(5)
    }

    func tick(_ now: NIODeadline) {
        let untaken = (try? self.context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        if untaken != self.untaken {
            self.untaken = untaken
            self.silentSince = now
        }
        if self.isInUse(now) { self.activity.isUsed() } else { self.activity.isIdle(since: self.silentSince) }
        // Where nothing waits for the client, it waits for us.
        if self.phase == .asked || self.phase == .answering, untaken == 0 { return }
        // In the midst of a request a client may be less slow than between them.
        let limit = self.phase == .receiving ? self.limits.handshakeTimeout : self.limits.idleTimeout
        if now - self.silentSince >= limit { self.close() }
    }
}
