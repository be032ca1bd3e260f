internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// A current timeline whose first state can be rebuilt, and the decision which stores get the record of that. Pure.
struct RestoredTimeline: Sendable {
    private let cluster: EtcdCluster
    private let origin: TimelineOrigin
    /// The IDs of the timelines that the data is from.
    private var sources: [String?]

    /// Nil unless the member that was restored still has the record, or `restore-host` has recorded one.
    init?(_ cluster: EtcdCluster, _ observed: ObservedCluster) {
        let current = cluster.status.currentTimeline
        let own = observed.processes.compactMap(\.origin?.origin).first { $0.timelineID == current }
        guard var origin = own ?? Self.recordedOrigin(cluster.status, observed) else { return nil }
        origin.etcdVersion = cluster.status.members.first { $0.name == origin.member && !$0.version.isEmpty }?.version
        self.cluster = cluster
        self.origin = origin
        self.sources = [cluster.status.lastRestore?.sourceClusterID, origin.parent.timelineID]
        guard origin.external != nil else { return }
        // The parent may have no snapshot either.
        let records = observed.archives.segments.compactMap(\.origin?.origin)
        while let id = records.first(where: { $0.timelineID == self.sources.last })?.parent.timelineID,
            !self.sources.contains(id)
        {
            self.sources.append(id)
        }
    }

    /// The origin of an external cluster that `restore-host` has made, unless an earlier timeline has a snapshot of it.
    private static func recordedOrigin(_ status: EtcdClusterStatus, _ observed: ObservedCluster) -> TimelineOrigin? {
        guard let timeline = status.timelineID, let restore = observed.external?.election?.lease?.lineage?.restores.first,
            restore.clusterID == status.clusterID,
            // The record must not settle a rollback that an earlier timeline has made, or that has been reported.
            status.rollbackID ?? timeline == timeline, status.conditions[.rollbackDetected] == nil,
            observed.snapshots?.snapshots.contains(where: {
                $0.labels.externalClusterID == restore.clusterID && $0.labels.clusterID != timeline
            }) != true
        else { return nil }
        return restore.origin(ofTimeline: timeline)
    }

    var startRevision: Int64 { self.origin.startRevision }

    /// The record for a store; nil if that has a snapshot of the timeline, or none of those that the cluster was restored from.
    ///
    /// Readers count the timeline as the continuation of those snapshots. So they must be this cluster's own, or those of one
    /// of its name that it has replaced. A clone in a shared store must not pass for the latest point of its source.
    func origin(for listing: SnapshotListing?) -> TimelineOrigin? {
        guard let listing, !listing.snapshots.contains(where: { $0.labels.clusterID == self.origin.timelineID }) else {
            return nil
        }
        let own = listing.snapshots + SnapshotLineage(self.cluster, self.cluster.status, listing).predecessors
        let continues = own.map(\.labels).contains {
            $0.cluster == self.cluster.metadata.name && self.sources.contains($0.clusterID)
        }
        return continues ? self.origin : nil
    }
}
