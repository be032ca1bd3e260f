import Platform
import Testing

@testable import Backups

@Suite("Backup stores do not wait for each other", .timeLimit(.minutes(5)))
struct StoreIsolationTests {
    @Test("While a call to one directory blocks, calls to another run; the first one's resume in order")
    func blockedDirectory() async {
        let (hung, other) = (BackupThreads.of("file:///isolation/hung"), BackupThreads.of("file:///isolation/other"))
        let (entered, gate) = (AsyncStream.makeStream(of: Void.self), Mailbox<Int>())
        async let first = hung.store.run {
            entered.continuation.finish()
            return gate.receive()
        }
        for await _ in entered.stream {}
        async let second = BackupThreads.of("file:///isolation/hung").store.run { gate.receive() }
        #expect(await other.store.run { 7 } == 7)
        gate.send(1)
        #expect(await first == [1])
        gate.close()
        #expect(await second == nil)
    }
}
