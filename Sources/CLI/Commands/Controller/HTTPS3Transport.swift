internal import AsyncHTTPClient
internal import Backups
internal import Certificates
internal import Glibc
internal import HTTPClients
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import S3
internal import Synchronization

/// The production ``S3Transport``.
struct HTTPS3Transport: S3Transport {
    /// Chooses the proxy.
    var environment: [String: String] = [:]

    /// One client for each proxy, never shut down. What belongs to one store travels with each request.
    private static let clients = Mutex<[HTTPProxy?: HTTPClient]>([:])

    private static func client(through proxy: HTTPProxy?) -> HTTPClient {
        self.clients.withLock { clients in
            if let client = clients[proxy] { return client }
            let client = HTTPClient.make(connectTimeout: .seconds(10), retriesConnection: true, followsRedirects: false) {
                $0.httpVersion = .http1Only
                // Stores close idle connections, and a request on such a connection is lost.
                $0.connectionPool.idleTimeout = .seconds(5)
                $0.proxy = proxy?.configuration
            }
            clients[proxy] = client
            return client
        }
    }

    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse {
        let proxy: HTTPProxy?
        do { proxy = try HTTPProxy.chosen(for: call.url, environment: self.environment) } catch {
            throw S3TransportError(error.description)
        }
        do {
            var tls = TLSConfiguration.makeClientConfiguration()
            tls.verifySignatureAlgorithms = TLSConfiguration.acceptedSignatures
            if let authorities = call.authorities {
                tls.additionalTrustRoots = [.certificates(try NIOSSLCertificate.fromPEMBytes(authorities))]
            }
            let request = try HTTPClient.Request(
                url: call.url, method: HTTPMethod(rawValue: call.method),
                headers: HTTPHeaders(call.headers.map { ($0.name, $0.value) }), body: call.body.map(Self.stream),
                tlsConfiguration: tls)
            let reader = ResponseAccumulator(request: request, maxBodySize: call.maxBytes)
            let deadline = NIODeadline.now() + TimeAmount(call.limit)
            let response = try Self.client(through: proxy).execute(request: request, delegate: reader, deadline: deadline)
                .wait()
            let headers = response.headers.map { ($0.name.lowercased(), $0.value) }
            return S3HTTPResponse(
                status: Int(response.status.code), headers: Dictionary(headers) { first, _ in first },
                body: response.body.map { Array($0.readableBytesView) } ?? [])
        } catch {
            throw S3TransportError(Self.reason(error, call.limit) + (proxy.map { " (through the proxy \($0))" } ?? ""))
        }
    }

    /// Copies a body piece by piece, as the connection takes it: at once, parts of uploads would be in memory twice.
    private static func stream(_ body: [UInt8]) -> HTTPClient.Body {
        @Sendable func write(from start: Int, _ writer: HTTPClient.Body.StreamWriter) -> EventLoopFuture<Void> {
            let piece = body[start...].prefix(1 << 20)
            let (end, written) = (piece.endIndex, writer.write(.byteBuffer(ByteBuffer(bytes: piece))))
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
        case let error as HTTPClientError where error == .connectTimeout: return "no connection within 10 seconds"
        case let error as HTTPClientError where error == .remoteConnectionClosed: return "it closed the connection"
        case is ResponseAccumulator.ResponseTooBigError: return "it sent more than was requested"
        default:
            let text = "\(error)"
            guard text.contains("CERTIFICATE_VERIFY_FAILED") else { return text }
            return "its certificate is not signed by a trusted CA; set caFile or AWS_CA_BUNDLE"
        }
    }
}
