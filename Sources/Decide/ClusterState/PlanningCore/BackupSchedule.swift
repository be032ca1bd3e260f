package import Platform
internal import Resources

/// The schedule of one cluster's snapshots or verifications. Every run starts the same time after its cron time, so that
/// clusters with equal schedules do not all start at once.
package struct BackupSchedule {
    private static let maxDelaySeconds: Int64 = 300

    package let cron: Cron
    /// Less than five minutes, and than a tenth of the interval between runs.
    package let delay: Duration

    /// - Parameter key: What the delay is derived from; nil for no delay.
    init?(_ text: String?, spreadBy key: String?) {
        guard let cron = text.flatMap({ try? Cron($0) }) else { return nil }
        self.cron = cron
        self.delay = key.map { .seconds(FNV1a.checksum($0.utf8) % UInt64(Self.delayBound(of: cron))) } ?? .zero
    }

    /// When the first run starts whose cron time is after `time`.
    package func nextStart(after time: Timestamp, in rules: ZoneRules) -> Timestamp? {
        self.cron.next(after: time, in: rules).map { $0 + self.delay }
    }

    /// In seconds. Minutes repeat every hour, so one hour of runs has the shortest interval. A fixed hour keeps the delay constant.
    private static func delayBound(of cron: Cron) -> Int64 {
        guard let first = cron.next(after: Timestamp(seconds: 86_399), in: .utc) else { return 1 }
        var (run, interval) = (first, Self.maxDelaySeconds * 10)
        while interval > 60, run.seconds - first.seconds < 3600, let next = cron.next(after: run, in: .utc) {
            interval = min(interval, next.seconds - run.seconds)
            run = next
        }
        return max(1, interval / 10)
    }
}

extension DecisionInput {
    /// The same input, with scheduled snapshots and verifications delayed by a hash of the cluster's namespace and name.
    package func spreadingSchedules() -> DecisionInput {
        var input = self
        input.scheduleKey = "\(self.cluster.metadata.namespace)/\(self.cluster.metadata.name)"
        return input
    }
}

extension RuleInput {
    package func schedule(_ text: String?) -> BackupSchedule? { BackupSchedule(text, spreadBy: self.original.scheduleKey) }
}
