internal import NIOCore

/// Reads a proxy's response to HTTP `CONNECT`, and passes on all bytes after it.
final class ProxyTunnel: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private struct Refusal: Error, CustomStringConvertible {
        var description = "its response is not HTTP"
    }

    private static let maxResponseBytes = 64 << 10

    /// Nil once the tunnel is open.
    private var opened: EventLoopPromise<any Channel>?
    private var response: [UInt8] = []

    private init(opened: EventLoopPromise<any Channel>) {
        self.opened = opened
    }

    /// Must be called on the channel's event loop. Closes the channel if the tunnel cannot be opened.
    static func open(on channel: any Channel, request: String, timeout: TimeAmount) -> EventLoopFuture<any Channel> {
        let opened = channel.eventLoop.makePromise(of: (any Channel).self)
        let timer = channel.eventLoop.scheduleTask(in: timeout) { opened.fail(ChannelError.connectTimeout(timeout)) }
        opened.futureResult.whenComplete { _ in timer.cancel() }
        opened.futureResult.whenFailure { _ in channel.close(promise: nil) }
        do {
            try channel.pipeline.syncOperations.addHandler(ProxyTunnel(opened: opened))
            channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
        } catch {
            opened.fail(error)
        }
        return opened.futureResult
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let opened else { return context.fireChannelRead(data) }
        self.response += Self.unwrapInboundIn(data).readableBytesView
        guard let end = self.response.firstRange(of: Array("\r\n\r\n".utf8)) else {
            if self.response.count > Self.maxResponseBytes { opened.fail(Refusal()) }
            return
        }
        let fields = String(decoding: self.response.prefix { $0 != UInt8(ascii: "\r") }, as: UTF8.self).split(separator: " ")
        guard fields.count > 1, fields[0].hasPrefix("HTTP/"), let status = Int(fields[1]) else { return opened.fail(Refusal()) }
        guard status / 100 == 2 else { return opened.fail(Refusal(description: "it responded with HTTP status \(status)")) }
        let rest = ByteBuffer(bytes: self.response[end.upperBound...])
        self.response = []
        self.opened = nil
        // The caller adds its handlers during this call, so they receive the server's first bytes.
        opened.succeed(context.channel)
        if rest.readableBytes > 0 { context.fireChannelRead(Self.wrapInboundOut(rest)) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        self.opened?.fail(error)
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.opened?.fail(ChannelError.eof)
        context.fireChannelInactive()
    }
}
