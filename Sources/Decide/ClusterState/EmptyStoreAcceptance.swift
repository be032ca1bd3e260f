internal import Backups
package import Resources

/// The user's statement that a backup store which has lost all its files may be used as a new one. The annotation holds the
/// file name of the last snapshot that was lost, so a value that stays in a manifest does not accept the next loss.
package enum EmptyStoreAcceptance {
    package static let annotation = RequestAnnotation.acceptEmptyStore

    /// The annotation's value that accepts the loss of a store with this last snapshot.
    package static func value(for lastSnapshot: SnapshotArtifact?) -> String { FileName(lastSnapshot?.uri ?? "").leaf }

    /// Whether the cluster must not write to its store if it finds no trace of itself there.
    static func isRequired(for cluster: EtcdCluster, at store: BackupLocation) -> Bool {
        guard let last = cluster.status.backup.lastSnapshot,
            cluster.metadata.annotations[self.annotation] != self.value(for: last),
            let path = try? SnapshotLocation.parse(last.uri).path, FileName(path).folder == "\(store.path)/"
        else { return false }
        // A URI does not name the endpoint, so a changed spec may mean another bucket of the same name.
        let isEdited = cluster.metadata.generation > cluster.status.observedGeneration
        return !(store.isInBucket && isEdited)
            || cluster.status.conditions.contains { $0.reason == Problem.storeMissing.reason }
    }
}
