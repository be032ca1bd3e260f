package import Backups
package import ClusterState
internal import Platform
package import Resources
internal import StateStore
internal import Synchronization

/// The workers of one cluster's copies. A turn of the reconciler starts what is due and never waits for it, so a copy that
/// is down delays nothing else.
package final class CopyWorkers: Sendable {
    /// How long one copy may delay a snapshot in total.
    private static let delayBudget = Duration.seconds(5)

    private let stores: StoreAccess
    private let workers = Mutex<[CopyWorker]>([])

    package init(stores: StoreAccess) {
        self.stores = stores
    }

    /// What the workers have published.
    /// - Parameter archive: The state of the first store's archive, with the spool.
    package func observations(of cluster: EtcdCluster, archive: ArchiveObservation?) -> [CopyObservation] {
        self.workers.withLock { $0 }.map { worker in
            worker.noteSpool(CopyJob.spool(of: archive, cluster.status)?.archive)
            return worker.observation
        }
    }

    /// Stops the workers of other copies, and starts what is due for these.
    package func run(
        _ locations: [CopyLocation], for cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster
    ) async {
        let old = self.workers.withLock { $0 }
        let current = locations.map { location in
            old.first { $0.location == location && $0.source == paths.backups }
                ?? CopyWorker(location, of: paths, stores: self.stores)
        }
        for worker in old where !current.contains(where: { $0 === worker }) { worker.stop() }
        self.workers.withLock { $0 = current }
        var observed = observed
        observed.copies = current.map(\.observation)
        for (place, worker) in current.enumerated() { await worker.run(CopyJob(cluster, paths, observed, copy: place)) }
    }

    /// Sends the last writes to each copy at a shutdown. The first store may be down, and the spool lost with the host.
    package func flush(_ archive: ArchiveObservation, within limit: Duration) async {
        let workers = self.workers.withLock { $0 }
        await self.stores.workers.start(waitingAtMost: limit) {
            await withTaskGroup(of: Void.self) { group in
                for worker in workers { group.addTask { await worker.flush(archive) } }
            }
        }
    }

    /// Passes what `stream` writes to the first store on to each idle copy of it. The copies finish in the background.
    func relaying(
        _ snapshot: PendingSnapshot, from writer: any SnapshotWriter, _ paths: ClusterPaths,
        stream: () async throws -> SnapshotManifest
    ) async throws -> SnapshotManifest {
        // A simulation reads each buffer after the stream has ended, so waiting for space would not help.
        let isInline = self.stores.workers.isInline
        // A fallback snapshot has the paths of a copy, which is no worker's source.
        let workers = self.workers.withLock { $0 }.filter { $0.source == paths.backups && $0.canReceive }
        let relays = workers.map { _ in SnapshotRelay(budget: isInline ? .zero : Self.delayBudget, clock: self.stores.clock) }
        writer.relay(to: relays)
        for (worker, relay) in zip(workers, relays) where !isInline { await worker.receive(snapshot, from: relay) }
        // A write to a first store that hangs outlasts the cancellation, and must not hold the copies' lanes.
        let result: Result<SnapshotManifest, any Error> = await withTaskCancellationHandler {
            do { return .success(try await stream()) } catch { return .failure(error) }
        } onCancel: {
            for relay in relays { relay.cancel() }
        }
        for (worker, relay) in zip(workers, relays) {
            relay.cancel()
            if isInline { await worker.receive(snapshot, from: relay) }
        }
        return try result.get()
    }

    /// Records a snapshot that was streamed to a copy.
    func add(_ snapshot: SnapshotManifest, to copy: String) {
        self.workers.withLock { $0 }.first { $0.location.name == copy }?.add(snapshot)
    }
}
