import EtcdWire
import NIOCore
import NIOHPACK
import TestSupport
import Testing

@testable import Network

@Suite("Resets, GOAWAY and pings", .timeLimit(.minutes(5)))
struct ScriptedFrameTests {
    private static let put = PutRequest(key: [1])
    private static let watch = WatchCreateRequest(key: [1])
    /// Each error code of HTTP/2 but REFUSED_STREAM, and an unknown one.
    private static let resets: [UInt8] = [0, 1, 2, 3, 4, 5, 6, 8, 9, 10, 11, 12, 13, 200]

    private func withServer(
        pingInterval: Duration = .seconds(3600), pingTimeout: Duration = .seconds(3600),
        _ body: (ScriptedServer, any EtcdConnection, Dialer) async throws -> Void
    ) async throws {
        let server = try await ScriptedServer()
        var configuration = GRPCConnector.Configuration()
        configuration.keepalive.time = pingInterval
        configuration.keepalive.timeout = pingTimeout
        let connector = GRPCConnector(configuration)
        defer { server.stop() }
        try await body(server, connector.connect(to: [server.url], timeout: hangTimeout), connector.dialer)
        await connector.close()
    }

    /// Makes a first call, because only a call on a reused connection is repeated at the same endpoint.
    private func open(_ connection: any EtcdConnection, to server: ScriptedServer) async throws {
        let call = Task { try await connection.status() }
        try await server.frame(.data).succeed()
        _ = try await call.value
    }

    @Test("A reset write may have happened, and is not repeated", arguments: resets)
    func resetWrite(code: UInt8) async throws {
        try await self.withServer { server, connection, _ in
            try await self.open(connection, to: server)
            let call = Task { try await connection.put(Self.put) }
            try await server.frame(.data, 2).reset(code)
            let error = try await #require(throws: EtcdError.self) { try await call.value }
            let expected: EtcdError.Code = code == 8 ? .unavailable : code == 11 ? .resourceExhausted : .internal
            #expect(error.code == expected && error.isStreamReset, "\(error)")
            #expect(error.mayHaveHappened && !error.needsUser)
        }
    }

    @Test("A reset read is repeated on a new connection", arguments: resets)
    func resetRead(code: UInt8) async throws {
        try await self.withServer { server, connection, _ in
            try await self.open(connection, to: server)
            let call = Task { try await connection.status() }
            try await server.frame(.data, 2).reset(code)
            try await server.frame(.data, 3).succeed()
            _ = try await call.value
        }
    }

    @Test("A watch that a proxy resets reports the code on which the archiver requests fragments")
    func resetWatch() async throws {
        try await self.withServer { server, connection, _ in
            let responses = Collector<WatchResponse>()
            let call = Task { try await connection.watch(Self.watch) { responses.append($0) } }
            try await server.frame(.data).sendMessage()
            try await server.frame(.data).reset(2)
            await expectError(.internal, "\(server.url): it reset the call (RST_STREAM INTERNAL_ERROR)") {
                try await call.value
            }
            #expect(responses.all.count == 1)
        }
    }

    @Test("A cancelled watch leaves its connection to the next, unless the server closes it", arguments: [false, true])
    func reusedConnection(isClosed: Bool) async throws {
        try await self.withServer { server, connection, _ in
            var streams: [UInt32] = []
            for number in 1...2 {
                let responses = Collector<WatchResponse>()
                let call = Task { try await connection.watch(Self.watch) { responses.append($0) } }
                var request = try await server.frame(.data, number)
                if isClosed, number == 2 {
                    request.close()
                    request = try await server.frame(.data, 3)
                }
                streams.append(request.stream)
                request.sendMessage()
                try await responses.wait { !$0.isEmpty }
                call.cancel()
                await expectError(.canceled) { try await call.value }
            }
            #expect(streams == [1, isClosed ? 1 : 3])
        }
    }

    @Test("A write that REFUSED_STREAM or GOAWAY excludes is repeated on a new connection", arguments: [false, true])
    func unprocessedWrite(byGoAway: Bool) async throws {
        try await self.withServer { server, connection, _ in
            let accepted = Task { try await connection.put(Self.put) }
            let first = try await server.frame(.data)
            let excluded = Task { try await connection.put(Self.put) }
            let second = try await server.frame(.data, 2)
            if byGoAway {
                // A graceful shutdown announces itself before it names the last stream.
                second.goAway(last: 0x7FFF_FFFF)
                second.goAway(last: first.stream)
            } else {
                second.reset(7)
            }
            let repeated = try await server.frame(.data, 3)
            #expect(repeated.stream == 1)
            repeated.succeed()
            first.succeed()
            _ = try await (accepted.value, excluded.value)
        }
    }

    @Test(
        "An error has GOAWAY's code and text, and its last stream decides whether a write was sent", arguments: [UInt32(0), 1])
    func goAway(last: UInt32) async throws {
        try await self.withServer { server, connection, _ in
            let call = Task { try await connection.put(Self.put) }
            try await server.frame(.data).goAway(last: last, code: 2, "over\nload")
            try await server.frame(.data).close()
            let error = try await #require(throws: EtcdError.self) { try await call.value }
            #expect(error.message == "\(server.url): it closed the connection (GOAWAY INTERNAL_ERROR: over?load)")
            #expect(error.code == .unavailable && error.mayHaveHappened == (last == 1))
        }
    }

    @Test("too_many_pings doubles the interval, once for watches that fail together")
    func tooManyPings() async throws {
        try await self.withServer(pingInterval: .milliseconds(20)) { server, connection, dialer in
            for round in 1...2 {
                let calls = (1...2).map { _ in Task { try await connection.watch(Self.watch) { _ in } } }
                for number in [2 * round - 1, 2 * round] {
                    let request = try await server.frame(.data, number)
                    try await server.frames.wait { $0.contains { $0.kind == .ping && $0.channel === request.channel } }
                }
                for number in [2 * round - 1, 2 * round] {
                    let request = try await server.frame(.data, number)
                    request.goAway(last: 1, code: 11, "too_many_pings")
                    request.close()
                }
                for call in calls {
                    let error = try await #require(throws: EtcdError.self) { try await call.value }
                    #expect(error.message.contains("ENHANCE_YOUR_CALM: too_many_pings"))
                }
                #expect(try dialer.pingInterval(for: Endpoint(server.url)) == .milliseconds(20 << round))
            }
        }
    }

    @Test("A long call keeps its connection busy without pings, which a server may limit")
    func longCall() async throws {
        try await self.withServer(pingInterval: .milliseconds(20), pingTimeout: .zero) { server, connection, _ in
            let call = Task { try await connection.defragment() }
            // The first two belong to the handshake.
            #expect(try await server.frame(.settings, 7).payload.readableBytes == 0)
            #expect(!server.frames.all.contains { $0.kind == .ping })
            try await server.frame(.data).succeed()
            _ = try await call.value
            #expect(try await server.firstHeaders().first(name: "user-agent")?.hasPrefix("quorate/") == true)
        }
    }

    @Test("LeaseKeepAlive half-closes its stream only after the response")
    func keepAlive() async throws {
        try await self.withServer { server, connection, _ in
            let call = Task { try await connection.leaseKeepAlive(LeaseKeepAliveRequest(id: 1)) }
            let request = try await server.frame(.data)
            #expect(!request.endsStream)
            request.sendMessage()
            _ = try await call.value
            #expect(try await server.frame(.data, 2).endsStream)
        }
    }
}
