import Member
import MemberCore
import NIOCore
import NIOPosix
import Platform
import TestSupport
import Testing

@Suite("Streaming requests, metadata and access rules of the gateway")
struct GatewayStreamTests {
    private static let watch = #"{"create_request":{"key":"YQ=="}}"#
    private static let handshake =
        "GET /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"

    /// Sends each part once the text before it has arrived.
    private static func converse(port: Int, _ steps: [(send: [UInt8], expect: String)]) async throws {
        let channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connect(host: "127.0.0.1", port: port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
                }
            }
        try await channel.executeThenClose { inbound, outbound in
            var parts = inbound.makeAsyncIterator()
            for step in steps {
                try await outbound.write(ByteBuffer(bytes: step.send))
                var received = ""
                while !received.contains(step.expect) {
                    received += String(buffer: try #require(try await parts.next(), "\(step.expect) is not in \(received)"))
                }
            }
        }
    }

    /// A frame from a client, with a mask that changes nothing.
    private static func frame(_ head: UInt8, _ text: String) -> [UInt8] {
        [head, 0x80 | UInt8(text.utf8.count), 0, 0, 0, 0] + text.utf8
    }

    private static func chunk(_ text: String) -> [UInt8] { Array("\(String(text.utf8.count, radix: 16))\r\n\(text)\r\n".utf8) }

    @Test("A watch takes further requests over a WebSocket", .timeLimit(.minutes(5)))
    func webSocket() async throws {
        let bench = try await MemberBench.start()
        try await Self.converse(
            port: bench.clientPort,
            [
                // The example of RFC 6455, section 1.3.
                (Array("\(Self.handshake)\r\n".utf8), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="),
                (Self.frame(0x81, Self.watch), #""created":true"#), (Self.frame(0x89, "ping"), "ping"),
                (Self.frame(0x01, #"{"progress_re"#) + Self.frame(0x80, #"quest":{}}"#), #""watch_id":"-1""#),
                (Self.frame(0x81, "nonsense"), "expected a JSON object"),
            ])
        try await bench.member.stop()
    }

    @Test("A chunked request body is served while it arrives", .timeLimit(.minutes(5)))
    func chunked() async throws {
        let bench = try await MemberBench.start()
        let head = Array("POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n".utf8)
        try await Self.converse(
            port: bench.clientPort,
            [
                (head + Self.chunk(Self.watch + #"{"cancel"#), #""created":true"#),
                (Self.chunk(#"_request":{}}"#), #""canceled":true"#),
            ])
        try await bench.member.stop()
    }

    @Test("Web pages get in only with a listed host and origin", .timeLimit(.minutes(5)))
    func access() async throws {
        let bench = try await MemberBench.start(["--host-whitelist=127.0.0.1,::1", "--cors=https://app.test"])
        func range(_ name: String, _ value: String) async throws -> LoopbackAnswer {
            try await postToGateway("kv/range", #"{"key":"YQ=="}"#, headers: [(name, value)], port: bench.clientPort)
        }
        #expect(try await range("Host", "other.test").status == 421)
        #expect(try await range("Host", "[::1]:2379").status == 200)
        #expect(try await range("Origin", "https://app.test").headers["access-control-allow-origin"] == "https://app.test")
        #expect(try await range("Origin", "https://other.test").headers["access-control-allow-origin"] == nil)
        for (origin, status) in [("https://app.test", 101), ("http://127.0.0.1", 101), ("https://other.test", 403)] {
            let request = Array("\(Self.handshake)Origin: \(origin)\r\n\r\n".utf8)
            try await Self.converse(port: bench.clientPort, [(request, "HTTP/1.1 \(status)")])
        }
        try await bench.member.stop()
    }

    @Test("Grpc-Timeout ends a wait for a lock, and an orderly stop ends it with Unavailable", .timeLimit(.minutes(5)))
    func waiters() async throws {
        let bench = try await MemberBench.start()
        let (lock, port) = (#"{"name":"bQ=="}"#, bench.clientPort)
        #expect(try await postToGateway("lock/lock", lock, port: port).status == 200)
        #expect(try await postToGateway("lock/lock", lock, headers: [("Grpc-Timeout", "50m")], port: port).status == 504)
        func waitForKeys(_ count: Int) async throws {
            try await poll("the lock has \(count) keys") {
                let all = try await postToGateway(
                    "kv/range", #"{"key":"AA==","range_end":"AA==","count_only":true}"#, port: port)
                return all.body.contains(#""count":"\#(count)""#) ? () : nil
            }
        }
        try await waitForKeys(1)
        async let waiter = postToGateway("lock/lock", lock, port: port)
        try await waitForKeys(2)
        try await bench.member.stop()
        #expect(try await waiter.status == 503)
    }

    @Test(
        "A watch and an observer that require a leader end without one", .timeLimit(.minutes(5)),
        .enabled(if: EtcdVersion.v35.isEnabled))
    func requiredLeader() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(.v35), [.ours, .ours]) { $0.electionTimeout = .milliseconds(500) }
        let port = cluster.seats[0].etcd.clientPort
        @Sendable func call(_ path: String, _ body: String) async throws {
            let head =
                "POST /v3/\(path) HTTP/1.1\r\nHost: a\r\nGrpc-Metadata-hasleader: true\r\nContent-Length: \(body.utf8.count)"
            try await Self.converse(port: port, [(Array("\(head)\r\n\r\n\(body)".utf8), "etcdserver: no leader")])
        }
        async let watch: Void = call("watch", Self.watch)
        async let observer: Void = call("election/observe", #"{"name":"ZQ=="}"#)
        try await cluster.put(1, through: 0, "x")
        try await cluster.seats[1].stop()
        // This observer's first read starts while the member still assumes a leader, and cannot finish.
        try await call("election/observe", #"{"name":"ZQ=="}"#)
        _ = try await (watch, observer)
        try await call("kv/range", #"{"key":"YQ==","serializable":true}"#)
        try await cluster.seats[0].stop()
    }
}
