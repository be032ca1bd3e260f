import HTTPServer
import NIOCore
import NIOHTTP1
import Platform
import Synchronization
import TestSupport
import Testing

extension RawClient {
    /// Sends a request's text, and reads until what has come ends as told, or the server closes.
    fileprivate func ask(_ text: String, until end: String) -> String {
        self.send(Array(text.utf8))
        return self.read(until: end)
    }

    fileprivate func read(until end: String) -> String {
        var response: [UInt8] = []
        while !response.suffix(end.utf8.count).elementsEqual(end.utf8), !self.isClosed { response += self.receive() }
        return String(decoding: response, as: UTF8.self)
    }

    fileprivate func readBytes(_ count: Int) -> Int {
        var read = 0
        while read < count, !self.isClosed { read += self.receive().count }
        return read
    }
}

@Suite("HTTP/1 on sockets", .serialized)
struct HTTP1Tests {
    private static let end = "0\r\n\r\n"

    /// What a count comes to once it has stood still for as long as many looks take.
    private func settled(_ count: () -> Int) async throws -> Int {
        var (last, looks) = (count(), 0)
        while looks < 50 {
            try await Task.sleep(for: .milliseconds(5))
            looks = count() == last ? looks + 1 : 0
            last = count()
        }
        return last
    }

