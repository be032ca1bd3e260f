internal import Platform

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
    private var isFrozen = false
    /// Whether the marks just before it were not read. They are assumed to connect it to the previous run.
    package var followsUnread = false

    package init(_ mark: TimeMark) {
        self.first = mark
        self.last = mark
        self.idleSince = mark.time
    }

    private var duration: Duration { self.last.time - self.first.time }

    /// Appends the run that follows it in the log, unless there is a jump between them.
    package mutating func extend(with next: TimeRun) -> Bool {
        let (step, isIdle) = (next.first.time - self.last.time, next.first.index == self.last.index)
        let limit = Self.maxInterval + (isIdle ? (self.last.time - self.idleSince) / 500 : .zero)
        guard step >= .zero, step <= limit, !self.isFrozen || step == .zero || self.duration == .zero else { return false }
        self.isFrozen = next.isFrozen || next.last.time == self.last.time && (self.isFrozen || !isIdle)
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
