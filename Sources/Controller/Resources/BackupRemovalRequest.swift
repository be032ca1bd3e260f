package import Platform

/// A request to remove a snapshot, or the backups of a cluster's predecessors.
///
/// The annotation holds the cluster's uid, so it has no effect on
/// a copy of the object. Each further word names an etcd cluster and a store, so it has no effect on the cluster's next store;
/// or a snapshot and when it was taken, so it has no effect on a later one of that name.
package struct BackupRemovalRequest {
    package static let annotation = "requests.quorate.dev/remove-backups"

    private let words: Set<String>

    /// An object's request; empty if it has none of its own.
    package init(in metadata: ObjectMeta) {
        let words = (metadata.annotations[Self.annotation] ?? "").split(separator: " ").map(String.init)
        self.words = words.first == metadata.uid ? Set(words.dropFirst()) : []
    }

    /// The annotation's value.
    package static func text(for metadata: ObjectMeta, removing rows: [BackupRow]) -> String {
        ([metadata.uid] + Set(rows.map { Self.timeline($0.clusterID, $0.uri) }).sorted()).joined(separator: " ")
    }

    /// Whether it names the snapshot of this etcd cluster at this URI.
    package func includes(clusterID: String, uri: String) -> Bool { self.words.contains(Self.timeline(clusterID, uri)) }

    /// The annotation's value that removes one snapshot.
    package static func text(for metadata: ObjectMeta, removingOnly row: BackupRow) -> String {
        "\(metadata.uid) \(Self.snapshot(row.name, row.takenAt))"
    }

    package func includes(snapshot name: String, takenAt: Timestamp) -> Bool {
        self.words.contains(Self.snapshot(name, takenAt))
    }

    private static func snapshot(_ name: String, _ takenAt: Timestamp) -> String { "\(name)=\(takenAt.seconds)" }

    private static func timeline(_ clusterID: String, _ uri: String) -> String {
        let store = uri[..<(uri.lastIndex(of: "/") ?? uri.startIndex)]
        return "\(clusterID)@\(String(FNV1a.checksum(store.utf8), radix: 16))"
    }
}
