package import Backups
package import ClusterState
package import Platform
internal import Recovery
internal import Runtimes
internal import Synchronization
internal import WALArchive

/// The listings of clusters' WAL archives in their backup stores, for the catalog that `decide` uses.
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
        var isPending = true
        /// How many listings with this key have failed in a row.
        var failures = 0
        var listing = ArchiveListing()
        /// Every segment of the last listing, and the paths of those that `listing` does not merge.
        var segments: [SegmentSummary] = []
        var unmerged: Set<String>?
        /// What the archiver had reported when the store was asked.
        var runStart: TimeMark?
        var isPruned = false

        /// Whether retention has removed the first entries since, or the archive has had an outage or a jump of the clock.
        func isOutdated(by archive: ArchiveObservation, at uptime: Duration) -> Bool {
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
    private let limiter = StartupLimiter()
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    package init(disk: any Disk, clock: any WallClock) {
        self.disk = disk
        self.clock = clock
        self.startedAt = clock.uptime()
    }

    /// For another store of the same clusters.
    package var withoutCache: ArchiveListings { ArchiveListings(disk: self.disk, clock: self.clock) }

    /// - Parameters:
    ///   - damaged: The paths of the segments that verification found damaged.
    ///   - waits: Whether to wait for the listing, however long it takes.
    package func listing(
        of places: ClusterPaths, _ snapshots: [SnapshotManifest], archive: ArchiveObservation?, damaged: Set<String>,
        waits: Bool = false
    ) async -> ArchiveListing {
        let key = Key(
            root: places.archives, snapshots: snapshots.map(\.name), clusterID: places.timelineID, loss: archive?.loss,
            storeChanges: archive?.storeChanges ?? 0)
        let (uid, now, disk) = (places.cluster.uid, self.clock.uptime(), self.disk)
        let isFirst = self.entries.withLock { $0[uid] == nil }
        let isDue = self.entries.withLock { entries in
            if let entry = entries[uid] {
                let lifetime = entry.listing.failure == nil ? Self.lifetime : Self.backoff.longestDelay(after: entry.failures)
                let isOutdated = archive.map { entry.isOutdated(by: $0, at: now) } ?? false
                if entry.isPending || entry.key == key && now - entry.askedAt < lifetime && !isOutdated { return false }
            }
            let last = entries[uid]
            entries[uid] = Entry(
                key: key, askedAt: now, failures: last?.key == key ? last?.failures ?? 0 : 0,
                listing: last?.listing ?? ArchiveListing(), segments: last?.segments ?? [],
                runStart: archive?.storedRunStart, isPruned: archive?.base.index ?? 0 > 0)
            return true
        }
        if isDue {
            let work: @Sendable () async -> Void = {
                // The spool is left out: the conditions are about what survives the loss of this host.
                let reader = try? await blocking {
                    defer { disk.releasePieces(at: key.root) }
                    var source = places.backupSource(snapshots, current: key.clusterID)
                    source.archiveRoots = [key.root]
                    // A segment that does not match its manifest is read, as far as that needs no identity.
                    let decoding = DecodingDisk(
                        disk, keyring: Keyring(remedy: "it is not read"), scratch: places.cluster.dataDirectory)
                    let reader = CatalogReader(source, disk: decoding, comparesManifests: true)
                    let segments = self.times.adding(
                        to: reader.contents.segments, of: places, source.inventory(on: disk), maxReads: Self.maxTimeReads,
                        includesUnmarked: now - self.startedAt >= Self.startupPeriod)
                    return (segments: segments, failure: reader.unreadableRoots.first?.message)
                }
                self.entries.withLock { entries in
                    entries[uid]?.isPending = false
                    entries[uid]?.listing.failure = reader?.failure
                    entries[uid]?.failures += 1
                    guard let reader, reader.failure == nil else { return }
                    entries[uid]?.failures = 0
                    entries[uid]?.segments = reader.segments
                    entries[uid]?.unmerged = nil
                }
            }
            let limited: @Sendable () async -> Void = { await self.limiter.run(work) }
            if waits { await work() } else { await within(RemoteListings.timeout, self.clock, isFirst ? limited : work) }
        }
        return self.listing(of: uid, damaged: damaged, currentFor: key)
    }

    /// The last listing, for when the store does not respond.
    package func lastListing(of places: ClusterPaths, damaged: Set<String>) -> ArchiveListing {
        self.listing(of: places.cluster.uid, damaged: damaged, currentFor: nil)
    }

    private func listing(of uid: String, damaged: Set<String>, currentFor key: Key?) -> ArchiveListing {
        self.entries.withLock { entries in
            guard var entry = entries[uid] else {
                var listing = ArchiveListing()
                listing.isCurrent = false
                return listing
            }
            if entry.unmerged != damaged {
                entry.listing.segments = entry.segments.mergingRuns(except: damaged)
                entry.unmerged = damaged
                entries[uid] = entry
            }
            entry.listing.isCurrent = !entry.isPending && entry.key == key && entry.listing.failure == nil
            return entry.listing
        }
    }

    package func forget(_ uid: String) {
        self.entries.withLock { $0[uid] = nil }
        self.times.forget(uid)
    }
}

extension ArchiveObservation {
    /// The start of the newest run of time marks, once the store has got that far.
    fileprivate var storedRunStart: TimeMark? {
        guard let runStart, let completeUntil, runStart.index <= self.position.index else { return nil }
        return runStart.time <= completeUntil ? runStart : nil
    }
}
