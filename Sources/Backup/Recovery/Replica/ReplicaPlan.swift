package import Backups
package import Platform

/// What a restore of the latest point would read, and how a replica gets to the same point.
package struct ReplicaPlan {
    package let path: RecoveryPath
    private let timeline: Timeline?
    /// The store's snapshots up to the one that the path starts from.
    private let snapshots: [SnapshotManifest]

    /// Lists the WAL archive. Blocks.
    /// - Throws: If that restore would be refused.
    package init(_ source: BackupSource, disk: any Disk) throws(RecoveryError) {
        var reader = CatalogReader(source.forReplica, disk: disk)
        if let unreadable = reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        func plan(_ catalog: BackupCatalog) -> RestorePlan {
            RestorePlanner(catalog, current: source.currentClusterID, divergences: source.snapshots.divergences).plan(
                to: .latest)
        }
        _ = try reader.verifiedPath { plan($0).path }
        switch plan(reader.catalog) {
        case .refused(let refusal, _): throw RecoveryError(refusal)
        case .files(let path):
            if let error = reader.missingIdentity(along: path) { throw error }
            self.path = path
            self.timeline = reader.catalog[path.clusterID]
            let start = source.snapshots.lastIndex { $0.name == path.snapshot?.name }
            self.snapshots = start.map { Array(source.snapshots[...$0]) } ?? []
        }
    }

    /// Whether the archive leads from an entry to the latest point, without a gap, and in about the time of a rebuild or less.
    package func continues(_ entry: UInt64, of timelineID: String) -> Bool {
        guard let timeline, timeline.clusterID == timelineID, entry <= self.path.lastEntry,
            timeline.snapshots.count(where: { $0.lastEntry > entry }) < 2
        else { return false }
        return entry == self.path.lastEntry || timeline.ranges.contains { $0.after <= entry && self.path.lastEntry <= $0.last }
    }

    /// Whether the latest point may take the place of a standby's replica; see ``ReplicaPosition/isSuperseded(by:)``.
    package func supersedes(_ position: ReplicaPosition) -> Bool {
        self.path.clusterID == position.timeline && self.path.lastEntry >= position.lastEntry
            || position.isSuperseded(by: self.snapshots)
    }

    /// The segment from which to read the entries after this one; nil if the timeline has no archive yet.
    package func segment(after entry: UInt64) -> SegmentSummary? {
        self.timeline?.ranges.flatMap(\.segments).last { $0.after <= entry }
    }
}

extension BackupSource {
    /// The same backups as a replica follows them. It moves to a restored timeline only once that has a snapshot: the manifest
    /// is what shows a standby that its source was restored.
    package var forReplica: BackupSource {
        var source = self
        source.followsRestores = false
        return source
    }
}
