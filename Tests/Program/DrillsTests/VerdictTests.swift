import Platform
import Resources
import Testing

@testable import Drills

/// The verdict on histories written by hand.
@Suite struct VerdictTests {
    /// Writes and reads for a second, one of each in 10 ms.
    private static func steady(until end: Int = 1_000) -> WrittenHistory {
        var history = WrittenHistory()
        for time in stride(from: 0, to: end, by: 10) {
            let key = history.put(time % 100 == 0 ? .shared(0) : nil, at: time)
            history.get(key, at: time + 2)
        }
        return history
    }

    @Test func aSteadyLoadPasses() throws {
        let report = Self.steady().judged(from: 500)
        #expect(report.isPassed)
        #expect(report.violations.isEmpty)
        #expect(report.load.writes.reduce(0, +) == 100 && report.load.writes[0] == 10)
        let step = try #require(report.steps.first)
        #expect(step.withoutWrites == .milliseconds(10))
        #expect(step.before == SlowestResponses(write: .milliseconds(1), read: .milliseconds(1)))
        #expect(step.before == step.during && step.during == step.after)
        #expect(step.objectives.map(\.measured) == ["0.01s", "0.1s", "0"])
    }

    @Test func aLostWriteIsNamedAndNotToldAgain() {
        var history = Self.steady()
        let lost = history.put(at: 1_000)
        history.remaining.rows[lost] = nil
        history.get(lost, at: 1_010)
        let report = history.judged(from: 500)
        #expect(!report.isPassed)
        #expect(report.lostWrites == [LostWrite(key: "drill/w/0/101", revision: 102, time: .milliseconds(1_001))])
        #expect(report.steps[0].objectives.map(\.isPassed) == [true, true, false])
        #expect(report.violations.isEmpty)
    }

    @Test func writesToASharedKeyAreLostWhenTheNextFindsOlderOnes() {
        var history = Self.steady()
        let before = history.remaining.rows
        history.put(.shared(0), at: 1_000)
        history.put(.shared(0), at: 1_010)
        history.goBack(to: before)
        history.put(.shared(0), at: 1_020)
        history.get(.shared(0), at: 1_030)
        history.put(.shared(0), at: 1_040)
        history.put(.shared(0), at: 1_050)
        let report = history.judged(from: 500)
        #expect(report.lostWrites.map(\.revision) == [102, 103])
        #expect(report.violations.isEmpty)
    }

    @Test func aStaleReadIsToldWithItsTime() {
        var history = Self.steady()
        let stale = history.remaining.rows[.shared(0)]
        history.put(.shared(0), at: 1_000)
        history.get(.shared(0), finding: stale, at: 1_010)
        let report = history.judged(from: 500)
        #expect(!report.isPassed)
        #expect(report.lostWrites.isEmpty)
        #expect(report.violations == ["A read of drill/s/0 at 1.01s found revision 92 instead of revision 102."])
    }

    @Test func anEventThatDidNotComeIsTold() {
        var history = Self.steady()
        history.history.watches[0].events.remove(at: 70)
        history.history.watches[0].events.removeLast()
        let report = history.judged(from: 500)
        #expect(report.steps[0].missedEvents == 2)
        #expect(report.violations == ["A watch did not deliver revision 72 of drill/s/0, and 1 others."])
    }

    @Test func aRevisionThatWentBackIsTold() {
        var history = Self.steady()
        history.history.operations[150].outcome = .returned(LoadModel.Output(found: nil, revision: 5), at: 752_000_000)
        let report = history.judged(from: 500)
        #expect(report.steps[0].revisionsBack == 1)
        #expect(report.violations.contains { $0.hasPrefix("A response at 0.75s had revision 5 after ") })
    }

    @Test func anOutageThatIsNotOverCountsToTheEnd() {
        var history = Self.steady()
        history.end(at: 4_000)
        let report = history.judged(from: 900, recovery: nil, answers: false)
        let step = report.steps[0]
        #expect(step.withoutWrites == .milliseconds(3_009))
        #expect(step.objectives.map(\.measured) == ["3.01s", "not recovered", "unknown"])
        #expect(step.objectives.allSatisfy { !$0.isPassed })
        #expect(report.violations.count == 1)
    }

    @Test func aRestoreToAMomentKeepsWhatWasAcknowledgedUntilThen() {
        var history = Self.steady()
        let before = history.remaining.rows
        let lost = history.put(at: 1_000)
        for time in 1_001..<1_050 { history.put(time % 7 == 0 ? .shared(0) : nil, at: time) }
        history.history.epochs = [LoadHistory.Epoch(start: 1_200_000_000, kept: 1_001_500_000)]
        history.goBack(to: before)
        history.history.watches.append(
            LoadHistory.WatchedKeys(watcher: 0, isAnew: true, start: history.revision + 1, listed: 1_300_000_000))
        for time in 1_300..<1_400 {
            let key = history.put(time % 7 == 0 ? .shared(0) : nil, at: time)
            history.get(key, at: time)
            history.get(.shared(0), at: time)
        }
        let report = history.judged(.restore, from: 1_100)
        #expect(report.lostWrites.map(\.key) == [history.history.prefix.name(lost)])
        #expect(report.steps[0].lostWrites == 1)
        #expect(report.violations.isEmpty)
        #expect(report.notes.count == 1)
    }

    @Test func aPutOfUnknownOutcomeMayHaveTakenEffectOrNot() {
        for tookEffect in [true, false] {
            var history = Self.steady()
            let before = history.remaining
            history.put(.shared(0), at: 1_000)
            history.history.operations[history.history.operations.count - 1].outcome = .unknown
            if !tookEffect {
                history.remaining = before
                history.history.watches[0].events.removeLast()
            }
            history.get(.shared(0), at: 1_010)
            history.put(.shared(0), at: 1_020)
            history.get(.shared(0), at: 1_030)
            #expect(history.judged(from: 500).violations.isEmpty, "took effect: \(tookEffect)")
        }
    }

    /// With 100,000 requests, a quadratic check would exceed the time limit.
    @Test(.timeLimit(.minutes(5))) func aLongHistoryIsJudgedSoon() {
        var history = Self.steady(until: 500_000)
        history.end(at: 500_010)
        #expect(history.judged(from: 100_000).isPassed)
    }
}
