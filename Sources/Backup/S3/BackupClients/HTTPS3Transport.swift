internal import AsyncHTTPClient
internal import Backups
internal import Dispatch
internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import Network
internal import Platform
internal import Synchronization

/// The production ``S3Transport``.
struct HTTPS3Transport: S3Transport {
    /// Chooses the proxy.
    var environment: [String: String] = [:]

    private struct ClientKey: Hashable {
        var proxy: HTTPProxy?
        var caBundle: [UInt8]?

        /// A bundle can have hundreds of kilobytes, so only its size is hashed.
        func hash(into hasher: inout Hasher) {
            hasher.combine(self.proxy)
            hasher.combine(self.caBundle?.count)
        }
    }

    /// Clients are never shut down. Each parses its CA bundle once, which costs far more than a request.
    private static let clients = Mutex<[ClientKey: HTTPClient]>([:])

    private static func client(for key: ClientKey) throws -> HTTPClient {
        try self.clients.withLock { clients in
            if let client = clients[key] { return client }
            var tls = TLSConfiguration.makeClientConfiguration()
            tls.verifySignatureAlgorithms = TLSConfiguration.acceptedSignatures
            if let bundle = key.caBundle {
                tls.additionalTrustRoots = [.certificates(try NIOSSLCertificate.fromPEMBytes(bundle))]
            }
            let client = HTTPClient.make(connectTimeout: .seconds(10), retriesConnection: false) {
                $0.httpVersion = .http1Only
                // Stores close idle connections, and a request on such a connection is lost.
                $0.connectionPool.idleTimeout = .seconds(5)
                // Buckets share a host, so a request must never wait for a connection: hung buckets could hold them all. Each
                // request blocks a thread, which limits their number.
                $0.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 16_384
                $0.proxy = key.proxy?.configuration
                $0.tlsConfiguration = tls
            }
            clients[key] = client
            return client
        }
    }

    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse {
        let proxy: HTTPProxy?
        do { proxy = try HTTPProxy.chosen(for: call.url, environment: self.environment) } catch {
            throw S3TransportError(error.description)
        }
        // The client's own retries would also wait out a rejected certificate.
        let deadline = DispatchTime.now() + .seconds(10)
        while true {
            do { return try Self.send(call, through: proxy) } catch {
                if error is NIOConnectionError, DispatchTime.now() < deadline {
                    usleep(500_000)
                    continue
                }
                let route = proxy.map { " (through the proxy \($0))" } ?? ""
                var failure = S3TransportError(Self.reason(error, call.limit) + route)
                failure.isUntrusted = Self.certificateProblem(error) != nil
                throw failure
            }
        }
    }

    private static func certificateProblem(_ error: any Error) -> String? {
        if error as? NIOSSLExtraError == .failedToValidateHostname {
            return "its certificate is for another host name; correct the endpoint"
        }
        guard TLSFailure(error) == .untrustedPeer else { return nil }
        return "its certificate is not signed by a trusted CA, or has expired; set caSecret, caFile or AWS_CA_BUNDLE"
    }

    private static func send(_ call: S3HTTPRequest, through proxy: HTTPProxy?) throws -> S3HTTPResponse {
        let caBundle = call.url.hasPrefix("http://") ? nil : call.authorities
        let client = try Self.client(for: ClientKey(proxy: proxy, caBundle: caBundle))
        let timeout = IdleTimeout(call.limit)
        let body = call.body.map { body in
            Self.stream(body) {
                timeout.restartAfterWrite()
                call.onProgress?()
            }
        }
        let request = try HTTPClient.Request(
            url: HTTPClient.checked(call.url), method: HTTPMethod(rawValue: call.method),
            headers: HTTPHeaders(call.headers.map { ($0.name, $0.value) }), body: body)
        let reader = ResponseReader(maxBytes: call.maxBytes, onProgress: { timeout.restart() })
        return try timeout.wait(for: client.execute(request: request, delegate: reader))
    }

    /// Copies a body piece by piece, as the connection takes it: at once, parts of uploads would be in memory twice.
    /// - Parameter onProgress: Called when the connection has taken a piece.
    private static func stream(_ body: [UInt8], onProgress: @escaping @Sendable () -> Void) -> HTTPClient.Body {
        @Sendable func write(from start: Int, _ writer: HTTPClient.Body.StreamWriter) -> EventLoopFuture<Void> {
            let piece = body[start...].prefix(256 << 10)
            let (end, written) = (piece.endIndex, writer.write(.byteBuffer(ByteBuffer(bytes: piece))))
            written.whenSuccess { onProgress() }
            guard end < body.count else { return written }
            // Through the loop, so that a connection that is full is heard before the next.
            return written.flatMapWithEventLoop { _, loop in loop.flatSubmit { write(from: end, writer) } }
        }
        return .stream(contentLength: Int64(body.count)) { write(from: 0, $0) }
    }

