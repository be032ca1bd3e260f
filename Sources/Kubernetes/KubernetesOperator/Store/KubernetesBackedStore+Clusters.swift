internal import ClusterState
internal import Controller
internal import EtcdWire
internal import Resources
internal import Synchronization

/// Admission compares a new spec with all clusters. Decoding each again would take 125,000 decodings for 500 new specs.
extension KubernetesBackedStore {
    final class CachedCluster: Sendable {
        let modRevision: Int64
        let cluster: EtcdCluster
        let footprint: ClusterPaths.Footprint

        fileprivate init?(_ row: KeyValue) {
            guard let cluster = try? EtcdCluster(json: row.value) else { return nil }
            self.modRevision = row.modRevision
            self.cluster = cluster
            self.footprint = ClusterPaths(cluster, base: ClusterPaths.canonical(".")).footprint
        }
    }

    /// The clusters that the store has now. Only those that changed since the last call are decoded.
    func cachedClusters() async throws(EtcdError) -> [CachedCluster] {
        let rows = try await self.rows(ObjectKey.prefix(plural: EtcdCluster.plural))
        let known = self.state.withLock { $0.clusters }
        var current: [[UInt8]: CachedCluster] = [:]
        for row in rows {
            current[row.key] = known[row.key].flatMap { $0.modRevision == row.modRevision ? $0 : nil } ?? CachedCluster(row)
        }
        self.state.withLock { [current] in $0.clusters = current }
        return rows.compactMap { current[$0.key] }
    }

    /// The clusters whose paths overlap this one's. For an adoption all of them, since any may have the adopted members.
    func collisionCandidates(for cluster: EtcdCluster) async throws(EtcdError) -> [EtcdCluster] {
        let paths = ClusterPaths(cluster, base: ClusterPaths.canonical("."))
        let footprint = paths.footprint
        return try await self.cachedClusters().filter { paths.adopted != nil || $0.footprint.overlaps(footprint) }.map(
            \.cluster)
    }
}
