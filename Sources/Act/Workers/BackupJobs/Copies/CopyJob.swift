internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import WALArchive

/// A snapshot that is about to be streamed to the first store.
struct PendingSnapshot: Sendable {
    let name: String
    let labels: SnapshotLabels
    /// The size of the member's database.
    let sizeBytes: Int64
    let isEncoded: Bool
    /// Listed just before, so it may be newer than the last turn's listing.
    let firstStore: SnapshotListing
}

/// What one turn of the reconciler knows that a copy needs, and the decisions that follow from it. Pure.
struct CopyJob: Sendable {
    let cluster: EtcdCluster
    let paths: ClusterPaths
    let location: CopyLocation
    /// The first store's snapshots that may be copied, oldest first.
    private(set) var snapshots: [SnapshotManifest]
    /// The uids of the clusters whose snapshots in the first store have passed to this one, whether or not it has their data.
    private let earlierOwners: Set<String>
    /// Those whose data it has.
    private let ancestors: Set<String>
    let archive: ArchiveObservation?
    /// What the spool has of the current timeline, and where that ends. Nil unless this controller archives it.
    var spool: (archive: ArchiveObservation, end: SpoolEnd)?
    /// The least time between two uploads from the spool.
    let uploadInterval: Duration
    /// Whether the first store responds, and the cluster owns it. Otherwise nothing is read from it.
    let mayCopy: Bool
    /// Whether the copy's retention may remove anything. It pauses whenever that of the first store does.
    let mayRemove: Bool
    let owner: SnapshotOwner
    let peers: [CopySeparation.Peer]
    let restored: RestoredTimeline?

    init(_ cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, copy place: Int) {
        let (status, listing, location) = (cluster.status, observed.snapshots, paths.copies[place])
        self.cluster = cluster
        self.paths = paths
        self.location = location
        self.peers = CopySeparation.Peer.all(before: place, cluster, paths, observed)
        self.restored = RestoredTimeline(cluster, observed)
        self.snapshots = Self.copyable(in: listing, cluster)
        self.earlierOwners = Self.owners(of: listing?.snapshots ?? [], in: listing)
        self.ancestors = Self.owners(of: self.snapshots, in: listing)
        self.archive = observed.archive.flatMap { $0.clusterID == status.currentTimeline ? $0 : nil }
        self.spool = Self.spool(of: observed.archive, status)
        // A bucket charges for each piece, and a directory does not.
        let backup = cluster.spec.backup
        let interval = min((backup?.archive?.maxLag ?? .zero) * 3 / 5, (backup?.copies[place].maxLag ?? .zero) / 3)
        self.uploadInterval = location.store.isInBucket ? max(interval, .milliseconds(500)) : .milliseconds(500)
        self.mayCopy =
            listing != nil && observed.storeTrouble == nil && listing?.conflict == nil && status.currentTimeline != nil
        self.mayRemove =
            self.mayCopy && RetentionPause(cluster, status, observed) == nil && !observed.hasIdentityMismatch
            && status.rollbackID == nil && paths.snapshotOwner.claimsStore
            && status.backup[verificationOf: location.name]?.damage(isCopy: true) == nil

        var owner = paths.snapshotOwner(in: location)
        owner.claimsStore = owner.claimsStore && self.mayCopy
        owner.deletedUIDs = self.earlierOwners.subtracting(listing?.otherClusters.undeleted ?? []).subtracting([owner.uid])
        owner.retentionPolicy = cluster.spec.backup.map { RetentionPolicy($0, status, copy: location.name) }
        // A pin follows its snapshot. An unpin applies to the copy only by the annotation, like any other removal.
        for name in listing?.pinned ?? [] where owner.pinChanges[name] == nil { owner.pinChanges[name] = true }
        self.owner = owner
    }

