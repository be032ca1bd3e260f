internal import Platform

/// How far a long action has come.
package struct ActionProgress: Sendable, Hashable {
    /// What `done` and `total` count. The raw value is the plural that is shown.
    package enum Unit: String, Sendable, Hashable {
        case bytes, entries, revisions, rows, segments
    }

    /// What is done now: `streaming`, `verifying`.
    package var phase: String
    /// How much of this phase is done: bytes, except in some phases of a restore or a verification.
    package var done: Int64
    /// How much this phase will have; nil when nobody knows.
    package var total: Int64?
    package var unit = Unit.bytes

    package init(phase: String, done: Int64, total: Int64?) {
        self.phase = phase
        self.done = done
        self.total = total
    }

    /// Whether all bytes of the phase are processed, so that what remains reports no progress.
    package var isComplete: Bool { self.total.map { self.done >= $0 } ?? false }

    /// `streaming: 42 % (1.2 GiB of 2.9 GiB), 145 MiB/s, about 12 s left`. A total that turned out wrong is left out.
    func text(after elapsed: Duration) -> String {
        guard let total = self.total, total > 0, (0...total).contains(self.done) else {
            return "\(self.phase): \(self.quantity(self.done))"
        }
        let share = Double(self.done) / Double(total)
        let done = self.unit == .bytes ? Human.bytes(self.done) : "\(self.done)"
        let text = "\(self.phase): \(Int(share * 100)) % (\(done) of \(self.quantity(total)))"
        let isUnderWay = self.done > 0 && self.done != total && elapsed != .zero
        guard isUnderWay else { return text }
        let left = elapsed.inSeconds * (1 - share) / share
        // Too little is done for an estimate.
        guard left < 360_000 else { return text }
        let rate = self.rate(after: elapsed).flatMap { $0 > 0 ? ", \(self.quantity($0))/s" : nil } ?? ""
        return "\(text)\(rate), about \(Self.span(left)) left"
    }

    /// Units per second; nil at the start of a phase.
    func rate(after elapsed: Duration) -> Int64? {
        guard elapsed >= .milliseconds(100) else { return nil }
        return Int64(exactly: (Double(self.done) / elapsed.inSeconds).rounded())
    }

    private func quantity(_ count: Int64) -> String {
        self.unit == .bytes ? Human.bytes(max(0, count)) : "\(count) \(self.unit.rawValue)"
    }

    private static func span(_ seconds: Double) -> String {
        let seconds = Int64(seconds.rounded(.up))
        if seconds < 120 { return "\(seconds) s" }
        return seconds < 7_200 ? "\((seconds + 30) / 60) min" : "\((seconds + 1_800) / 3_600) h"
    }
}

/// The progress of a job as the status shows it.
package struct ProgressSample: Sendable, Hashable {
    package var progress: ActionProgress
    /// The time since the phase began.
    package var elapsed: Duration

    package init(_ progress: ActionProgress, elapsed: Duration) {
        self.progress = progress
        self.elapsed = elapsed
    }

    package var text: String { self.progress.text(after: self.elapsed) }
}

/// Limits how often progress is shown: not in the first second of an action, then once a second.
package struct ProgressMeter {
    /// Between two texts, and before the first.
    package static let interval: Duration = .seconds(1)

    /// The last report, whether or not it was shown.
    package private(set) var latest: ProgressSample?
    private var phaseStart: Duration
    private var last: Duration

    /// - Parameter now: Uptime.
    package init(start now: Duration) {
        self.phaseStart = now
        self.last = now
    }

    /// - Returns: What to show; nil when it is too early to show anything.
    package mutating func report(_ progress: ActionProgress, at now: Duration) -> ProgressSample? {
        // A restore repeats phases, such as for the next file.
        let isSamePhase = self.latest.map(\.progress).map { before in
            before.phase == progress.phase && before.unit == progress.unit && before.done <= progress.done
        }
        if isSamePhase != true { self.phaseStart = now }
        self.latest = ProgressSample(progress, elapsed: now - self.phaseStart)
        guard now - self.last >= Self.interval else { return nil }
        self.last = now
        return self.latest
    }
}
