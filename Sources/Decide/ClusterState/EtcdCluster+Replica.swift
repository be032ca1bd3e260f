internal import Backups
internal import Platform
package import Resources

extension EtcdCluster {
    /// Nil unless the controller is to keep a warm replica of this cluster's own backups.
    package var replicaSpec: ReplicaSpec? {
        self.metadata.deletionTimestamp == nil && self.spec.backup?.archive != nil ? self.spec.backup?.replica : nil
    }
}

extension ObservedCluster {
    /// Whether a restore of the latest point starts after the replay that gave the wrong data.
    package func hasSnapshot(since mismatch: ReplicaStatus.Comparison) -> Bool {
        guard let newest = self.snapshots?.snapshots.last else { return false }
        return newest.contents.reached > mismatch.revision || newest.labels.takenAt >= mismatch.time
    }
}
