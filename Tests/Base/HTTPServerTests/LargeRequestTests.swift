import Testing

@testable import HTTPServer

/// A client that sends as much as the server's windows allow, and no more.
private struct HeedfulClient {
    var connection: RPCConnection
    private var connectionWindow = 1 << 20
    private var lastStream: UInt32 = 0

    init(_ connection: RPCConnection) { self.connection = connection }

    /// - Returns: The status and how many bytes of the message were sent; "stuck" where no window opens and no answer comes.
    mutating func send(_ path: String, _ size: Int, isStubborn: Bool = false) -> (status: String, sent: Int) {
        self.lastStream += 2
        let stream = self.lastStream - 1
        let bytes = Client.message([UInt8](repeating: 1, count: size))
        var (sent, window, status) = (0, 65_535, "none")
        var frames = self.connection.receive(.headers(stream, Client.request(path)))
        while true {
            for frame in frames where frame.type == 8 {
                if frame.stream == 0 { self.connectionWindow += Int(frame.number(0)) }
                if frame.stream == stream { window += Int(frame.number(0)) }
            }
            if status == "none" { status = frames.status }
            let count = min(16_384, bytes.count - sent, window, self.connectionWindow)
            // What is on its way when the answer comes goes on coming.
            guard count > 0, status == "none" || isStubborn else { break }
            let isEnd = sent + count == bytes.count
            frames = self.connection.receive(.data(stream, Array(bytes[sent..<sent + count]), end: isEnd))
            (sent, window, self.connectionWindow) = (sent + count, window - count, self.connectionWindow - count)
        }
        return (status == "none" && sent < bytes.count ? "stuck" : status, sent)
    }
}

@Suite("Large requests")
struct LargeRequestTests {
    private static let limits: HTTPServerConfiguration.Limits = {
        var limits = HTTPServerConfiguration.Limits()
        (limits.maxMessageSize, limits.requestBudget) = (3 << 20, 1 << 20)
        return limits
    }()

    @Test("The largest request is taken, also where a connection has a smaller budget for them all")
    func largest() {
        let service = TestService()
        var client = HeedfulClient(service.connection(Self.limits))
        for _ in 0..<2 {
            #expect(client.send("/test.Echo/Later", 3 << 20) == ("none", (3 << 20) + 5))
            #expect(client.send("/test.Echo/Stream", 3 << 20) == ("none", (3 << 20) + 5))
        }
        let taken = ["call of 3145728", "message of 3145728", "end"]
        #expect(service.journal.all == taken + taken)
    }

    @Test("What is larger is refused by its first bytes, and what still comes of it takes no room from others")
    func tooLarge() {
        let service = TestService()
        var client = HeedfulClient(service.connection(Self.limits))
        for path in ["/test.Echo/Unary", "/test.Echo/Stream"] {
            for _ in 0..<40 {
                let (status, sent) = client.send(path, (3 << 20) + 1, isStubborn: true)
                #expect(status == "8 grpc: received message larger than max (3145729 vs. 3145728)" && sent == 65_535)
            }
            #expect(client.send("/test.Echo/Unary", 100_000).sent == 100_005)
        }
    }
}
