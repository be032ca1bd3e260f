import NIOCore
import Platform
import Synchronization
import Testing

@testable import HTTPServer

/// Bytes that say how many of them were taken.
final class ArraySource: ByteSource {
    private let bytes: [UInt8]
    private let failsAfter: Int
    private let place = Atomic(0)
    let heldBytes = 10

    init(_ bytes: [UInt8], failsAfter: Int = .max) {
        self.bytes = bytes
        self.failsAfter = failsAfter
    }

    var taken: Int { self.place.load(ordering: .relaxed) }
    var left: Int { self.bytes.count - self.taken }

    func fill(_ part: inout OutputRawSpan) throws {
        var skip = self.place.add(part.freeCapacity, ordering: .relaxed).oldValue
        unsafe self.bytes.withUnsafeBytes { unsafe part.append($0.bytes, skipping: &skip) }
        if self.taken > self.failsAfter { throw CancellationError() }
    }
}

@Suite("Replies in parts")
struct LongReplyTests {
    private static let message = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 / 7) }

    /// A call that waits for its answer.
    private static func connection(_ service: TestService) -> RPCConnection {
        var connection = service.connection(HTTPServerConfiguration.Limits())
        _ = connection.call("/test.Echo/Later", [1])
        return connection
    }

    @Test("The message comes whole, however small the client's window is, and none of it is read ahead")
    func whole() {
        let service = TestService()
        var connection = Self.connection(service)
        _ = connection.receive(.settings([(4, 3)]))
        let source = ArraySource(Self.message)
        var frames = connection.send { $0.reply(service.calls[0], from: source) }
        for round in 0..<200 where source.left > 0 {
            #expect(source.taken <= round * 1_000)
            frames += connection.receive(.window(1, 1_000), .window(0, 1_000))
        }
        #expect(frames.messages == [Self.message] && frames.status == "0")
        #expect(frames.filter { $0.type == 1 }.count == 2)
        #expect(connection.replyCount == 0 && connection.http2.streams.count == 0 && connection.http2.held == 0)
    }

    @Test("Its source goes away with the call", arguments: ["reset", "close", "status"])
    func ends(how: String) {
        let service = TestService()
        var connection = Self.connection(service)
        weak var kept: ArraySource?
        _ = connection.send {
            let source = ArraySource(Self.message)
            kept = source
            $0.reply(service.calls[0], from: source)
        }
        #expect(kept != nil)
        switch how {
        case "reset": _ = connection.receive(.reset(1))
        case "close": connection.endAll()
        default: #expect(connection.send { $0.finish(service.calls[0], GRPCStatus(.unavailable, "no")) }.status == "14 no")
        }
        #expect(kept == nil && connection.replyCount == 0 && connection.http2.held == 0)
        #expect(connection.send { $0.reply(service.calls[0], from: ArraySource([1])) }.isEmpty)
    }

    @Test("A source that fails ends its call as unavailable, whenever that is", arguments: [0, 20_000, 99_999])
    func fails(after: Int) {
        let service = TestService()
        var connection = Self.connection(service)
        var frames = connection.send { $0.reply(service.calls[0], from: ArraySource(Self.message, failsAfter: after)) }
        frames += connection.receive(.window(1, 100_000), .window(0, 100_000))
        #expect(frames.status.starts(with: "14 "))
        #expect(frames.filter { $0.type == 0 }.map(\.payload.count).reduce(0, +) <= 5 + after)
        #expect(connection.replyCount == 0 && connection.http2.streams.count == 0 && connection.http2.held == 0)
    }

    @Test("A client that takes nothing of it for too long is not waited for")
    func stalled() {
        let service = TestService()
        var connection = Self.connection(service)
        _ = connection.send { $0.reply(service.calls[0], from: ArraySource(Self.message)) }
        connection.tick(start + .seconds(119))
        let windows = WireFrame.window(0, 100).bytes + WireFrame.window(1, 100).bytes
        connection.received(ByteBuffer(bytes: windows), at: start + .seconds(119))
        connection.tick(start + .seconds(238))
        #expect(connection.replyCount == 1)
        _ = connection.http2.takeFrames()
        connection.tick(start + .seconds(239))
        #expect(connection.http2.takeFrames() == [.reset(1, HTTP2ErrorCode.enhanceYourCalm.rawValue)])
        #expect(connection.http2.held == 0 && connection.replyCount == 0)
    }
}
