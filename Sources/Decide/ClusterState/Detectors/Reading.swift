package import Platform

/// A figure of one member over the last minutes.
package enum Reading: Hashable {
    /// The member does not have it.
    case missing
    /// It has it for too short a time, as after a restart.
    case early
    /// The least and the most that it was.
    case held(low: Double, high: Double)

    package var isHeld: Bool {
        if case .held = self { true } else { false }
    }
}

extension MetricsHistory {
    /// The last minute is compared with the two before it: what is in both has held.
    private static let recent: Duration = .seconds(60)
    private static let readingSpan: Duration = .seconds(180)
    /// With fewer there is nothing to tell.
    private static let leastCount = 5.0
    /// The fewest samples of a spot check whose median says how a disk is now.
    package static let leastSpotCount = 3.0
    /// So few that are slow are an accident, though each is the slowest hundredth of a hundred.
    private static let accidents = 2.0

    /// The 99th percentile of what took a time, in seconds; 0 while there was too little of it.
    /// - Parameter isSmooth: Whether each value is a mean already. Then there are few, and one pause of a process shows in
    ///   several: more than a quarter of them must be slow, and of a few more than half.
    package func percentile(_ metric: (MemberMetrics) -> Distribution?, isSmooth: Bool = false) -> Reading {
        guard let points = self.points(metric) else { return .missing }
        let parts: [Distribution]
        var floor = 0.0
        if self.isSpotCheck {
            // With few samples during the check, those since the member started are used. But a slow disk is one cause of few.
            let recent = self.spotCheck(metric)
            let isEnough = recent.map { $0.count >= Self.leastCount * 4 } ?? false
            if let recent, !isEnough, !isSmooth, recent.count >= Self.leastSpotCount { floor = recent.quantile(0.5) ?? 0 }
            parts = [isEnough ? recent ?? points.last : points.last]
        } else {
            guard let middle = points.middle, let first = points.first, let recent = points.last.since(middle),
                let earlier = middle.since(first)
            else { return .early }
            parts = [recent, earlier]
        }
        let times = parts.map { part in
            if isSmooth {
                let passing = (part.count / (part.count < 12 ? 2 : 4)).rounded(.down)
                return part.without(slowest: passing).quantile(0.99) ?? 0
            }
            return part.count < Self.leastCount ? 0 : part.without(slowest: Self.accidents).quantile(0.99) ?? 0
        }
        return .held(low: max(floor, times.min() ?? 0), high: max(floor, times.max() ?? 0))
    }

    /// What was counted between the first and the last sample of a spot check; nil if there is only one.
    package func spotCheck(_ metric: (MemberMetrics) -> Distribution?) -> Distribution? {
        guard self.samples.count > 1, let first = self.samples.first.flatMap(metric) else { return nil }
        return self.samples.last.flatMap(metric)?.since(first)
    }

    /// How much a counter rises in a minute.
    func rate(_ metric: (MemberMetrics) -> Double?) -> Reading {
        guard let points = self.points({ sample in metric(sample).map { (time: sample.time, count: $0) } }) else {
            return .missing
        }
        if self.isSpotCheck, let first = self.known(metric).first {
            // One burst in a few seconds must not pass for a steady rate.
            let rate = max(0, points.last.count - first.value) / max(15, (points.last.time - first.time).inSeconds) * 60
            return .held(low: rate, high: rate)
        }
        guard let middle = points.middle, let first = points.first, points.last.count >= middle.count,
            middle.count >= first.count
        else { return .early }
        let recent = (points.last.count - middle.count) / (points.last.time - middle.time).inSeconds * 60
        let earlier = (middle.count - first.count) / max(1, (middle.time - first.time).inSeconds) * 60
        return .held(low: min(recent, earlier), high: max(recent, earlier))
    }

    /// What rises and falls.
    package func level(_ metric: (MemberMetrics) -> Double?) -> Reading {
        let known = self.known(metric)
        guard let last = known.last else { return .missing }
        let begin = self.isSpotCheck ? 0 : known.lastIndex { last.time - $0.time >= Self.readingSpan }
        guard let begin else { return .early }
        let values = known[begin...].map(\.value)
        return .held(low: values.min() ?? last.value, high: values.max() ?? last.value)
    }

    /// A figure with its times, oldest first; nothing where the member tells it no longer.
    package func known(_ metric: (MemberMetrics) -> Double?) -> [(time: Timestamp, value: Double)] {
        let known = self.samples.compactMap { sample in metric(sample).map { (time: sample.time, value: $0) } }
        return known.last.map { self.isRecent($0.time) } ?? false ? known : []
    }

    /// A machine tells of the disk though the member is silent. What the member told before says nothing of it then.
    private func isRecent(_ time: Timestamp) -> Bool {
        self.latest.map { $0.time - time < TroubleInput.timeout } ?? false
    }

    /// A figure as it is, as it was a minute ago, and as it was when the readings begin.
    private func points<Value>(
        _ metric: (MemberMetrics) -> Value?
    ) -> (last: Value, middle: Value?, first: Value?)? {
        var points: (time: Timestamp, last: Value, middle: Value?)?
        for sample in self.samples.reversed() {
            guard let value = metric(sample) else { continue }
            guard let known = points else {
                guard self.isRecent(sample.time) else { return nil }
                points = (sample.time, value, nil)
                continue
            }
            let age = known.time - sample.time
            if age >= Self.readingSpan { return (known.last, known.middle ?? value, value) }
            if age >= Self.recent, known.middle == nil { points?.middle = value }
        }
        return points.map { ($0.last, $0.middle, nil) }
    }
}

/// Formats measurements for messages.
package enum MetricText {
    /// `0.4 ms`, `180 ms`, `1.5 s`
    package static func time(_ seconds: Double) -> String {
        seconds < 1 ? "\(Self.number(seconds * 1000)) ms" : "\(Self.number(seconds)) s"
    }

    /// `40 minutes`, `7 hours`, `3 days`
    static func span(_ seconds: Double) -> String {
        let (minutes, hours) = (seconds / 60, seconds / 3600)
        if minutes < 1.5 { return "a minute" }
        if minutes < 100 { return "\(Self.whole(minutes)) minutes" }
        return hours < 48 ? "\(Self.whole(hours)) hours" : "\(Self.whole(hours / 24)) days"
    }

    static func percent(_ share: Double) -> String { "\(Self.whole(share * 100)) %" }

    /// With one decimal place below 10.
    package static func number(_ value: Double) -> String {
        let tenths = (value * 10).rounded() / 10
        return tenths >= 10 || tenths == tenths.rounded() ? Self.whole(value) : String(tenths)
    }

    package static func whole(_ value: Double) -> String {
        value.isFinite ? String(Int64(min(max(value.rounded(), -0x1p62), 0x1p62))) : "very many"
    }

    /// `orders-1`, `orders-1 and orders-2`, `orders-1, orders-2 and orders-3`
    package static func list(_ names: [String]) -> String {
        guard let last = names.last, names.count > 1 else { return names.first ?? "" }
        return "\(names.dropLast().joined(separator: ", ")) and \(last)"
    }
}
