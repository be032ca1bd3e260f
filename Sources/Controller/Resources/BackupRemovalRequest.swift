/// A request to remove the backups of a cluster's predecessors. The annotation holds the cluster's uid, so it has no effect on
/// a copy of the object, and then the hexadecimal IDs of the etcd clusters whose backups are removed.
package enum BackupRemovalRequest {
    package static let annotation = "requests.quorate.dev/remove-backups"

    /// The annotation's value.
    package static func text(for metadata: ObjectMeta, clusterIDs: Set<String>) -> String {
        ([metadata.uid] + clusterIDs.sorted()).joined(separator: " ")
    }

    /// The IDs that an object's request names; none if it has no request of its own.
    package static func clusterIDs(in metadata: ObjectMeta) -> Set<String> {
        let words = (metadata.annotations[Self.annotation] ?? "").split(separator: " ").map(String.init)
        return words.first == metadata.uid ? Set(words.dropFirst()) : []
    }
}
