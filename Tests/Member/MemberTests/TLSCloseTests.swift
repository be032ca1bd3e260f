import MemberCore
import NIOCore
import NIOPosix
import Network
import Platform
import TestSupport
import Testing

@testable import Member

@Suite("Closing a member's TLS connections")
struct TLSCloseTests {
    @Test("Neither side waits for one that does not read", arguments: [false, true])
    func unread(isServerClosing: Bool) async throws {
        let directory = try TemporaryDirectory()
        var settings = try MemberConfiguration.cluster(of: 1, in: directory.path)[0]
        settings.peerSecurity.isAutomatic = true
        let security = try ServingSecurity(settings, RealDisk(), SystemClock()) { _ in }
        let tls = try #require(security.peers)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let accepted = loop.makePromise(of: (any Channel).self)
        let listener = try await ServerBootstrap(group: loop).childChannelInitializer { channel in
            loop.makeCompletedFuture { try tls.secure(channel, timeout: .minutes(1)) { accepted.succeed(channel) } }
        }.bind(host: "127.0.0.1", port: 0).get()
        let url = "https://127.0.0.1:\(listener.localAddress?.port ?? 0)"
        let client = try await security.dialer.connect(to: url, on: loop, timeout: .minutes(1)) { _ in }.get()
        let server = try await accepted.futureResult.get()
        let (closing, stalled) = isServerClosing ? (server, client) : (client, server)
        try await stalled.setOption(.autoRead, value: false).get()

        // An event loop runs its timers in the order of their deadlines, however slow the machine is.
        let isOpen = try await loop.flatSubmit {
            closing.close(promise: nil)
            return loop.scheduleTask(in: .milliseconds(10)) { closing.isActive }.futureResult
        }.get()
        #expect(!isOpen)
        try? await stalled.close()
        try await listener.close()
        withExtendedLifetime(directory) {}
    }
}
