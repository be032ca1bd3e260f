import HTTPServer
import NIOHTTP1
import TestSupport
import Testing

/// `scripts/support/suites` sets `SWIFTNIO_STRICT`, so work that reaches an event loop after its shutdown crashes these tests.
@Suite("Handlers that outlive the server", .timeLimit(.minutes(5)))
struct ShutdownTests {
    @Test("A response body that is written after the shutdown is told that the client is gone")
    func lateWrite() async throws {
        let journal = Journal()
        let http1: HTTP1Handler = { _, respond in
            respond(
                HTTP1Response(.ok) { writer in
                    journal.note("begun")
                    // In a task of its own, since the shutdown cancels this one.
                    try await Task { try await waitUntil("the server is down") { journal.all.contains("down") } }.value
                    do {
                        try await writer.write([1])
                        journal.note("written")
                    } catch {
                        journal.note(error is CancellationError ? "cancelled" : "\(error)")
                    }
                })
        }
        try await LiveServer.run(http1: http1) { _, port in
            let client = try RawClient(port: port, greets: false)
            client.send(Array("GET / HTTP/1.1\r\n\r\n".utf8))
            try await waitUntil("the body begins") { journal.all == ["begun"] }
            withExtendedLifetime(client) {}
        }
        journal.note("down")
        try await waitUntil("the write returns") { journal.all.count == 3 }
        #expect(journal.all == ["begun", "down", "cancelled"])
    }
}
