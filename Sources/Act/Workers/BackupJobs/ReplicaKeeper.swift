internal import Backups
package import ClusterState
internal import EtcdWire
internal import Platform
internal import Recovery
package import Resources
internal import Runtimes
internal import Synchronization

/// Starts, updates and removes a cluster's warm replica.
package final class ReplicaKeeper: Sendable {
    package let worker: ReplicaWorker
    private let stores: StoreAccess
    /// What to report while no follower runs.
    private let absence = Mutex<ReplicaStatus?>(nil)
    /// The last result of bcrypt, which is too slow for every turn.
    private let passwordCheck = Mutex<(password: String, hash: String, matches: Bool)?>(nil)

    package init(stores: StoreAccess) {
        self.stores = stores
        self.worker = ReplicaWorker(disk: stores.disk, workers: stores.workers)
    }

    /// Nil once the replica is gone and none is wanted. Until then the status remembers it, also across a restart.
    package var status: ReplicaStatus? { self.worker.status ?? self.absence.withLock { $0 } }

    /// Whether authentication is enabled in the replica.
    package var hasUsers: Bool { self.worker.progress?.rootPasswordHash != nil }

    /// Whether a cluster with the replica's users would refuse root with this password.
    package func refuses(rootPassword password: String) async -> Bool {
        guard let hash = self.worker.progress?.rootPasswordHash else { return false }
        if let last = self.passwordCheck.withLock({ $0 }), last.password == password, last.hash == hash { return !last.matches }
        let matches = (try? await blocking { PasswordHash.matches(password, hash) }) ?? true
        self.passwordCheck.withLock { $0 = (password, hash, matches) }
        return !matches
    }

    package func run(
        _ work: BackgroundWork.Replica, for cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster
    ) async {
        switch work {
        case .remove(let reason):
            await self.remove(of: cluster, paths, reason: reason)
        case .followSource(let spec):
            guard let store = paths.standbySource else { return await self.hold(paths) }
            if let refusal = await self.stores.refusal(toRead: store.path, as: .standby, for: cluster) {
                return await self.hold(paths, unlessOf: refusal.revokedTimelines)
            }
            var source = paths
            source.backups = store
            let snapshots = observed.site?.source.flatMap { $0.failure == nil ? $0.snapshots : nil }
            await self.follow(
                spec, source, snapshots: snapshots, timeline: nil, role: .standby(ownTimeline: cluster.status.clusterID),
                pollInterval: min(.seconds(15), (cluster.spec.standby?.maxLag ?? .zero) / 20))
        case .followOwnStore(let spec, let maxLag):
            if let comparison = observed.comparison, let hash = comparison.agreedHash, let timeline = comparison.timelineID,
                let time = comparison.observedAt
            {
                let statuses = observed.probes.compactMap(\.status).filter { $0.header.revision >= hash.revision }
                let entry = paths.external == nil ? statuses.map(\.raftIndex).max() : nil
                self.worker.expect(
                    ExpectedHash(hash, timeline: timeline, time: time, entry: entry, isOfCompaction: comparison.isOfCompaction))
            }
            await self.follow(
                spec, paths, snapshots: observed.snapshots?.snapshots, timeline: paths.timelineID, maxLag: maxLag,
                results: cluster.status.backup.verification?.results(for: observed.archives.segments) ?? VerificationResults())
        }
    }

    package func remove(of cluster: EtcdCluster, _ paths: ClusterPaths, reason: ReplicaStatus? = nil) async {
        var status = reason
        if cluster.status.backup.replica != nil || self.worker.progress != nil {
            do { try await self.worker.remove(self.worker.directory ?? paths.replicaDirectory) } catch {
                status = ReplicaStatus(.failed, "it cannot be removed: \(error)")
            }
        }
        self.absence.withLock { $0 = status }
    }

    /// Keeps a standby's replica as it is, and reads no store.
    /// - Parameter revoked: The timelines whose owner has withdrawn them. A replica of one of these is deleted.
    private func hold(_ paths: ClusterPaths, unlessOf revoked: [String] = []) async {
        let directory = paths.replicaDirectory
        _ = self.stores.quota?.account(for: .replica, in: directory, of: paths.cluster.namespace)
        await self.worker.hold(in: directory)
        guard let timeline = self.worker.status?.timelineID, revoked.contains(timeline) else { return }
        // If this fails, the next turn finds the replica again.
        try? await self.worker.remove(directory)
        await self.worker.hold(in: directory)
    }

    /// Keeps a replica of the backups in `paths.backups`, which are only read. It does not wait for the store.
    /// - Parameters:
    ///   - snapshots: Nil if they cannot be listed.
    ///   - timeline: Nil for the store's newest.
    private func follow(
        _ spec: ReplicaSpec, _ paths: ClusterPaths, snapshots: [SnapshotManifest]?, timeline: String?,
        role: ReplicaSource.Role = .cache, pollInterval: Duration = .zero, maxLag: Duration = .seconds(30),
        results: VerificationResults = VerificationResults()
    ) async {
        var reserve = self.stores.replicaReserve(for: paths)
        if let quota = reserve.quota {
            // A restore continues the follower's open database, and must not fail on a limit for replicas.
            reserve.quota = { [weak worker = self.worker] in worker?.isSuspended == true ? nil : quota($0) }
        }
        let source = snapshots.map { snapshots in
            var backups = paths.backupSource(snapshots, current: timeline)
            backups.archiveRoots = [paths.archives]
            backups.results = results
            var source = ReplicaSource(backups, spec: spec, maxLag: maxLag, role: role) { [stores, reserve] in
                (try stores.files(of: paths.backups), stores.backupDisk(for: paths, reserve: reserve, job: IOJob(.background)))
            }
            source.pollInterval = max(source.pollInterval, pollInterval)
            return source
        }
        await self.worker.follow(source, in: paths.replicaDirectory)
    }
}
