import Platform
import Synchronization
import TestSupport
import Testing

@testable import Member

@Suite("Threads for passwords")
struct PasswordThreadsTests {
    /// Runs work whose first piece takes until `meanwhile` has returned.
    /// - Returns: What each piece was told, by its number, in the order in which they were.
    private func told(
        _ limits: PasswordThreads.Limits, _ pieces: Range<Int>, bytes: Int = 1, meanwhile: (TestClock, PasswordThreads) -> Void
    ) async throws -> [String] {
        let (clock, gate) = (TestClock(), Mailbox<Void>())
        let lines = Mutex<[String]>([])
        let threads = PasswordThreads(number: 1, limits: limits, clock: clock)
        let begun = Mutex(false)
        threads.run(bytes: 0) { _ in
            begun.withLock { $0 = true }
            _ = gate.receive()
        }
        _ = try await poll("the first has begun") { begun.withLock { $0 } ? true : nil }
        for piece in pieces {
            threads.run(bytes: bytes) { isInTime in lines.withLock { $0.append("\(piece) \(isInTime)") } }
        }
        meanwhile(clock, threads)
        gate.send(())
        defer { threads.close() }
        return try await poll("all were told") {
            lines.withLock { $0.count == pieces.count ? $0 : nil }
        }
    }

    @Test("All are looked at, in their order")
    func order() async throws {
        #expect(try await self.told(.init(), 0..<3) { _, _ in } == ["0 true", "1 true", "2 true"])
    }

    @Test("Who finds no room is told at once")
    func room() async throws {
        var limits = PasswordThreads.Limits()
        limits.count = 2
        #expect(try await self.told(limits, 0..<3) { _, _ in } == ["2 false", "0 true", "1 true"])
        (limits.count, limits.bytes) = (10, 25)
        #expect(try await self.told(limits, 0..<3, bytes: 10) { _, _ in } == ["2 false", "0 true", "1 true"])
    }

    @Test("What has waited for too long is not looked at, nor what waits when the member ends")
    func time() async throws {
        #expect(try await self.told(.init(), 0..<2) { clock, _ in clock.advance(by: .seconds(3)) } == ["0 false", "1 false"])
        #expect(try await self.told(.init(), 0..<1) { _, threads in threads.close() } == ["0 false"])
    }
}
