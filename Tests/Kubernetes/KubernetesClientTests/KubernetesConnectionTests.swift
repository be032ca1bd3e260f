internal import KubernetesClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Network
internal import Platform
internal import Synchronization
internal import Testing

/// What travels between `HTTPKubernetesConnection` and an API server.
@Suite("An API server over HTTPS", .timeLimit(.minutes(5)))
struct KubernetesConnectionTests {
    private let disk = SimulatedDisk(seed: 1)

    private func write(_ path: String, _ text: String) throws {
        let file = try self.disk.open(path, .create)
        try file.truncate(to: 0)
        try file.write(Array(text.utf8), at: 0)
        try file.close()
    }

    private func connection(_ server: String, cluster: String = "", user: String = "{}") throws -> HTTPKubernetesConnection {
        try self.disk.makeDirectory("/k")
        try self.write(
            "/k/config",
            """
            current-context: x
            contexts: [{name: x, context: {cluster: c, user: u}}]
            clusters: [{name: c, cluster: {server: "\(server)"\(cluster)}}]
            users: [{name: u, user: \(user)}]
            """)
        return HTTPKubernetesConnection(
            try .kubeconfig(environment: ["KUBECONFIG": "/k/config"], context: nil, disk: self.disk) { _ in [] })
    }

    @Test("A request arrives with its query escaped, its type and the token; the answer with its pause")
    func request() async throws {
        try await SmallServer.run { _ in
            .init(status: 429, retryAfter: "7", parts: ["he", "llo"])
        } _: { server, port in
            let connection = try self.connection("http://127.0.0.1:\(port)/prefix", user: "{token: secret}")
            let response = try await connection.send(
                KubernetesRequest(
                    "PATCH", "/api/v1/pods", query: ["b": "x=y,z", "a": "1"], contentType: "application/merge-patch+json",
                    body: [1, 2, 3]))
            #expect(response == KubernetesResponse(status: 429, body: Array("hello".utf8), retryAfter: .seconds(7)))
            let request = try #require(server.requests.first)
            #expect(request.method == .PATCH && request.uri == "/prefix/api/v1/pods?a=1&b=x%3Dy%2Cz")
            #expect(request.headers["Authorization"] == ["Bearer secret"])
            #expect(request.headers["Content-Type"] == ["application/merge-patch+json"])
            #expect(request.headers["Content-Length"] == ["3"])
        }
    }

    @Test("A token that is refused is read anew, once")
    func newToken() async throws {
        try self.disk.makeDirectory("/k")
        try self.write("/k/token", "old")
        try await SmallServer.run { request in
            .init(status: request.headers["Authorization"] == ["Bearer new"] ? 200 : 401)
        } _: { server, port in
            let connection = try self.connection("http://127.0.0.1:\(port)", user: "{tokenFile: token}")
            #expect(try await connection.send(KubernetesRequest("GET", "/")).status == 401)
            #expect(server.requests.count == 2)
            try self.write("/k/token", "new")
            #expect(try await connection.send(KubernetesRequest("GET", "/")).status == 200)
            #expect(server.requests.count == 4)
        }
    }

    @Test("A watch hands over line by line, however they come")
    func lines() async throws {
        try await SmallServer.run { _ in
            .init(parts: ["on", "e\ntwo\n", "\nthree\n"])
        } _: { _, port in
            let lines = Mutex<[String]>([])
            try await self.connection("http://127.0.0.1:\(port)").stream(KubernetesRequest("GET", "/")) { line in
                lines.withLock { $0.append(String(decoding: line, as: UTF8.self)) }
            }
            #expect(lines.withLock { $0 } == ["one", "two", "three"])
        }
    }

