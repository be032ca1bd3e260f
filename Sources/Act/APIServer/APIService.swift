package import Controller
package import EtcdWire
internal import Glibc
internal import HTTPServer
package import Logging
internal import NIOCore
internal import NIOPosix
package import Network
package import Platform
package import Resources
internal import ServiceLifecycle
package import StateStore
package import Workers

/// Serves the controller's HTTP API, which follows Kubernetes' conventions, with metrics and health endpoints.
///
/// Everybody who gets in can do everything: on this machine who reaches the address, elsewhere who shows a certificate (see
/// ``ListenAddress``) or, in Kubernetes, a key. Requests that other sites' web pages send are refused.
package struct APIService: Service {
    private let responder: Responder
    private let listen: ListenAddress
    private let security: ServerSecurity?
    private let hasKey: Bool
    private let logger: Logger
    private let onRunning: @Sendable (ListenAddress) -> Void
    /// Half of the process's files at most: its store, members, backups and the join server need the others.
    var maximumConnections = min(1024, OpenFiles.limit / 2)

    /// - Parameters:
    ///   - authorities: Who issues certificates to clusters' clients.
    ///   - undeleter: Who brings keys back into clusters.
    ///   - readiness: What is not ready yet, in words; empty when all is.
    ///   - security: TLS; nil for an address of this machine, in clear text.
    ///   - key: What clients must show in the header `X-Quorate-Key`; nil where who gets in may do all.
    ///   - version: The program's.
    ///   - joinCommand: Makes the command with which another machine joins; nil where none can.
    ///   - disk: Has the members' logs.
    ///   - onRunning: Called with the address once the server accepts connections; port 0 is replaced by the chosen one.
    package init(
        store: any StoreClient, clock: any WallClock = SystemClock(), metrics: MetricsRegistry, planner: any PlanProvider,
        authorities: any CertificateAuthorities = NoAuthorities(), undeleter: any KeyUndeleter = NoUndeleter(),
        objects: (any ObjectService)? = nil, trends: @escaping @Sendable (EtcdCluster) -> TrendReport = { _ in .blank },
        readiness: @escaping @Sendable () async -> [String],
        listen: ListenAddress, security: ServerSecurity? = nil, key: String? = nil, version: String = "0",
        joinCommand: (@Sendable () async throws -> String)? = nil, disk: any Disk = RealDisk(), logger: Logger,
        onRunning: @escaping @Sendable (ListenAddress) -> Void = { _ in }
    ) {
        let api = API(
            store: store, clock: clock, metrics: metrics, planner: planner, authorities: authorities,
            undeleter: undeleter, objects: objects, trends: trends, readiness: readiness, version: version,
            joinCommand: joinCommand, disk: disk, logger: logger)
        self.responder = Responder(api: api, listen: listen, key: key)
        self.listen = listen
        self.security = security
        self.hasKey = key != nil
        self.logger = logger
        self.onRunning = onRunning
    }

    /// Serves until the task is cancelled or the service group shuts down, and then ends open watches.
    package func run() async throws {
        let responder = self.responder
        let server = HTTPServer(
            configuration: self.configuration, methods: MethodTable(), group: .singleton,
            refusal: { responder.response(to: $0) },
            http1: { request, respond in Task { respond(await responder.respond(to: request)) } })
        let address = try await self.start(server)
        self.logger.info("listening", metadata: ["address": "\(address)"])
        if case .tcp = address, self.security == nil, !self.hasKey {
            self.logger.notice(
                "every user on this host can reach this address, and has full access; without --listen, only you have")
        }
        self.onRunning(address)
        try? await gracefulShutdown()
        await server.shutdown(grace: .seconds(10))
    }

    private var configuration: HTTPServerConfiguration {
        let address: HTTPServerConfiguration.Address =
            switch self.listen {
            case .tcp(let host, let port): .tcp(host: host, port: port)
            case .unix(let path): .unix(path: path)
            }
        var configuration = HTTPServerConfiguration(addresses: [address])
        configuration.security[address] = self.security.map { .init(tls: $0) }
        configuration.limits.maxConnections = self.maximumConnections
        // Who has not agreed on TLS yet makes room as others do, and is not refused without a word.
        configuration.limits.maxHandshakes = 4 * self.maximumConnections
        configuration.limits.maxHTTP1Body = Responder.bodyLimit
        configuration.limits.idleTimeout = .seconds(300)
        return configuration
    }

    /// - Returns: The address, with the port that was chosen.
    private func start(_ server: HTTPServer) async throws(ListenError) -> ListenAddress {
        let addresses: [SocketAddress]
        do {
            addresses = try await server.start(opens: false)
        } catch {
            throw ListenError("\(self.listen): \(HTTPServer.listenProblem(error)); choose another address with --listen")
        }
        defer { server.open() }
        switch self.listen {
        case .tcp(let host, _): return .tcp(host: host, port: addresses.first?.port ?? 0)
        case .unix(let path):
            // The owner alone may connect.
            unsafe chmod(path, 0o600)
            return self.listen
        }
    }
}
