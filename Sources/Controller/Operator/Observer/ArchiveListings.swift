internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Runtimes
internal import Synchronization

/// The listings of clusters' WAL archives in their backup stores, for the catalog that `decide` uses.
///
/// An archive is listed again when the cluster's snapshots change, and once an hour. An observation waits only briefly for
/// that.
final class ArchiveListings: Sendable {
    private static let lifetime: Duration = .seconds(3600)
    private static let retryInterval: Duration = .seconds(60)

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
        var listing = ArchiveListing()
    }

    private let disk: any Disk
    private let clock: any WallClock
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    init(disk: any Disk, clock: any WallClock) {
        self.disk = disk
        self.clock = clock
    }

    func listing(of places: ClusterPaths, _ snapshots: [SnapshotManifest], loss: LostLog?) async -> ArchiveListing {
        let key = Key(root: places.archives, snapshots: snapshots.map(\.name), clusterID: places.cluster.clusterID, loss: loss)
        let (uid, now, disk) = (places.cluster.uid, self.clock.uptime(), self.disk)
        let isDue = self.entries.withLock { entries in
            if let entry = entries[uid] {
                let lifetime = entry.listing.failure == nil ? Self.lifetime : Self.retryInterval
                if entry.isPending || entry.key == key && now - entry.askedAt < lifetime { return false }
            }
            entries[uid] = Entry(key: key, askedAt: now, listing: entries[uid]?.listing ?? ArchiveListing())
            return true
        }
        if isDue {
            await within(RemoteListings.timeout, self.clock) {
                // The spool is left out: the conditions are about what survives the loss of this host.
                let reader = try? await blocking {
                    var source = places.backupSource(snapshots, current: key.clusterID)
                    source.archiveRoots = [key.root]
                    source.datesEverySnapshot = false
                    let reader = CatalogReader(source, disk: disk)
                    return (segments: reader.contents.segments, failure: reader.unreadableRoots.first?.message)
                }
                self.entries.withLock { entries in
                    entries[uid]?.isPending = false
                    entries[uid]?.listing.failure = reader?.failure
                    if let reader, reader.failure == nil { entries[uid]?.listing.segments = reader.segments }
                }
            }
        }
        return self.entries.withLock { entries in
            var listing = entries[uid]?.listing ?? ArchiveListing()
            listing.isCurrent = entries[uid].map { !$0.isPending && $0.key == key && $0.listing.failure == nil } ?? false
            return listing
        }
    }

    /// The last listing, for when the store does not respond.
    func lastListing(of places: ClusterPaths) -> ArchiveListing {
        var listing = self.entries.withLock { $0[places.cluster.uid]?.listing } ?? ArchiveListing()
        listing.isCurrent = false
        return listing
    }

    func forget(_ uid: String) {
        self.entries.withLock { $0[uid] = nil }
    }
}
