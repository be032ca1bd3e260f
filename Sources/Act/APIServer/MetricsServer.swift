internal import HTTPServer
package import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import ServiceLifecycle
package import StateStore

/// Serves metrics and probes in clear text, and nothing else: who reaches this address may look, and can change nothing.
///
/// Strangers read what it says. So it tells figures, names of clusters and members, and no reasons, which may quote anything.
package struct MetricsServer: Service {
    private static let paths = ["/metrics", "/healthz", "/livez", "/readyz"]

    private let metrics: MetricsRegistry
    private let readiness: @Sendable () async -> [String]
    private let host: String
    private let port: Int
    private let logger: Logger
    private let onRunning: @Sendable (ListenAddress) -> Void
    /// Monitoring takes a few, and idle ones make room for others.
    var maximumConnections = min(256, OpenFiles.limit / 8)

    /// - Parameters:
    ///   - readiness: What is not ready yet, in words that strangers may read; empty when all is.
    ///   - host: A name or an address, without brackets.
    ///   - onRunning: Called with the address once the server accepts connections; port 0 is replaced by the chosen one.
    package init(
        metrics: MetricsRegistry, readiness: @escaping @Sendable () async -> [String], host: String, port: Int,
        logger: Logger, onRunning: @escaping @Sendable (ListenAddress) -> Void = { _ in }
    ) {
        self.metrics = metrics
        self.readiness = readiness
        self.host = host
        self.port = port
        self.logger = logger
        self.onRunning = onRunning
    }

    /// Serves until the task is cancelled or the service group shuts down.
    /// - Throws: ``ListenError`` where it cannot listen.
    package func run() async throws {
        var configuration = HTTPServerConfiguration(addresses: [.tcp(host: self.host, port: self.port)])
        configuration.limits.maxConnections = self.maximumConnections
        configuration.limits.maxHTTP1Body = 0
        configuration.limits.idleTimeout = .seconds(300)
        let server = HTTPServer(
            configuration: configuration, methods: MethodTable(), group: .singleton,
            http1: { request, respond in Task { respond(await self.response(to: request)) } })
        let chosen: Int?
        do {
            chosen = try await server.start().first?.port
        } catch {
            let wanted = ListenAddress.tcp(host: self.host, port: self.port)
            throw ListenError("--metrics-listen \(wanted): \(HTTPServer.listenProblem(error)); choose another address")
        }
        let address = ListenAddress.tcp(host: self.host, port: chosen ?? self.port)
        self.logger.info("serving metrics", metadata: ["address": "\(address)"])
        self.onRunning(address)
        try? await gracefulShutdown()
        await server.shutdown(grace: .seconds(1))
    }

    private func response(to request: HTTP1Request) async -> HTTP1Response {
        guard Self.paths.contains(String(request.path)) else {
            return Self.text(.notFound, "only \(Self.paths.joined(separator: ", ")) are served here\n")
        }
        guard request.method == .GET || request.method == .HEAD else {
            var response = Self.text(.methodNotAllowed, "only GET and HEAD are supported here\n")
            response.headers.add(name: "allow", value: "GET, HEAD")
            return response
        }
        switch request.path {
        case "/metrics": return Self.text(.ok, self.metrics.render(), type: "text/plain; version=0.0.4; charset=utf-8")
        case "/readyz":
            let missing = await self.readiness()
            guard missing.isEmpty else {
                return Self.text(.serviceUnavailable, missing.map { "not ready: \($0)\n" }.joined())
            }
            return Self.text(.ok, "ok")
        default: return Self.text(.ok, "ok")
        }
    }

    private static func text(
        _ status: HTTPResponseStatus, _ text: String, type: String = "text/plain; charset=utf-8"
    ) -> HTTP1Response {
        HTTP1Response(
            status, headers: ["content-type": type, "cache-control": "no-cache", "x-content-type-options": "nosniff"],
            body: Array(text.utf8))
    }
}
