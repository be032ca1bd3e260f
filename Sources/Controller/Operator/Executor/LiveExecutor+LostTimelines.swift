internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import WALArchive

extension LiveExecutor {
    /// After a total loss, names the restored clusters that were lost before their first snapshot.
    func addLostTimelines(
        to resolved: inout ResolvedTarget, _ question: TargetQuery, _ places: ClusterPaths, _ disk: any Disk
    ) async throws {
        guard question.asker.isEmpty || question.includesLaterWrites, !resolved.usesSurvivors, let base = resolved.snapshot
        else { return }
        let timelines: [String]
        do {
            timelines = try await self.timelinesWithoutSnapshot(after: base, known: question.snapshots, places, disk)
        } catch {
            // An automatic bootstrap waits for its store anyway. Other restores must work without it.
            if question.asker.isEmpty, question.from == nil { throw error }
            return
        }
        resolved.omitted += timelines.map {
            "the later cluster \($0) has a WAL archive but no snapshot, so what was written to it is not restored"
        }
    }

    /// The etcd clusters that have no snapshot in the store, and a WAL archive that may be newer than `base`.
    private func timelinesWithoutSnapshot(
        after base: SnapshotManifest, known: [SnapshotManifest], _ places: ClusterPaths, _ disk: any Disk
    ) async throws -> [String] {
        let locations = try await blocking { try ArchiveRoot(places.archives, disk: disk).locationsWithBranches() }
        let archived = Set(locations.map { String($0.clusterID, radix: 16) })
        let unknown = archived.subtracting((known + [base]).map(\.labels.clusterID))
        guard !unknown.isEmpty else { return [] }
        // The store may be shared with other clusters.
        let ids = unknown.subtracting(try await self.store(places.backups).list().snapshots.map(\.labels.clusterID))
        return try await blocking {
            var source = BackupSource(snapshots: [], archiveRoots: [places.archives])
            source.clusterIDs = ids
            let segments = CatalogReader(source, disk: disk).contents.segments
            return ids.sorted().filter { id in
                let own = segments.filter { $0.clusterID == id }
                if let end = own.compactMap({ $0.times?.upperBound }).max(), end <= base.labels.takenAt { return false }
                // An empty directory is usually what retention left of an earlier cluster.
                return !own.isEmpty
            }
        }
    }
}