    static func spool(
        of first: ArchiveObservation?, _ status: EtcdClusterStatus
    ) -> (archive: ArchiveObservation, end: SpoolEnd)? {
        guard let first, let spool = first.spool, spool.clusterID == status.currentTimeline, let end = spool.end else {
            return nil
        }
        var archive = ArchiveObservation(
            base: first.base, position: spool.position, clusterID: spool.clusterID, openedAt: first.openedAt)
        archive.completeUntil = spool.completeUntil
        archive.runStart = spool.runStart
        return (archive, end)
    }

    /// The uids of the clusters that took the snapshots, or had inherited them and were never deleted.
    private static func owners(of snapshots: [SnapshotManifest], in listing: SnapshotListing?) -> Set<String> {
        let others = listing?.otherClusters ?? OtherClusters()
        let heirs = others.undeleted.filter { uid in snapshots.contains { others.had($0, in: uid) } }
        return heirs.union(snapshots.map(\.labels.originUID)).subtracting([""])
    }

    private static func copyable(in listing: SnapshotListing?, _ cluster: EtcdCluster) -> [SnapshotManifest] {
        let damaged = cluster.status.backup.verification?.results(for: []).damagedSnapshots ?? [:]
        return SnapshotLineage(cluster, cluster.status, listing).own.filter {
            damaged[$0.name] == nil && $0.coldStorageClass == nil
        }
    }

    /// Whether a snapshot that is being taken would be the next one to copy, if the first store had it already.
    func wants(_ snapshot: PendingSnapshot, in listing: SnapshotListing) -> Bool {
        // Its contents are not known yet, so it counts as the newest of its timeline.
        let contents = SnapshotContents(
            revision: .max, compactRevision: 0, raftIndex: .max, raftTerm: 0, keys: 0, rows: 0, members: [])
        var (job, first) = (self, snapshot.firstStore)
        first.snapshots.append(
            SnapshotManifest(
                name: snapshot.name, uri: "", labels: snapshot.labels, sizeBytes: snapshot.sizeBytes, sha256: "",
                contents: contents, previous: ""))
        job.snapshots = Self.copyable(in: first, self.cluster)
        return listing.conflict == nil && job.missing(from: listing).first?.name == snapshot.name
    }

    /// The uid of an earlier cluster that still has snapshots in the copy, although those in the first store have passed to this
    /// one. A restored cluster claims the copy without a conflict, and must take them over too, with their retention record.
    func predecessor(in listing: SnapshotListing) -> String? {
        guard self.mayCopy else { return nil }
        switch listing.conflict {
        case .otherCluster(let uid)?: return self.earlierOwners.contains(uid) ? uid : nil
        case nil: return listing.others.last { self.ancestors.contains($0.labels.uid) }?.labels.uid
        default: return nil
        }
    }

    /// Whether a later job may take the copy from the cluster that has it, without any change by the user: this cluster is not
    /// created yet, or the first store has passed to it from that one.
    func defersTakeover(of listing: SnapshotListing) -> Bool {
        guard !self.mayCopy, case .otherCluster(let uid)? = listing.conflict else { return false }
        return (self.cluster.status.clusterID == nil && self.cluster.status.standby == nil) || self.earlierOwners.contains(uid)
    }

    /// The results of verifying this copy.
    var verification: VerificationStatus? { self.cluster.status.backup[verificationOf: self.location.name] }
    var damagedSegments: Set<String> { self.verification?.damagedSegmentPaths ?? [] }

