@testable import HTTPServer
import NIOCore
import NIOHTTP1
import Synchronization
import TestSupport
import Testing

@Suite("A crowded server", .serialized)
struct CrowdedTests {
    private static let watch = "GET /watch HTTP/1.1\r\n\r\n"

    private func read(_ client: RawClient, until end: String) -> String {
        var response = ""
        while !response.contains(end), !client.isClosed { response += String(decoding: client.receive(), as: UTF8.self) }
        return response
    }

    /// Streams say "begun", and "news" once there is some.
    private func run(
        unix: String? = nil, _ body: (_ live: LiveServer, _ port: Int, _ tell: () -> Void) async throws -> Void
    ) async throws {
        let hasNews = Atomic(false)
        let http1: HTTP1Handler = { request, respond in
            guard request.path == "/watch" else { return respond(HTTP1Response(.ok, "text/plain", "served")) }
            respond(
                HTTP1Response(.ok) { writer in
                    try await writer.write(Array("begun".utf8))
                    while !hasNews.load(ordering: .relaxed) { try await Task.sleep(for: .milliseconds(10)) }
                    try await writer.write(Array("news".utf8))
                })
        }
        var limits = HTTPServerConfiguration.Limits()
        limits.maxConnections = 8
        try await LiveServer.run(limits, unix: unix, http1: http1) { live, port in
            try await body(live, port) { hasNews.store(true, ordering: .relaxed) }
        }
    }

    @Test(
        "Idle connections keep nobody out and take no more files, and a silent watch survives them", arguments: [false, true])
    func idle(isUnix: Bool) async throws {
        let directory = try TemporaryDirectory()
        let path = isUnix ? "\(directory.path)/socket" : nil
        try await self.run(unix: path) { live, port, tell in
            func connect() throws -> RawClient {
                if let path { try RawClient(unix: path, greets: false) } else { try RawClient(port: port, greets: false) }
            }
            let watcher = try connect()
            watcher.send(Array(Self.watch.utf8))
            #expect(self.read(watcher, until: "begun").contains("200 OK"))
            var crowd: [RawClient] = []
            for number in 0..<40 {
                crowd.append(try connect())
                // Some say nothing, some have been served, some speak gRPC.
                if number % 3 == 1 {
                    crowd[number].send(Array("GET / HTTP/1.1\r\n\r\n".utf8))
                    #expect(self.read(crowd[number], until: "served").contains("200 OK"))
                } else if number % 3 == 2 {
                    #expect(crowd[number].send(Client.hello))
                    #expect(crowd[number].call("/test.Live/Echo", [1]).messages == [[1]])
                }
            }
            try await poll("the others are closed") { live.server.connectionCount <= 8 ? () : nil }
            tell()
            #expect(self.read(watcher, until: "news").contains("news"))
            withExtendedLifetime(crowd) {}
        }
    }

    @Test("A client that makes short calls is idle since its last one, not since it connected")
    func shortCalls() async throws {
        try await self.run { live, port, _ in
            func served() throws -> RawClient {
                let client = try RawClient(port: port, greets: false)
                client.send(Array("GET / HTTP/1.1\r\n\r\n".utf8))
                #expect(self.read(client, until: "served").contains("200 OK"))
                return client
            }
            let first = try RawClient(port: port)
            #expect(first.call("/test.Live/Echo", [1]).messages == [[1]])
            var crowd = try (0..<6).map { _ in try served() }
            #expect(first.call("/test.Live/Echo", [2], stream: 3).messages == [[2]])
            crowd.append(try served())
            try await poll("one has made room") { live.server.connectionCount == 7 ? () : nil }
            #expect(first.call("/test.Live/Echo", [3], stream: 5).messages == [[3]])
            withExtendedLifetime(crowd) {}
        }
    }

    @Test("A stream that has just begun stays, and a crowd gets no more places because of it")
    func youngStream() async throws {
        try await self.run { live, port, _ in
            let first = try RawClient(port: port)
            first.send(.headers(1, Client.request("/test.Live/Stream")), .data(1, Client.message([1])))
            #expect(first.frames { $0.type == 0 }.messages == [[1]])
            var crowd: [RawClient] = []
            for number in 0..<30 as Range<UInt8> {
                crowd.append(try RawClient(port: port))
                try #require(crowd.last?.call("/test.Live/Echo", [number]).messages == [[number]])
                // The stream survives each arrival.
                first.send(.data(1, Client.message([number])))
                #expect(first.frames { $0.type == 0 }.messages == [[number]])
            }
            try await poll("the others are closed") { live.server.connectionCount == 7 ? () : nil }
            withExtendedLifetime(crowd) {}
        }
    }

    @Test("Where all connections are in use, who comes is told so at once, over HTTP/1 and over HTTP/2")
    func busy() async throws {
        try await self.run { _, port, tell in
            var watchers: [RawClient] = []
            for _ in 0..<7 {
                let watcher = try RawClient(port: port, greets: false)
                watcher.send(Array(Self.watch.utf8))
                #expect(self.read(watcher, until: "begun").contains("200 OK"))
                watchers.append(watcher)
            }
            let reason = "too many connections from 127.0.0.1: all 7 are in use"
            let late = try RawClient(port: port, greets: false)
            late.send(Array("GET / HTTP/1.1\r\n\r\n".utf8))
            let response = self.read(late, until: "never")
            #expect(response.hasPrefix("HTTP/1.1 429") && response.contains(reason), "\(response)")
            let last = try RawClient(port: port).frames { $0.type == 7 }.last
            #expect(last.map { String(decoding: $0.payload.dropFirst(8), as: UTF8.self).hasPrefix(reason) } == true)
            tell()
            for watcher in watchers { #expect(self.read(watcher, until: "news").contains("news")) }
        }
    }
}
