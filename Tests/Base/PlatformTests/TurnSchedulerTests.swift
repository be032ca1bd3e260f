import Glibc
import Platform
import Synchronization
import Testing

@Suite("Turn scheduler", .timeLimit(.minutes(5)))
struct TurnSchedulerTests {
    private typealias Scheduler = TurnScheduler<Int>

    private static func onThread<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { done in startThread(named: "test") { done.resume(returning: body()) } }
    }

    @Test("Turns do not overlap, keep each sender's order, and lose no wake-up", arguments: 0..<4 as Range<UInt64>)
    func order(seed: UInt64) async {
        let (senders, count) = (3, 2000)
        let scheduler = Scheduler(wakeUp: -1) { $0.count <= 2 }
        let acknowledgements = (0..<senders).map { _ in Mailbox<Void>() }
        for sender in 0..<senders {
            startThread(named: "sender") {
                for number in 0..<count {
                    scheduler.deliver(number * senders + sender)
                    if number % 2 == 1 { _ = acknowledgements[sender].receive() }
                }
            }
        }
        let (received, violations) = await Self.onThread {
            var random = SeededRandom(seed: seed)
            var received: [Int] = []
            var violations = 0
            let isInTurn = Atomic(false)
            scheduler.run { messages in
                if isInTurn.exchange(true, ordering: .relaxed) { violations += 1 }
                defer { isInTurn.store(false, ordering: .relaxed) }
                for message in messages where message >= 0 {
                    received.append(message)
                    if message / senders % 2 == 1 { acknowledgements[message % senders].send(()) }
                }
                let demand: Scheduler.Demand = [.idle, .idle, .idle, .busy, .turn][Int.random(in: 0..<5, using: &random)]
                return received.count == senders * count ? .stop : demand
            }
            return (received, violations)
        }
        #expect(violations == 0)
        for sender in 0..<senders {
            #expect(received.filter { $0 % senders == sender }.map { $0 / senders }.elementsEqual(0..<count))
        }
    }

    @Test("A sender takes only short turns, and the owner continues the work that one leaves")
    func handOver() async {
        let (short, long) = (1, 2)
        let scheduler = Scheduler(wakeUp: -1) { !$0.contains(long) }
        let continues = Mailbox<Void>()
        startThread(named: "sender") {
            for message in sequence(first: long, next: { $0 == long ? short : long }) {
                scheduler.deliver(message)
                guard continues.receive() != nil else { return }
                // Gives the owner a chance to finish its turn. If it has not, it takes the next one too.
                usleep(100)
            }
        }
        let taken = await Self.onThread {
            let owner = pthread_self()
            var taken: [Int] = []
            scheduler.run { messages in
                if taken.count == 50 { return .stop }
                if pthread_self() != owner { taken += messages }
                // Within a turn this must return, and not start another.
                scheduler.deliver()
                if taken.count == 50 { return .turn }
                if !messages.isEmpty { continues.send(()) }
                return .idle
            }
            return taken
        }
        continues.close()
        #expect(taken == Array(repeating: short, count: 50))
        scheduler.deliver(short)
        #expect(scheduler.mailbox.receive(blocking: false)?.last == short, "no turn runs after the stop")
    }
}
