package import Backups
package import ClusterState
internal import ControllerRuntime
internal import Platform
package import Resources
package import Runtimes
internal import StateStore
internal import Synchronization
internal import WALArchive

extension StoreAccess {
    package func removeSnapshots(_ old: [SnapshotManifest], of cluster: EtcdCluster, _ places: ClusterPaths) async throws {
        try await self.requireMatchingIdentity(places)
        try await self.requireLostOwners(of: old, cluster, places)
        try await self.removeRequestedArchives(of: old, cluster)
        defer { self.noteChange(places.backups) }
        let store = try await self.store(places.backups).claimed(by: places.snapshotOwner)
        try self.requireNoReader(of: places.backups)
        try Task.checkCancellation()
        try await store.remove(old)
    }

    /// Refuses to remove the backups of a cluster of another name or namespace that is still running. Such a cluster may share
    /// the store under another controller, and `spec.backup.supersedes` does not stop it.
    private func requireLostOwners(of old: [SnapshotManifest], _ cluster: EtcdCluster, _ places: ClusterPaths) async throws {
        let owner = places.snapshotOwner
        guard let uid = cluster.spec.backup?.supersedes, uid != owner.uid, old.contains(where: { $0.labels.uid == uid }) else {
            return
        }
        let store = OtherStore(places.backups, self.disk)
        guard let entry = try await blocking({ try StoreOwners(reading: try self.files(of: places.backups))[uid] }),
            entry.cluster != owner.key, entry.supersededBy == nil,
            let newest = try await self.store(places.backups).list().snapshots.last(where: { $0.labels.uid == uid })
        else { return }
        let activity = try await blocking { store.activity(after: newest) }
        // The time of creation is rounded down to a second.
        let createdBy = cluster.metadata.creationTimestamp.map { $0 + .seconds(1) } ?? activity.end
        guard activity.hasOtherController || activity.end > createdBy else { return }
        throw BackupError(
            .refused,
            "the backups of \(entry.cluster) are kept, because another controller manages it, or has backed it up since this "
                + "cluster was created: delete that cluster first, or remove spec.backup.supersedes to withdraw the request")
    }

    /// A restore may have begun since a removal was decided.
    private func requireNoReader(of store: BackupLocation) throws(BackupError) {
        if self.archives.holds.isHeld(store.path) { throw BackupError(.conflict, "\(store.path): a restore is reading it") }
    }

    /// Removes the WAL archives of predecessors whose last snapshots are about to be removed on request. The archives go first:
    /// the action is repeated only while a snapshot is left.
    private func removeRequestedArchives(of removed: [SnapshotManifest], _ cluster: EtcdCluster) async throws {
        let request = BackupRemovalRequest(in: cluster.metadata)
        let named = removed.filter { request.includes(clusterID: $0.labels.clusterID, uri: $0.uri) }
        let requested = Set(named.map(\.labels.clusterID))
        guard !requested.isEmpty else { return }
        let (places, names) = (ClusterPaths(cluster), Set(removed.map(\.name)))
        let listing = try await self.store(places.backups).claimed(by: places.snapshotOwner).list()
        let needed = listing.snapshots.filter { !names.contains($0.name) }.map(\.labels.clusterID)
        let ids = requested.subtracting(needed + [cluster.status.currentTimeline ?? ""])
        try await blocking { [buckets = self.buckets, disk = self.disk] in
            var root = ArchiveRoot(places.archives, disk: disk)
            if places.backups.isInBucket {
                guard let files = try buckets?.files(of: places.backups) else { return }
                root = ArchiveRoot(of: files, disk: disk)
            }
            for location in try root.locationsWithBranches() where ids.contains(String(location.clusterID, radix: 16)) {
                try self.requireNoReader(of: places.backups)
                try root.retire(location)
            }
            try root.sweep()
        }
    }

    /// How long a deletion retries each step that needs the backup store. It must end: it may hold up a whole namespace.
    private static let releaseTimeout: Duration = .seconds(120)

    /// Whether a step of a deletion that the backup store has failed is tried again. A cluster that never had a snapshot has
    /// nothing to restore, and is in no successor's way.
    private func retries(_ action: Action, of cluster: EtcdCluster) -> Bool {
        let firstFailure = cluster.status.blocked.first { $0.action == action.retryKey }?.since ?? self.clock.now()
        return cluster.status.backup.lastSnapshot != nil && self.clock.now() - firstFailure < Self.releaseTimeout
    }

    /// Archives the last writes, which are only in the members' WAL or in the spool.
    package func flushArchive(of cluster: EtcdCluster, before action: Action) async throws(BackupError) {
        let isUploaded = await self.archives.flush(cluster.storeKey, within: .seconds(10))
        guard !isUploaded, action == .deleteData, self.retries(action, of: cluster) else { return }
        throw BackupError(
            .unavailable,
            "the last writes could not be uploaded to the backup store. This is retried for "
                + "\(Self.releaseTimeout.components.seconds) s, and then they are deleted; to keep them, set "
                + "spec.deletionPolicy to Retain")
    }

    /// Leaves a cluster's snapshots to the next cluster of its name. A cluster whose data goes with its namespace is lost, not
    /// deleted: it keeps its backup store, so that the next one waits for a decision instead of starting empty.
    package func releaseStore(of cluster: EtcdCluster, _ places: ClusterPaths, _ runtime: any Runtime) async throws {
        guard !cluster.status.isPassive else { return }
        defer { self.noteChange(places.backups) }
        if cluster.mode.runsMembers,
            try await (runtime as? any NamespacedRuntime)?.isLostWithNamespace(places.cluster) == true
        {
            return
        }
        let store = self.store(places.backups)
        let failure = Mutex<BackupError?>(BackupError(.unavailable, "\(places.backups.path): the store has not responded yet"))
        await self.workers.start(waitingAtMost: .seconds(10)) {
            do throws(BackupError) {
                try await store.release(places.snapshotOwner)
                failure.withLock { $0 = nil }
            } catch {
                failure.withLock { $0 = error }
            }
        }
        guard var error = failure.withLock({ $0 }), self.retries(.forget, of: cluster) else { return }
        error.message +=
            ". The release of the backup store is retried for \(Self.releaseTimeout.components.seconds) s. If it does not "
            + "succeed, the next cluster of this name needs spec.backup.supersedes: \(places.snapshotOwner.uid)"
        throw error
    }
}
