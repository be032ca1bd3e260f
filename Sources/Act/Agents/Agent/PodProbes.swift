internal import AsyncHTTPClient
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Network

/// What the kubelet asks of a pod, in clear text: `/livez`, whether the agent runs, and `/readyz`, whether its member serves.
/// Everybody can ask, so the answer has no reasons. `/metrics` has the member's, so that Prometheus needs no certificate.
struct PodProbes: Sendable {
    let isReady: @Sendable () async -> Bool
    /// Nil where the member does not respond.
    var metrics: @Sendable () async -> String? = { nil }

    /// Serves until it is shut down.
    func start(host: String, port: Int) async throws -> HTTPServer {
        var configuration = HTTPServerConfiguration(addresses: [.tcp(host: host, port: port)])
        configuration.limits.maxConnections = 64
        configuration.limits.maxHTTP1Body = 0
        let server = HTTPServer(
            configuration: configuration, methods: MethodTable(), group: .singleton,
            http1: { request, respond in Task { respond(await self.response(to: request.method, request.path)) } })
        _ = try await server.start()
        return server
    }

    func response(to method: HTTPMethod, _ path: Substring) async -> HTTP1Response {
        guard method == .GET || method == .HEAD else { return HTTP1Response(.methodNotAllowed, "text/plain", "") }
        switch path {
        case "/livez": return HTTP1Response(.ok, "text/plain", "ok\n")
        case "/readyz":
            return await self.isReady()
                ? HTTP1Response(.ok, "text/plain", "ok\n") : HTTP1Response(.serviceUnavailable, "text/plain", "not ready\n")
        case "/metrics":
            return await self.metrics().map { HTTP1Response(.ok, "text/plain; version=0.0.4", $0) }
                ?? HTTP1Response(.serviceUnavailable, "text/plain", "the member does not respond\n")
        default: return HTTP1Response(.notFound, "text/plain", "only /livez, /readyz and /metrics are served here\n")
        }
    }
}

/// Whether a member serves clients: it reaches a quorum, and is no learner.
struct MemberReadiness: Sendable {
    /// A member that does not run refuses connections: that is an answer, and there is nothing to wait for.
    private static let client = HTTPClient.make(retriesConnection: false)

    /// Asks the member; nil where it does not answer.
    let ask: @Sendable (_ path: String) async -> (status: UInt, text: String)?

    /// - Parameter url: See ``ListenAddresses/healthURL``.
    init(url: String) {
        self.init { path in
            // The kubelet waits for five seconds.
            guard let request = try? HTTPClientRequest(url: HTTPClient.checked(url + path)),
                let response = try? await Self.client.execute(request, timeout: .seconds(4)),
                let body = try? await response.body.collect(upTo: 16 << 20)
            else { return nil }
            return (response.status.code, String(buffer: body))
        }
    }

    init(_ ask: @escaping @Sendable (_ path: String) async -> (status: UInt, text: String)?) {
        self.ask = ask
    }

    func isReady() async -> Bool {
        guard let response = await self.ask("/readyz?verbose") else { return false }
        if response.status == 404 {
            // etcd has it from 3.4.29 and 3.5.11 on. A full database is no reason: clients must reach it to make room.
            guard await self.ask("/health?exclude=NOSPACE")?.status == 200 else { return false }
        } else if response.status != 200 {
            return false
        }
        if response.status == 200, response.text.contains("non_learner") { return true }
        // Learners of such releases say that they are ready.
        guard let metrics = await self.ask("/metrics"), metrics.status == 200 else { return false }
        return !metrics.text.split(separator: "\n").contains("etcd_server_is_learner 1")
    }
}
