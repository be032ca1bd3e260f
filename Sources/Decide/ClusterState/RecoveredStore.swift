internal import Backups
package import Resources

/// The backup store that a cluster was recovered from, where that is not the store that its record named: a copy, or a store
/// that was moved. Kept in the cluster's annotations.
package struct RecoveredStore: Sendable, Hashable {
    private static let annotation = "quorate.dev/recovered-store"
    private static let spoolAnnotation = "quorate.dev/spool-directory"

    /// The store's path or URI, after its endpoint if it has one: a copy of a bucket may have the same name elsewhere.
    private let location: String

    /// Nil for a cluster that was not recovered from another store.
    init?(_ cluster: EtcdCluster) {
        guard let location = cluster.metadata.annotations[Self.annotation] else { return nil }
        self.location = location
    }

    func isAt(_ place: BackupLocation) -> Bool { self.location == Self.location(of: place) }

    /// Whether the cluster was recovered from another store than its record named, and its spec still names that store.
    package static func isUsed(by cluster: EtcdCluster) -> Bool {
        RecoveredStore(cluster)?.isAt(ClusterPaths(cluster).backups) == true
    }

    private static func location(of place: BackupLocation) -> String {
        guard case .s3(let bucket) = place, !bucket.endpoint.isEmpty else { return place.path }
        return "\(bucket.endpoint) \(place.path)"
    }

    /// Records that the store in the cluster's spec is the one that it was recovered from.
    /// - Parameter spool: The local directory for the WAL archive, if the store is a bucket. The default directory may be the
    ///   original cluster's spool.
    package static func mark(_ cluster: inout EtcdCluster, spool: String) {
        let place = ClusterPaths(cluster).backups
        cluster.metadata.annotations[self.annotation] = self.location(of: place)
        cluster.metadata.annotations[self.spoolAnnotation] = place.isInBucket ? spool : nil
    }

    /// Forgets an earlier recovery's store if the cluster no longer uses it.
    package static func forgetUnused(of cluster: inout EtcdCluster) {
        if !self.isUsed(by: cluster) { cluster.metadata.annotations[self.annotation] = nil }
    }

    /// The directory that replaces the default spool directory; nil if there is none.
    static func spool(of cluster: EtcdCluster) -> String? {
        cluster.spec.backup?.store.isInBucket == true ? cluster.metadata.annotations[self.spoolAnnotation] : nil
    }
}
