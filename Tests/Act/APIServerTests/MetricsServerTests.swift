internal import AsyncHTTPClient
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import StateStore
internal import TestSupport
internal import Testing

@testable internal import APIServer

@Suite("The address for metrics alone", .timeLimit(.minutes(5)))
struct MetricsServerTests {
    private struct Desk: Sendable {
        var address: ListenAddress
        let metrics = MetricsRegistry()
        let missing = Mutable<[String]>([])

        func ask(_ path: String, _ method: HTTPMethod = .GET) async throws -> (code: UInt, allow: [String], text: String) {
            var request = HTTPClientRequest(url: "http://\(self.address)\(path)")
            request.method = method
            let response = try await HTTPClient.shared.execute(request, timeout: .seconds(20))
            let bytes = try await response.body.collect(upTo: 1 << 20)
            return (response.status.code, response.headers["allow"], String(decoding: bytes.readableBytesView, as: UTF8.self))
        }

        func server(port: Int, onRunning: @escaping @Sendable (ListenAddress) -> Void = { _ in }) -> MetricsServer {
            MetricsServer(
                metrics: self.metrics, readiness: { [missing] in missing.value }, host: "127.0.0.1", port: port,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, onRunning: onRunning)
        }

        static func run(_ body: (Desk) async throws -> Void) async throws {
            var desk = Desk(address: .tcp(host: "127.0.0.1", port: 0))
            let (addresses, source) = AsyncStream.makeStream(of: ListenAddress.self)
            let server = desk.server(port: 0) { source.yield($0) }
            let running = Task {
                defer { source.finish() }
                try await server.run()
            }
            let result: Result<Void, any Error>
            do {
                desk.address = try #require(await addresses.first { _ in true })
                result = .success(try await body(desk))
            } catch {
                result = .failure(error)
            }
            running.cancel()
            try await running.value
            try result.get()
        }
    }

    @Test("Metrics and probes are served there, and nothing that could show or change a cluster")
    func alone() async throws {
        try await Desk.run { desk in
            desk.metrics.gauge("quorate_test", "A test.").set(7)
            #expect(try await desk.ask("/metrics").text.contains("\nquorate_test 7\n"))
            #expect(try await desk.ask("/metrics?name=x").code == 200)
            for path in ["/healthz", "/livez", "/readyz"] { #expect(try await desk.ask(path).text == "ok") }
            let head = try await desk.ask("/metrics", .HEAD)
            #expect(head.code == 200 && head.text.isEmpty)
            for method in [HTTPMethod.POST, .PUT, .PATCH, .DELETE, .OPTIONS] {
                let reply = try await desk.ask("/metrics", method)
                #expect(reply.code == 405 && reply.allow.joined(separator: ", ") == "GET, HEAD", "\(method)")
            }
            let others = ["/", Server.clusters, "/api", "/apis", "/join", "/version", "/openapi/v3", "/metrics/", "//metrics"]
            for path in others {
                #expect(try await desk.ask(path).code == 404, "\(path)")
                #expect(try await desk.ask(path, .POST).code == 404, "\(path)")
            }
        }
    }

    @Test("Who is not ready says why")
    func unready() async throws {
        try await Desk.run { desk in
            desk.missing.value = ["the store is full", "nobody leads"]
            let reply = try await desk.ask("/readyz")
            #expect(reply.code == 503 && reply.text == "not ready: the store is full\nnot ready: nobody leads\n")
            #expect(try await desk.ask("/livez").code == 200)
        }
    }

    @Test("An address in use is refused, and the flag is named")
    func taken() async throws {
        try await Desk.run { desk in
            guard case .tcp(_, let port) = desk.address else { return }
            #expect(port > 0)
            let error = await #expect(throws: ListenError.self) { try await desk.server(port: port).run() }
            #expect(
                error?.message
                    == "--metrics-listen 127.0.0.1:\(port): another controller, or another program, listens here; choose "
                    + "another address")
        }
    }
}
