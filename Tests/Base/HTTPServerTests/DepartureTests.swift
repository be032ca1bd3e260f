import HTTPServer
import Testing

@Suite("Clients that go before they are answered")
struct DepartureTests {
    @Test("Whoever works for one is told, also when it asks late")
    func told() async throws {
        let (departures, source) = AsyncStream.makeStream(of: ClientDisconnect.self)
        let http1: HTTP1Handler = { request, _ in
            let departure = request.departure
            departure.whenGone { source.yield(departure) }
        }
        try await LiveServer.run(http1: http1) { _, port in
            let client = try RawClient(port: port, greets: false)
            client.send(Array("GET / HTTP/1.1\r\nHost: a\r\n\r\n".utf8))
            client.finish()
            var told = departures.makeAsyncIterator()
            let first = await told.next()
            try #require(first).whenGone { source.finish() }
            let second = await told.next()
            #expect(second === nil)
        }
    }
}
