internal import Backups
package import Resources

/// Why no snapshot expires, in the first store or in a copy.
package enum RetentionPause: Sendable, Hashable {
    /// The first store cannot be listed, or another cluster or controller writes to it.
    case storeUnavailable
    case clusterPaused
    /// The cluster is hibernated or a standby, so no new snapshot replaces an old one.
    case dormant
    case restoring
    /// Verification found this snapshot damaged, so the older ones may be all that is intact.
    case damaged(snapshot: String)
    /// These pins name no snapshot, so any snapshot may be the one that was meant.
    case unresolvedPins([String])

    /// - Parameter status: The cluster's status, which may be newer than the one in `cluster`.
    package init?(_ cluster: EtcdCluster, _ status: EtcdClusterStatus, _ observed: ObservedCluster) {
        if observed.snapshots == nil || observed.snapshots?.conflict != nil || observed.storeTrouble != nil || status.isPassive
        {
            self = .storeUnavailable
        } else if cluster.spec.paused {
            self = .clusterPaused
        } else if status.isDormant {
            self = .dormant
        } else if status.operation?.type == .restore {
            self = .restoring
        } else if let damage = status.backup.verification?.damage {
            self = .damaged(snapshot: damage.snapshot)
        } else if case let pins = observed.unresolvedPins(of: cluster), !pins.isEmpty {
            self = .unresolvedPins(pins)
        } else {
            return nil
        }
    }
}

extension ObservedCluster {
    /// The requested pins that name no snapshot in the first store or a copy. Empty while the first store is not listed.
    package func unresolvedPins(of cluster: EtcdCluster) -> [String] {
        guard let first = self.snapshots else { return [] }
        let listings = [first] + self.copies.compactMap(\.snapshots)
        return PinRequest(in: cluster.metadata).pinned.filter { name in
            !listings.contains { listing in
                listing.snapshots.contains { $0.name == name } || listing.others.contains { $0.name == name }
                    || listing.damaged[name + SnapshotDirectory.manifestSuffix] != nil
            }
        }
    }
}