    @Test("On the port of gRPC: at once, later, in a row, and too large")
    func whole() async throws {
        let http1: HTTP1Handler = { request, respond in
            switch request.path {
            case "/health": respond(HTTP1Response(.ok, "application/json", #"{"health":"true"}"#))
            case "/later": startThread(named: "later") { respond(HTTP1Response(.ok, "text/plain", "\(request.target)")) }
            case "/echo": respond(request.body.map { HTTP1Response(.ok, body: $0) } ?? HTTP1Response(.payloadTooLarge))
            default: respond(HTTP1Response(.notFound))
            }
        }
        var limits = HTTPServerConfiguration.Limits()
        limits.maxHTTP1Body = 1000
        try await LiveServer.run(limits, http1: http1) { _, port in
            #expect(Loopback.get("/health", port: port) == 200 && Loopback.get("/none", port: port) == 404)
            let client = try RawClient(port: port, greets: false)
            let first = client.ask(
                "GET /later?x=1 HTTP/1.1\r\nHost: a\r\n\r\nGET /health HTTP/1.1\r\nHost: a\r\n\r\n", until: "}")
            #expect(first.hasPrefix("HTTP/1.1 200 OK\r\n") && first.contains("\r\n\r\n/later?x=1HTTP/1.1 200 OK\r\n"))
            let body = String(repeating: "x", count: 100_000)
            let refused = client.ask(
                "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n\(body)", until: "\r\n\r\n")
            #expect(refused.hasPrefix("HTTP/1.1 413"))
            let echo = client.ask("POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello", until: "hello")
            #expect(echo.contains("content-length: 5"), "and the connection goes on")
            client.send(Array("GET /later HTTP/1.1\r\nHost: a\r\n\r\n".utf8))
            client.finish()
            #expect(client.read(until: "none").hasSuffix("\r\n\r\n/later"), "who has ended its side is still answered")
        }
    }

    @Test("Thousands of requests that waited for the answer to one before them")
    func pipelined() async throws {
        let http1: HTTP1Handler = { request, respond in
            if request.path == "/" { return respond(HTTP1Response(.notFound)) }
            startThread(named: "later") { respond(HTTP1Response(.notFound)) }
        }
        try await LiveServer.run(http1: http1) { _, port in
            let client = try RawClient(port: port, greets: false)
            let count = 5_000
            let requests = "GET /later HTTP/1.1\r\n\r\n" + String(repeating: "GET / HTTP/1.1\r\n\r\n", count: count - 1)
            client.send(Array(requests.utf8))
            let size = count * "HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n".utf8.count
            #expect(client.readBytes(size) == size)
        }
    }

    @Test("In parts: as chunks; to HTTP/1.0 up to the connection's end; to HEAD none; and cut off where one fails")
    func stream() async throws {
        let http1: HTTP1Handler = { request, respond in
            respond(
                HTTP1Response(.ok) { writer in
                    try await writer.write(Array("one".utf8))
                    if request.path == "/broken" { throw TestSupportError("broken") }
                    try await writer.write(Array("two".utf8))
                })
        }
        try await LiveServer.run(http1: http1) { _, port in
            let client = try RawClient(port: port, greets: false)
            for _ in 0..<2 {
                let response = client.ask("GET / HTTP/1.1\r\n\r\n", until: Self.end)
                #expect(response.contains("transfer-encoding: chunked\r\n"))
                #expect(response.hasSuffix("\r\n\r\n3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n"))
            }
            let head = client.ask("HEAD / HTTP/1.1\r\n\r\n", until: "none")
            #expect(head.hasPrefix("HTTP/1.0 200 OK\r\n") && head.hasSuffix("connection: close\r\n\r\n"))
            let old = try RawClient(port: port, greets: false).ask("GET / HTTP/1.0\r\n\r\n", until: "none")
            #expect(old.hasSuffix("connection: close\r\n\r\nonetwo"))
            let broken = try RawClient(port: port, greets: false).ask("GET /broken HTTP/1.1\r\n\r\n", until: "none")
            #expect(broken.hasSuffix("\r\n\r\n3\r\none\r\n"))
        }
    }

    @Test("Who does not read is not written for, neither a long answer nor the answers to many requests")
    func slowReader() async throws {
        let part = [UInt8](repeating: 1, count: 64 << 10)
        let parts = 1_000
        let written = Atomic(0)
        let http1: HTTP1Handler = { request, respond in
            guard request.path == "/stream" else {
                written.add(1, ordering: .relaxed)
                return respond(HTTP1Response(.ok, body: part))
            }
            respond(
                HTTP1Response(.ok) { writer in
                    for _ in 0..<parts {
                        try await writer.write(part)
                        written.add(1, ordering: .relaxed)
                    }
                })
        }
        try await LiveServer.run(http1: http1) { _, port in
            for request in ["GET /stream HTTP/1.1\r\n\r\n", String(repeating: "GET / HTTP/1.1\r\n\r\n", count: parts)] {
                written.store(0, ordering: .relaxed)
                let client = try RawClient(port: port, greets: false)
                client.send(Array(request.utf8))
                _ = try await poll("it begins") { written.load(ordering: .relaxed) > 0 ? () : nil }
                let ahead = try await self.settled { written.load(ordering: .relaxed) }
                #expect(ahead < parts / 4, "what the kernel takes, and half a megabyte")
                #expect(client.readBytes(parts * part.count) >= parts * part.count)
            }
        }
    }

    @Test("A stream without an end is cancelled when its client goes, when it takes nothing, and when the server shuts down")
    func endless() async throws {
        let journal = Journal()
        let http1: HTTP1Handler = { request, respond in
            respond(
                HTTP1Response(.ok) { writer in
                    defer { journal.note("\(request.path) \(Task.isCancelled)") }
                    repeat { try await writer.write([UInt8](repeating: 1, count: 64 << 10)) } while request.path == "/flood"
                    // Until it is cancelled.
                    try? await Task.sleep(for: .seconds(3600))
                })
        }
        func ended(_ lines: [String]) async throws {
            try await poll("\(lines) are ended") { journal.all.sorted() == lines.sorted() ? () : nil }
        }
        var limits = HTTPServerConfiguration.Limits()
        limits.idleTimeout = .seconds(1)
        try await LiveServer.run(limits, http1: http1) { live, port in
            for path in ["/gone", "/flood"] {
                let client = try RawClient(port: port, greets: false)
                client.send(Array("GET \(path) HTTP/1.1\r\n\r\n".utf8))
                _ = client.readBytes(1000)
            }
            try await ended(["/gone true", "/flood true"])
            let deaf = try RawClient(port: port, greets: false)
            deaf.send(Array("GET /flood HTTP/1.1\r\n\r\n".utf8))
            try await ended(["/gone true", "/flood true", "/flood true"])
            let quiet = try RawClient(port: port, greets: false)
            quiet.send(Array("GET /quiet HTTP/1.1\r\n\r\n".utf8))
            _ = quiet.readBytes(64 << 10)
            await live.server.shutdown(grace: .seconds(30))
            #expect(quiet.read(until: "none").hasSuffix(Self.end), "an end that the client can tell from a failure")
            try await ended(["/gone true", "/flood true", "/flood true", "/quiet true"])
        }
        try await LiveServer.run(http1: http1) { live, port in
            let deaf = try RawClient(port: port, greets: false)
            deaf.send(Array("GET /flood HTTP/1.1\r\n\r\n".utf8))
            _ = deaf.readBytes(1000)
            await live.server.shutdown(grace: .seconds(30))
            #expect(journal.all.last == "/flood true" && journal.all.count == 5)
        }
    }
}
