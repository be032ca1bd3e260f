import NIOCore
import Testing

@testable import HTTPServer

@Suite("Connections of a server that shuts down")
struct FarewellTests {
    private static let farewell = "14 the server is shutting down"

    private func frames(_ all: [WireFrame], of stream: UInt32) -> [WireFrame] { all.filter { $0.stream == stream } }

    @Test("The client is told to go, then its streams end with a status; other calls are answered while there is time")
    func farewell() {
        let service = TestService()
        var connection = service.connection()
        // The first stream has a head before it ends, the second has not.
        _ = connection.receive(.headers(1, Client.request("/test.Echo/Stream")))
        #expect(connection.send { $0.message(service.streams[0], [1]) }.messages == [[1]])
        _ = connection.receive(.headers(3, Client.request("/test.Echo/Stream")))
        _ = connection.receive(.headers(5, Client.request("/test.Echo/Flood")), .data(5, Client.message([]), end: true))
        _ = connection.call("/test.Echo/Later", [2], stream: 7)

        connection.drain()
        let first = connection.http2.takeFrames()
        #expect(first.prefix(2).map(\.type) == [7, 6] && first[0].number(0) == 0x7FFF_FFFF)
        #expect(self.frames(first, of: 1).status == Self.farewell && self.frames(first, of: 3).status == Self.farewell)
        #expect(self.frames(first, of: 5).isEmpty && self.frames(first, of: 7).isEmpty)
        #expect(service.journal.all.count { $0 == "closed finished" } == 2)

        // What was on its way by then.
        #expect(connection.receive(.headers(9, Client.request("/test.Echo/Stream"))).status == Self.farewell)
        #expect(service.streams.count == 3)
        #expect(connection.call("/test.Echo/Unary", [3], stream: 11).messages == [[3]])
        #expect(connection.send { $0.reply(service.calls[0], [4]) }.messages == [[4]])

        _ = connection.call("/test.Echo/Later", [5], stream: 13)
        #expect(!connection.http2.isFinished && !service.journal.all.contains("cancelled"))
        connection.endCalls()
        let last = connection.http2.takeFrames()
        #expect(last.first?.type == 7 && last.first?.number(0) == 13)
        #expect(self.frames(last, of: 5).status == Self.farewell && self.frames(last, of: 13).status == Self.farewell)
        #expect(service.journal.all.count { $0 == "closed finished" } == 3 && service.journal.all.contains("cancelled"))
        #expect(connection.http2.isFinished && connection.http2.failure == nil)
    }
}
