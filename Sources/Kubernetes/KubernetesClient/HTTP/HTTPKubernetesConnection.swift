package import AsyncHTTPClient
internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import Network
internal import Platform
internal import Synchronization

/// Reaches an API server over HTTPS.
package struct HTTPKubernetesConnection: KubernetesConnection {
    /// More than the answer with the most objects has.
    private static let maxBytes = 256 << 20

    package let access: KubernetesAccess
    /// What paths are put after.
    package let base: String
    package let http: HTTPClient
    private let security = ServerSecurity()

    package init(_ access: KubernetesAccess) {
        self.access = access
        (self.base, self.http) = KubernetesHTTPClients.client(of: access)
    }

    package func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse {
        try await self.exchange(request) { response, silence in try await Self.answer(response, silence) }
    }

    package func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError) {
        let refusal: KubernetesResponse? = try await self.exchange(request) { response, silence in
            guard (200..<300).contains(response.status.code) else { return try await Self.answer(response, silence) }
            var lines = LineSplitter(limit: Self.maxBytes)
            for try await part in response.body {
                // Whoever takes his time over a line does not make the server silent.
                silence.pause()
                for line in try lines.push(Array(buffer: part)) { await onLine(line) }
                silence.heard()
            }
            return nil
        }
        if let refusal { throw KubernetesError(refusal) }
    }

    private static func answer(_ response: HTTPClientResponse, _ silence: Silence) async throws -> KubernetesResponse {
        var body: [UInt8] = []
        for try await part in response.body {
            silence.heard()
            guard body.count + part.readableBytes <= Self.maxBytes else {
                throw KubernetesError(.other, "the API server's response is larger than \(Self.maxBytes >> 20) MiB")
            }
            body += part.readableBytesView
        }
        // A body that was given up ends like one that is whole.
        try Task.checkCancellation()
        let pause = response.headers.first(name: "Retry-After").flatMap { Int64($0) }
        return KubernetesResponse(status: Int(response.status.code), body: body, retryAfter: pause.map { .seconds($0) })
    }

    /// Sends a request, with new credentials if the ones that are known are refused.
    private func exchange<Result: Sendable>(
        _ request: KubernetesRequest, _ read: @escaping @Sendable (HTTPClientResponse, Silence) async throws -> Result
    ) async throws(KubernetesError) -> Result {
        for isLast in [false, true] {
            let prepared = try self.prepare(request)
            let http = self.http
            do {
                let result: Result? = try await Silence.limited(to: request.timeout) { silence in
                    let response = try await http.execute(prepared, timeout: TimeAmount(request.timeout))
                    silence.heard()
                    if response.status == .unauthorized, !isLast { return nil }
                    return try await read(response, silence)
                }
                if let result { return result }
                self.access.refuseToken()
            } catch let error as KubernetesError {
                throw error
            } catch {
                throw self.silence(error)
            }
        }
        preconditionFailure("the last try has a result")
    }

    private func prepare(_ request: KubernetesRequest) throws(KubernetesError) -> HTTPClientRequest {
        let query = request.query.sorted { $0.key < $1.key }
            .map { "\(PercentEncoding.component($0.key))=\(PercentEncoding.component($0.value))" }
        let url = self.base + request.path + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
        var prepared: HTTPClientRequest
        do { prepared = HTTPClientRequest(url: try HTTPClient.checked(url)) } catch { throw self.silence(error) }
        prepared.method = HTTPMethod(rawValue: request.method)
        prepared.headers.add(name: "Accept", value: "application/json")
        prepared.headers.add(name: "User-Agent", value: "quorate")
        if !request.body.isEmpty {
            prepared.headers.add(name: "Content-Type", value: request.contentType)
            prepared.body = .bytes(request.body)
        }
        try self.sign(&prepared)
        return prepared
    }

    /// Says who we are, and whom we believe.
    package func sign(_ request: inout HTTPClientRequest) throws(KubernetesError) {
        if let token = try self.access.token(now: SystemClock().now()) {
            request.headers.replaceOrAdd(name: "Authorization", value: "Bearer \(token)")
        }
        request.tlsConfiguration = try self.security.configuration(for: self.access)
    }

    /// Why no answer came.
    package func silence(_ error: any Error) -> KubernetesError {
        let route = self.access.proxy.map { " (through the proxy \($0))" } ?? ""
        return KubernetesError(.unavailable, "the API server at \(self.access.server)\(route): \(Self.reason(error))")
    }

    private static func reason(_ error: any Error) -> String {
        switch error {
        case is CancellationError: return "the request was cancelled"
        case let error as NIOConnectionError:
            return error.connectionErrors.first.map { Self.reason($0.error) } ?? "the name \(error.host) is unknown"
        case let error as IOError: return unsafe String(cString: strerror(error.errnoCode))
        case let error as HTTPClientError where error == .cancelled: return "the request was cancelled"
        case let error as HTTPClientError where error == .deadlineExceeded: return "the request timed out"
        case let error as HTTPClientError where [.connectTimeout, .tlsHandshakeTimeout].contains(error):
            return "no connection within 10 seconds"
        case let error as HTTPClientError where error == .remoteConnectionClosed: return "it closed the connection"
        case let error as NIOSSLExtraError where error == .failedToValidateHostname:
            return "its certificate is for other hosts; tls-server-name in the kubeconfig can name one of them"
        default:
            guard TLSFailure(error) == .untrustedPeer else { return ConnectionFailure.reason(error) ?? "\(error)" }
            return "its certificate has expired, or was not issued by the CA that the credentials name"
        }
    }
}

