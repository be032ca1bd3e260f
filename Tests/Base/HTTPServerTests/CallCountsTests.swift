import NIOCore
import Testing

@testable import HTTPServer

@Suite("What is counted of calls")
struct CallCountsTests {
    private var methods: MethodTable {
        var table = MethodTable()
        table.unary("/test.Echo/Unary") { _, _ in .message([]) }
        return table
    }

    @Test("Calls are timed only where that is asked for")
    func durations() {
        let (timed, untimed) = (CallCounter(methods: 1, isTimed: true), CallCounter(methods: 1, isTimed: false))
        let now = NIODeadline.now()
        #expect(timed.starts(0).map { $0 >= now } == true)
        #expect(untimed.starts(0) == nil)
        timed.ends(0, .ok, since: now - .seconds(20))
        timed.ends(0, .notFound, since: now - .milliseconds(1500))
        untimed.ends(0, .ok, since: nil)
        let counts = timed.counts(self.methods.counts)
        #expect(untimed.counts(self.methods.counts).methods[0].durations == nil)
        #expect(counts.methods[0].handled[0] == 1 && counts.methods[0].handled[5] == 1)
        // Above 1 s and up to 2.5 s, and above all.
        #expect(counts.methods[0].durations?.counts == [0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1])
        #expect(counts.methods[0].durations.map { $0.sum >= 21.5 && $0.sum < 60 } == true)
        var both = self.methods.counts
        both.add(counts)
        both.add(counts)
        #expect(both.methods[0].durations?.counts.reduce(0, +) == 4)
    }
}
