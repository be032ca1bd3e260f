package import NIOCore
internal import Network
internal import Synchronization

/// What one address may take of a listener's room: no client can keep the others out, be it by many connections, or by
/// handshakes that it never ends.
package final class ConnectionBounds: Sendable {
    private struct Counts {
        var connections = 0
        var handshakes = 0
    }

    private struct State {
        var handshakes = 0
        var addresses: [String: Counts] = [:]
    }

    private let connections: Int
    private let handshakes: Int
    private let state = Mutex(State())

    /// - Parameters:
    ///   - connections: A quarter of them may be of one address. Those from this machine are not bounded: behind a proxy here
    ///     all clients are one.
    ///   - handshakes: Those of TLS that may be under way at once; a quarter of them of one address.
    package init(connections: Int, handshakes: Int) {
        self.connections = connections
        self.handshakes = handshakes
    }

    /// - Returns: Whether a new connection may stay. It is counted until it closes.
    package func admit(_ channel: any Channel) -> Bool {
        guard let address = channel.remoteAddress?.ipAddress, !ConnectionLimiter.Client.address(address).isLocal else {
            return true
        }
        guard self.admit(address) else { return false }
        channel.closeFuture.whenComplete { _ in self.leave(address) }
        return true
    }

    func admit(_ address: String) -> Bool {
        self.state.withLock { state in
            guard state.addresses[address, default: Counts()].connections < max(1, self.connections / 4) else { return false }
            state.addresses[address, default: Counts()].connections += 1
            return true
        }
    }

    func leave(_ address: String) { self.change(address) { $0.connections -= 1 } }

    /// Puts TLS into the pipeline of a new connection, before anything else is there.
    ///
    /// - Throws: When too many have not agreed on theirs yet.
    package func secure(
        _ channel: any Channel, _ security: HTTPServerConfiguration.Security, timeout: TimeAmount
    ) throws {
        guard security.allowsClearText else { return try self.secure(channel, security, after: nil, timeout) }
        let choice = SecurityChoice { channel, choice in try self.secure(channel, security, after: choice, timeout) }
        try channel.pipeline.syncOperations.addHandler(choice)
    }

    private func secure(
        _ channel: any Channel, _ security: HTTPServerConfiguration.Security, after handler: (any ChannelHandler)?,
        _ timeout: TimeAmount
    ) throws {
        let address = channel.remoteAddress?.ipAddress ?? ""
        let isWelcome = self.state.withLock { state in
            let own = state.addresses[address, default: Counts()].handshakes
            guard state.handshakes < self.handshakes, own < max(1, self.handshakes / 4) else { return false }
            state.handshakes += 1
            state.addresses[address, default: Counts()].handshakes += 1
            return true
        }
        guard isWelcome else { throw ChannelError.ioOnClosedChannel }
        try security.tls.secure(channel, after: handler, timeout: timeout) {
            self.state.withLock { $0.handshakes -= 1 }
            self.change(address) { $0.handshakes -= 1 }
        }
    }

    private func change(_ address: String, _ change: (inout Counts) -> Void) {
        self.state.withLock { state in
            guard var counts = state.addresses[address] else { return }
            change(&counts)
            state.addresses[address] = counts.connections == 0 && counts.handshakes == 0 ? nil : counts
        }
    }
}

/// Looks at the first byte of a connection to an address that serves both: a client that speaks TLS begins with a record of
/// the handshake, which no other protocol here begins with.
final class SecurityChoice: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let secure: (_ channel: any Channel, _ choice: SecurityChoice) throws -> Void

    /// - Parameter secure: Adds TLS behind this handler.
    init(secure: @escaping (_ channel: any Channel, _ choice: SecurityChoice) throws -> Void) {
        self.secure = secure
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = self.unwrapInboundIn(data)
        do {
            if bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) == 0x16 { try self.secure(context.channel, self) }
            context.fireChannelRead(data)
            context.pipeline.syncOperations.removeHandler(self, promise: nil)
        } catch {
            context.close(promise: nil)
        }
    }
}
