package import Backups
package import ClusterState
internal import Platform
package import Resources
package import Runtimes
package import StateStore
internal import Synchronization
internal import WALArchive

extension StoreAccess {
    package func removeSnapshots(_ old: [SnapshotManifest], of cluster: EtcdCluster, _ places: ClusterPaths) async throws {
        try await self.requireMatchingIdentity(places)
        try await self.requireNoSignOfLife(behind: old, places)
        try await self.removeRequestedArchives(of: old, cluster)
        defer { self.noteChange(places.backups) }
        let store = try await self.store(places.backups).claimed(by: places.snapshotOwner)
        try self.requireNoReader(of: places.backups)
        try Task.checkCancellation()
        try await store.remove(old)
    }

    /// Refuses to remove the backups of a cluster of another name or namespace that still exists, under this controller or under
    /// another one that shares the store. `spec.backup.supersedes` does not stop such a cluster.
    /// - Parameter objects: The state store. It is read only if a snapshot is another cluster's.
    package func requireLostOwners(of old: [SnapshotManifest], for cluster: EtcdCluster, in objects: ObjectReader) async throws
    {
        let owner = ClusterPaths(cluster).snapshotOwner
        let foreign = old.map(\.labels).filter { !["", owner.uid, owner.key].contains($0.uid) }
        guard !foreign.isEmpty else { return }
        let clusters = try await objects.list(EtcdCluster.self)
        if let name = foreign.map(\.cluster).first(where: { name in
            clusters.unreadable.keys.contains { $0.hasSuffix("/\(name)") }
        }) {
            throw Self.refusal(
                "the backups of \(name) are kept, because the state store has a cluster of that name that cannot be read: "
                    + "repair or delete it first")
        }
        try await self.workers.run { try await self.requireLostOwners(foreign, for: cluster, among: clusters.items) }
    }

    func requireLostOwners(_ foreign: [SnapshotLabels], for cluster: EtcdCluster, among clusters: [EtcdCluster]) async throws {
        let places = ClusterPaths(cluster)
        let listing = try await self.store(places.backups).list()
        let obstacles = try await blocking {
            try RemovalObstacles(cluster, among: clusters, listing, disk: self.disk).find(
                foreign, in: try self.files(of: places.backups))
        }
        if let obstacle = obstacles.values.min() { throw Self.refusal(obstacle) }
    }

    /// The listing that chose the snapshots may be a minute old, and a request can name any inherited one.
    private func requireNoSignOfLife(behind snapshots: [SnapshotManifest], _ places: ClusterPaths) async throws {
        let origins = Set(snapshots.map(\.labels.originUID)).subtracting(["", places.snapshotOwner.uid]).sorted()
        guard !origins.isEmpty, let files = (self.store(places.backups) as? FileSnapshotStore)?.files else { return }
        let signs = try await blocking { origins.compactMap { SignOfLife.fresh(of: $0, in: files) } }
        if let sign = signs.first { throw BackupError(.refused, sign.removalObstacle) }
    }

    private static func refusal(_ obstacle: String) -> BackupError {
        BackupError(.refused, "\(obstacle). To withdraw the request, remove the annotation \(BackupRemovalRequest.annotation)")
    }

    /// A restore may have begun since a removal was decided.
    private func requireNoReader(of store: BackupLocation) throws(BackupError) {
        if self.archives.holds.isHeld(store.path) { throw BackupError(.conflict, "\(store.path): a restore is reading it") }
    }

    /// Removes the WAL archives of predecessors whose last snapshots are about to be removed on request. The archives go first:
    /// the action is repeated only while a snapshot is left.
    private func removeRequestedArchives(of removed: [SnapshotManifest], _ cluster: EtcdCluster) async throws {
        let request = BackupRemovalRequest(in: cluster.metadata)
        let named = removed.filter { request.includes(predecessor: $0) }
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
    ///
    /// An external cluster keeps its store too if that lists another host, which may go on with it.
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
                let isShared = cluster.status.backup.writer == nil ? false : try await self.hasOtherHosts(places)
                if !isShared { try await store.release(places.snapshotOwner) }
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

    private func hasOtherHosts(_ places: ClusterPaths) async throws(BackupError) -> Bool {
        do {
            return try await blocking {
                try StoreRecord.read(of: places.snapshotOwner.key, in: try self.files(of: places.backups)).hasOtherHosts
            }
        } catch {
            throw error as? BackupError ?? BackupError(.unavailable, "\(error)")
        }
    }
}
