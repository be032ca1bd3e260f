internal import NIOCore
internal import NIOPosix
internal import Platform
internal import Synchronization

/// Opens the sockets of one connector, and remembers which endpoints limit pings.
final class Dialer: Sendable {
    let keepalive: GRPCConnector.Keepalive
    private let chooseProxy: @Sendable (Endpoint) throws -> HTTPProxy?
    /// The endpoints that have reported `too_many_pings`.
    private let pingIntervals = Mutex<[Endpoint: Duration]>([:])

    private struct ProxyError: Error, CustomStringConvertible {
        let description: String
    }

    private static let timeout = TimeAmount.seconds(20)
    private static let maxPingInterval = Duration.seconds(7200)

    init(
        keepalive: GRPCConnector.Keepalive = .init(),
        chooseProxy: @escaping @Sendable (Endpoint) throws -> HTTPProxy? = { try Dialer.proxy(for: $0) }
    ) {
        self.keepalive = keepalive
        self.chooseProxy = chooseProxy
    }

    // MARK: Pings

    func pingInterval(for endpoint: Endpoint) -> Duration {
        self.pingIntervals.withLock { $0[endpoint] } ?? self.keepalive.time
    }

    /// Doubles the rejected interval, not the current one, so that connections that fail together double it only once.
    func slowPings(to endpoint: Endpoint, rejected interval: Duration) {
        self.pingIntervals.withLock { $0[endpoint] = max($0[endpoint] ?? .zero, min(interval * 2, Self.maxPingInterval)) }
    }

    // MARK: Connecting

    /// The proxy in `QUORATE_ETCD_PROXY`, unless the endpoint is on loopback or in `NO_PROXY`.
    ///
    /// `HTTPS_PROXY` does not apply, unlike in etcdctl: it is often set for a bucket, and that proxy must not receive etcd's data
    /// and passwords.
    static func proxy(for endpoint: Endpoint, variable: (String) -> String? = ProcessEnvironment.variable) throws -> HTTPProxy?
    {
        guard let url = variable("QUORATE_ETCD_PROXY") else { return nil }
        var environment = ["HTTPS_PROXY": url]
        for name in ["NO_PROXY", "no_proxy"] { environment[name] = variable(name) }
        let chosen = Result { try HTTPProxy.chosen(for: "https://\(endpoint.authority)", environment: environment) }
        guard case .success(let proxy) = chosen, proxy?.isSOCKS != true else {
            throw ProxyError(description: "QUORATE_ETCD_PROXY must be a URL such as http://proxy.example.com:3128")
        }
        return proxy
    }

    /// The route depends only on the configuration, never on whether a member responds.
    ///
    /// - Returns: The channel, and the proxy that it goes through.
    func connect(
        to endpoint: Endpoint, on eventLoop: any EventLoop
    ) throws -> (channel: EventLoopFuture<any Channel>, proxy: HTTPProxy?) {
        if let path = endpoint.socketPath {
            return (ClientBootstrap(group: eventLoop).connect(unixDomainSocketPath: path), nil)
        }
        guard let proxy = try self.chooseProxy(endpoint) else {
            return (Self.connect(host: endpoint.host, port: endpoint.port, on: eventLoop), nil)
        }
        let tunnel = Self.connect(host: proxy.host, port: proxy.port, on: eventLoop).flatMap {
            ProxyTunnel.open(on: $0, request: proxy.connectRequest(to: endpoint.authority), timeout: Self.timeout)
        }.flatMapErrorThrowing { error in
            throw ProxyError(description: "the proxy failed: \(ConnectionFailure.reason(error) ?? "\(error)")")
        }
        return (tunnel, proxy)
    }

    private static func connect(host: String, port: Int, on eventLoop: any EventLoop) -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: eventLoop).connectTimeout(Self.timeout)
        let address = try? SocketAddress(ipAddress: host, port: port)
        return address.map { bootstrap.connect(to: $0) } ?? bootstrap.connect(host: host, port: port)
    }
}
