import EtcdWire
import Platform
import Testing

@testable import Store

@Suite("Shared events")
struct SharedEventsTests {
    @Test(
        "Each watch has what it was given, and those that were given the same have one list",
        arguments: 1...20 as ClosedRange<UInt64>)
    func model(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var shared = SharedEvents()
        var watchers = (0..<50).map { Watcher(id: $0, withoutPuts: false, withoutDeletions: false, prevKv: false, cursor: 0) }
        var given = watchers.map { _ in [WatchEvent]() }
        for revision in 1...8 as ClosedRange<Int64> {
            let event = WatchEvent(kv: KeyValue(modRevision: revision))
            let number = shared.add(event)
            for place in watchers.indices.shuffled(using: &random).prefix(40) {
                watchers[place].pending = shared.appending(number, for: watchers[place])
                given[place].append(event)
            }
            #expect(watchers.map { $0.pending.map { shared[$0] } ?? [] } == given)
            #expect(watchers.map { $0.pending.flatMap(shared.firstRevision) } == given.map { $0.first?.kv.modRevision })
            #expect(Set(watchers.map(\.pending)).count == Set(given).count)
        }
    }
}
