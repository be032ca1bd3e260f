package import Platform

/// Finds when the retention rules let go of snapshots, if from now on each is taken at its time and none besides.
package struct RetentionForecast {
    private let retention: Retention
    /// When the next snapshot is taken, and when the one after a time.
    private let next: Timestamp
    private let following: (Timestamp) -> Timestamp?
    /// The runs to come, as far as they were asked for.
    private var runs: [Timestamp]
    /// Of each rule the first run in each span that has no snapshot yet.
    private var begun: [Retention.Reason: [Timestamp]] = [:]

    /// How many runs ahead it looks. What lies beyond is not said.
    private static let horizon = 2_000

    package init(_ retention: Retention, next: Timestamp, following: @escaping (Timestamp) -> Timestamp?) {
        self.retention = retention
        self.next = next
        self.following = following
        self.runs = [next]
    }

    /// When each snapshot is removed, in the order of the verdicts; nil where that cannot be said.
    package mutating func ends(of verdicts: [Retention.Verdict]) -> [Timestamp?] {
        var counted = self.ends(ofCounted: verdicts.filter { !$0.snapshot.labels.isCheckpoint }).makeIterator()
        let isByDefault = verdicts.contains(where: \.snapshot.labels.isByDefaultSchedule)
        return verdicts.map { verdict in
            // The end of a checkpoint depends on the write rate, and beside the default schedule, that of a requested snapshot
            // depends on later requests.
            let end = verdict.snapshot.labels.isCheckpoint ? nil : counted.next() ?? nil
            return isByDefault && verdict.isKept && !verdict.snapshot.labels.isByDefaultSchedule ? nil : end
        }
    }

    private mutating func ends(ofCounted verdicts: [Retention.Verdict]) -> [Timestamp?] {
        let times = verdicts.map(\.snapshot.labels.takenAt)
        // Where the clock was set, spans are out of order.
        guard let newest = times.last, newest <= self.next, zip(times, times.dropFirst()).allSatisfy({ $0 <= $1 }) else {
            return verdicts.map { _ in nil }
        }
        var ends = verdicts.map { verdict in
            verdict.isKept && !verdict.reasons.contains { $0 == .window || $0 == .pinned } ? self.next : nil
        }
        for place in verdicts.indices where verdicts[place].reasons.contains(.last) {
            let rank = verdicts.count - 1 - place
            ends[place] = Self.later(ends[place], self.run(self.retention.keepLast - rank))
        }
        for (reason, span, limit) in self.retention.spans {
            // Spans that have a newer snapshot than the one that is looked at.
            var newer = 0
            for place in verdicts.indices.reversed() where verdicts[place].reasons.contains(reason) {
                let isOver = span.number(of: times[place]) < span.number(of: self.next)
                let end = isOver ? self.beginning(limit - newer, of: span, for: reason, after: newest) : self.next
                ends[place] = Self.later(ends[place], end)
                newer += 1
            }
        }
        return ends
    }

    private static func later(_ one: Timestamp?, _ other: Timestamp?) -> Timestamp? {
        guard let one, let other else { return nil }
        return max(one, other)
    }

    /// The n-th run from now, from 1 on. A requested snapshot has a smaller number once the default schedule has passed it.
    private mutating func run(_ number: Int) -> Timestamp? {
        guard (1...Self.horizon).contains(number) else { return nil }
        while self.runs.count < number {
            guard let next = self.following(self.runs[self.runs.count - 1]) else { return nil }
            self.runs.append(next)
        }
        return self.runs[number - 1]
    }

    /// The first run in the n-th span from now that has no snapshot yet.
    private mutating func beginning(
        _ number: Int, of span: CalendarSpan, for reason: Retention.Reason, after newest: Timestamp
    ) -> Timestamp? {
        guard (1...Self.horizon).contains(number) else { return nil }
        var begun = self.begun[reason] ?? []
        defer { self.begun[reason] = begun }
        while begun.count < number {
            let last = begun.last ?? newest
            let end = span.start(of: span.number(of: last) + 1)
            guard let first = self.next >= end ? self.next : self.following(end - .nanoseconds(1)) else { return nil }
            begun.append(first)
        }
        return begun[number - 1]
    }
}
