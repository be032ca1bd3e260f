/// Identifies the cluster that owns a snapshot, in a store that several clusters may share.
package struct SnapshotOwner: Sendable, Hashable {
    /// What a cluster that is new to a store does about other clusters of its name that have backups there.
    package enum Succession: Sendable, Hashable {
        /// It writes next to them, and takes nothing from them.
        case shares
        /// It takes the store only from the cluster with this uid; from none if nil.
        case supersedes(String?)
        /// It takes the store from whichever cluster has it.
        case supersedesAny
    }

    /// The cluster and its controller's term.
    package var writer: StoreWriter
    /// Hexadecimal. Identifies older snapshots, which have no mark.
    package var clusterID: String?
    package var succession = Succession.shares
    /// Whether ``SnapshotStore/tend(_:)`` takes ownership of the store. Otherwise the first snapshot does.
    package var claimsStore = false
    /// Whether an election among the cluster's hosts has given it its term, and so has replaced the writers of earlier ones.
    package var isElected = false
    /// The uid of a lost cluster whose latest backup this one was created from, and whose snapshots it takes over.
    package var predecessorUID: String?
    /// `spec.backup.supersedes`, whatever the ``succession`` is.
    package var supersededUID: String?
    /// For a copy: the clusters that the first store shows as deleted. A deletion releases only that store.
    package var deletedUIDs: Set<String> = []
    /// Whether its last snapshot was written to this store, so that an empty one is not a new one.
    package var hasUsedStore = false
    /// The ID that the store had then; nil if it is not known.
    package var storeID: String?
    /// Distinguishes the ID of a new store from those of the cluster's earlier stores at the same location.
    package var storeIDSeed = ""
    /// The snapshots that ``SnapshotStore/tend(_:)`` pins (true) or unpins (false), by name.
    package var pinChanges: [String: Bool] = [:]
    /// What the store's ``RetentionRecord`` is to say, and the IDs of the changes that the user has approved.
    package var retentionPolicy: RetentionPolicy?
    package var retentionApprovals: Set<String> = []

    /// The writer, which is refused by any store but the one with ``storeID``.
    package var boundWriter: StoreWriter {
        var writer = self.writer
        writer.requiredStoreID = self.storeID
        return writer
    }

    /// The mark of its snapshots.
    package var uid: String { self.writer.uid }
    /// `default/orders`: the mark once the cluster was deleted, for the next one of that name.
    package var key: String { self.writer.cluster }
    /// `orders`
    var name: String { self.key.split(separator: "/").last.map(String.init) ?? self.key }

    package init(uid: String, key: String, clusterID: String?) {
        self.writer = StoreWriter(cluster: key, uid: uid)
        self.clusterID = clusterID
    }

    /// Whether this cluster took the snapshot, or has marked it as its own.
    func took(_ snapshot: SnapshotManifest) -> Bool {
        let labels = snapshot.labels
        return labels.uid.isEmpty ? self.clusterID == labels.clusterID : labels.uid == self.uid
    }

    /// Whether a snapshot without this cluster's mark belongs to it. A recovered cluster inherits nothing: the deleted cluster
    /// may be an empty one that stood in for it, whose snapshots would pass for its newest.
    func mayTake(_ snapshot: SnapshotManifest) -> Bool {
        let uid = snapshot.labels.uid
        if uid.isEmpty { return self.took(snapshot) }
        return uid == self.key && self.writer.term == 0 || uid == self.predecessorUID && uid != self.uid
    }

    /// Sorts all snapshots of a store into the cluster's own and others.
    func share(of all: SnapshotListing) -> SnapshotListing {
        var listing = all
        listing.snapshots = []
        for var snapshot in all.snapshots {
            if self.mayTake(snapshot) { snapshot.labels.mark(as: self.uid) }
            if snapshot.labels.uid == self.uid { listing.snapshots.append(snapshot) } else { listing.others.append(snapshot) }
        }
        return listing
    }
}

extension SnapshotReader {
    package func list(of owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        owner.share(of: try await self.list())
    }
}

extension SnapshotStore {
    package func list(of owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        owner.share(of: try await self.listAll(for: owner))
    }

