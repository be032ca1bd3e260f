internal import Platform

/// Says that `restore-host` has made a ``Rollback``, and from which data. The manifests after that rollback have it.
package struct RestoreOrigin: Sendable, Hashable {
    /// The timeline that the restored data is from.
    package var timelineID: String
    /// The last restored revision, if the restore was meant to keep every write. Nobody has then approved the loss of later
    /// ones, which a store that was down, or a spool, may still turn out to have.
    package var latestRevision: Int64?

    package init(timelineID: String, latestRevision: Int64? = nil) {
        self.timelineID = timelineID
        self.latestRevision = latestRevision
    }

    init?(_ node: Node?) {
        guard let id = node?["timeline"]?.string else { return nil }
        self.init(timelineID: id, latestRevision: node?["latestRevision"]?.int.map { Int64(clamping: $0) })
    }

    var node: Node {
        var fields: Mapping = ["timeline": .string(self.timelineID)]
        if let latestRevision { fields["latestRevision"] = .int(latestRevision) }
        return .mapping(fields)
    }
}

/// The recorded restores that have led to the current cluster of an external cluster's store.
package struct RestoreLineage: Sendable, Hashable {
    /// The etcd cluster ID, hexadecimal.
    package var clusterID: String
    /// Newest first.
    package var restores: [RecordedRestore]

    package init(clusterID: String, restores: [RecordedRestore]) {
        self.clusterID = clusterID
        self.restores = restores
    }

    /// Follows the cluster's data back to a timeline, through the clusters that were replaced before their first snapshot.
    /// - Parameter earlier: The timelines before the cluster's own, oldest first.
    /// - Returns: Nil if `restore-host` has not made every step on the way.
    func origin(among earlier: [Timeline]) -> RestoreOrigin? {
        func timeline(of id: String?) -> String? { earlier.last { id != nil && $0.externalClusterID == id }?.clusterID }
        var wanted: String? = self.clusterID
        for restore in self.restores where restore.clusterID == wanted {
            guard restore.isByCommand else { return nil }
            if restore.isUndo {
                if let id = timeline(of: wanted) { return RestoreOrigin(timelineID: id) }
                continue
            }
            guard let revision = restore.parameters["revision"].flatMap({ Int64($0) }) else { return nil }
            if restore.parameters["snapshot"] != nil {
                let isToEnd = restore.parameters[RecordedRestore.endOfBackups] != nil
                return restore.parameters["timeline"].map {
                    RestoreOrigin(timelineID: $0, latestRevision: isToEnd ? revision : nil)
                }
            }
            // A member's own data is used only to keep its last writes.
            wanted = restore.replacedClusterID
            if let id = timeline(of: wanted) { return RestoreOrigin(timelineID: id, latestRevision: revision) }
        }
        return nil
    }
}
