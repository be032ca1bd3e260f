package import BackupAccess
internal import Backups
package import ClusterState
internal import Codecs
internal import EtcdWire
internal import Recovery
package import Resources
package import WarmReplica

/// Starts, updates and removes each cluster's warm replica as its spec requires.
package struct ReplicaKeeper: Sendable {
    let stores: StoreAccess
    package let workers: ReplicaWorkers

    package init(stores: StoreAccess, workers: ReplicaWorkers) {
        self.stores = stores
        self.workers = workers
    }

    /// Keeps a replica of the backups in `paths.backups`, which are only read. It does not wait for the store.
    /// - Parameters:
    ///   - snapshots: Nil if they cannot be listed.
    ///   - timeline: Nil for the store's newest.
    func followReplica(
        _ spec: ReplicaSpec, _ paths: ClusterPaths, snapshots: [SnapshotManifest]?, timeline: String?,
        maxLag: Duration = .seconds(30), results: VerificationResults = VerificationResults()
    ) async -> ReplicaStatus {
        let source = snapshots.map { snapshots in
            var backups = paths.backupSource(snapshots, current: timeline)
            backups.archiveRoots = [paths.archives]
            backups.results = results
            return ReplicaSource(backups, spec: spec, maxLag: maxLag) {
                (try self.stores.files(of: paths.backups), self.stores.backupDisk(for: paths, sharesDownloads: false))
            }
        }
        return await self.workers.follow(source, in: paths.replicaDirectory)
    }

    /// Follows a standby's source, or the cluster's own store if the spec asks for that, and otherwise removes the replica.
    package func observeReplica(
        of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster
    ) async -> ReplicaStatus? {
        if cluster.status.standby != nil, let store = paths.standbySource {
            var source = paths
            source.backups = store
            let snapshots = observed.site?.source.flatMap { $0.failure == nil ? $0.snapshots : nil }
            return await self.followReplica(
                cluster.spec.backup?.replica ?? ReplicaSpec(), source, snapshots: snapshots, timeline: nil)
        }
        guard let spec = cluster.replicaSpec, let archive = cluster.spec.backup?.archive else {
            return await self.removeReplica(of: cluster, paths)
        }
        if !paths.encoding.recipients.isEmpty, paths.identity == nil {
            return await self.removeReplica(of: cluster, paths)
                ?? ReplicaStatus(.failed, "it cannot decrypt the backups: name an identity in spec.backup.encryption")
        }
        // It may have been built from that member's data.
        if let member = cluster.status.members.first(where: \.isReportedDifferent) {
            return await self.removeReplica(of: cluster, paths)
                ?? ReplicaStatus(.building, "it is rebuilt once the data of \(member.name) no longer differs")
        }
        if let comparison = observed.comparison, let hash = comparison.agreedHash, let timeline = comparison.timelineID,
            let time = comparison.observedAt
        {
            let statuses = observed.probes.compactMap(\.status).filter { $0.header.revision >= hash.revision }
            let entry = paths.external == nil ? statuses.map(\.raftIndex).max() : nil
            self.workers.expect(ExpectedHash(hash, timeline: timeline, time: time, entry: entry), in: paths.replicaDirectory)
        }
        return await self.followReplica(
            spec, paths, snapshots: observed.snapshots?.snapshots, timeline: paths.timelineID, maxLag: archive.maxLag,
            results: cluster.status.backup.verification?.results(for: observed.archives.segments) ?? VerificationResults())
    }

    /// - Returns: Nil once it is gone. Until then the status remembers it, also across a restart.
    @discardableResult
    package func removeReplica(of cluster: EtcdCluster, _ paths: ClusterPaths) async -> ReplicaStatus? {
        let directory = paths.replicaDirectory
        guard cluster.status.backup.replica != nil || self.workers.progress(in: directory) != nil else { return nil }
        do { try await self.workers.remove(directory) } catch {
            return ReplicaStatus(.failed, "it cannot be removed: \(error)")
        }
        return nil
    }
}
