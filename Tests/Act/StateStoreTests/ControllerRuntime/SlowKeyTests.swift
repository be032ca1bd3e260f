import Platform
import StateStore
import Testing

@Suite("Slow keys in the work queue")
struct SlowKeyTests {
    private static func start(_ queue: inout WorkQueueState, at now: Duration) -> [String] {
        var keys: [String] = []
        while let key = queue.next(now: now) { keys.append(key) }
        return keys
    }

    @Test("Keys that hang delay another one once, and need a worker again when they have recovered")
    func hangingKeys() throws {
        var queue = WorkQueueState(concurrency: 8, backoff: Backoff(), seed: 1)
        queue.slowThreshold = .milliseconds(250)
        let keys = (0..<100).map { "hung-\($0)" } + ["healthy"]
        for key in keys { queue.add(key) }
        var now = Duration.zero
        while !Self.start(&queue, at: now).contains("healthy") { now = try #require(queue.nextAlarm) }
        #expect(now == .seconds(3))
        queue.complete("healthy", .again(after: .seconds(10)), now: now)

        // A key that has freed its worker still does not run twice at once.
        queue.add("hung-0")
        #expect(Self.start(&queue, at: .seconds(9)).isEmpty)
        for key in keys.dropLast() { queue.complete(key, .again(after: .seconds(2)), now: .seconds(10)) }
        let second = Self.start(&queue, at: .seconds(13))
        #expect(second.first == "healthy" && second.count == keys.count)

        for key in keys { queue.complete(key, .again(after: .seconds(2)), now: .seconds(13)) }
        #expect(Self.start(&queue, at: .seconds(15)).count == 8)
    }
}
