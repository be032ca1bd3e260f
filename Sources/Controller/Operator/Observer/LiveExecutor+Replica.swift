internal import Backups
internal import ClusterState
internal import Codecs
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
internal import WarmReplica

extension LiveExecutor {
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
                (try self.files(of: paths.backups), self.backupDisk(for: paths, sharesDownloads: false))
            }
        }
        return await self.replicas.follow(source, in: paths.replicaDirectory)
    }

    /// Follows a standby's source, or the cluster's own store if the spec asks for that, and otherwise removes the replica.
    func observeReplica(of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster) async -> ReplicaStatus? {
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
            self.replicas.expect(ExpectedHash(hash, timeline: timeline, time: time, entry: entry), in: paths.replicaDirectory)
        }
        return await self.followReplica(
            spec, paths, snapshots: observed.snapshots?.snapshots, timeline: paths.timelineID, maxLag: archive.maxLag,
            results: cluster.status.backup.verification?.results(for: observed.archives.segments) ?? VerificationResults())
    }

    /// - Returns: Nil once it is gone. Until then the status remembers it, also across a restart.
    @discardableResult
    func removeReplica(of cluster: EtcdCluster, _ paths: ClusterPaths) async -> ReplicaStatus? {
        let directory = paths.replicaDirectory
        guard cluster.status.backup.replica != nil || self.replicas.progress(in: directory) != nil else { return nil }
        do { try await self.replicas.remove(directory) } catch {
            return ReplicaStatus(.failed, "it cannot be removed: \(error)")
        }
        return nil
    }

    /// Stops following backup stores, when this controller no longer leads.
    package func stopReplicas() { self.replicas.stop() }

    /// A checkpoint from the replica, so that no member has to send its database; nil if it has no suitable state.
    /// - Returns: Also the time at which the cluster had that state.
    func replicaCheckpoint(
        after newest: SnapshotManifest?, revision: Int64, _ paths: ClusterPaths
    ) async -> (file: ReplicaCheckpoint, time: Timestamp)? {
        guard let newest, newest.labels.clusterID == paths.timelineID,
            let (hash, time) = self.replicas.progress(in: paths.replicaDirectory)?.checkpoint(
                after: newest, clusterRevision: revision)
        else { return nil }
        let file = await ReplicaCheckpoint.make(
            at: hash, of: newest.labels.clusterID, in: paths.replicaDirectory, disk: self.backupDisk(for: paths))
        return file.map { ($0, time) }
    }
}