    /// The snapshots that the copy lacks and would keep, in the order in which to copy them.
    ///
    /// Timelines are ordered by the chain of manifests, so none is copied after a later one. Within one, the newest is first.
    /// Checkpoints come last, because the first store may remove one before it is copied.
    func missing(from listing: SnapshotListing) -> [SnapshotManifest] {
        guard let rules = self.retention(listing)?.effectiveRules else { return [] }
        let present = Set((listing.snapshots + listing.others).map(\.name))
        let copied = Set(listing.snapshots.map(\.labels.clusterID))
        var timelines: [String] = []
        for snapshot in self.snapshots where !timelines.contains(snapshot.labels.clusterID) {
            timelines.append(snapshot.labels.clusterID)
        }
        // A fallback snapshot may have begun a timeline that the first store does not have yet.
        let unshared = listing.snapshots.map(\.labels).filter { !timelines.contains($0.clusterID) }
        let current = self.cluster.status.currentTimeline
        timelines.removeFirst(timelines.lastIndex(where: copied.contains) ?? 0)
        timelines.removeAll { id in
            id != current && unshared.contains { $0.clusterID == current || $0.ancestorClusterIDs.contains(id) }
        }
        let absent = self.snapshots.filter {
            !present.contains($0.name) && listing.damaged["\($0.name).manifest.json"] == nil
        }
        // Each store numbers its own manifests, so the timelines that only the copy has are placed before the others.
        var union = SnapshotLineage(self.cluster, self.cluster.status, listing).own + absent
        for place in union.indices {
            union[place].number = Int64(timelines.firstIndex(of: union[place].labels.clusterID) ?? -1)
        }
        let pinned = listing.pins(of: self.cluster).union(self.owner.pinChanges.filter(\.value).keys)
        let kept = Set(rules.verdicts(on: union, pinned: pinned).filter(\.isKept).map(\.snapshot.name))
        let wanted = absent.filter { kept.contains($0.name) || self.cluster.status.rollbackID != nil }.reversed()
        return timelines.flatMap { id in
            let own = wanted.filter { $0.labels.clusterID == id }
            return own.filter { !$0.labels.isCheckpoint } + own.filter(\.labels.isCheckpoint)
        }
    }

    /// The snapshots that the copy's retention no longer keeps, oldest first.
    func expired(in copy: CopyObservation) -> [SnapshotManifest] {
        guard self.mayRemove, let listing = copy.snapshots, copy.archives.isCurrent else { return [] }
        return self.retention(listing)?.expired(in: copy.catalogUnderRetention(self.cluster, self.cluster.status)) ?? []
    }

    private func retention(_ listing: SnapshotListing) -> StoreRetention? {
        var listing = listing
        listing.pinned.formUnion(self.owner.pinChanges.filter(\.value).keys)
        return StoreRetention(self.cluster, self.cluster.status, listing, copy: self.location.name)
    }

    /// What the WAL in the copy is kept for; nil while none of it may go.
    func kept(in listing: SnapshotListing, missing: [SnapshotManifest]) -> KeptSnapshots? {
        guard self.mayRemove, let retention = self.retention(listing) else { return nil }
        var all = listing
        // Until the copy has the first snapshot after a restore, the WAL before that is all that it has of the new timeline.
        let unsaved = self.restored?.origin(for: listing)?.timelineID
        all.snapshots += missing.filter { $0.labels.clusterID != unsaved }
        // A snapshot that is damaged in the first store may be intact here, so its WAL stays for as long as usual.
        var cluster = self.cluster
        cluster.status.backup.verification = self.verification
        return KeptSnapshots(all, cluster, retention: retention, isCopy: true)
    }

    /// - Returns: Nil if there is no WAL to copy from the first store.
    func walRequest(_ listing: SnapshotListing, missing: [SnapshotManifest]) -> ArchiveCopier.Request? {
        guard self.cluster.spec.backup?.archive != nil, self.mayCopy, listing.conflict == nil,
            let timeline = self.cluster.status.currentTimeline.flatMap({ UInt64($0, radix: 16) })
        else { return nil }
        let all = (listing.snapshots + missing).compactMap { UInt64($0.labels.clusterID, radix: 16) }.map { ($0, UInt64(0)) }
        return ArchiveCopier.Request(
            timeline: timeline,
            oldestEntries: self.kept(in: listing, missing: missing)?.oldest ?? Dictionary(all) { $1 })
    }
}
