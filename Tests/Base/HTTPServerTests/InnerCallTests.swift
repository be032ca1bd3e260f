import NIOCore
import Platform
import Synchronization
import TestSupport
import Testing

@testable import HTTPServer

/// Takes messages only when it is let.
private final class Taker: Sendable {
    private let state = Mutex<(messages: [[UInt8]], isOpen: Bool)>(([], true))

    init(isOpen: Bool = true) { self.state.withLock { $0.isOpen = isOpen } }

    var messages: [[UInt8]] { self.state.withLock(\.messages) }

    func open() { self.state.withLock { $0.isOpen = true } }

    func take(_ message: [UInt8]) async -> Bool {
        self.state.withLock { $0.messages.append(message) }
        while !self.state.withLock(\.isOpen), !Task.isCancelled { try? await Task.sleep(for: .milliseconds(1)) }
        return true
    }
}

@Suite("Calls of a process to its own server", .serialized)
struct InnerCallTests {
    private static let farewell = GRPCStatus(.unavailable, "the server is shutting down")

    @Test("A unary call is answered, at once or later, and says who makes it")
    func unary() async throws {
        try await LiveServer.run { live, _ in
            let request = InnerRequest(metadata: [("token", "t.1")], commonName: "alice")
            let reply = try await live.server.call("/test.Live/Echo", [1, 2], request)
            #expect(reply == [1, 2])
            #expect(live.lastContext?.metadata["token"] == "t.1" && live.lastContext?.commonName == "alice")
            for number in 0..<50 as Range<UInt8> {
                let reply = try await live.server.call("/test.Live/Deferred", [number], InnerRequest())
                #expect(reply == [number])
            }
            #expect(live.server.connectionCount == 0)
        }
    }

    @Test("A call that fails has its status, and so has one of no method, or of a message that is too large")
    func failures() async throws {
        let no = GRPCStatus(.notFound, "no")
        var limits = HTTPServerConfiguration.Limits()
        limits.maxMessageSize = 10
        try await LiveServer.run(limits, more: { $0.unary("/test.Live/Fail") { _, _ in .failure(no) } }) { live, _ in
            await #expect(throws: no) { try await live.server.call("/test.Live/Fail", [], InnerRequest()) }
            await #expect(throws: GRPCStatus(.unimplemented, "unknown method None for service test.Live")) {
                try await live.server.call("/test.Live/None", [], InnerRequest())
            }
            let size = GRPCStatus(.resourceExhausted, "grpc: received message larger than max (11 vs. 10)")
            await #expect(throws: size) {
                try await live.server.call("/test.Live/Echo", [UInt8](repeating: 0, count: 11), InnerRequest())
            }
        }
    }

    @Test("A reply in parts comes whole")
    func parts() async throws {
        try await LiveServer.run { live, _ in
            let reply = Task { try await live.server.call("/test.Live/Never", [], InnerRequest()) }
            let call = try await poll("the call came") { live.lastContext }
            let message = (0..<3_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
            live.send { $0.reply(call.id, from: ArraySource(message)) }
            #expect(try await reply.value == message)
        }
    }

    @Test("A cancelled task cancels its call, whenever that is")
    func cancelled() async throws {
        let cancelled = GRPCStatus(.cancelled, "context canceled")
        try await LiveServer.run { live, _ in
            let call = Task { try await live.server.call("/test.Live/Never", [], InnerRequest()) }
            _ = try await poll("the call came") { live.lastContext }
            call.cancel()
            await #expect(throws: cancelled) { try await call.value }
            #expect(live.journal.all == ["cancelled"])

            let early = Task {
                try? await Task.sleep(for: .seconds(3600))
                return try await live.server.call("/test.Live/Never", [], InnerRequest())
            }
            early.cancel()
            await #expect(throws: cancelled) { try await early.value }
        }
    }

    @Test("A stream both ways")
    func bidirectional() async throws {
        try await LiveServer.run { live, _ in
            let taker = Taker()
            let stream = try live.server.stream("/test.Live/Stream", InnerRequest(), onMessage: taker.take)
            for number in 0..<100 as Range<UInt8> { stream.send([number]) }
            stream.end()
            stream.send([200])
            #expect(await stream.status() == .ok)
            #expect(taker.messages == (0..<100).map { [$0] })
            #expect(live.journal.all == ["closed finished"])
        }
    }

    @Test("Who takes no more ends the stream, and so does a cancelled wait for its end")
    func endedStreams() async throws {
        try await LiveServer.run { live, _ in
            let stream = try live.server.stream("/test.Live/Stream", InnerRequest()) { _ in false }
            stream.send([1])
            #expect(await stream.status().code == .cancelled)
            _ = try await poll("its handler knows") {
                live.journal.all == ["closed cancelled"] ? true : nil
            }

            let silent = try live.server.stream("/test.Live/Stream", InnerRequest()) { _ in true }
            let status = Task { await silent.status() }
            status.cancel()
            #expect(await status.value.code == .cancelled)
            _ = try await poll("its handler knows") { live.journal.all.count == 2 ? true : nil }
        }
    }

    @Test("A writer is told to wait for who takes slowly, and then to go on")
    func slow() async throws {
        var limits = HTTPServerConfiguration.Limits()
        (limits.streamHighMark, limits.streamLowMark) = (10_000, 4_000)
        try await LiveServer.run(limits) { live, _ in
            let taker = Taker(isOpen: false)
            let stream = try live.server.stream("/test.Live/Flood", InnerRequest(), onMessage: taker.take)
            let call = try await poll("the stream opened") { live.openStreams.first }
            var count = 0
            while call.canWrite {
                live.send { $0.message(call, [UInt8](repeating: 7, count: 1_000)) }
                count += 1
            }
            #expect(count == 10)
            _ = try await poll("the first came") { taker.messages.count == 1 ? true : nil }
            #expect(!call.canWrite && !live.journal.all.contains("writable"))
            taker.open()
            _ = try await poll("the writer is told") {
                live.journal.all.contains("writable") ? true : nil
            }
            #expect(call.canWrite)
            live.send { $0.finish(call.id, .ok) }
            #expect(await stream.status() == .ok && taker.messages.count == 10)
        }
    }

    @Test("The server's end ends them: streams at once, other calls when the time is over")
    func farewell() async throws {
        try await LiveServer.run { live, _ in
            let stream = try live.server.stream("/test.Live/Stream", InnerRequest()) { _ in true }
            let call = Task { try await live.server.call("/test.Live/Never", [], InnerRequest()) }
            _ = try await poll("both came") {
                live.lastContext != nil && !live.openStreams.isEmpty ? true : nil
            }
            await live.server.shutdown(grace: .zero)
            #expect(await stream.status() == Self.farewell)
            await #expect(throws: Self.farewell) { try await call.value }
            await #expect(throws: Self.farewell) { try await live.server.call("/test.Live/Echo", [], InnerRequest()) }
        }
    }

    /// `LiveServer.run` shuts the server down again, and then its event loops. NIO traps on work that reaches a loop after
    /// that.
    @Test("A second shutdown leaves no work on the event loops")
    func secondShutdown() async throws {
        for _ in 0..<300 {
            try await LiveServer.run { live, _ in
                await live.server.shutdown(grace: .zero)
                #expect(live.server.hasEnded)
            }
        }
    }
}
