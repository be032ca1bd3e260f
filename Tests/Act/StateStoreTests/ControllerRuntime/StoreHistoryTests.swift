import EtcdWire
import Platform
import Synchronization
import TestSupport
import Testing

@testable import StateStore

@Suite struct StoreHistoryTests {
    @Test func historyGoesByAge() {
        var history = StoreHistory(age: .seconds(300), bytes: 1000)
        #expect(history.note(10, at: .zero, written: 0) == nil)
        #expect(history.note(20, at: .seconds(299), written: 0) == nil)
        #expect(history.note(30, at: .seconds(300), written: 0) == 10)
        #expect(history.note(40, at: .seconds(600), written: 0) == 30)
    }

    @Test func muchIsDroppedSooner() {
        var history = StoreHistory(age: .seconds(300), bytes: 1000)
        #expect(history.note(10, at: .zero, written: 0) == nil)
        #expect(history.note(20, at: .seconds(1), written: 600) == nil)
        #expect(history.note(30, at: .seconds(2), written: 1200) == 10)
    }

    @Test func freeingSpaceBacksOff() async {
        let clock = TestClock()
        let attempts = Mutex(0)
        let store = CompactingStore(FakeStore(clock: clock), prefix: "/notes/", clock: clock, log: silence) {
            attempts.withLock { $0 += 1 }
            return []
        }
        for _ in 0..<360 {
            _ = await store.winSpace()
            clock.advance(by: .seconds(10))
        }
        #expect(attempts.withLock { $0 } == 10)
    }

    @Test func whatOthersKeepThereIsLeftAlone() async {
        let clock = TestClock()
        for isShared in [false, true] {
            let store = FakeStore(clock: clock)
            if isShared { store.write("/theirs", "x") }
            for value in 0..<9 { store.write("/notes/a", "\(value)") }
            let kept = CompactingStore(store, prefix: "/notes/", clock: clock, log: silence)
            await kept.tendOnce()
            await clock.run(for: .seconds(301))
            await kept.tendOnce()
            #expect(store.state.withLock { $0.compacted } == (isShared ? 0 : 10))
        }
    }
}
