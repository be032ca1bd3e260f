package import Platform

/// A request to remove a snapshot, or the backups of a cluster's predecessors.
///
/// The annotation holds the cluster's uid, so it has no effect on a copy of the object. It stays after the removal, so each
/// further word is limited to the backups that were approved:
///
/// - `CLUSTERID@STORE<=SECONDS` names a predecessor's snapshots in one store, up to the newest that was listed.
/// - `NAME=SECONDS` names one snapshot, and no later one of that name.
/// - `CLUSTERID@STORE`, which earlier versions wrote, has no time of its own.
package struct BackupRemovalRequest {
    package static let annotation = "requests.quorate.dev/remove-backups"

    private let words: Set<String>
    private let clusterCreatedAt: Timestamp?

    /// An object's request; empty if it has none of its own.
    package init(in metadata: ObjectMeta) {
        let words = (metadata.annotations[Self.annotation] ?? "").split(separator: " ").map(String.init)
        self.words = words.first == metadata.uid ? Set(words.dropFirst()) : []
        self.clusterCreatedAt = metadata.creationTimestamp
    }

    /// Whether a value has a first word that can be a uid, and a further word that can name a backup.
    static func isWellFormed(_ value: String) -> Bool {
        func namesBackup(_ word: Substring) -> Bool {
            let parts = word.split(separator: "=", omittingEmptySubsequences: false)
            if parts.count > 1 { return parts.count == 2 && !parts[0].isEmpty && Int64(parts[1]) != nil }
            let timeline = word.split(separator: "@", omittingEmptySubsequences: false)
            return timeline.count == 2 && UInt64(timeline[1], radix: 16) != nil
        }
        let words = value.split(separator: " ")
        return words.dropFirst().contains(where: namesBackup) && !namesBackup(words[0])
    }

    /// The annotation's value.
    package static func text(for metadata: ObjectMeta, removing rows: [BackupRow]) -> String {
        let newest = Dictionary(rows.map { (Self.timeline($0.clusterID, $0.uri), $0.takenAt.seconds) }) { max($0, $1) }
        return ([metadata.uid] + newest.map { "\($0.key)<=\($0.value)" }.sorted()).joined(separator: " ")
    }

    /// Whether it names a predecessor's snapshot.
    /// - Parameter isReleased: Whether the snapshot waits for the next cluster of its name. That one may resume the same etcd
    ///   cluster, and leave more snapshots that nobody has approved.
    package func includes(predecessor row: BackupRow, isReleased: Bool) -> Bool {
        let timeline = Self.timeline(row.clusterID, row.uri)
        if self.words.contains(timeline) { return !isReleased || self.clusterCreatedAt.map { row.takenAt <= $0 } == true }
        let prefix = "\(timeline)<="
        return self.words.contains { word in
            word.hasPrefix(prefix) && Int64(word.dropFirst(prefix.count)).map { row.takenAt.seconds <= $0 } == true
        }
    }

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
