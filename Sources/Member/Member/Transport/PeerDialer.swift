internal import HTTPServer
internal import MemberCore
internal import NIOCore
internal import NIOPosix
internal import Network

/// Opens connections to other members, with TLS where their URL says so: whether this one listens with it does not matter.
struct PeerDialer: Sendable {
    let security: ClientSecurity
    /// Told which members are not believed. Bounded.
    let refusals: RefusalLog

    /// - Parameters:
    ///   - loop: On which the connection lives.
    ///   - timeout: For the connection. Its TLS may take longer, where both sides are busy.
    ///   - configure: Adds the handlers that go on.
    /// - Returns: The connection, once there is an agreement on TLS, where it has any.
    func connect(
        to url: String, on loop: any EventLoop, timeout: TimeAmount,
        _ configure: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        let address: HTTPServerConfiguration.Address
        do throws(MemberError) { address = try MemberURL.address(url) } catch { return loop.makeFailedFuture(error) }
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(timeout).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try configure(channel) }
        }
        let connected =
            switch address {
            case .tcp(let host, let port): Self.connect(bootstrap, host: host, port: port)
            case .unix(let path): bootstrap.connect(unixDomainSocketPath: path)
            }
        return MemberURL.isSecure(url) ? connected.flatMap { self.secure($0, address.host, url, timeout) } : connected
    }

    /// An IP address skips NIO's resolver, which works on another thread and may report back after the loop has shut down.
    private static func connect(_ bootstrap: ClientBootstrap, host: String, port: Int) -> EventLoopFuture<any Channel> {
        let bootstrap = bootstrap.channelOption(.tcpOption(.tcp_nodelay), value: 1)
        guard let address = try? SocketAddress(ipAddress: host, port: port) else {
            return bootstrap.connect(host: host, port: port)
        }
        return bootstrap.connect(to: address)
    }

    private func secure(
        _ channel: any Channel, _ host: String, _ url: String, _ timeout: TimeAmount
    ) -> EventLoopFuture<any Channel> {
        let secured = channel.eventLoop.makeCompletedFuture {
            try self.security.secure(channel, to: host, timeout: max(timeout, .seconds(5)))
        }.flatMap(\.self)
        let refusals = self.refusals
        secured.whenFailure { error in
            if let error = error as? CertificateError { refusals.write("the member at \(url) cannot be called: \(error)") }
            // Later, so that whoever waits hears the reason before the end of the connection.
            channel.eventLoop.execute { channel.close(promise: nil) }
        }
        return secured.map { channel }
    }
}

extension HTTPServerConfiguration.Address {
    /// For which the certificate there must be.
    fileprivate var host: String {
        switch self {
        case .tcp(let host, _): host
        case .unix: "localhost"
        }
    }
}
