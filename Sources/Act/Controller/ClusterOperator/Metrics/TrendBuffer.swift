internal import ClusterState
internal import Platform
internal import Resources

/// Keeps an hour of samples of one cluster, taken from what the reconciler observes anyway.
struct TrendBuffer: Sendable {
    private struct Syncs {
        var scrapedAt: Timestamp
        var total: Distribution?
        /// In seconds, between the last two scrapes.
        var p99: Double?
    }

    private static let interval = Duration.seconds(15)
    private static let length = Duration.seconds(3600)

    private(set) var samples: [TrendReport.Sample] = []
    /// The revision at the last sample; nil if it was not current then.
    private var baseline: (timeline: String?, revision: Int64)?
    private var highestLag: Int64?
    private var syncs: [String: Syncs] = [:]

    /// - Parameter metrics: The last scrape of each member, by name.
    mutating func add(_ cluster: EtcdCluster, _ metrics: [String: MemberMetrics], at now: Timestamp) {
        let status = cluster.status
        // A stale status repeats old values.
        guard !status.conditions.has(.available, .unknown) else { return }
        if let last = self.samples.last, now < last.time {
            self.samples.removeAll { now < $0.time }
            self.baseline = nil
        }
        self.highestLag = [self.highestLag, status.backup.archiveLag?.seconds].compactMap(\.self).max()
        let elapsed = self.samples.last.map { now - $0.time } ?? Self.interval
        guard elapsed >= Self.interval else { return }

        var sample = TrendReport.Sample(time: now)
        sample.databaseBytes = status.members.filter { !$0.role.isEmpty }.map(\.dbSize).max()
        sample.quotaBytes =
            metrics.values.compactMap(\.quotaBytes).filter { $0 > 0 }.min().flatMap { Int64(exactly: $0) }
            ?? (cluster.mode.runsMembers ? cluster.spec.storage.quota : nil)
        sample.archiveLagSeconds = self.highestLag.take()
        sample.syncMicroseconds = self.slowestSync(metrics, at: now).flatMap { Int64(exactly: ($0 * 1e6).rounded()) }
        // A restore raises the revision without any write.
        let isCurrent = status.leader != nil && status.operation?.type != .restore
        if isCurrent, let baseline, baseline.timeline == status.currentTimeline, baseline.revision <= status.revision {
            let revisions = Double(status.revision) - Double(baseline.revision)
            sample.revisionsPerMinute = Int64(exactly: (60 * revisions / elapsed.inSeconds).rounded())
        }
        self.baseline = isCurrent ? (status.currentTimeline, status.revision) : nil
        self.samples.removeAll { now - $0.time > Self.length }
        self.samples.append(sample)
    }

    private mutating func slowestSync(_ metrics: [String: MemberMetrics], at now: Timestamp) -> Double? {
        for (name, scrape) in metrics where self.syncs[name].map({ scrape.time - $0.scrapedAt > .seconds(1) }) ?? true {
            let recent = self.syncs[name]?.total.flatMap { scrape.logSyncs?.since($0) }
            self.syncs[name] = Syncs(scrapedAt: scrape.time, total: scrape.logSyncs, p99: recent?.quantile(0.99))
        }
        self.syncs = self.syncs.filter { (Duration.zero...MetricsPoller.interval * 3).contains(now - $0.value.scrapedAt) }
        return self.syncs.values.compactMap(\.p99).max()
    }
}
