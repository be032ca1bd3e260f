internal import Logging
internal import Platform
internal import Resources
internal import StateStore

/// Removes the objects of orders and drills that are no longer kept, while the controller leads. It works from the informers'
/// copies, so it reads nothing while there is nothing to do; each write compares the revision that was seen.
struct HistoryKeeper: Sendable {
    let objects: ObjectStore
    let clock: any WallClock
    let log: Logger

    static let interval: Duration = .seconds(60)
    /// Writes at one look. What is left over has time until the next.
    static let batch = 100

    /// Runs until the task is cancelled.
    func run(
        _ clusters: Informer<EtcdCluster>, _ snapshots: Informer<EtcdSnapshot>, _ restores: Informer<EtcdRestore>
    ) async {
        let drills = Informer<EtcdDrill>(
            client: self.objects.client, clock: self.clock, seed: UInt64(self.clock.now().nanoseconds), logger: self.log
        ) { _ in }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await drills.run() }
            group.addTask {
                while !Task.isCancelled {
                    await self.look(clusters.snapshot, snapshots.snapshot, restores.snapshot, drills.snapshot)
                    guard (try? await self.clock.sleep(for: Self.interval)) != nil else { return }
                }
            }
        }
    }

    /// Does what is due now, up to ``batch`` writes.
    func look(
        _ clusters: InformerSnapshot<EtcdCluster>, _ snapshots: InformerSnapshot<EtcdSnapshot>,
        _ restores: InformerSnapshot<EtcdRestore>, _ drills: InformerSnapshot<EtcdDrill>
    ) async {
        // Without a list of the clusters, all would seem to be gone.
        guard clusters.isFilled, snapshots.isFilled, restores.isFilled, drills.isFilled else { return }
        var living = clusters.unreadable.mapValues { _ in History.Cluster() }
        living.merge(clusters.objects.mapValues { History.Cluster($0) }) { _, readable in readable }
        let objects: [any HistoryObject] =
            Array(snapshots.objects.values) + Array(restores.objects.values) + Array(drills.objects.values)
        let steps = History(clusters: living, now: self.clock.now()).steps(for: objects)
        var removed = 0
        for step in steps.filter({ !$0.object.metadata.isHeldByOthers }).prefix(Self.batch) where !Task.isCancelled {
            do throws(ObjectStoreError) {
                switch step {
                case .remove(let object):
                    if try await self.objects.finish(object, at: self.clock.now()) { removed += 1 }
                case .mark(let object): _ = try await self.objects.update(object)
                case .end(let object): try await self.end(object)
                }
            } catch {
                // It has changed, or is gone: the next look decides anew.
                if error.code == .conflict || error.code == .notFound { continue }
                return self.log.warning("finished objects cannot be removed at the moment: \(error)")
            }
        }
        if removed > 0 { self.log.info("removed \(removed) finished requests and drills") }
    }

    private func end(_ object: some HistoryObject) async throws(ObjectStoreError) {
        let stored = try await self.objects.update(object)
        guard let (reason, message) = Self.refusal(of: stored) else { return }
        let kind = type(of: stored).kind
        self.log.warning(
            "\(kind) \(stored.metadata.name): \(message)", metadata: .cluster(stored.clusterName, in: stored.metadata.namespace)
        )
        let event = Event(
            regarding: "\(kind)/\(stored.metadata.name)", type: .warning, reason: reason, message: message,
            time: self.clock.now())
        await EventRecorder(objects: self.objects).record(event, namespace: stored.metadata.namespace)
    }

    /// What is told of an order that waited in vain for its cluster.
    private static func refusal(of object: some HistoryObject) -> (reason: String, message: String)? {
        switch object {
        case let snapshot as EtcdSnapshot: ("SnapshotRefused", snapshot.status.message)
        case let restore as EtcdRestore: ("RecoveryRefused", restore.status.message)
        default: nil
        }
    }
}
