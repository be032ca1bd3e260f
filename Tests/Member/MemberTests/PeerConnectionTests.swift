import NIOCore
import NIOHTTP1
import NIOPosix
import Network
import Platform
import TestSupport
import Testing

@testable import Member

@Suite("Pooled connections to peers")
struct PeerConnectionTests {
    /// A missing socket file fails a connection at once, as a missing route does.
    @Test("A request times out if one connection is busy and no other can be made")
    func unreachable() async throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/peer"
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let accepted = group.next().makePromise(of: (any Channel).self)
        let listener = try await ServerBootstrap(group: group).childChannelInitializer { channel in
            accepted.succeed(channel)
            return channel.eventLoop.makeSucceededVoidFuture()
        }.bind(unixDomainSocketPath: path).get()
        let security = try ClientSecurity(certificate: nil, key: nil, authorities: nil)
        let dialer = PeerDialer(security: security, refusals: RefusalLog { _ in })
        let client = PeerClient(dialer: dialer, group: group, kept: KeptConnections(group.next(), dialer))
        let busy = client.send(.GET, "unix://\(path)", "/busy", timeout: .hours(1))
        let connection = try await accepted.futureResult.get()
        try RealDisk().remove(path)

        let second = client.send(.GET, "unix://\(path)", "/second", timeout: .milliseconds(100))
        await #expect(throws: ChannelError.connectTimeout(.milliseconds(100))) { try await second.get() }
        try await connection.close()
        await #expect(throws: (any Error).self) { try await busy.get() }
        try? await listener.close()
        try await group.shutdownGracefully()
    }
}