    @Test("A watch that is refused says why; one that falls silent ends")
    func badWatches() async throws {
        try await SmallServer.run { request in
            guard request.uri == "/silent" else { return .init(status: 410, parts: [#"{"reason":"Expired","message":"old"}"#]) }
            return .init(parts: ["one\n"], isWhole: false)
        } _: { _, port in
            let connection = try self.connection("http://127.0.0.1:\(port)")
            let refusal = await #expect(throws: KubernetesError.self) {
                try await connection.stream(KubernetesRequest("GET", "/")) { _ in }
            }
            #expect(refusal == KubernetesError(.gone, "old", reason: "Expired"))
            let silence = await #expect(throws: KubernetesError.self) {
                try await connection.stream(KubernetesRequest("GET", "/silent", timeout: .milliseconds(300))) { _ in }
            }
            #expect(silence?.code == .unavailable)
        }
    }

    /// The status of an answer, or why there was none.
    private func ask(_ server: String, _ cluster: String) async throws -> String {
        let connection = try self.connection(server, cluster: cluster)
        do {
            return "\(try await connection.send(KubernetesRequest("GET", "/")).status)"
        } catch { return error.message }
    }

    @Test("Only a server with a certificate by the named authority and for the right host is believed")
    func certificates() async throws {
        let now = SystemClock().now()
        let end = now + .seconds(3600)
        let (own, other) = (
            try Authority(name: "own", now: now, ends: end), try Authority(name: "other", now: now, ends: end)
        )
        try self.disk.makeDirectory("/s")
        try self.write(
            "/s/server.pem",
            own.issue(.init(name: "server", hosts: ["kubernetes.example"], isServer: true, ends: end), now: now))
        let files = TLSFiles(certificate: "/s/server.pem", key: "/s/server.pem", authorities: nil)
        let security = try ServerSecurity(.init(files: files, requiresCertificate: false), disk: self.disk, log: { _ in })
        func trusting(_ authority: Authority) -> String {
            ", certificate-authority-data: \(Base64.encode(Array(authority.certificate.utf8)))"
        }
        try await SmallServer.run(security) { _ in
            .init()
        } _: { _, port in
            let server = "https://127.0.0.1:\(port)"
            let named = try await self.ask(server, trusting(own) + ", tls-server-name: kubernetes.example")
            #expect(named == "200")
            let anybody = try await self.ask(server, ", insecure-skip-tls-verify: true")
            #expect(anybody == "200")
            let otherHost = try await self.ask(server, trusting(own))
            #expect(otherHost.contains("for other hosts"))
            let otherAuthority = try await self.ask(server, trusting(other) + ", tls-server-name: kubernetes.example")
            #expect(otherAuthority.contains("the CA"))
        }
    }
}

/// An HTTP server on a free port of 127.0.0.1.
private final class SmallServer: Sendable {
    struct Answer: Sendable {
        var status = 200
        var retryAfter: String?
        var parts: [String] = []
        /// Else nothing follows, and the connection stays.
        var isWhole = true
    }

    private let answer: @Sendable (HTTPRequestHead) -> Answer
    private let seen = Mutex<[HTTPRequestHead]>([])

    var requests: [HTTPRequestHead] { self.seen.withLock { $0 } }

    private init(_ response: @escaping @Sendable (HTTPRequestHead) -> Answer) { self.answer = response }

    /// Serves while `body` runs.
    static func run(
        _ security: ServerSecurity? = nil, _ response: @escaping @Sendable (HTTPRequestHead) -> Answer,
        _ body: (SmallServer, Int) async throws -> Void
    ) async throws {
        let server = SmallServer(response)
        let channel = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try security?.secure(channel, timeout: .seconds(10)) {}
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Handler(server))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        do {
            try await body(server, channel.localAddress?.port ?? 0)
            try await channel.close().get()
        } catch {
            try? await channel.close().get()
            throw error
        }
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private let server: SmallServer
        private var head: HTTPRequestHead?

        init(_ server: SmallServer) { self.server = server }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch self.unwrapInboundIn(data) {
            case .head(let head): self.head = head
            case .body: break
            case .end:
                guard let request = self.head else { return }
                self.server.seen.withLock { $0.append(request) }
                let answer = self.server.answer(request)
                var head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: answer.status))
                head.headers.add(name: "Transfer-Encoding", value: "chunked")
                if let pause = answer.retryAfter { head.headers.add(name: "Retry-After", value: pause) }
                context.writeAndFlush(self.wrapOutboundOut(.head(head)), promise: nil)
                for part in answer.parts {
                    context.writeAndFlush(self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: part)))), promise: nil)
                }
                if answer.isWhole { context.writeAndFlush(self.wrapOutboundOut(.end(nil)), promise: nil) }
            }
        }
    }
}
