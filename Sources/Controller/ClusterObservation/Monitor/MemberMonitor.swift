package import ClusterState
package import MemberAccess
package import Platform
package import Resources
internal import Runtimes

/// The checks of members that run between turns: metrics, data comparisons and database sizes.
package struct MemberMonitor: Sendable {
    private let members: MemberClient
    private let clock: any WallClock
    package let metrics: MetricsPoller
    /// Nil where members' data is not compared.
    package var dataWatch: DataWatch?
    package var migrationWatch: MigrationWatch?
    package var sizeRefresher: SizeRefresher?

    package init(members: MemberClient, metrics: (any MetricsReader)?, clock: any WallClock) {
        self.members = members
        self.metrics = MetricsPoller(metrics, clock)
        self.clock = clock
    }

    /// Adds the results of the last comparisons, and begins the comparisons and size refreshes that are due.
    package func check(
        _ cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: inout ObservedCluster, observedAt: Timestamp
    ) async {
        let members = self.members.scoped(to: cluster)
        await self.sizeRefresher?.refresh(cluster, observed) { members.connect([$0], timeout: SizeRefresher.timeout) }
        // Each comparison makes the members read their whole database, so it is left to the writer.
        guard !cluster.status.isStandby else { return }
        var questions = DataWatch.Questions { members.connect([$0], timeout: DataWatch.timeout) }
        questions.replicaTimeline = cluster.replicaSpec == nil ? nil : paths.timelineID
        observed.comparison = self.dataWatch?.look(at: paths.cluster, observed, questions, observedAt: observedAt)
        guard observed.external == nil else { return }
        observed.migration = self.migrationWatch?.result(for: paths.cluster.uid, observed, questions)
    }

    /// The members' latest metrics, by name. Starts the scrapes that are due, and waits for none.
    package func latestMetrics(of members: [ObservedMember], in cluster: EtcdCluster) -> [String: MemberMetrics] {
        let (place, credentials) = (ClusterPaths(cluster).cluster, self.members.credentials.scoped(to: cluster))
        guard let external = cluster.spec.external else { return self.metrics.look(at: members, of: place) { credentials[$0] } }
        let targets = members + Set(external.metricsURLs).sorted().map(ObservedMember.init(metricsURL:))
        // An external cluster has one client certificate for all of its URLs.
        let shared = members.first.flatMap { credentials[$0.endpoint] }
        let samples = self.metrics.look(at: members.isEmpty ? [] : targets, of: place) { _ in shared }
        var result: [String: MemberMetrics] = [:]
        for member in members {
            let scraped = member.metrics(among: samples)
            result[member.name] =
                MemberMetrics.merged(scraped, status: member.status, declaredQuota: external.quota, at: self.clock.now())
                ?? scraped
        }
        return result
    }
}
