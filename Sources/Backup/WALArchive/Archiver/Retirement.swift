internal import EtcdWire
package import Platform

/// The snapshots that retention keeps, as far as archives of logs depend on them.
package struct KeptSnapshots: Sendable, Hashable {
    /// The last entry of the oldest one of each cluster, by the cluster's id.
    package var oldest: [UInt64: UInt64]
    /// When the oldest of all was taken.
    package var since: Timestamp
    /// The IDs of earlier clusters of the lineage that have no snapshot left in the store. Only this tells whose an archive is
    /// that never closed a segment.
    package var expiredAncestors: Set<UInt64> = []

    package init(oldest: [UInt64: UInt64], since: Timestamp) {
        self.oldest = oldest
        self.since = since
    }
}

/// Removes what no kept snapshot needs of the archives in a store. What another cluster may still write to stays.
package struct Retirement {
    let root: ArchiveRoot
    /// What the cluster's archives are marked with.
    let cluster: String

    package init(root: ArchiveRoot, cluster: String) {
        self.root = root
        self.cluster = cluster
    }

    /// For a store that is only a copy: the newest archive of the timeline counts as the one that is written to.
    package func run(_ kept: KeptSnapshots, timeline: UInt64, mayRemove: () -> Bool) throws {
        guard let live = try self.root.locations().last(where: { $0.clusterID == timeline }) else { return }
        try self.run(kept, live: live, mayRemove: mayRemove)
    }

    /// - Parameters:
    ///   - live: The archive that is written to: it is never removed whole.
    ///   - mayRemove: Asked before each removal.
    func run(_ kept: KeptSnapshots, live: ArchiveLocation, mayRemove: () -> Bool = { true }) throws {
        let archives = try self.root.locationsWithBranches()
        let spared = try self.root.timelineToSpare(for: live.clusterID, kept, among: archives)
        for location in archives where location.clusterID != spared {
            let directory = self.root.directory(location)
            if let index = kept.oldest[location.clusterID] {
                let next = archives.filter { $0.clusterID == location.clusterID && $0.base > location.base }.map(\.base).min()
                let hasEnded = location.branch != nil || next.map { $0 <= index } == true
                // Archives can overlap: one may have gone on after the next had begun.
                if location != live, hasEnded, try directory.lastEntry(in: directory.endsCatalog()) <= index {
                    if mayRemove() { try self.root.retire(location) }
                } else if planted(.retentionRemovesEarlierWAL), location.clusterID != live.clusterID {
                    if mayRemove() { try self.root.retire(location) }
                } else {
                    try directory.prune(through: index, mayRemove: mayRemove)
                }
            } else if location != live, kept.oldest[live.clusterID] != nil, try self.isOver(location, kept) {
                if mayRemove() { try self.root.retire(location) }
            }
        }
        if mayRemove() { try self.root.sweep() }
    }

    /// Whether an archive is of an earlier life of this cluster, and ended before all that is kept.
    private func isOver(_ location: ArchiveLocation, _ kept: KeptSnapshots) throws -> Bool {
        let directory = self.root.directory(location)
        // A branch may have no closed segment that names its cluster. It expires after the archives of its timeline.
        let isOrphan = try location.branch != nil && !self.root.locations().contains { $0.clusterID == location.clusterID }
        // The newest one's mark counts: an archive is one cluster's, and older segments may bear none.
        let ends = try directory.catalog(.ends(1))
        let isOwn = ends.closed.last?.cluster == self.cluster || isOrphan || kept.expiredAncestors.contains(location.clusterID)
        guard ends.damaged.isEmpty, isOwn, let last = try directory.lastMark(), last < kept.since else { return false }
        return try directory.catalog().damaged.isEmpty
    }
}
