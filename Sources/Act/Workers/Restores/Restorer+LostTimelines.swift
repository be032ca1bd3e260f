internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources
internal import WALArchive

extension Restorer {
    /// After a total loss, names the restored clusters that were lost before their first snapshot, and skips their revisions.
    ///
    /// Unless its first state can be rebuilt, such a cluster leaves only a WAL archive, which has no revisions. For
    /// example, backups end at revision 50. The first restore continues at 1,000,000,050, and is lost. The second finds its
    /// archive, and continues at 2,000,000,050.
    func addLostTimelines(
        to resolved: inout ResolvedTarget, _ question: TargetQuery, _ places: ClusterPaths, _ disk: any Disk
    ) async throws {
        guard question.asker.isEmpty || question.includesLaterWrites, !resolved.usesSurvivors, let base = resolved.snapshot
        else { return }
        let timelines: [(clusterID: String, hasSegments: Bool)]
        do {
            timelines = try await self.timelinesWithoutSnapshot(
                after: base, restoring: resolved.clusterID, known: question.snapshots, places, disk)
        } catch {
            // An automatic bootstrap waits for its store anyway. Other restores must work without it.
            if question.asker.isEmpty, question.from == nil { throw error }
            return
        }
        let skipped = Int64(timelines.count) * RevisionBump.marginWithoutMajority
        resolved.highestRevision = min(resolved.highestRevision, .max - skipped) + skipped
        // An empty directory is usually what retention left of an earlier cluster. Skipping revisions for it does no harm, but
        // it shows no loss.
        resolved.omitted += timelines.filter(\.hasSegments).map {
            "the later cluster \($0.clusterID) has a WAL archive but no snapshot, so what was written to it is not restored"
        }
    }

    /// The etcd clusters that have no snapshot in the store, and a WAL archive that may be newer than `base`.
    private func timelinesWithoutSnapshot(
        after base: SnapshotManifest, restoring restored: String, known: [SnapshotManifest], _ places: ClusterPaths,
        _ disk: any Disk
    ) async throws -> [(clusterID: String, hasSegments: Bool)] {
        let locations = try await blocking { try ArchiveRoot(places.archives, disk: disk).locationsWithBranches() }
        let archived = Set(locations.map { String($0.clusterID, radix: 16) })
        let unknown = archived.subtracting((known + [base]).map(\.labels.clusterID))
        guard !unknown.isEmpty else { return [] }
        // The store may be shared with other clusters.
        let ids = unknown.subtracting(try await self.stores.store(places.backups).list().snapshots.map(\.labels.clusterID))
        return try await blocking {
            var source = BackupSource(snapshots: [], archiveRoots: [places.archives])
            source.clusterIDs = ids
            let segments = CatalogReader(source, disk: disk).contents.segments
            // The restored data has the writes of its own timeline, and of those that it was rebuilt from.
            var (lost, next) = (ids, Optional(restored))
            while let id = next, lost.remove(id) != nil {
                next = segments.lazy.compactMap(\.origin?.origin).first { $0.timelineID == id }?.parent.timelineID
            }
            return lost.sorted().compactMap { id in
                let own = segments.filter { $0.clusterID == id }
                if let end = own.compactMap({ $0.times?.upperBound }).max(), end <= base.labels.takenAt { return nil }
                return (id, !own.isEmpty)
            }
        }
    }
}