/// The HTTP clients of this process, which are never shut down. A proxy and a `tls-server-name` are properties of a client, so
/// there is one for each combination.
private enum KubernetesHTTPClients {
    private static let clients = Mutex<[HTTPProxy?: [[String]: HTTPClient]]>([:])

    /// - Returns: What URLs begin with, too.
    static func client(of access: KubernetesAccess) -> (base: String, HTTPClient) {
        var (base, key) = (access.server, [String]())
        if let name = access.serverName, !name.isEmpty, let url = URLParts(base), let scheme = url.scheme {
            key = [name, url.host]
            base = "\(scheme)://\(name)\(url.port.map { ":\($0)" } ?? "")\(url.path)"
        }
        let client = Self.clients.withLock { clients in
            if let client = clients[access.proxy]?[key] { return client }
            let client = HTTPClient.make(connectTimeout: .seconds(10), retriesConnection: false) {
                // Over HTTP/2 all watches would hang on one connection.
                $0.httpVersion = .http1Only
                // Each watch holds one, and each watched namespace has eight watches. At the limit, the Lease would be lost.
                $0.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 16384
                $0.connectionPool.idleTimeout = .seconds(30)
                $0.proxy = access.proxy?.configuration
                if key.count == 2 { $0.dnsOverride = [key[0]: key[1]] }
            }
            clients[access.proxy, default: [:]][key] = client
            return client
        }
        return (base, client)
    }
}

/// Makes TLS settings anew only where the files behind them changed: connections are kept by them.
private final class ServerSecurity: Sendable {
    private let last = Mutex<(texts: [String?], configuration: TLSConfiguration)?>(nil)

    func configuration(for access: KubernetesAccess) throws(KubernetesError) -> TLSConfiguration {
        let (authorities, client) = (access.authorities, access.clientCertificate)
        let texts = [authorities, client?.certificate, client?.key]
        if let last = self.last.withLock({ $0 }), last.texts == texts { return last.configuration }
        do throws(CertificateError) {
            var configuration = try TLSConfiguration.client(
                certificate: client?.certificate, key: client?.key, authorities: authorities)
            if access.isUnverified { configuration.certificateVerification = .none }
            self.last.withLock { $0 = (texts, configuration) }
            return configuration
        } catch {
            throw KubernetesError(.unauthorized, "\(error)")
        }
    }
}
