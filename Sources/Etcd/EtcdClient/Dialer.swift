internal import Certificates
internal import NIOCore
internal import NIOPosix
internal import Platform
internal import Synchronization

/// Opens the sockets of one connector, and keeps what one connection learns for the next: which hosts need no proxy, and which
/// endpoints limit pings.
final class Dialer: Sendable {
    private let keepalive: GRPCConnector.Keepalive
    private let chooseProxy: @Sendable (Endpoint) -> HTTPProxy?
    /// Hosts that were reached directly although a proxy is configured for them.
    private let directHosts = Mutex<Set<String>>([])
    /// The endpoints that have reported `too_many_pings`.
    private let pingIntervals = Mutex<[Endpoint: Duration]>([:])

    /// How long a direct connection is tried alone, before the proxy is tried too.
    private static let proxyDelay = TimeAmount.milliseconds(300)
    private static let proxyTimeout = TimeAmount.seconds(5)
    private static let maxPingInterval = Duration.seconds(7200)

    init(
        keepalive: GRPCConnector.Keepalive = .init(),
        chooseProxy: @escaping @Sendable (Endpoint) -> HTTPProxy? = { Dialer.proxy(for: $0) }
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

    /// As for etcdctl, `HTTPS_PROXY` also covers plaintext endpoints. A proxy that cannot be used is ignored.
    static func proxy(for endpoint: Endpoint, variable: (String) -> String? = ProcessEnvironment.variable) -> HTTPProxy? {
        var environment: [String: String] = [:]
        for name in ["HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"] { environment[name] = variable(name) }
        let proxy = try? HTTPProxy.chosen(for: "https://\(endpoint.authority)", environment: environment)
        return proxy?.isSOCKS == true ? nil : proxy
    }

    /// Connects directly if that is possible, and otherwise through the proxy.
    ///
    /// `HTTPS_PROXY` is often set only for a bucket, and such a proxy may have no route to the members. So unlike in etcdctl it
    /// is a fallback, and a host that was once reached directly never goes through it, even while its member is down.
    ///
    /// - Parameter onRoute: Gets the proxy's part in this connection for error messages, or nil if it has none.
    /// - Returns: The channel, or the error of the direct attempt.
    func connect(
        to endpoint: Endpoint, on eventLoop: any EventLoop, onRoute: @escaping @Sendable (String?) -> Void
    ) -> EventLoopFuture<any Channel> {
        if let path = endpoint.socketPath { return ClientBootstrap(group: eventLoop).connect(unixDomainSocketPath: path) }
        let direct = Self.connect(host: endpoint.host, port: endpoint.port, on: eventLoop, timeout: .seconds(20))
        guard !self.directHosts.withLock({ $0.contains(endpoint.host) }), let proxy = self.chooseProxy(endpoint) else {
            return direct
        }
        let result = eventLoop.makePromise(of: (any Channel).self)
        let isConnected = NIOLoopBoundBox(false, eventLoop: eventLoop)
        let offer: @Sendable (any Channel, String?) -> Void = { channel, route in
            guard !isConnected.value else { return channel.close(promise: nil) }
            isConnected.value = true
            onRoute(route)
            result.succeed(channel)
        }
        // Only the first completion of a promise counts.
        let fallback = eventLoop.makePromise(of: Void.self)
        eventLoop.scheduleTask(in: Self.proxyDelay) { fallback.succeed() }
        let tunnel = fallback.futureResult.flatMap {
            Self.connect(host: proxy.host, port: proxy.port, on: eventLoop, timeout: Self.proxyTimeout)
        }.flatMap {
            ProxyTunnel.open(on: $0, request: proxy.connectRequest(to: endpoint.authority), timeout: Self.proxyTimeout)
        }
        tunnel.whenSuccess { offer($0, "through the proxy \(proxy)") }
        tunnel.whenFailure { error in
            if !isConnected.value { onRoute("the proxy \(proxy) failed too: \(ConnectionFailure.reason(error) ?? "\(error)")") }
        }
        direct.whenSuccess { channel in
            self.directHosts.withLock { _ = $0.insert(endpoint.host) }
            offer(channel, nil)
            fallback.fail(CancellationError())
        }
        direct.whenFailure { error in
            fallback.succeed()
            tunnel.whenFailure { _ in result.fail(error) }
        }
        return result.futureResult
    }

    private static func connect(
        host: String, port: Int, on eventLoop: any EventLoop, timeout: TimeAmount
    ) -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: eventLoop).connectTimeout(timeout)
        let address = try? SocketAddress(ipAddress: host, port: port)
        return address.map { bootstrap.connect(to: $0) } ?? bootstrap.connect(host: host, port: port)
    }
}
