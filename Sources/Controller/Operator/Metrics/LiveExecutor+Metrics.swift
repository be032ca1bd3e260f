internal import ClusterState
internal import EtcdAPI
internal import Platform
internal import Resources

extension LiveExecutor {
    /// The members' latest metrics, by name. Starts the scrapes that are due, and waits for none.
    func latestMetrics(of members: [ObservedMember], in cluster: EtcdCluster) -> [String: MemberMetrics] {
        let (place, credentials) = (ClusterPaths(cluster).cluster, self.credentials.scoped(to: cluster))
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
