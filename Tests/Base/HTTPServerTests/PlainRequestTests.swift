import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import Testing

@testable import HTTPServer

/// Stands where a connection's event loop would: gives it the turns that answers ask for.
private final class Turns: Sendable {
    private let waiting = Mutex<[@Sendable (inout RPCConnection) -> Void]>([])

    func connection(
        _ limits: HTTPServerConfiguration.Limits = .init(), handler: @escaping HTTP1Handler
    ) -> RPCConnection {
        let service = PlainRequests.Service(handler: handler) { turn, _ in
            self.waiting.withLock { $0.append(turn) }
        }
        var configuration = HTTPServerConfiguration(addresses: [])
        configuration.limits = limits
        var connection = RPCConnection(
            configuration: configuration, methods: TestService().methods,
            place: RPCConnection.Place(loop: 0, connection: 0, generation: 0), client: ConnectedClient(peer: "1.2.3.4:5"),
            plain: service, now: start)
        connection.received(ByteBuffer(bytes: Client.hello), at: start)
        _ = connection.http2.takeFrames()
        return connection
    }

    func give(_ connection: inout RPCConnection) -> [WireFrame] {
        let turns = self.waiting.withLock { waiting in
            defer { waiting = [] }
            return waiting
        }
        for turn in turns { turn(&connection) }
        return connection.http2.takeFrames()
    }
}

@Suite("Requests over HTTP/2 that are not gRPC")
struct PlainRequestTests {
    private static func block(_ method: String, _ path: String) -> [UInt8] {
        Client.block([(":method", method), (":scheme", "https"), (":path", path), (":authority", "here:1"), ("host", "there")])
    }

    /// Answers with what it was asked.
    private static let echo: HTTP1Handler = { request, respond in
        guard let body = request.body else { return respond(HTTP1Response(.payloadTooLarge)) }
        let text = "\(request.method.rawValue) \(request.target) \(request.headers["host"]) \(body.count)"
        respond(HTTP1Response(.ok, headers: ["Content-Type": "text/plain", "Connection": "close"], body: Array(text.utf8)))
    }

    @Test("GET and HEAD have the same fields, and gRPC goes on beside them")
    func fieldsAndBody() {
        let turns = Turns()
        var connection = turns.connection(handler: Self.echo)
        _ = connection.receive(.headers(1, Self.block("GET", "/a?b"), end: true))
        let get = turns.give(&connection)
        #expect(get.map(\.type) == [1, 0, 0] && get.map(\.flags) == [4, 0, 1])
        let text = #"GET /a?b ["here:1"] 0"#
        #expect(get[1].payload == Array(text.utf8))
        let expected = [":status": "200", "content-type": "text/plain", "content-length": "\(text.utf8.count)"]
        #expect(fields(get[0].payload) == expected)
        _ = connection.receive(.headers(3, Self.block("HEAD", "/ab"), end: true))
        let head = turns.give(&connection)
        #expect(head.map(\.type) == [1] && head.map(\.flags) == [5])
        #expect(fields(head[0].payload) == expected)
        let call = connection.call("/test.Echo/Unary", [1, 2], stream: 5)
        #expect(call.messages == [[1, 2]] && call.status == "0")
        #expect(connection.plain.open.isEmpty && connection.http2.streams.count == 0)
    }

    @Test("Bodies are put together, and one that is too large is not kept")
    func bodies() {
        let turns = Turns()
        var limits = HTTPServerConfiguration.Limits()
        limits.maxHTTP1Body = 1000
        var connection = turns.connection(limits, handler: Self.echo)
        let part = [UInt8](repeating: 7, count: 500)
        _ = connection.receive(.headers(1, Self.block("POST", "/")), .data(1, part), .data(1, part, end: true))
        let whole = turns.give(&connection)
        #expect(whole[1].payload == Array(#"POST / ["here:1"] 1000"#.utf8))
        _ = connection.receive(
            .headers(3, Self.block("POST", "/")), .data(3, part), .data(3, part), .data(3, part), .data(3, part, end: true))
        let refused = turns.give(&connection)
        #expect(fields(refused[0].payload)[":status"] == "413")
        #expect(connection.plain.held == 0 && connection.plain.open.isEmpty)
    }

    @Test("An answer waits for the client's windows")
    func windows() {
        let turns = Turns()
        let body = [UInt8](repeating: 1, count: 100_000)
        var connection = turns.connection { _, respond in respond(HTTP1Response(.ok, body: body)) }
        _ = connection.receive(.headers(1, Self.block("GET", "/"), end: true))
        let first = turns.give(&connection)
        #expect(first.filter { $0.type == 0 }.map(\.payload.count).reduce(0, +) == 65_535)
        #expect(connection.plain.open.count == 1)
        let rest = connection.receive(.window(0, 100_000), .window(1, 100_000))
        #expect(rest.filter { $0.type == 0 }.map(\.payload.count).reduce(0, +) == 100_000 - 65_535)
        #expect(rest.last?.flags == 1 && connection.plain.open.isEmpty)
    }

    @Test("Who resets a request gets no answer, and who does not end one is not waited for")
    func ends() {
        let turns = Turns()
        var connection = turns.connection(handler: Self.echo)
        _ = connection.receive(.headers(1, Self.block("GET", "/"), end: true))
        _ = connection.receive(.reset(1))
        let none = turns.give(&connection)
        #expect(none.isEmpty && connection.plain.open.isEmpty)
        _ = connection.receive(.headers(3, Self.block("POST", "/")), .data(3, [1]))
        connection.tick(start + .seconds(9))
        let early = connection.http2.takeFrames()
        #expect(early.isEmpty && connection.plain.held == 1)
        connection.tick(start + .seconds(10))
        let late = connection.http2.takeFrames()
        #expect(late == [.reset(3, 8)])
        #expect(connection.plain.open.isEmpty && connection.plain.held == 0)
    }
}
