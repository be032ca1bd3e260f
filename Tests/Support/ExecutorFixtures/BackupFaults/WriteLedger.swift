import Platform

/// Every write that the cluster acknowledged, and every step of the controller's clock. Restores are compared with it.
struct WriteLedger {
    typealias Keys = [[UInt8]: [UInt8]]

    private struct Write {
        var revision: Int64
        var uptime: Duration
        /// The state after it.
        var keys: Keys
    }

    /// A span of uptime in which the clock was not stepped. It lasts until the next one starts.
    private struct ClockPeriod {
        var start: Duration
        /// What the clock would have read at uptime zero.
        var epoch: Timestamp
    }

    private var writes = [Write(revision: 1, uptime: .zero, keys: [:])]
    private var periods: [ClockPeriod]
    /// What the clock read at each write.
    private(set) var writeTimes: [Timestamp] = []

    init(start: Timestamp) {
        self.periods = [ClockPeriod(start: .zero, epoch: start)]
    }

    var latestKeys: Keys { self.writes.last?.keys ?? [:] }

    mutating func record(_ keys: Keys, revision: Int64, at uptime: Duration) {
        self.writes.append(Write(revision: revision, uptime: uptime, keys: keys))
        self.writeTimes += self.periods.suffix(1).map { $0.epoch + uptime }
    }

    mutating func recordClockStep(to time: Timestamp, at uptime: Duration) {
        self.periods.append(ClockPeriod(start: uptime, epoch: time - uptime))
    }

    /// Nil if the cluster never had that revision.
    func keys(at revision: Int64) -> Keys? { self.writes.first { $0.revision == revision }?.keys }

    func revision(atUptime uptime: Duration) -> Int64 { self.writes.last { $0.uptime <= uptime }?.revision ?? 1 }

    /// The revisions that a restore to a time may return: nothing that was written later, and everything that was written
    /// `tolerance` earlier.
    ///
    /// After a step back, the clock has shown some times twice, and either counts. A time that it has never shown, because it
    /// stepped over it, stands for the steps that did. Empty for a time that is still to come.
    func revisions(at time: Timestamp, tolerance: Duration, now: Duration) -> [ClosedRange<Int64>] {
        let ends = self.periods.dropFirst().map(\.start) + [now]
        var uptimes: [Duration] = []
        for (period, end) in zip(self.periods, ends) where (period.start...end).contains(time - period.epoch) {
            uptimes.append(time - period.epoch)
        }
        if uptimes.isEmpty {
            for (before, after) in zip(self.periods, self.periods.dropFirst())
            where before.epoch + after.start <= time && time <= after.epoch + after.start {
                uptimes.append(after.start)
            }
        }
        return uptimes.map { self.revision(atUptime: $0 - tolerance)...self.revision(atUptime: $0) }
    }
}
