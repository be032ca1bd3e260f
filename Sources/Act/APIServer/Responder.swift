internal import HTTPServer
internal import NIOHTTP1
internal import ObjectRecovery
internal import Platform
internal import Resources
internal import Synchronization

/// Turns HTTP requests into ``APIRequest``s and answers into responses.
final class Responder: Sendable {
    /// Bytes of a request's body: several times the largest spec.
    static let bodyLimit = 1 << 20
    static let targetLimit = 8192
    static let watchLimit = 256

    private let api: API
    private let listen: ListenAddress
    /// What clients must show in the header `X-Quorate-Key`; nil where who gets in may do all.
    private let key: String?
    private let watches = Mutex(0)

    init(api: API, listen: ListenAddress, key: String? = nil) {
        self.api = api
        self.listen = listen
        self.key = key
    }

    func respond(to request: HTTP1Request) async -> HTTP1Response {
        do {
            try self.checkOrigin(request)
            try self.checkKey(request)
            return self.response(await self.api.respond(to: try self.read(request)))
        } catch {
            return self.response(.json(error.code, error.document))
        }
    }

    /// What a client gets that there is no connection for.
    func response(to refusal: ConnectionRefusal) -> HTTP1Response {
        let error =
            switch refusal {
            case .client: StatusError(429, "TooManyRequests", "the controller has \(refusal)")
            case .full: StatusError(503, "ServiceUnavailable", "the controller is full: it has \(refusal)")
            }
        return self.response(.json(error.code, error.document))
    }

    private func read(_ request: HTTP1Request) throws(StatusError) -> APIRequest {
        guard request.target.utf8.count <= Self.targetLimit else {
            throw StatusError(414, "RequestURITooLong", "the URL has more than \(Self.targetLimit) bytes")
        }
        guard let body = request.body else {
            throw StatusError(413, "RequestEntityTooLarge", "the body has more than \(Self.bodyLimit) bytes")
        }
        return try APIRequest(
            method: request.method == .HEAD ? "GET" : request.method.rawValue, target: request.target,
            accept: request.headers["accept"].joined(separator: ", "),
            contentType: request.headers["content-type"].first ?? "", userAgent: request.headers["user-agent"].first ?? "",
            body: body)
    }

    /// Keeps web pages from using a visitor's browser to reach this API: their requests name their own origin, or, by a
    /// DNS name that was turned to this machine, their own host.
    private func checkOrigin(_ request: HTTP1Request) throws(StatusError) {
        guard case .tcp(let own, _) = self.listen else { return }
        let hosts = request.headers["host"]
        let origins = request.headers["origin"].map { String(URLParts.splitScheme($0).rest) }
        guard isLoopbackHost(own) else {
            // The browser may have a certificate to show. Of the host it makes sure itself.
            guard let other = origins.first(where: { !hosts.contains($0) }) else { return }
            throw StatusError(403, "Forbidden", "this API does not accept requests from pages of \(quoted(other))")
        }
        for authority in hosts + origins where !isLoopbackHost(HostAndPort.host(of: authority)) {
            throw StatusError(403, "Forbidden", "this API accepts requests only for its own host, not for \(quoted(authority))")
        }
    }

    /// Probes and Prometheus have no key, and may know what a server for metrics alone tells anybody.
    private static let open: Set<Substring> = ["/healthz", "/livez", "/metrics", "/readyz", "/version"]

    private func checkKey(_ request: HTTP1Request) throws(StatusError) {
        guard let key = self.key, !Self.open.contains(request.target.prefix { $0 != "?" }) else { return }
        let shown = request.headers["x-quorate-key"].first ?? ""
        // In a time that does not tell how much of it is right.
        var difference: UInt8 = shown.utf8.count == key.utf8.count ? 0 : 1
        for (one, other) in zip(shown.utf8, key.utf8) { difference |= one ^ other }
        guard difference == 0 else {
            throw StatusError(
                403, "Forbidden", "this API requires its key, which quorate --kubernetes and kubectl quorate read for you")
        }
    }

    private func response(_ answer: APIResponse) -> HTTP1Response {
        switch answer {
        case .json(let code, let document, let warning):
            var headers = Self.headers("application/json")
            // RFC 9111: a number for warnings of any kind, an agent without a name, and a quoted text.
            if let warning { headers.add(name: "warning", value: "299 - \(quoted(warning))") }
            return HTTP1Response(.init(statusCode: code), headers: headers, body: document.json() + [UInt8(ascii: "\n")])
        case .text(let code, let text, let type):
            return HTTP1Response(.init(statusCode: code), headers: Self.headers(type), body: Array(text.utf8))
        case .bytes(let code, let bytes, let type):
            return HTTP1Response(.init(statusCode: code), headers: Self.headers(type), body: bytes)
        case .watch(let stream):
            return self.lasting(Self.headers("application/json")) { writer in
                try await stream.run { try await writer.write($0) }
            }
        case .log(let stream):
            var headers = Self.headers("text/plain; charset=utf-8")
            for warning in stream.warnings { headers.add(name: "warning", value: "299 - \(quoted(warning))") }
            return self.lasting(headers) { writer in try await stream.run { try await writer.write($0) } }
        case .objects(let stream):
            return HTTP1Response(.ok, headers: Self.headers("application/json")) { writer in
                for await event in stream { try await writer.write(ObjectJSON.encode(event) + [UInt8(ascii: "\n")]) }
            }
        case .news(let stream):
            return HTTP1Response(.ok, headers: Self.headers("application/json")) { writer in
                for await news in stream {
                    try await writer.write(Array(news.map { $0.json() + [UInt8(ascii: "\n")] }.joined()))
                }
            }
        }
    }

    /// An answer that may last as long as its client looks. There are only so many at a time.
    private func lasting(
        _ headers: HTTPHeaders, _ write: @escaping @Sendable (HTTP1Writer) async throws -> Void
    ) -> HTTP1Response {
        let isTaken = self.watches.withLock { count in
            guard count < Self.watchLimit else { return false }
            count += 1
            return true
        }
        guard isTaken else {
            let error = StatusError(429, "TooManyRequests", "\(Self.watchLimit) watches are open; try again later")
            return self.response(.json(error.code, error.document))
        }
        let release = Release { self.watches.withLock { $0 -= 1 } }
        return HTTP1Response(.ok, headers: headers) { writer in
            defer { withExtendedLifetime(release) {} }
            try await write(writer)
        }
    }

    private static func headers(_ type: String) -> HTTPHeaders {
        ["content-type": type, "cache-control": "no-cache, private", "x-content-type-options": "nosniff"]
    }
}

/// Runs something when no one holds it any more: when an answer has ended, or was never sent.
private final class Release: Sendable {
    private let action: @Sendable () -> Void

    init(_ action: @escaping @Sendable () -> Void) {
        self.action = action
    }

    deinit {
        self.action()
    }
}
