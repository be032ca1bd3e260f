internal import Platform

/// Which of a WAL archive's times can be trusted, given that the controller has outages and its clock can be wrong.
///
/// With marks written as entry@seconds, the runs 1@0–9@60, 12@7261–20@7264 and 21@65–90@300 show a clock that was two hours
/// ahead for four seconds. The second run is discarded: 0 to 60 and 65 to 300 can be restored by time, and entries 10 to 20
/// only by revision.
package struct TrustedTimes: Sendable, Hashable {
    /// In the order of both entries and times.
    private(set) var periods: [TimeRun] = []
    /// The highest entry that a wrong clock has dated; nil if there is none.
    private(set) var lastMisdated: UInt64?
    /// The runs of a clock that was behind. Their marks would make a restore include writes from after its target.
    package private(set) var backdated: [TimeRun] = []

    /// - Parameter runs: In the order of the log.
    package init(_ runs: [TimeRun] = []) {
        var (kept, rest) = ([TimeRun](), [TimeRun](joining: runs)[...])
        var doubtfulUntil: Timestamp?
        func discard(_ runs: some Sequence<TimeRun>) {
            self.lastMisdated = (runs.map(\.last.index) + [self.lastMisdated ?? 0]).max()
            if rest.first?.link == .assumed { rest[rest.startIndex].link = .ifIdle }
        }
        while var run = rest.first {
            if let end = doubtfulUntil, run.first.time <= end {
                run.first.time = end + .nanoseconds(1)
                run.link = .never
            }
            let step = run.first.time - (kept.last?.last.time ?? run.first.time)
            guard step < .zero else {
                rest.removeFirst()
                // A clock that jumped ahead and then stopped was set back again.
                let wasAhead = run.isFrozen && run.duration > .zero && run.duration < step
                if run.duration < .zero || wasAhead { discard([run]) } else { kept.append(run) }
                continue
            }
            switch Self.explain(stepBackFrom: kept, to: rest) {
            case .ahead(let count):
                discard(kept.suffix(count))
                kept.removeLast(count)
            case .behind(let count):
                let behind = rest.prefix(count)
                rest.removeFirst(count)
                discard(behind)
                self.backdated += behind
            case nil:
                // Two runs claim the same times, and nothing shows which is right.
                doubtfulUntil = kept.last?.last.time
                discard([run])
                kept.removeAll { $0.first.time >= run.first.time }
                if let last = kept.indices.last {
                    kept[last].last.time = min(kept[last].last.time, run.first.time - .nanoseconds(1))
                }
            }
        }
        for (place, run) in kept.enumerated() {
            let isIdle = place > 0 && kept[place - 1].last.index == run.first.index && !kept[place - 1].isFrozen
            if place > 0, run.link == .assumed || run.link == .ifIdle && isIdle {
                self.periods[self.periods.count - 1].last = run.last
            } else {
                self.periods.append(run)
            }
        }
    }

    /// How many runs before or after a step back were dated by a wrong clock.
    private enum ClockError {
        case ahead(Int), behind(Int)
    }

    /// Pairs a step back with the jump forward that it undoes, or that undoes it.
    private static func explain(stepBackFrom earlier: [TimeRun], to later: ArraySlice<TimeRun>) -> ClockError? {
        guard let previous = earlier.last, let next = later.first else { return nil }
        let (from, to) = (previous.last.time, next.first.time)
        let (ahead, behind) = (earlier.drop { $0.last.time <= to }, later.prefix { $0.first.time < from })
        let isInGap = ahead.allSatisfy { $0.first.time > to }
        let wasAhead = isInGap && ahead.count < earlier.count
        let isBehind = behind.count < later.count && behind.allSatisfy { $0.last.time < from }
        if isInGap || isBehind {
            // If the marks fit both explanations, or neither, the shorter period is the wrong one.
            let isShorter = ahead.map(\.duration).reduce(.zero, +) <= behind.map(\.duration).reduce(.zero, +)
            return (wasAhead == isBehind ? isShorter : wasAhead) ? .ahead(ahead.count) : .behind(behind.count)
        }
        // An error that lasted longer than its size shows as a jump of the same size. A distant one is more likely an outage.
        func matches(_ run: TimeRun, _ jump: Duration?) -> Bool {
            guard let jump, run.duration < .seconds(3600) else { return false }
            return (.zero...TimeRun.maxInterval * 2).contains(jump - (from - to))
        }
        if matches(previous, earlier.dropLast().last.map { previous.first.time - $0.last.time }) { return .ahead(1) }
        return matches(next, later.dropFirst().first.map { $0.first.time - next.last.time }) ? .behind(1) : nil
    }

    /// Corrects the time of an entry, if a wrong clock may have given it.
    func time(of index: UInt64, recorded: Timestamp) -> Timestamp {
        guard let lastMisdated else { return recorded }
        guard let period = self.periods.first(where: { $0.last.index >= index }) else {
            return index <= lastMisdated
                ? max(recorded, (self.periods.last?.last.time ?? recorded) + .nanoseconds(1)) : recorded
        }
        return index <= period.first.index ? period.first.time : max(recorded, period.first.time)
    }
}