    private static func reason(_ error: any Error, _ limit: Duration) -> String {
        switch error {
        case let error as NIOConnectionError:
            return error.connectionErrors.first.map { Self.reason($0.error, limit) } ?? "its name cannot be resolved"
        case let error as IOError: return unsafe String(cString: strerror(error.errnoCode))
        case let error as HTTPClientError where error == .deadlineExceeded: return "no response within \(limit)"
        case let error as HTTPClientError where [.connectTimeout, .tlsHandshakeTimeout].contains(error):
            return "no connection within 10 seconds"
        case let error as HTTPClientError where error == .remoteConnectionClosed: return "it closed the connection"
        case is ResponseReader.TooLarge: return "it sent more than was requested"
        default: return Self.certificateProblem(error) ?? ConnectionFailure.reason(error) ?? "\(error)"
        }
    }
}

/// Collects a response, and reports its progress.
private final class ResponseReader: HTTPClientResponseDelegate {
    struct TooLarge: Error {}

    /// How many bytes count as progress. A store that sends fewer within the timeout is treated as stalled.
    private static let progressBytes = 16 << 10

    private let maxBytes: Int
    private let onProgress: @Sendable () -> Void
    private let response = Mutex(S3HTTPResponse(status: 0, headers: [:], body: []))

    init(maxBytes: Int, onProgress: @escaping @Sendable () -> Void) {
        self.maxBytes = maxBytes
        self.onProgress = onProgress
    }

    func didReceiveHead(task: HTTPClient.Task<S3HTTPResponse>, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
        self.response.withLock { response in
            response.status = Int(head.status.code)
            response.headers = Dictionary(head.headers.map { ($0.name.lowercased(), $0.value) }) { first, _ in first }
        }
        return task.eventLoop.makeSucceededVoidFuture()
    }

    func didReceiveBodyPart(task: HTTPClient.Task<S3HTTPResponse>, _ buffer: ByteBuffer) -> EventLoopFuture<Void> {
        let fits = self.response.withLock { response in
            guard buffer.readableBytes <= self.maxBytes - response.body.count else { return false }
            if response.body.isEmpty, let length = response.headers["content-length"].flatMap({ Int($0) }) {
                response.body.reserveCapacity(min(max(0, length), self.maxBytes))
            }
            let before = response.body.count / Self.progressBytes
            response.body.append(contentsOf: buffer.readableBytesView)
            if response.body.count / Self.progressBytes > before { self.onProgress() }
            return true
        }
        return fits ? task.eventLoop.makeSucceededVoidFuture() : task.eventLoop.makeFailedFuture(TooLarge())
    }

    func didFinishRequest(task: HTTPClient.Task<S3HTTPResponse>) -> S3HTTPResponse { self.response.withLock { $0 } }
}

/// Ends a request that has made no progress for a time. A fixed deadline would end a large transfer on a slow link.
private final class IdleTimeout: Sendable {
    private let limit: DispatchTimeInterval
    private let start = DispatchTime.now()
    private let deadline: Mutex<DispatchTime>

    init(_ limit: Duration) {
        self.limit = .nanoseconds(Int(TimeAmount(limit).nanoseconds))
        self.deadline = Mutex(.now() + self.limit)
    }

    /// Records that bytes have arrived.
    func restart() {
        let deadline = DispatchTime.now() + self.limit
        self.deadline.withLock { $0 = deadline }
    }

    /// Records that the connection has taken more bytes. They may still wait in the socket's buffer, which holds megabytes, so
    /// they also get as long as the request has taken so far.
    func restartAfterWrite() {
        let now = DispatchTime.now()
        let elapsed = DispatchTimeInterval.nanoseconds(Int(now.uptimeNanoseconds - self.start.uptimeNanoseconds))
        self.deadline.withLock { $0 = now + self.limit + elapsed }
    }

    /// Blocks until the task has ended, or cancels it.
    func wait<Response: Sendable>(for task: HTTPClient.Task<Response>) throws -> Response {
        let ended = DispatchSemaphore(value: 0)
        task.futureResult.whenComplete { _ in ended.signal() }
        while ended.wait(timeout: self.deadline.withLock { $0 }) == .timedOut {
            guard self.deadline.withLock({ $0 }) <= .now() else { continue }
            task.cancel()
            throw HTTPClientError.deadlineExceeded
        }
        return try task.wait()
    }
}
