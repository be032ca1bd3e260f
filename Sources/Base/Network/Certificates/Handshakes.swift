internal import NIOCore
internal import NIOSSL
internal import NIOTLS

/// Stands behind a server's TLS until the handshake is over: ends one that takes too long, and says why one fails.
final class ServerHandshake: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let security: ServerSecurity
    private let timeout: TimeAmount
    private var onEnd: (() -> Void)?
    private var timer: Scheduled<Void>?
    private var isRefused = false

    init(_ security: ServerSecurity, timeout: TimeAmount, onEnd: @escaping () -> Void) {
        self.security = security
        self.timeout = timeout
        self.onEnd = onEnd
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let (channel, security, timeout) = (context.channel, self.security, self.timeout)
        self.timer = context.eventLoop.scheduleTask(in: timeout) {
            let seconds = timeout.nanoseconds / 1_000_000_000
            security.refuse(channel.remoteAddress?.ipAddress, CertificateError("no handshake within \(seconds) s"))
            channel.close(promise: nil)
        }
    }

    /// Also of one that never was in a pipeline: the connection was closed before.
    deinit { self.onEnd?() }

    func handlerRemoved(context: ChannelHandlerContext) { self.end() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .handshakeCompleted? = event as? TLSUserEvent else { return context.fireUserInboundEventTriggered(event) }
        self.end()
        let tls = try? context.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)
        if let refusal = self.security.refusal(ofResumed: tls?.peerCertificate) {
            self.security.refuse(context.channel.remoteAddress?.ipAddress, refusal)
            self.isRefused = true
            return context.close(promise: nil)
        }
        context.fireUserInboundEventTriggered(event)
        context.pipeline.syncOperations.removeHandler(self, promise: nil)
    }

    /// What came with the end of the handshake is not for those behind, where the client is refused.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !self.isRefused { context.fireChannelRead(data) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        self.end()
        if let reason = HandshakeFailure.reason(ofClient: error) {
            self.security.refuse(context.channel.remoteAddress?.ipAddress, CertificateError(reason))
        }
        context.close(promise: nil)
    }

    private func end() {
        self.timer?.cancel()
        self.onEnd?()
        self.timer = nil
        self.onEnd = nil
    }
}

/// Stands behind a client's TLS until the server is believed, or not.
final class ClientHandshake: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let promise: EventLoopPromise<Void>
    private let timeout: TimeAmount
    private var timer: Scheduled<Void>?

    init(_ promise: EventLoopPromise<Void>, timeout: TimeAmount) {
        self.promise = promise
        self.timeout = timeout
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let (channel, promise, timeout) = (context.channel, self.promise, self.timeout)
        self.timer = context.eventLoop.scheduleTask(in: timeout) {
            promise.fail(ChannelError.connectTimeout(timeout))
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.timer?.cancel()
        self.promise.fail(ChannelError.eof)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        context.fireUserInboundEventTriggered(event)
        guard case .handshakeCompleted? = event as? TLSUserEvent else { return }
        self.promise.succeed()
        context.pipeline.syncOperations.removeHandler(self, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let reason = HandshakeFailure.reason(error) ?? (error is NIOSSLError ? "TLS negotiation failed: \(error)" : nil)
        self.promise.fail(reason.map { CertificateError($0) } ?? error)
        context.close(promise: nil)
    }
}
