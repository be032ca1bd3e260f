internal import NIOCore
internal import NIOHTTP1
internal import Network

/// One request to a peer's URL and its whole answer, on a connection of its own, or on one that was kept.
struct PeerClient: Sendable {
    struct Response: Sendable {
        var status: Int
        var headers: HTTPHeaders
        var body: [UInt8]
    }

    let dialer: PeerDialer
    let group: any EventLoopGroup
    /// Where connections are kept; its event loop is then the group.
    var kept: KeptConnections?

    /// The largest answer that is read.
    static let limit = 16 << 20

    /// - Parameter url: A peer URL, without a path.
    func send(
        _ method: HTTPMethod, _ url: String, _ path: String, headers: [(name: String, value: String)] = [],
        body: [UInt8] = [], timeout: TimeAmount = .seconds(5)
    ) -> EventLoopFuture<Response> {
        let fields = headers.map { ($0.name, $0.value) }
        if let kept = self.kept {
            let head = Self.head(method, url, path, fields, length: body.count)
            return kept.send(head, body, to: url, timeout: timeout)
        }
        let loop = self.group.next()
        let promise = loop.makePromise(of: Response.self)
        let timer = loop.scheduleTask(in: timeout) { promise.fail(ChannelError.connectTimeout(timeout)) }
        promise.futureResult.whenComplete { _ in timer.cancel() }
        self.dialer.connect(to: url, on: loop, timeout: timeout) { channel in
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(ResponseCollector(promise, limit: Self.limit))
        }.whenComplete { result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let channel):
                promise.futureResult.whenComplete { _ in channel.close(promise: nil) }
                Self.write(Self.head(method, url, path, fields, length: body.count), body, channel)
            }
        }
        return promise.futureResult
    }

    static func write(_ head: HTTPRequestHead, _ body: [UInt8], _ channel: any Channel) {
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        if !body.isEmpty {
            channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body))), promise: nil)
        }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    static func head(
        _ method: HTTPMethod, _ url: String, _ path: String, _ fields: [(String, String)], length: Int64?
    ) -> HTTPRequestHead {
        var headers = HTTPHeaders([("Host", MemberURL.host(url))] + fields)
        if let length, length > 0 || method == .POST { headers.add(name: "Content-Length", value: "\(length)") }
        return HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers)
    }

    private static func head(
        _ method: HTTPMethod, _ url: String, _ path: String, _ fields: [(String, String)], length: Int
    ) -> HTTPRequestHead {
        self.head(method, url, path, fields, length: Int64(length))
    }
}

/// Assembles an HTTP response from its parts.
final class ResponseCollector: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    /// Nil between two requests on a connection that is kept.
    private var promise: EventLoopPromise<PeerClient.Response>?
    private let limit: Int
    private var answer: PeerClient.Response?

    init(_ promise: EventLoopPromise<PeerClient.Response>?, limit: Int) {
        self.promise = promise
        self.limit = limit
    }

    /// For the next answer on a connection that is kept.
    func expect(_ promise: EventLoopPromise<PeerClient.Response>) {
        self.promise = promise
        self.answer = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch self.unwrapInboundIn(data) {
        case .head(let head):
            self.answer = PeerClient.Response(status: Int(head.status.code), headers: head.headers, body: [])
        case .body(let part):
            guard let count = self.answer?.body.count, count + part.readableBytes <= self.limit else {
                return self.errorCaught(context: context, error: ChannelError.inputClosed)
            }
            self.answer?.body += part.readableBytesView
        case .end:
            guard let response = self.answer else { return }
            // The next request may begin within.
            let promise = self.promise
            self.promise = nil
            promise?.succeed(response)
        }
    }

    func channelInactive(context: ChannelHandlerContext) { self.promise?.fail(ChannelError.eof) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let reason = HandshakeFailure.reason(error).map { CertificateError($0) }
        self.promise?.fail(HandshakeFailure.isEnd(error) ? ChannelError.eof : reason ?? error)
        context.close(promise: nil)
    }
}
