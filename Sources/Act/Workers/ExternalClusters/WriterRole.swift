internal import Backups
package import ClusterState
package import Resources

/// Whether this host writes an external cluster's backups, or is passive. The status follows it in the next decision.
package struct WriterRole: Sendable {
    /// Nil if no step has succeeded.
    package internal(set) var election: ElectionObservation?
    /// Why the lease keeps failing to be read or written.
    package internal(set) var failure: String?
    var continuity = WriterElection.Continuity.unknown
    /// See ``ElectionState/steppedClusterID``.
    var steppedClusterID: String?

    /// Whether the cluster is known to continue the previous writer's archive.
    package var continuesArchive: Bool { self.continuity == .confirmed }

    /// Whether this host is passive, or the status has yet to take over the previous writer's timeline.
    package func isInherited(by cluster: EtcdCluster) -> Bool {
        guard let election else { return false }
        return election.lease?.isInherited(by: cluster.status, uid: cluster.metadata.uid) ?? cluster.status.isPassive
    }

    package func mayArchive(_ cluster: EtcdCluster) -> Bool { !self.isInherited(by: cluster) && self.continuity != .pending }

    /// Whether a rollback has just begun a timeline, and the election has yet to show the restore that made it. That decides
    /// at which revision the archive begins.
    package func awaitsLineage(of cluster: EtcdCluster) -> Bool {
        let status = cluster.status
        return status.rollbackID != nil && status.rollbackID == status.timelineID
            && status.backup.lastSnapshot?.clusterID != status.timelineID && self.steppedClusterID != status.clusterID
            && self.election?.lease?.lineage?.clusterID != status.clusterID
    }

    /// The cluster with the writer that its next status will have.
    package func applied(to stored: EtcdCluster) -> EtcdCluster {
        guard let election else { return stored }
        var cluster = stored
        cluster.status.backup.writer = election.writer(after: stored.status.backup.writer)
        // The store's record must keep the previous writer's value until the status has it.
        if self.isInherited(by: stored) { cluster.status.maintenance.compaction = DelayedSetting() }
        return cluster
    }
}
