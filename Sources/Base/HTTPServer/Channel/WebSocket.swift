internal import Codecs
internal import NIOCore
internal import NIOHTTP1
internal import NIOWebSocket
internal import Platform

extension HTTPRequestHead {
    /// Whether this is the opening handshake of a WebSocket (RFC 6455, section 4.1).
    var opensWebSocket: Bool {
        self.method == .GET && self.version == .http1_1 && self.headers["sec-websocket-version"] == ["13"]
            && self.headers["sec-websocket-key"].count == 1
            && self.headers[canonicalForm: "upgrade"].contains { $0.lowercased() == "websocket" }
    }

    /// The response head that accepts the handshake.
    func acceptingWebSocket(with headers: HTTPHeaders) -> HTTPResponseHead {
        let key = (self.headers.first(name: "sec-websocket-key") ?? "") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        var head = HTTPResponseHead(version: .http1_1, status: .switchingProtocols, headers: headers)
        head.headers.add(name: "upgrade", value: "websocket")
        head.headers.add(name: "connection", value: "Upgrade")
        head.headers.add(name: "sec-websocket-accept", value: Base64.encode(sha1(Array(key.utf8))))
        return head
    }
}

/// Presents a WebSocket as a request and a response with streaming bodies, so that ``HTTP1Channel`` serves both alike.
/// Each incoming message is a line of the request body, and each part of the response body is one text message.
final class WebSocketBodies: ChannelDuplexHandler {
    typealias InboundIn = WebSocketFrame
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = WebSocketFrame

    /// Replaces the HTTP codec in front of a handler. The client must not have received the handshake's response yet.
    static func install(before context: ChannelHandlerContext, maxFrameSize: Int) throws -> EventLoopFuture<Void> {
        let pipeline = context.pipeline.syncOperations
        let http: [any RemovableChannelHandler] = [
            try pipeline.handler(type: HTTPServerProtocolErrorHandler.self),
            try pipeline.handler(type: NIOHTTPResponseHeadersValidator.self),
            try pipeline.handler(type: HTTPServerPipelineHandler.self),
            try pipeline.handler(type: HTTPResponseEncoder.self),
            try pipeline.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self),
        ]
        let removals = http.map { pipeline.removeHandler($0) }
        try pipeline.addHandlers(
            [
                WebSocketFrameEncoder(), ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: maxFrameSize)),
                WebSocketBodies(),
            ],
            position: .before(context.handler))
        return EventLoopFuture.andAllSucceed(removals, on: context.eventLoop)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = self.unwrapInboundIn(data)
        var payload = frame.unmaskedData
        switch frame.opcode {
        // Clients must mask their frames (section 5.1).
        case _ where frame.maskKey == nil: self.close(context, .protocolError)
        case .text, .binary, .continuation:
            if frame.fin { payload.writeInteger(UInt8(ascii: "\n")) }
            context.fireChannelRead(self.wrapInboundOut(.body(payload)))
        // A client that does not read gets no more pongs to fill the buffer with.
        case .ping where context.channel.isWritable:
            context.writeAndFlush(self.wrapOutboundOut(WebSocketFrame(fin: true, opcode: .pong, data: payload)), promise: nil)
        case .ping, .pong: break
        case .connectionClose: self.close(context, .normalClosure)
        default: self.close(context, .protocolError)
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        switch self.unwrapOutboundIn(data) {
        case .body(.byteBuffer(var line)):
            if line.readableBytesView.last == UInt8(ascii: "\n") { line.moveWriterIndex(to: line.writerIndex - 1) }
            context.write(self.wrapOutboundOut(WebSocketFrame(fin: true, opcode: .text, data: line)), promise: promise)
        case .end: context.write(self.closeFrame(.normalClosure), promise: promise)
        case .head, .body: promise?.fail(ChannelError.operationUnsupported)
        }
    }

    private func close(_ context: ChannelHandlerContext, _ code: WebSocketErrorCode) {
        context.writeAndFlush(self.closeFrame(code), promise: nil)
        context.close(promise: nil)
    }

    private func closeFrame(_ code: WebSocketErrorCode) -> NIOAny {
        var payload = ByteBuffer()
        payload.write(webSocketErrorCode: code)
        return self.wrapOutboundOut(WebSocketFrame(fin: true, opcode: .connectionClose, data: payload))
    }
}
