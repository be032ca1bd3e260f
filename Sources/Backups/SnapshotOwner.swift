internal import Platform

/// Identifies the cluster that owns a snapshot, in a store that several clusters may share.
public struct SnapshotOwner: Sendable, Hashable {
    /// The mark of its snapshots.
    public var uid: String
    /// `default/orders`: the mark once the cluster was deleted, for the next one of that name.
    public var key: String
    /// Hexadecimal. Identifies older snapshots, which have no mark.
    public var clusterID: String?

    public init(uid: String, key: String, clusterID: String?) {
        self.uid = uid
        self.key = key
        self.clusterID = clusterID
    }

    /// Whether a snapshot without this cluster's mark belongs to it.
    func mayTake(_ snapshot: SnapshotManifest) -> Bool {
        let labels = snapshot.labels
        return labels.uid == self.key || labels.uid.isEmpty && self.clusterID.map { $0 == labels.clusterID } ?? false
    }

    /// Sorts all snapshots of a store into the cluster's own and others.
    func share(of all: SnapshotListing) -> SnapshotListing {
        var listing = all
        listing.snapshots = []
        for var snapshot in all.snapshots {
            if self.mayTake(snapshot) { snapshot.labels.uid = self.uid }
            if snapshot.labels.uid == self.uid { listing.snapshots.append(snapshot) } else { listing.others.append(snapshot) }
        }
        return listing
    }
}

extension SnapshotReader {
    public func list(of owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        owner.share(of: try await self.list())
    }
}

extension SnapshotStore {
    /// Lists the cluster's snapshots as ``SnapshotReader/list(of:)`` does, and marks those that have no mark of it yet.
    public func tend(_ owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        let all = try await self.list()
        for snapshot in all.snapshots where owner.mayTake(snapshot) {
            // A snapshot that cannot be marked now, as on a full disk, still counts, and is marked later.
            try? await self.mark(snapshot, as: owner.uid)
        }
        return owner.share(of: all)
    }

    /// Leaves the snapshots of a deleted cluster to the next one of its name.
    public func release(_ owner: SnapshotOwner) async throws(BackupError) {
        for snapshot in try await self.list(of: owner).snapshots { try await self.mark(snapshot, as: owner.key) }
    }
}
