package import Backups
package import ClusterState
package import Platform
internal import Synchronization

/// What backup stores have listed. A directory may be on a file server, so it is treated like a bucket. Whoever looks waits for
/// an answer for a moment only: until there is one, what was listed before counts, with its time. So a store that is away holds
/// nobody up.
package final class RemoteListings: Sendable {
    package typealias List = @Sendable () async throws(BackupError) -> SnapshotListing

    /// How long a store may take before that counts as a problem. A look waits so long if it has no usable listing.
    package static let timeout = BackupThreads.responseTimeout
    /// How long a bucket's answer counts while this controller changes nothing there. Buckets charge for each request; a
    /// directory is listed at every look.
    package static let lifetime: Duration = .seconds(60)
    /// How long a bucket is left alone after errors.
    static let backoff = Backoff(base: .seconds(5), cap: .seconds(30))

    /// What is known of a store.
    package struct Listing: Sendable, Hashable {
        package var snapshots: SnapshotListing?
        /// Nil where they are as the store has them now.
        package var trouble: BackupStoreProblem?
    }

    /// The last look at a store, which is one cluster's.
    private struct Seen {
        var owner: SnapshotOwner
        var snapshots: SnapshotListing?
        var listedAt: Timestamp?
        var error: BackupError?
        /// How many listings in a row have failed.
        var failures = 0
        /// When the store was asked that gave this error.
        var erredAt: Timestamp?
        /// Since when no look found an answer without an error.
        var troubledSince: Timestamp?
        /// When the store was asked last, and whether that answer is still to come, or came when nobody waited any more.
        var askedAt: (time: Timestamp, uptime: Duration)?
        var isOut = false
        var isNews = false
        /// How often this controller changed the store before it was asked.
        var changes = 0
        /// The same for ``snapshots``.
        var listedChanges = 0

        init(_ owner: SnapshotOwner) { self.owner = owner }
    }

    /// Clusters may share a directory.
    private struct Key: Hashable {
        var path: String
        var uid: String
    }

    private struct State {
        var seen: [Key: Seen] = [:]
        /// How often this controller changed each store, by its path.
        var changes: [String: Int] = [:]
    }

    private let clock: any WallClock
    private let lifetime: Duration
    private let timeout: Duration
    private let refreshTimeout: Duration
    private let isBounded: Bool
    private let state = Mutex(State())

    /// - Parameters:
    ///   - lifetime: Zero for those who want to see what is there now.
    ///   - refreshTimeout: How long a look waits when it only checks whether the last answer still holds.
    ///   - isBounded: False to wait for every answer, however long it takes.
    package init(
        _ clock: any WallClock, lifetime: Duration = RemoteListings.lifetime, timeout: Duration = RemoteListings.timeout,
        refreshTimeout: Duration = .milliseconds(250), isBounded: Bool = true
    ) {
        self.clock = clock
        self.lifetime = lifetime
        self.timeout = timeout
        self.refreshTimeout = refreshTimeout
        self.isBounded = isBounded
    }

    /// Waits for work on a store, but no longer than `limit`. The work continues by itself then.
    package func wait(atMost limit: Duration, for work: @escaping @Sendable () async -> Void) async {
        guard self.isBounded else { return await work() }
        await within(limit, self.clock, work)
    }

    package func forget(_ uid: String) {
        self.state.withLock { $0.seen = $0.seen.filter { $0.key.uid != uid } }
    }

    /// Says that this controller has changed a store, or tried to: it is asked again at the next look.
    package func change(_ place: BackupLocation) {
        self.state.withLock { $0.changes[place.path, default: 0] += 1 }
    }

    /// What a cluster has in a store.
    package func look(at place: BackupLocation, for owner: SnapshotOwner, _ list: @escaping List) async -> Listing {
        let key = Key(path: place.path, uid: owner.uid)
        if let timeout = self.begin(key, owner, lifetime: place.isInBucket ? self.lifetime : .zero) {
            await self.wait(atMost: timeout) {
                let response: Result<SnapshotListing, BackupError>
                do throws(BackupError) { response = .success(try await list()) } catch { response = .failure(error) }
                self.receive(response, key, owner)
            }
        }
        return self.take(key)
    }

    /// A bucket's last listing, if it is recent, shows no problem, and its owner has changed only as during a restore. Listing
    /// again after each of those changes would prolong the outage.
    package func listingBeforeRestore(at place: BackupLocation, for owner: SnapshotOwner) -> SnapshotListing? {
        let (seen, changes) = self.state.withLock { ($0.seen[Key(path: place.path, uid: owner.uid)], $0.changes[place.path]) }
        guard place.isInBucket, let seen, !seen.isOut, seen.error == nil, seen.snapshots?.conflict == nil,
            seen.listedChanges == changes ?? 0, let askedAt = seen.askedAt, self.clock.uptime() - askedAt.uptime < self.lifetime
        else { return nil }
        var earlier = owner
        earlier.clusterID = seen.owner.clusterID
        earlier.succession = seen.owner.succession
        return earlier == seen.owner ? seen.snapshots : nil
    }

    /// - Returns: How long to wait for the answer; nil if the store is not to be asked now.
    private func begin(_ key: Key, _ owner: SnapshotOwner, lifetime: Duration) -> Duration? {
        let (time, uptime) = (self.clock.now(), self.clock.uptime())
        return self.state.withLock { state in
            var seen = state.seen[key].flatMap { $0.owner == owner ? $0 : nil } ?? Seen(owner)
            guard !seen.isOut else { return nil }
            let changes = state.changes[key.path] ?? 0
            let isRefresh = seen.askedAt != nil && seen.changes == changes
            if isRefresh, let askedAt = seen.askedAt {
                let pause = Self.backoff.longestDelay(after: seen.failures)
                let lasts = seen.isNews ? Self.lifetime : seen.error == nil ? lifetime : min(lifetime, pause)
                if uptime - askedAt.uptime < lasts { return nil }
            }
            seen.askedAt = (time, uptime)
            seen.isOut = true
            seen.changes = changes
            state.seen[key] = seen
            return isRefresh ? self.refreshTimeout : self.timeout
        }
    }

    private func receive(_ response: Result<SnapshotListing, BackupError>, _ key: Key, _ owner: SnapshotOwner) {
        self.state.withLock { state in
            guard var seen = state.seen[key], seen.owner == owner else { return }
            seen.isOut = false
            seen.isNews = true
            seen.failures = (try? response.get()) == nil ? seen.failures + 1 : 0
            switch response {
            case .success(let snapshots):
                (seen.snapshots, seen.listedAt, seen.error) = (snapshots, seen.askedAt?.time, nil)
                seen.listedChanges = seen.changes
            case .failure(let error): (seen.error, seen.erredAt) = (error, seen.askedAt?.time)
            }
            state.seen[key] = seen
        }
    }

    private func take(_ key: Key) -> Listing {
        let (now, uptime) = (self.clock.now(), self.clock.uptime())
        return self.state.withLock { state in
            guard var seen = state.seen[key] else { return Listing() }
            defer { state.seen[key] = seen }
            seen.isNews = false
            let silence = BackupError(.unavailable, "\(key.path): the store has not responded yet")
            let isUsable = seen.snapshots != nil && seen.listedChanges == seen.changes
            let isLate = seen.isOut && (!isUsable || uptime - (seen.askedAt?.uptime ?? .zero) >= self.timeout)
            guard let error = isLate ? seen.error ?? silence : seen.error else {
                seen.troubledSince = nil
                return Listing(snapshots: seen.snapshots)
            }
            let since = seen.troubledSince ?? (seen.isOut ? seen.askedAt?.time : nil) ?? now
            seen.troubledSince = since
            let trouble = BackupStoreProblem(
                error, since: since, listedAt: seen.listedAt, askedAt: seen.error == nil ? seen.askedAt?.time : seen.erredAt)
            return Listing(snapshots: seen.snapshots, trouble: trouble)
        }
    }
}
