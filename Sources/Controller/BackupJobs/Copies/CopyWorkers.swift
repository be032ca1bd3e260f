package import BackupAccess
internal import Backups
package import ClusterState
internal import Platform
package import Resources
internal import Runtimes
internal import Synchronization

/// The workers of all clusters' copies. A turn of the reconciler starts what is due and never waits for it, so a copy that
/// is down delays nothing else.
package final class CopyWorkers: Sendable {
    /// How long one copy may delay a snapshot in total.
    private static let delayBudget = Duration.seconds(5)

    private let isAwaited: Bool
    /// By the cluster's uid.
    private let workers = Mutex<[String: [CopyWorker]]>([:])

    /// - Parameter isAwaited: True to do all work within the turn, as a deterministic simulation must.
    package init(isAwaited: Bool) {
        self.isAwaited = isAwaited
    }

    package func observe(
        _ cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, stores: StoreAccess
    ) async -> [CopyObservation] {
        let (uid, locations) = (cluster.metadata.uid, cluster.status.isStandby ? [] : paths.copies)
        let current = self.workers.withLock { workers in
            let old = workers[uid] ?? []
            let kept = locations.map { location in
                old.first { $0.location == location && $0.source == paths.backups }
                    ?? CopyWorker(location, of: paths.backups, stores: stores)
            }
            for worker in old where !kept.contains(where: { $0 === worker }) { worker.stop() }
            workers[uid] = kept.isEmpty ? nil : kept
            return kept
        }
        var observed = observed
        observed.copies = current.map(\.observation)
        for (place, worker) in current.enumerated() {
            worker.update(CopyJob(cluster, paths, observed, copy: place))
            guard !self.isAwaited else {
                await worker.copySnapshots()
                await worker.sendWAL()
                if await worker.catchUp() { await worker.sendWAL() }
                await worker.copySnapshots()
                continue
            }
            Task { await worker.copySnapshots() }
            Task { await worker.keepSendingWAL() }
            Task { if await worker.catchUp() { await worker.keepSendingWAL() } }
        }
        return current.map(\.observation)
    }

    /// Passes what `stream` writes to the first store on to each idle copy of it. The copies finish in the background.
    func relaying(
        _ snapshot: PendingSnapshot, from writer: any SnapshotWriter, _ paths: ClusterPaths, clock: any WallClock,
        stream: () async throws -> SnapshotManifest
    ) async throws -> SnapshotManifest {
        // A simulation reads each buffer after the stream has ended, so waiting for space would not help.
        let budget = self.isAwaited ? .zero : Self.delayBudget
        // A fallback snapshot has the paths of a copy, which is no worker's source.
        let workers = self.workers.withLock { $0[paths.cluster.uid] ?? [] }.filter { $0.source == paths.backups }
        let receivers = workers.compactMap { worker in
            worker.reserveSnapshotLane().map { (worker: worker, job: $0, relay: SnapshotRelay(budget: budget, clock: clock)) }
        }
        let relays = receivers.map(\.relay)
        writer.relay(to: relays)
        for (worker, job, relay) in receivers where !self.isAwaited {
            Task {
                await worker.receive(snapshot, from: relay, job)
                await worker.copySnapshots()
            }
        }
        // A write to a first store that hangs outlasts the cancellation, and must not hold the copies' lanes.
        let result: Result<SnapshotManifest, any Error> = await withTaskCancellationHandler {
            do { return .success(try await stream()) } catch { return .failure(error) }
        } onCancel: {
            for relay in relays { relay.cancel() }
        }
        for (worker, job, relay) in receivers {
            relay.cancel()
            if self.isAwaited { await worker.receive(snapshot, from: relay, job) }
        }
        return try result.get()
    }

    /// Records a snapshot that was streamed to a copy.
    func add(_ snapshot: SnapshotManifest, to copy: String, of uid: String) {
        self.workers.withLock { $0[uid] }?.first { $0.location.name == copy }?.add(snapshot)
    }

    package func forget(_ uid: String) {
        for worker in self.workers.withLock({ $0.removeValue(forKey: uid) }) ?? [] { worker.stop() }
    }
}
