package import Backups
package import ClusterState
package import Platform
internal import Recovery
package import Resources
internal import Runtimes
package import StateStore
internal import WALArchive

/// The listing of one cluster's WAL archives in one backup store, for the catalog that `decide` uses.
///
/// An archive is listed again when the cluster's snapshots change, when the archiver reports what the listing cannot
/// have, and once an hour. An observation waits only briefly for
/// that. Every decision builds a catalog, so it gets runs of ordinary segments as one.
package final class ArchiveListings: Sendable {
    private static let lifetime: Duration = .seconds(3600)
    private static let backoff = Backoff(base: .seconds(60), cap: .seconds(900))

    /// How many segments' time marks one listing adds at most.
    private static let maxTimeReads = 1024
    /// For how long after the start only the likely ones are read. Whoever restarts a controller may be about to restore.
    private static let startupPeriod: Duration = .seconds(600)

    /// What a listing depends on.
    private struct Key: Hashable {
        var root: String
        var snapshots: [String]
        var clusterID: String?
        var loss: LostLog?
        var storeChanges: Int
    }

    private struct Entry {
        var key: Key
        /// When the store was asked, by the clock's uptime.
        var askedAt: Duration
        /// How many listings with this key have failed in a row.
        var failures = 0
        var listing = ArchiveListing()
        /// Every segment of the last listing, and the paths of those that `listing` does not merge.
        var segments: [SegmentSummary] = []
        var unmerged: Set<String>?
        /// What the archiver had reported when the store was asked.
        var runStart: TimeMark?
        var isPruned = false
        var reachedSnapshot: String?

        /// Whether, since then, the archive has reached a snapshot, lost its first entries to retention, or had an outage or a
        /// jump of the clock.
        func isOutdated(by archive: ArchiveObservation, _ snapshots: [SnapshotManifest], at uptime: Duration) -> Bool {
            if let undated = self.listing.undatedSnapshot(of: snapshots, in: archive), undated.name != self.reachedSnapshot {
                return true
            }
            let own = self.listing.segments.lazy.filter { $0.clusterID == archive.clusterID }
            if archive.base.index > 0, !self.isPruned, own.contains(where: { $0.after == 0 }) { return true }
            guard let start = archive.storedRunStart, start != self.runStart, uptime - self.askedAt >= .seconds(60) else {
                return false
            }
            return !own.contains { $0.runs.contains { $0.first == start } }
        }
    }

    package let times = SegmentTimesCache()
    private let disk: any Disk
    private let clock: any WallClock
    private let startedAt: Duration
    private let limiter: StartupLimiter?
    private let task: PeriodicTask<Key, Entry>

    /// - Parameter limiter: Shared by all clusters, for their first listings.
    package init(disk: any Disk, workers: WorkerGroup, limiter: StartupLimiter? = nil) {
        self.disk = disk
        self.clock = workers.clock
        self.startedAt = workers.clock.uptime()
        self.limiter = limiter
        self.task = PeriodicTask(in: workers)
    }

    /// The listing of the first store, for an observation that has its snapshots and the archive's state.
    package func listing(of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster) async -> ArchiveListing {
        guard cluster.spec.backup?.archive != nil, !cluster.status.isPassive,
            let snapshots = observed.snapshots?.archiveBases(for: cluster)
        else { return ArchiveListing() }
        let damaged = observed.damagedSegmentPaths(cluster.status)
        // Listing a long archive takes seconds, which must not delay the start of a restored cluster.
        let isRestoring = cluster.status.operation?.type == .restore && cluster.status.clusterID == nil
        guard observed.storeTrouble == nil, !isRestoring else { return self.lastListing(damaged: damaged) }
        return await self.listing(of: paths, snapshots, archive: observed.archive, damaged: damaged)
    }

    /// - Parameters:
    ///   - damaged: The paths of the segments that verification found damaged.
    ///   - limit: How long to wait for a new listing; nil for however long it takes.
    package func listing(
        of places: ClusterPaths, _ snapshots: [SnapshotManifest], archive: ArchiveObservation?, damaged: Set<String>,
        waitingAtMost limit: Duration? = RemoteListings.timeout
    ) async -> ArchiveListing {
        let key = Key(
            root: places.archives, snapshots: snapshots.map(\.name), clusterID: places.timelineID, loss: archive?.loss,
            storeChanges: archive?.storeChanges ?? 0)
        let (now, state) = (self.clock.uptime(), self.task.state)
        if let archive, state.running == nil, state.last?.output.isOutdated(by: archive, snapshots, at: now) == true {
            self.task.invalidate()
        }
        await self.task.startIfDue(for: key, waitingAtMost: limit) { last in
            func read() async -> (segments: [SegmentSummary], failure: String?)? {
                try? await blocking { self.read(places, snapshots, at: now) }
            }
            let found = if last == nil, let limiter = self.limiter { await limiter.run(read) } else { await read() }
            var entry = Entry(
                key: key, askedAt: now, listing: last?.listing ?? ArchiveListing(), segments: last?.segments ?? [],
                runStart: archive?.storedRunStart, isPruned: archive?.base.index ?? 0 > 0,
                reachedSnapshot: archive?.newestReached(of: snapshots)?.name)
            entry.listing.failure = found?.failure
            guard let found, found.failure == nil else {
                entry.failures = (last?.key == key ? last?.failures ?? 0 : 0) + 1
                return (entry, .every(Self.backoff.longestDelay(after: entry.failures)))
            }
            entry.segments = found.segments
            return (entry, .every(Self.lifetime))
        }
        return self.lastListing(damaged: damaged, currentFor: self.task.state.running == nil ? key : nil)
    }

    /// The last listing, for when the store does not respond.
    package func lastListing(damaged: Set<String>) -> ArchiveListing { self.lastListing(damaged: damaged, currentFor: nil) }

    private func lastListing(damaged: Set<String>, currentFor key: Key?) -> ArchiveListing {
        var listing = ArchiveListing()
        listing.isCurrent = false
        self.task.amend { entry in
            if entry.unmerged != damaged {
                entry.listing.segments = entry.segments.mergingRuns(except: damaged)
                entry.unmerged = damaged
            }
            listing = entry.listing
            listing.isCurrent = entry.key == key && listing.failure == nil
        }
        return listing
    }

    /// Leaves the spool out: the conditions are about what survives the loss of this host. Blocks.
    private func read(
        _ places: ClusterPaths, _ snapshots: [SnapshotManifest], at uptime: Duration
    ) -> (segments: [SegmentSummary], failure: String?) {
        defer { self.disk.releasePieces(at: places.archives) }
        var source = places.backupSource(snapshots, current: places.timelineID)
        source.archiveRoots = [places.archives]
        // A segment that does not match its manifest is read, as far as that needs no identity.
        let decoding = DecodingDisk(
            self.disk, keyring: Keyring(remedy: "it is not read"), scratch: places.cluster.dataDirectory)
        let reader = CatalogReader(source, disk: decoding, comparesManifests: true)
        let segments = self.times.adding(
            to: reader.contents.segments, of: places, source.inventory(on: self.disk), maxReads: Self.maxTimeReads,
            includesUnmarked: uptime - self.startedAt >= Self.startupPeriod)
        return (segments, reader.unreadableRoots.first?.message)
    }
}

extension ArchiveListing {
    /// The newest snapshot whose last entry has reached the archive since this listing. Only the time mark of that entry tells
    /// where a recovery window begins. The snapshot's own time is earlier, and a restore refuses the time between the two.
    func undatedSnapshot(of snapshots: [SnapshotManifest], in archive: ArchiveObservation) -> SnapshotManifest? {
        let listed = self.segments.lazy.filter { $0.clusterID == archive.clusterID }.map(\.last).max() ?? 0
        return archive.newestReached(of: snapshots).flatMap { $0.lastEntry > max(listed, archive.base.index) ? $0 : nil }
    }
}

extension ArchiveObservation {
    fileprivate func newestReached(of snapshots: [SnapshotManifest]) -> SnapshotManifest? {
        snapshots.last { $0.labels.clusterID == self.clusterID && $0.lastEntry <= self.position.index }
    }

    /// The start of the newest run of time marks, once the store has got that far.
    fileprivate var storedRunStart: TimeMark? {
        guard let runStart, let completeUntil, runStart.index <= self.position.index else { return nil }
        return runStart.time <= completeUntil ? runStart : nil
    }
}
