@testable import HTTPServer
import NIOCore
import NIOPosix
import Network
import Platform
import TestSupport
import Testing

@Suite("Connections with TLS", .serialized)
struct SecurityTests {
    /// A server's side, and a client that knows it.
    private func sides(
        allowsClearText: Bool = false, closeTimeoutSeconds: Int64 = 5
    ) throws -> (HTTPServerConfiguration.Security, ClientSecurity) {
        let now = SystemClock().now()
        let authority = try Authority(name: "tests", now: now, ends: now + .seconds(3600))
        let request = Authority.Request(name: "server", hosts: ["127.0.0.1"], isServer: true, ends: now + .seconds(3600))
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/server.pem"
        let file = try RealDisk().open(path, .create)
        try file.write(Array(try authority.issue(request, now: now).utf8), at: 0)
        try file.close()
        var rules = ServerSecurity.Rules(
            files: TLSFiles(certificate: path, key: path, authorities: nil), requiresCertificate: false)
        rules.closeTimeoutSeconds = closeTimeoutSeconds
        let server = try ServerSecurity(rules, disk: RealDisk()) { _ in }
        let client = try ClientSecurity(certificate: nil, key: nil, authorities: authority.certificate)
        return (HTTPServerConfiguration.Security(tls: server, allowsClearText: allowsClearText), client)
    }

    private func connect(_ client: ClientSecurity, _ port: Int) async throws -> any Channel {
        let group = MultiThreadedEventLoopGroup.singleton
        let channel = try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get()
        try await channel.eventLoop.flatSubmit {
            do {
                return try client.secure(channel, to: "127.0.0.1", timeout: .seconds(30))
            } catch {
                return channel.eventLoop.makeFailedFuture(error)
            }
        }.get()
        return channel
    }

    private func agree(_ client: ClientSecurity, _ port: Int) async throws {
        try await self.connect(client, port).close()
    }

    /// Says that a hello comes, and says no more.
    private func beginSlowly(_ port: Int) throws -> RawClient {
        let client = try RawClient(port: port, greets: false)
        client.send([0x16, 3, 1, 2, 0, 1])
        return client
    }

    @Test("A call has the name in the certificate that its client showed")
    func names() async throws {
        let now = SystemClock().now()
        let authority = try Authority(name: "tests", now: now, ends: now + .seconds(3600))
        let directory = try TemporaryDirectory()
        func issue(_ name: String, isServer: Bool = false) throws -> String {
            let request = Authority.Request(
                name: name, hosts: ["127.0.0.1"], isServer: isServer, ends: now + .seconds(3600))
            return try authority.issue(request, now: now)
        }
        for (name, text) in [("server", try issue("server", isServer: true)), ("ca", authority.certificate)] {
            let file = try RealDisk().open("\(directory.path)/\(name).pem", .create)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
        }
        let path = "\(directory.path)/server.pem"
        let files = TLSFiles(certificate: path, key: path, authorities: "\(directory.path)/ca.pem")
        let server = try ServerSecurity(.init(files: files, requiresCertificate: true), disk: RealDisk()) { _ in }
        let own = try issue("alice")
        let client = try ClientSecurity(certificate: own, key: own, authorities: authority.certificate)
        try await LiveServer.run(security: .init(tls: server)) { live, port in
            let channel = try await self.connect(client, port)
            let call =
                [.headers(1, Client.request("/test.Live/Echo")), .data(1, Client.message([1]), end: true)] as [WireFrame]
            try await channel.writeAndFlush(ByteBuffer(bytes: Client.hello + call.flatMap(\.bytes)))
            let context = try await poll("the call came") { live.lastContext }
            #expect(context.commonName == "alice")
            try await channel.close()
        }
    }

    @Test("Handshakes that never end hold up nobody")
    func slow() async throws {
        let (security, client) = try self.sides()
        var limits = HTTPServerConfiguration.Limits()
        limits.handshakeTimeout = .seconds(60)
        try await LiveServer.run(limits, security: security) { live, port in
            let slow = try (0..<50).map { _ in try self.beginSlowly(port) }
            try await self.agree(client, port)
            withExtendedLifetime(slow) {}
        }
    }

    @Test("Handshakes that never end are ended")
    func ended() async throws {
        var limits = HTTPServerConfiguration.Limits()
        limits.handshakeTimeout = .seconds(1)
        try await LiveServer.run(limits, security: try self.sides().0) { live, port in
            for client in try (0..<50).map({ _ in try self.beginSlowly(port) }) { #expect(client.receive().isEmpty) }
        }
    }

    @Test("An address has so many under way")
    func bound() async throws {
        let (security, client) = try self.sides()
        var limits = HTTPServerConfiguration.Limits()
        (limits.handshakeTimeout, limits.maxHandshakes) = (.seconds(2), 8)
        try await LiveServer.run(limits, security: security) { live, port in
            let slow = try (0..<2).map { _ in try self.beginSlowly(port) }
            _ = try await poll("both are there") { live.server.connectionCount == 2 ? true : nil }
            await #expect(throws: (any Error).self) { try await self.agree(client, port) }
            for client in slow { #expect(client.receive().isEmpty) }
            try await self.agree(client, port)
        }
    }

    @Test(
        "A client over HTTP/1 that has its answer does not hold up the server's end", .timeLimit(.minutes(5)),
        arguments: ["keep-alive", "close"])
    func farewell(connection: String) async throws {
        // A server that waited for either timeout would outlast the test.
        let (security, client) = try self.sides(closeTimeoutSeconds: 3600)
        try await LiveServer.run(security: security) { live, port in
            let channel = try await self.connect(client, port)
            let answered = channel.eventLoop.makePromise(of: Void.self)
            try await channel.pipeline.addHandler(FirstPart(answered)).get()
            let request = "GET / HTTP/1.1\r\nhost: x\r\nconnection: \(connection)\r\n\r\n"
            try await channel.writeAndFlush(ByteBuffer(string: request))
            try await answered.futureResult.get()
            await live.server.shutdown(grace: .hours(1))
            try await channel.closeFuture.get()
            #expect(live.server.connectionCount == 0)
        }
    }

    @Test("Clear text beside TLS, where it is allowed; else it is not answered")
    func clearText() async throws {
        for isAllowed in [true, false] {
            let (security, client) = try self.sides(allowsClearText: isAllowed)
            try await LiveServer.run(security: security) { live, port in
                try await self.agree(client, port)
                let clear = try RawClient(port: port)
                #expect(clear.call("/test.Live/Echo", [1]).messages == (isAllowed ? [[1]] : []))
            }
        }
    }
}

/// Keeps a promise when something comes.
private final class FirstPart: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let promise: EventLoopPromise<Void>

    init(_ promise: EventLoopPromise<Void>) { self.promise = promise }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { self.promise.succeed() }

    func channelInactive(context: ChannelHandlerContext) { self.promise.fail(ChannelError.eof) }
}
