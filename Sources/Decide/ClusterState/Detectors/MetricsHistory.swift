internal import Platform

/// A day of one member's samples: dense for the last minutes, and sparser with age.
package struct MetricsHistory: Sendable, Hashable {
    /// How many are kept.
    package static let capacity = 60
    /// How far back they reach.
    static let span: Duration = .seconds(24 * 3600)
    /// For how long all are kept that come.
    static let denseSpan: Duration = .seconds(300)
    /// For how long distributions are kept. They are most of what a sample takes, and thousands of clusters have histories.
    static let distributionSpan: Duration = .seconds(600)
    /// The least time between two. The same figures may come in several turns, with times that differ by a breath.
    package static let pause: Duration = .seconds(10)

    /// Oldest first, each with a later time than the one before.
    package private(set) var samples: [MemberMetrics] = []
    /// Whether it covers only the seconds of one diagnosis. A value then counts although it has not held for minutes.
    private(set) var isSpotCheck = false

    package init() {}

    package init(spotCheck samples: [MemberMetrics]) {
        self.samples = samples
        self.isSpotCheck = true
    }

    /// Of samples in any order.
    package init(_ samples: some Sequence<MemberMetrics>) {
        for sample in samples.sorted(by: { $0.time < $1.time }) { self.add(sample) }
    }

    package var latest: MemberMetrics? { self.samples.last }

    /// Adds figures, and gives up others where there are too many. Those that are not newer than the latest are known already.
    package mutating func add(_ metrics: MemberMetrics) {
        let now = metrics.time
        if let latest = self.latest, now - latest.time < Self.pause { return }
        self.samples.append(metrics)
        while self.samples.count > 2, now - self.samples[1].time >= Self.span { self.samples.removeFirst() }
        for index in self.samples.indices {
            guard now - self.samples[index].time > Self.distributionSpan else { break }
            self.samples[index].forgetDistributions()
        }
        if self.samples.count > Self.capacity { self.thin(now) }
    }

    /// Gives up the sample that leaves the smallest gap, as a share of its age.
    private mutating func thin(_ now: Timestamp) {
        var (spared, least) = (1, Double.infinity)
        for index in 1..<(self.samples.count - 1) {
            let age = now - self.samples[index].time
            guard age > Self.denseSpan else { break }
            let gap = (self.samples[index + 1].time - self.samples[index - 1].time).inSeconds / age.inSeconds
            if gap < least { (spared, least) = (index, gap) }
        }
        self.samples.remove(at: spared)
    }

    /// Moves all times, as when the clock was set.
    mutating func shift(by jump: Duration) {
        for index in self.samples.indices { self.samples[index].time = self.samples[index].time + jump }
    }

    // MARK: Reading

    /// The newest that have a figure and are at least so much older than the latest that have it; nil where there are none.
    package func sample<Value>(with metric: KeyPath<MemberMetrics, Value?>, before age: Duration) -> MemberMetrics? {
        let known = self.samples.lazy.filter { $0[keyPath: metric] != nil }
        guard let latest = known.last else { return nil }
        return known.last { latest.time - $0.time >= age }
    }

    /// What was counted in the time before the latest figures; nil where that is not known, as after a restart.
    /// - Parameter age: How long before, at least; up to ``distributionSpan``.
    package func distribution(_ metric: KeyPath<MemberMetrics, Distribution?>, over age: Duration) -> Distribution? {
        guard let now = self.sample(with: metric, before: .zero)?[keyPath: metric],
            let then = self.sample(with: metric, before: age)?[keyPath: metric]
        else { return nil }
        return now.since(then)
    }

    /// How much a counter rose in the time before the latest figures; nil where that is not known, as after a restart.
    /// - Parameter age: How long before, at least.
    func increase(_ metric: KeyPath<MemberMetrics, Double?>, over age: Duration) -> Double? {
        guard let now = self.sample(with: metric, before: .zero)?[keyPath: metric],
            let then = self.sample(with: metric, before: age)?[keyPath: metric], now >= then
        else { return nil }
        return now - then
    }
}

extension MemberMetrics {
    fileprivate mutating func forgetDistributions() {
        self.logSyncs = nil
        self.backendCommits = nil
        if !self.roundTrips.isEmpty { self.roundTrips = [:] }
    }
}
