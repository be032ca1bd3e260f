internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Workers

/// The checks of members that run between turns: metrics, data comparisons and database sizes.
struct MemberMonitor: Sendable {
    private let members: MemberClient
    private let clock: any WallClock
    private let metrics: MetricsPoller
    private let budget: IOBudget?
    /// Each is nil if its check is not made.
    private let dataWatch: DataWatch?
    private let migrationWatch: MigrationWatch?
    private let sizeRefresher: SizeRefresher?

    init(
        members: MemberClient, metrics: (any MetricsReader)?, workers: WorkerGroup, comparesData: Bool, refreshesSizes: Bool,
        budget: IOBudget?
    ) {
        self.budget = budget
        self.members = members
        self.clock = workers.clock
        self.metrics = MetricsPoller(metrics, workers)
        self.dataWatch = comparesData ? DataWatch(workers) : nil
        self.migrationWatch = comparesData ? MigrationWatch(workers) : nil
        self.sizeRefresher = refreshesSizes ? SizeRefresher(workers) : nil
    }

    /// Starts the scrapes, comparisons and size refreshes that are due.
    /// - Parameters:
    ///   - observedAt: When the observation began.
    ///   - hashSnapshots: Hashes the keys of members outside etcd. It gets their endpoints by their IDs, and a revision.
    func run(
        _ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster, observedAt: Timestamp,
        hashSnapshots: @escaping @Sendable ([UInt64: String], Int64) async throws -> [UInt64: MemberHash]
    ) async {
        let (client, members) = (self.members, observed.members)
        // An external cluster has one client certificate for all of its URLs.
        let shared = cluster.spec.external == nil ? nil : members.first?.endpoint
        // Members on other hosts and in pods have disks of their own. Where an external one runs is not known.
        let mayShareDisk = cluster.spec.external != nil || ClusterPaths(cluster).cluster.runtime == .processes
        let budget = mayShareDisk ? self.budget : nil
        await self.metrics.scrape(Self.targets(members, of: cluster), backingOff: budget) { client.credentials[shared ?? $0] }
        await self.sizeRefresher?.refresh(members.filter { work.refreshedSizes.contains($0.name) }) {
            client.connect([$0], timeout: SizeRefresher.timeout)
        }
        guard work.comparesData else { return }
        var hashes = VoterHashes { client.connect([$0], timeout: VoterHashes.timeout) }
        hashes.snapshotHashes = hashSnapshots
        hashes.timeline = cluster.status.currentTimeline
        hashes.hasReplica = cluster.replicaSpec != nil && hashes.timeline != nil
        await self.dataWatch?.run(observed, hashes, observedAt: observedAt)
        if observed.external == nil { await self.migrationWatch?.run(observed, hashes) }
    }

    /// The hashes that members which are too large to scan have agreed on in about the last day, oldest first.
    func agreedHashes(in timeline: String) -> [MemberHash] {
        self.dataWatch?.state?.agreed.filter { $0.timeline == timeline }.map(\.hash) ?? []
    }

    /// Adds the last results.
    func addResults(of cluster: EtcdCluster, to observed: inout ObservedCluster) {
        observed.metrics = self.latestMetrics(of: observed.members, in: cluster)
        guard !cluster.status.isPassive else { return }
        observed.comparison = self.dataWatch?.state?.comparison
        if observed.external == nil { observed.migration = self.migrationWatch?.result(for: observed) }
    }

    private static func targets(_ members: [ObservedMember], of cluster: EtcdCluster) -> [ObservedMember] {
        guard let external = cluster.spec.external, !members.isEmpty else { return members }
        return members + Set(external.metricsURLs).sorted().map(ObservedMember.init(metricsURL:))
    }

    private func latestMetrics(of members: [ObservedMember], in cluster: EtcdCluster) -> [String: MemberMetrics] {
        let samples = self.metrics.latest(of: Self.targets(members, of: cluster))
        guard let external = cluster.spec.external else { return samples }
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
