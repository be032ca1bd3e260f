package import Backups
package import ClusterState
internal import Platform
package import Resources
internal import StateStore
internal import Synchronization

/// Keeps one cluster's ``SignOfLife`` in each of its stores, and asks the other clusters there for theirs.
///
/// It has a timer of its own, because an idle cluster has too few turns to answer in time.
package final class LifeKeeper: Sendable {
    private struct Lane {
        var job: LifeRound.Job
        let task: PeriodicTask<LifeRound.Job, LifeRound>
    }

    private let stores: StoreAccess
    private let lanes = Mutex<[BackupLocation: Lane]>([:])

    package init(stores: StoreAccess) {
        self.stores = stores
    }

    /// Brings the work up to date with the spec and the last listings.
    /// - Parameter hasClaimedStore: Whether the first store was listed with a claim.
    package func run(for cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, hasClaimedStore: Bool) async
    {
        var listings: [(store: BackupLocation, listing: SnapshotListing?)] = [(paths.backups, observed.snapshots)]
        listings += paths.copies.map { copy in (copy.store, observed.copies.first { $0.name == copy.name }?.snapshots) }
        if cluster.spec.backup == nil || cluster.status.isPassive { listings = [] }
        let owner = paths.snapshotOwner
        var jobs: [BackupLocation: LifeRound.Job] = [:]
        for (store, listing) in listings {
            var job = LifeRound.Job(writer: owner.writer)
            job.ownsStore = owner.claimsStore && hasClaimedStore && listing != nil && listing?.conflict == nil
            job.supersededUID = cluster.spec.backup?.supersedes
            if let listing, cluster.metadata.deletionTimestamp == nil {
                var signs = [cluster.awaitedHolder(in: listing)].compactMap(\.self)
                if job.ownsStore { signs += listing.otherClusters.freshSigns.values }
                job.others = Set(signs.filter(job.mayExpire).map(\.uid))
            }
            jobs[store] = job
        }
        self.lanes.withLock { [jobs] lanes in
            lanes = lanes.filter { jobs[$0.key] != nil }
            for (store, job) in jobs {
                lanes[store] = Lane(job: job, task: lanes[store]?.task ?? PeriodicTask(in: self.stores.workers))
            }
        }
        for (store, _) in listings { await self.step(in: store) }
    }

    /// See ``OtherClusters/askFailure``.
    package func askFailure(in store: BackupLocation) -> String? {
        self.lanes.withLock { $0[store] }?.task.output?.askFailure
    }

    private func step(in location: BackupLocation) async {
        guard let lane = self.lanes.withLock({ $0[location] }) else { return }
        let (job, clock) = (lane.job, self.stores.clock)
        await lane.task.startIfDue(for: job) { last in
            let last = last ?? LifeRound()
            guard let files = (self.stores.store(location) as? FileSnapshotStore)?.files,
                let round = try? await blocking({ last.next(job, in: files, clock: clock) })
            else { return (last, .after(job.interval)) }
            if round.hasNews { self.stores.noteChange(location) }
            return (round, .after(job.interval))
        } then: { _ in
            guard !self.stores.workers.isInline, (try? await clock.sleep(for: job.interval)) != nil else { return }
            await self.step(in: location)
        }
    }
}
