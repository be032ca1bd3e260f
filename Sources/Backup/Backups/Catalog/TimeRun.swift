package import Platform

/// Consecutive time marks between which the archiver kept up and its clock did not jump, so that every time from the first to
/// the last selects the right entry.
package struct TimeRun: Sendable, Hashable {
    /// The longest interval between two marks of a run. An idle log is marked less and less often, and is allowed more.
    package static let maxInterval = Duration.seconds(10)

    package var first: TimeMark
    package var last: TimeMark
    /// When the entry of `last` was first marked.
    private var idleSince: Timestamp
    /// Whether its last marks have the same time. Earlier versions wrote those for as long as the clock was set back.
    private(set) var isFrozen = false
    package var link = Link.ifIdle

    /// Whether the times between the previous run and this one can be restored.
    package enum Link: Sendable {
        /// If nothing was written in between.
        case ifIdle
        /// The marks in between were not read, and are assumed to have no jump.
        case assumed
        case never
    }

    package init(_ mark: TimeMark) {
        self.first = mark
        self.last = mark
        self.idleSince = mark.time
    }

    /// A run whose marks are not known, except that they cover these times.
    package init(through index: UInt64, _ times: ClosedRange<Timestamp>) {
        self.init(TimeMark(index: index, time: times.lowerBound))
        self.last.time = times.upperBound
        self.link = .assumed
    }

    var duration: Duration { self.last.time - self.first.time }

    package func contains(_ mark: TimeMark) -> Bool {
        self.first.index <= mark.index && mark.index <= self.last.index && self.first.time <= mark.time
            && mark.time <= self.last.time
    }

    /// Appends the run that follows it in the log, unless there is a jump between them.
    package mutating func extend(with next: TimeRun) -> Bool {
        let (step, isIdle) = (next.first.time - self.last.time, next.first.index == self.last.index)
        let limit = Self.maxInterval + (isIdle ? (self.last.time - self.idleSince) / 500 : .zero)
        guard step >= .zero, step <= limit, !self.isFrozen || step == .zero || self.duration == .zero else { return false }
        self.isFrozen = next.isFrozen || next.last.time == self.last.time && (self.isFrozen || !isIdle)
        if step == .zero, !isIdle { self.link = .never }
        if next.last.index != self.last.index { self.idleSince = next.idleSince }
        self.last = next.last
        return true
    }
}

extension [TimeRun] {
    /// Joins runs, in the order of the log, where there is no jump between them.
    package init(joining runs: some Sequence<TimeRun>) {
        self = []
        for run in runs where self.isEmpty || !self[self.count - 1].extend(with: run) { self.append(run) }
    }
}