    private func addOwnership(of owner: SnapshotOwner, to all: inout SnapshotListing, claiming: Bool) async throws(BackupError)
    {
        if let store = self as? FileSnapshotStore {
            let found = try await store.ownership(of: owner, among: all.snapshots, claiming: claiming)
            (all.conflict, all.storeID) = (found.conflict, found.storeID)
            if !claiming { all.otherClusters = found.others }
        } else {
            all.conflict = try await self.conflict(of: owner, among: all.snapshots, claiming: claiming)
        }
    }

    /// All snapshots, and whether the cluster may write.
    private func listAll(for owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        var all = try await self.list()
        if owner.retentionPolicy != nil, self is FileSnapshotStore { all.retentionRecords = all.retentionRecords ?? [:] }
        if all.snapshots.isEmpty, owner.clusterID == nil, let store = self as? FileSnapshotStore {
            all.earlierBackups = try await store.earlierBackups()
        }
        if let newest = all.snapshots.last, let store = self as? FileSnapshotStore {
            all.versionListingFailure = try await store.versionListingFailure(of: newest)
        }
        do throws(BackupError) {
            try await self.addOwnership(of: owner, to: &all, claiming: false)
        } catch {
            guard error.code != .unavailable else { throw error }
            // The snapshots can still be restored.
            all.conflict = .unknown(error.message)
        }
        return all
    }

    /// Lists the cluster's snapshots as ``SnapshotReader/list(of:)`` does. If the cluster may write, it also takes ownership of
    /// the store, and marks the snapshots that have no mark of it yet.
    package func tend(_ owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        var all = try await self.listAll(for: owner)
        if all.conflict == nil, owner.claimsStore {
            // A read-only or full store can still be restored from. The next snapshot reports why it cannot be written.
            try? await self.addOwnership(of: owner, to: &all, claiming: true)
        }
        // A mark that came before the claim would make the cluster pass for one that already shares the store.
        let mayMark = all.conflict == nil && (owner.claimsStore || owner.succession == .shares)
        for snapshot in all.snapshots where mayMark && owner.mayTake(snapshot) {
            // A snapshot that cannot be marked now, as on a full disk, still counts, and is marked later.
            try? await self.fenced(for: owner.boundWriter).mark(snapshot, as: owner.uid)
        }
        var listing = owner.share(of: all)
        for name in listing.snapshots.map(\.name) where mayMark {
            // A pin that cannot be written now is tried again with the next listing.
            guard let isPinned = owner.pinChanges[name], isPinned != listing.pinned.contains(name),
                let store = self.fenced(for: owner.boundWriter) as? FileSnapshotStore,
                (try? await store.setPinned(isPinned, name)) != nil
            else { continue }
            listing.pinned.formSymmetricDifference([name])
        }
        for name in listing.brokenPins.sorted() where mayMark && owner.pinChanges[name] == false {
            let store = self.fenced(for: owner.boundWriter) as? FileSnapshotStore
            if (try? await store?.setPinned(false, name)) != nil { listing.brokenPins.remove(name) }
        }
        return listing
    }

    /// Takes ownership of the store, and returns it for writing.
    /// - Throws: ``BackupError/Code/refused`` if it belongs to another cluster or term.
    package func claimed(by owner: SnapshotOwner) async throws(BackupError) -> any SnapshotStore {
        if let conflict = try await self.conflict(of: owner, among: try await self.list().snapshots, claiming: true) {
            throw BackupError(.refused, "the backup store is not written to, because \(conflict)")
        }
        return (self as? FileSnapshotStore)?.fenced(for: owner.boundWriter, isClaimRequired: true)
            ?? self.fenced(for: owner.boundWriter)
    }

    /// Leaves the snapshots of a deleted cluster to the next one of its name, and removes its record and its ownership. Does
    /// nothing in a store that the cluster has lost.
    package func release(_ owner: SnapshotOwner) async throws(BackupError) {
        let all = try await self.list().snapshots
        guard try await self.conflict(of: owner, among: all, claiming: false) == nil else { return }
        let store = self.fenced(for: owner.boundWriter)
        // An earlier attempt may have marked some.
        let own = all.filter { $0.labels.uid != owner.key && (owner.took($0) || owner.mayTake($0)) }
        try await store.mark(Array(own.dropLast()), as: owner.key)
        // The mark of the newest one tells the next cluster that this one was deleted, so it is written last.
        if let newest = own.last { try await store.mark(newest, as: owner.key) }
        try await store.forget(owner.uid)
    }
}
