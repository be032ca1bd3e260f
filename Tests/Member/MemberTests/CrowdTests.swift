import EtcdWire
import HTTPServer
import NIOCore
import NIOPosix
import Network
import Platform
import Synchronization
import TestSupport
import Testing

/// Someone at an address of their own who begins handshakes and never ends one: as many at once as there is room for, and a new
/// one for each that is closed.
private final class Besieger: Sendable {
    private let state = Mutex((open: 0, closed: 0, isOver: false))
    private let url: (host: String, port: Int)

    init(port: Int) { self.url = ("127.0.0.1", port) }

    var open: Int { self.state.withLock(\.open) }
    var closed: Int { self.state.withLock(\.closed) }

    /// - Parameter count: How many at once.
    func begin(_ count: Int) throws {
        for _ in 0..<count { try self.connect() }
    }

    func end() { self.state.withLock { $0.isOver = true } }

    private func connect() throws {
        let own = try SocketAddress(ipAddress: "127.0.0.2", port: 0)
        let group = MultiThreadedEventLoopGroup.singleton
        ClientBootstrap(group: group).bind(to: own).connect(host: self.url.host, port: self.url.port).whenSuccess { channel in
            self.state.withLock { $0.open += 1 }
            // A hello of 512 bytes, of which two come.
            channel.writeAndFlush(ByteBuffer(bytes: [0x16, 3, 1, 2, 0, 1, 0]), promise: nil)
            channel.closeFuture.whenComplete { _ in
                let isOver = self.state.withLock { state in
                    (state.open, state.closed) = (state.open - 1, state.closed + 1)
                    return state.isOver
                }
                // Not more than the kernel can be asked for: what is measured is the member.
                if !isOver { channel.eventLoop.scheduleTask(in: .milliseconds(500)) { try self.connect() } }
            }
        }
    }
}

@Suite("Crowds", .serialized, .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct CrowdTests {
    @Test("Handshakes that never end keep no other client out, are bounded, and end", .timeLimit(.minutes(5)))
    func handshakes() async throws {
        OpenFiles.raiseLimit()
        let files = try TestCertificates()
        let member = try await SecureMember(.ours, EtcdBinary.find(.v35), files.flags())
        let own = TemporaryDirectory.readText(files.path("client.pem"))
        let credentials = ClientCredentials(certificate: own, key: own, authorities: files.authority.certificate)
        let connector = GRPCConnector()
        let (writers, besieger) = (Writers(), Besieger(port: member.port))
        let url = "https://127.0.0.1:\(member.port)"
        try await withThrowingTaskGroup { group in
            defer {
                writers.end()
                besieger.end()
            }
            for number in 0..<8 {
                let connection = connector.connect(to: [url], timeout: .seconds(10), as: credentials)
                group.addTask { await writers.write("k\(number)", to: connection) }
            }
            _ = try await poll("puts go on") { writers.puts > 20 ? true : nil }
            // A quarter of 2,000 is what one address may have.
            try besieger.begin(600)
            _ = try await poll("500 stay, not \(besieger.open)") {
                besieger.open >= 500 && besieger.closed >= 100 ? true : nil
            }
            let goal = writers.puts + 100
            try await waitUntil("puts go on beside the handshakes") { writers.puts >= goal }
            // Who is new gets in as well.
            #expect(try await files.isAnswered(url, showing: "client"))
            besieger.end()
            _ = try await poll("all are closed but \(besieger.open)") { besieger.open == 0 ? true : nil }
        }
        #expect(writers.unclear.isEmpty)
        #expect(member.log.text.contains("refused a client from 127.0.0.2: no handshake within 10 s"), "\(member.log.text)")
        await connector.close()
        try await member.stop()
    }
}
