package import Backups
package import ClusterState
internal import Platform
package import StateStore
internal import Synchronization

/// The listings of one cluster's snapshots, by store. A caller waits only briefly for a store, and otherwise gets the last
/// listing with its time. A directory may be on a file server, so it is treated like a bucket.
package final class RemoteListings: Sendable {
    package typealias List = @Sendable () async throws(BackupError) -> SnapshotListing

    /// How long a store may take before that counts as a problem. A caller without a usable listing waits this long,
    /// unless the store has a problem already.
    package static let timeout = BackupThreads.responseTimeout
    /// How long a bucket's listing counts while this controller changes nothing there. Buckets charge for each request; a
    /// directory is listed in every turn.
    package static let lifetime: Duration = .seconds(60)
    /// How long a bucket is left alone after errors.
    static let backoff = Backoff(base: .seconds(5), cap: .seconds(30))

    /// What is known of a store.
    package struct Listing: Sendable, Hashable {
        package var snapshots: SnapshotListing?
        /// Nil if they are as the store has them now.
        package var trouble: BackupStoreProblem?
    }

    private struct Response {
        /// The last listing that succeeded, when it was requested, and after how many changes.
        var listed: (snapshots: SnapshotListing, at: Timestamp, changes: Int)?
        var error: BackupError?
        /// How many listings in a row have failed.
        var failures = 0
    }

    private struct Store {
        let owner: SnapshotOwner
        /// Its input is ``changes``.
        let task: PeriodicTask<Int, Response>
        /// How often this controller has changed the store.
        var changes = 0
        /// The number of the last run whose response was returned.
        var returnedRun: Int?
        var troubledSince: Timestamp?
    }

    private let workers: WorkerGroup
    private let lifetime: Duration
    private let timeout: Duration
    private let refreshTimeout: Duration
    /// By the store's path.
    private let stores = Mutex<[String: Store]>([:])

    /// - Parameters:
    ///   - lifetime: Zero to list at every call.
    ///   - refreshTimeout: How long a caller waits that only checks whether the last listing still holds.
    package init(
        _ workers: WorkerGroup, lifetime: Duration = RemoteListings.lifetime, timeout: Duration = RemoteListings.timeout,
        refreshTimeout: Duration = .milliseconds(250)
    ) {
        self.workers = workers
        self.lifetime = lifetime
        self.timeout = timeout
        self.refreshTimeout = refreshTimeout
    }

    /// Has a store listed again at the next call, because this controller has changed it, or tried to.
    package func invalidate(_ location: BackupLocation) { self.stores.withLock { $0[location.path]?.changes += 1 } }

    /// The same, because a store did not respond to another request. No caller waits for that listing.
    func noteOutage(of location: BackupLocation) {
        let now = self.workers.clock.now()
        self.stores.withLock { stores in
            guard var store = stores[location.path] else { return }
            store.changes += 1
            store.troubledSince = store.troubledSince ?? now
            stores[location.path] = store
        }
    }

    /// Calls `list` if that is due, and returns what is known then.
    package func listing(of location: BackupLocation, for owner: SnapshotOwner, _ list: @escaping List) async -> Listing {
        let store = self.stores.withLock { stores in
            if let store = stores[location.path], store.owner == owner { return store }
            var store = Store(owner: owner, task: PeriodicTask(in: self.workers))
            // A restore changes the owner several times, and an outage does not end by that.
            store.troubledSince = stores[location.path]?.troubledSince
            stores[location.path] = store
            return store
        }
        let (clock, lifetime) = (self.workers.clock, location.isInBucket ? self.lifetime : .zero)
        let (last, now) = (store.task.state.last?.run, clock.now())
        let isRefresh = last?.input == store.changes
        // A response that came after its caller had left is returned first. Otherwise a slow store would always seem late.
        if let last, isRefresh, last.number != store.returnedRun, clock.uptime() - last.uptime < Self.lifetime {
            return self.result(of: store, at: location.path)
        }
        let limit = isRefresh || store.troubledSince != nil ? self.refreshTimeout : self.timeout
        await store.task.startIfDue(for: store.changes, waitingAtMost: limit) { before in
            do throws(BackupError) {
                return (Response(listed: (try await list(), now, store.changes)), .every(lifetime))
            } catch {
                let response = Response(listed: before?.listed, error: error, failures: (before?.failures ?? 0) + 1)
                return (response, .every(min(lifetime, Self.backoff.longestDelay(after: response.failures))))
            }
        }
        return self.result(of: store, at: location.path)
    }

    /// The last listing that succeeded, for a store that does not respond now.
    package func lastListing(of location: BackupLocation, despite outage: String) -> Listing {
        let store = self.stores.withLock { $0[location.path] }
        let listed = store?.task.output?.listed
        let error = BackupError(.unavailable, outage.contains(location.path) ? outage : "\(location.path): \(outage)")
        return Listing(
            snapshots: listed?.snapshots, trouble: BackupStoreProblem(error, since: store?.troubledSince, listedAt: listed?.at))
    }

    /// A bucket's last listing, if it is recent, shows no problem, and its owner has changed only as during a restore. Listing
    /// again after each of those changes would prolong the outage.
    func listingBeforeRestore(of location: BackupLocation, for owner: SnapshotOwner) -> Listing? {
        guard location.isInBucket, let store = self.stores.withLock({ $0[location.path] }) else { return nil }
        let state = store.task.state
        guard state.running == nil, let (run, response) = state.last, response.error == nil, let listed = response.listed,
            listed.snapshots.conflict == nil, listed.changes == store.changes,
            self.workers.clock.uptime() - run.uptime < self.lifetime
        else { return nil }
        var earlier = owner
        earlier.clusterID = store.owner.clusterID
        earlier.succession = store.owner.succession
        return earlier == store.owner ? Listing(snapshots: listed.snapshots) : nil
    }

    private func result(of store: Store, at path: String) -> Listing {
        let (state, clock) = (store.task.state, self.workers.clock)
        let (listed, error) = (state.last?.output.listed, state.last?.output.error)
        let isLate = state.running.map { listed?.changes != $0.input || clock.uptime() - $0.uptime >= self.timeout } ?? false
        var listing = Listing(snapshots: listed?.snapshots)
        if error != nil || isLate {
            listing.trouble = BackupStoreProblem(
                error ?? BackupError(.unavailable, "\(path): the store has not responded yet"),
                since: store.troubledSince ?? state.running?.startedAt ?? clock.now(), listedAt: listed?.at,
                askedAt: (error == nil ? state.running : state.last?.run)?.startedAt)
        }
        self.stores.withLock { stores in
            guard stores[path]?.task === store.task else { return }
            stores[path]?.returnedRun = state.last?.run.number
            stores[path]?.troubledSince = listing.trouble?.since
        }
        return listing
    }
}

extension ObservedCluster {
    package mutating func setListing(_ listing: RemoteListings.Listing) {
        self.snapshots = listing.snapshots
        self.storeTrouble = listing.trouble
        self.backupFailure = listing.snapshots == nil ? listing.trouble?.error.message : nil
    }
}
