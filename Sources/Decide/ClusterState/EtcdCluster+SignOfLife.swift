package import Backups
package import Resources

extension EtcdCluster {
    /// The fresh sign of life that keeps this cluster from a store that it is meant to take. Nil also if nothing lets it take
    /// the store anyway.
    package func awaitedHolder(in listing: SnapshotListing) -> SignOfLife? {
        let bootstrap = self.spec.bootstrap
        let isToBeRestored = self.status.clusterID == nil && (bootstrap?.mode == .auto || bootstrap?.restore != nil)
        return listing.otherClusters.isTaking || isToBeRestored ? listing.otherClusters.holder : nil
    }
}
