internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Runtimes
internal import Synchronization

/// The listings of clusters' WAL archives in their backup stores, for the catalog that `decide` uses.
///
/// An archive is listed again when the cluster's snapshots change, and once an hour. An observation waits only briefly for
/// that. Every decision builds a catalog, so it gets runs of ordinary segments as one.
final class ArchiveListings: Sendable {
    private static let lifetime: Duration = .seconds(3600)
    private static let backoff = Backoff(base: .seconds(60), cap: .seconds(900))

    /// What a listing depends on.
    private struct Key: Hashable {
        var root: String
        var snapshots: [String]
        var clusterID: String?
        var loss: LostLog?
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
    }

    private let disk: any Disk
    private let clock: any WallClock
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    init(disk: any Disk, clock: any WallClock) {
        self.disk = disk
        self.clock = clock
    }

    /// - Parameter damaged: The paths of the segments that verification found damaged.
    func listing(
        of places: ClusterPaths, _ snapshots: [SnapshotManifest], loss: LostLog?, damaged: Set<String>
    ) async -> ArchiveListing {
        let key = Key(root: places.archives, snapshots: snapshots.map(\.name), clusterID: places.timelineID, loss: loss)
        let (uid, now, disk) = (places.cluster.uid, self.clock.uptime(), self.disk)
        let isDue = self.entries.withLock { entries in
            if let entry = entries[uid] {
                let lifetime = entry.listing.failure == nil ? Self.lifetime : Self.backoff.longestDelay(after: entry.failures)
                if entry.isPending || entry.key == key && now - entry.askedAt < lifetime { return false }
            }
            let last = entries[uid]
            entries[uid] = Entry(
                key: key, askedAt: now, failures: last?.key == key ? last?.failures ?? 0 : 0,
                listing: last?.listing ?? ArchiveListing(), segments: last?.segments ?? [])
            return true
        }
        if isDue {
            await within(RemoteListings.timeout, self.clock) {
                // The spool is left out: the conditions are about what survives the loss of this host.
                let reader = try? await blocking {
                    var source = places.backupSource(snapshots, current: key.clusterID)
                    source.archiveRoots = [key.root]
                    let reader = CatalogReader(source, disk: disk)
                    return (segments: reader.contents.segments, failure: reader.unreadableRoots.first?.message)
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
        }
        return self.listing(of: uid, damaged: damaged, currentFor: key)
    }

    /// The last listing, for when the store does not respond.
    func lastListing(of places: ClusterPaths, damaged: Set<String>) -> ArchiveListing {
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

    func forget(_ uid: String) {
        self.entries.withLock { $0[uid] = nil }
    }
}
