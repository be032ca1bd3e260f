internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// A current timeline whose first state can be rebuilt, and the decision which stores get the record of that. Pure.
struct RestoredTimeline: Sendable {
    private let cluster: EtcdCluster
    private let origin: TimelineOrigin

    /// Nil unless the member that was restored still has the record.
    init?(_ cluster: EtcdCluster, _ observed: ObservedCluster) {
        let current = cluster.status.currentTimeline
        guard var origin = observed.processes.compactMap(\.origin?.origin).first(where: { $0.timelineID == current }) else {
            return nil
        }
        origin.etcdVersion = cluster.status.members.first { $0.name == origin.member && !$0.version.isEmpty }?.version
        self.cluster = cluster
        self.origin = origin
    }

    /// The record for a store; nil if that has a snapshot of the timeline, or none of those that the cluster was restored from.
    ///
    /// Readers count the timeline as the continuation of those snapshots. So they must be this cluster's own, or those of one
    /// of its name that it has replaced. A clone in a shared store must not pass for the latest point of its source.
    func origin(for listing: SnapshotListing?) -> TimelineOrigin? {
        guard let listing, !listing.snapshots.contains(where: { $0.labels.clusterID == self.origin.timelineID }) else {
            return nil
        }
        let (name, source) = (self.cluster.metadata.name, self.cluster.status.lastRestore?.sourceClusterID)
        let own = listing.snapshots + SnapshotLineage(self.cluster, self.cluster.status, listing).predecessors
        let continues = own.map(\.labels).contains {
            $0.cluster == name && [source, self.origin.parent.timelineID].contains($0.clusterID)
        }
        return continues ? self.origin : nil
    }
}
