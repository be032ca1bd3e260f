internal import AsyncHTTPClient
internal import Glibc
internal import KubernetesClient
internal import NIOCore
package import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import Network
package import Platform
internal import Resources

/// Speaks with a controller over HTTP. Paths and answers are shaped as Kubernetes shapes its own.
package struct ControllerClient: Sendable {
    package let address: ServerAddress
    /// Where it looks for objects; nil for all namespaces, which can only be listed.
    package var namespace: String? = "default"
    /// The label selector of lists and watches, such as `team=shop`.
    package var selector: String?
    /// Whether objects that are created or replaced are only checked.
    package var isDryRun = false
    private let identity: ClientIdentity?
    /// By way of an API server; nil for a controller that is asked itself.
    private let proxy: ServiceProxyClient?
    private let http: HTTPClient

    /// No answer of a controller is larger than this.
    static let maximumAnswer = 64 << 20

    /// Runs `body` with a client of a controller, and closes its connections.
    package static func with<Result: Sendable>(
        _ address: ServerAddress, _ body: (ControllerClient) async throws -> Result
    ) async throws -> Result {
        let identity = try address.files.map { files throws(CommandError) in
            try ClientIdentity(files) { Terminal.write("warning: \($0)\n", to: STDERR_FILENO) }
        }
        var proxy: ServiceProxyClient?
        if let place = address.place { proxy = try await .open(place) }
        var own: HTTPClient?
        if proxy == nil {
            own = HTTPClient.make(connectTimeout: .seconds(5), retriesConnection: false) {
                // Each watch holds one, and a dashboard has several watches for each of its visitors.
                $0.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 256
            }
        }
        guard let http = own ?? proxy?.http else { preconditionFailure("there is a passage, or a client of our own") }
        do {
            let result = try await body(
                ControllerClient(
                    address: proxy.map { address.reached(at: $0.base) } ?? address,
                    namespace: address.namespace ?? proxy?.namespace ?? "default", identity: identity,
                    proxy: proxy, http: http))
            try await own?.shutdown()
            return result
        } catch {
            try? await own?.shutdown()
            throw error
        }
    }

    /// `/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters`, followed by a name and a subresource.
    package static func path(
        _ plural: String, _ name: String? = nil, _ subresource: String? = nil, namespace: String? = "default"
    ) -> String {
        let place = namespace.map { "namespaces/\(PercentEncoding.component($0))" }
        let rest = [name.map(PercentEncoding.component), subresource]
        return (["/apis", apiVersion, place, plural] + rest).compactMap(\.self).joined(separator: "/")
    }

    package func path(_ plural: String, _ name: String? = nil, _ subresource: String? = nil) -> String {
        // Hosts serve all namespaces, and are stored in `default`.
        let isApart = plural == EtcdHost.plural && self.namespace != nil
        return Self.path(plural, name, subresource, namespace: isApart ? "default" : self.namespace)
    }

    /// One request and its whole answer.
    /// - Throws: `RefusedRequest` when the controller answers with an error, `CommandError` when it does not answer.
    package func send(
        _ method: HTTPMethod, _ path: String, body: [UInt8]? = nil, type: String = "application/json"
    ) async throws -> [UInt8] {
        try await self.exchange(method, path, body: body, type: type, timeout: .seconds(60)) { response in
            let answer = try await response.body.collect(upTo: Self.maximumAnswer)
            return Array(answer.readableBytesView)
        }
    }

    package func document(at path: String) async throws -> Node { try Codec.node(await self.send(.GET, path)) }

    /// A stream of JSON lines, until the controller ends it or `receive` returns false.
    package func watch(_ path: String, receive: ([UInt8]) async throws -> Bool) async throws {
        try await self.follow(path, receive: receive)
    }

    /// The same for a POST of `body`, if there is one. If its response breaks off, this returns normally: the caller must
    /// check for its final event, and report what may have been done.
    package func follow(_ path: String, body: [UInt8]? = nil, receive: ([UInt8]) async throws -> Bool) async throws {
        let method: HTTPMethod = body == nil ? .GET : .POST
        // It lives as long as someone looks.
        try await self.exchange(method, path, body: body, type: "application/json", timeout: .hours(24 * 365)) { response in
            var lines = LineSplitter(limit: Self.maximumAnswer)
            do {
                for try await part in response.body {
                    for line in try lines.push(Array(buffer: part)) {
                        guard try await receive(line) else { return }
                    }
                }
            } catch let error where Self.isConnectionError(error) && (method == .POST || self.proxy != nil) {
                // Proxies in front of Kubernetes close idle connections. The caller of a watch lists again.
            }
        }
    }

    func exchange<Result>(
        _ method: HTTPMethod, _ path: String, body: [UInt8]?, type: String, timeout: TimeAmount,
        _ read: (HTTPClientResponse) async throws -> Result
    ) async throws -> Result {
        var request: HTTPClientRequest
        do { request = HTTPClientRequest(url: try HTTPClient.checked(self.address.url(path))) } catch {
            throw self.unreachable(error)
        }
        request.method = method
        request.tlsConfiguration = self.identity?.configuration
        try self.proxy?.prepare(&request)
        request.headers.add(name: "Accept", value: "application/json")
        if let body {
            request.headers.add(name: "Content-Type", value: type)
            request.body = .bytes(body)
            // To reuse an HTTP/1.1 connection, Go's net/http closes the request body when the response begins. If the API
            // server's proxy has yet to read the end of that body, it then aborts the response.
            if self.proxy != nil { request.headers.add(name: "Connection", value: "close") }
        }
        let response: HTTPClientResponse
        do {
            response = try await self.execute(request, timeout)
        } catch let error where error is CancellationError || error is CommandError {
            throw error
        } catch {
            throw self.unreachable(error)
        }
        guard (200..<300).contains(response.status.code) else {
            let answer = try? await response.body.collect(upTo: Self.maximumAnswer)
            let refusal = RefusedRequest(
                code: Int(response.status.code), answer: answer.map { Array($0.readableBytesView) } ?? [])
            if let proxy, refusal.isFromProxy { throw await proxy.operatorOutage(refusal.message) }
            throw refusal
        }
        do {
            return try await read(response)
        } catch let error where Self.isConnectionError(error) {
            throw self.unreachable(error is HTTPParserError ? ChannelError.eof : error)
        }
    }

    /// A connection that closes in the middle of a response is reported by the parser.
    private static func isConnectionError(_ error: any Error) -> Bool {
        error is HTTPClientError || error is IOError || error is NIOSSLError || error as? HTTPParserError == .invalidEOFState
    }

    /// An API server that does not accept the credentials has done nothing yet: they are read anew, once.
    private func execute(_ request: HTTPClientRequest, _ timeout: TimeAmount) async throws -> HTTPClientResponse {
        let response = try await self.http.execute(request, timeout: timeout)
        guard let proxy, response.status == .unauthorized else { return response }
        var request = request
        try proxy.renew(&request)
        return try await self.http.execute(request, timeout: timeout)
    }

    private func unreachable(_ error: any Error) -> CommandError {
        if let proxy { return proxy.unreachable(error) }
        if let refusal = refusalOfTLS(error) {
            return CommandError(.failed, "the controller at \(self.address) \(refusal)")
        }
        return CommandError(
            .failed,
            """
            cannot reach the controller at \(self.address): \(self.reason(error))
              \(Self.remedy(for: error, at: self.address))
              To use another address: --server ADDRESS, or set QUORATE_SERVER
            """)
    }

    /// What to do about a failed request. Starting a controller is not advised if the error suggests that one is running.
    package static func remedy(for error: any Error, at address: ServerAddress) -> String {
        let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
        let code = (cause as? IOError)?.errnoCode
        if code == EACCES || code == EPERM, address.base.hasPrefix("http+unix://") {
            return "To get access:          run this command with sudo, or as the controller's user"
        }
        return code == ENOENT || code == ECONNREFUSED
            ? "To start it:            on its host, sudo systemctl start quorate, or quorate run SPEC… --data-dir DIR"
            : "To find the cause:      check the address, and the controller's log"
    }

    private func reason(_ error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { self.reason($0.error) } ?? "no address of \(error.host) responds"
        case let error as IOError where [ECONNRESET, EPIPE].contains(error.errnoCode): self.closed
        case let error as IOError where error.errnoCode == EAGAIN:
            "too many clients are waiting; try again in a few seconds"
        case let error as IOError: unsafe String(cString: strerror(error.errnoCode))
        case let error as HTTPClientError where error == .connectTimeout: "no response within 5 seconds"
        case let error as HTTPClientError where error == .remoteConnectionClosed: self.closed
        case let error as HTTPClientError where [.deadlineExceeded, .tlsHandshakeTimeout].contains(error):
            "the request timed out"
        default: ConnectionFailure.reason(error) ?? "\(error)"
        }
    }

    /// Without an answer nobody knows why. What can be the cause is said, and TLS only where there may be any.
    private var closed: String {
        let causes = "it is shutting down, or has too many connections; try again in a few seconds"
        guard self.address.base.hasPrefix("http://") else { return "it closed the connection without a response: \(causes)" }
        return """
            it closed the connection without a response: \(causes). If the controller uses TLS, use https://HOST:PORT
            """
    }
}

extension ServerAddress {
    /// The response to one request; nil if it fails. Blocks the calling thread.
    package func get(_ path: String, timeout: Duration) -> [UInt8]? {
        var identity: ClientIdentity?
        if let files = self.files {
            identity = try? ClientIdentity(files) { _ in }
            if identity == nil { return nil }
        }
        guard let url = try? HTTPClient.checked(self.url(path)),
            let request = try? HTTPClient.Request(url: url, tlsConfiguration: identity?.configuration)
        else { return nil }
        let deadline = NIODeadline.now() + TimeAmount(timeout)
        let answer = MultiThreadedEventLoopGroup.singleton.any().makePromise(of: [UInt8]?.self)
        // Whichever comes first counts.
        answer.futureResult.eventLoop.scheduleTask(deadline: deadline) { answer.succeed(nil) }
        Self.http.execute(request: request, deadline: deadline).whenComplete { result in
            let response = try? result.get()
            answer.succeed(response?.status == .ok ? response?.body.map { Array($0.readableBytesView) } : nil)
        }
        return (try? answer.futureResult.wait()) ?? nil
    }

    /// Never shut down: the program ends after the answer.
    private static let http = HTTPClient.make(retriesConnection: false)
}
