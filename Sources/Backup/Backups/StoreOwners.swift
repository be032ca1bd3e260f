internal import Codecs
internal import Platform

/// Identifies who writes to a backup store: a cluster, and the term of its controller.
package struct StoreWriter: Sendable, Hashable {
    /// `default/orders`
    package var cluster: String
    package var uid: String
    /// Rises each time a controller takes the cluster over; 0 if none has.
    package var term: Int64
    /// Whether it may take the store from an earlier term of the same cluster. False for a cluster that was recovered from a
    /// copy, in every store except that copy: the original cluster may still be running.
    package var replacesEarlierTerm: Bool
    /// If set, it may not write to a store with another ID, even if that lists it.
    package var requiredStoreID: String?

    package init(cluster: String, uid: String, term: Int64 = 0, replacesEarlierTerm: Bool = true) {
        self.cluster = cluster
        self.uid = uid
        self.term = term
        self.replacesEarlierTerm = replacesEarlierTerm
    }
}

/// Why a cluster may not write to its backup store. Reading is always allowed.
package enum OwnershipConflict: Sendable, Hashable, CustomStringConvertible {
    /// Another controller recovered this cluster, and took the store in a later term.
    case laterTerm(Int64)
    /// A new cluster of the same name, with this uid, took the store.
    case superseded(by: String)
    /// The store has the backups of another cluster of the same name, which was never deleted.
    case otherCluster(uid: String)
    /// This cluster was recovered from a copy, and the store belongs to the original.
    case original
    /// The store's owners cannot be read, for this reason.
    case unknown(String)
    /// The cluster has written snapshots here, and finds an empty store or one with another ID: the volume may not be mounted.
    case missing

    package var description: String {
        switch self {
        case .laterTerm(let term): "another controller took over this cluster and its backup store in term \(term)"
        case .superseded(let uid): "a new cluster of the same name (uid \(uid)) took over the backup store"
        case .otherCluster(let uid):
            "the backup store has the backups of another cluster of the same name (uid \(uid)), which has not released it"
        case .original: "this cluster was recovered from a copy, and the backup store belongs to the original cluster"
        case .unknown(let reason): "the owner of the backup store is unknown: \(reason)"
        case .missing: "the backup store has lost all that this cluster wrote to it, or another store is in its place"
        }
    }
}

/// The contents of `.owners.json`: which cluster may write to a backup store, and in which term.
///
/// Ownership is per cluster name, so clusters with different names can share a store. For example, `orders` with uid A is lost,
/// and a new `orders` with uid B takes over its store. The file then lists A as superseded by B. If A's controller comes back,
/// it reads that and stops writing. If A is recovered later, its higher term takes the store back and supersedes B.
/// No cluster is superseded while its ``SignOfLife`` is fresh.
package struct StoreOwners: Sendable, Hashable {
    package struct Entry: Sendable, Hashable {
        /// `default/orders`
        package var cluster: String
        package var uid: String
        package var term: Int64
        /// The uid of the cluster that took the store from this one.
        package var supersededBy: String?
        /// The number of the newest snapshot that it had then. The snapshots do not show that: the next cluster replaces their
        /// marks, and this one may only have inherited them.
        var lastSnapshotNumber: Int64?
    }

    /// What a cluster must do before it writes.
    enum Verdict: Hashable {
        case owned
        /// It owns the store once these owners are stored.
        case claim(StoreOwners)
        case conflict(OwnershipConflict)
    }

    /// The other clusters' snapshots are looked at only when nothing is claimed.
    typealias Ownership = (conflict: OwnershipConflict?, storeID: String?, others: OtherClusters)

    static let fileName = ".owners.json"

    package private(set) var entries: [Entry] = []
    /// Assigned when the store is first claimed. It moves with the files, so it does not depend on where they are.
    package private(set) var storeID: String?
    /// The IDs that clusters remember from before this file was lost and written again.
    private(set) var formerStoreIDs: [String] = []
    /// The lease, identity and restores of each external cluster, by name. The module `ExternalBackups` interprets them.
    var externalClusters = Mapping()
    /// Whether the file exists, and cannot be decoded.
    package private(set) var isDamaged = false
    private var isStored = false

    package subscript(uid: String) -> Entry? { self.entries.first { $0.uid == uid } }

    /// - Parameters:
    ///   - records: The clusters that have a ``RecordFile`` in the store. Earlier versions wrote only those.
    ///   - snapshots: All snapshots in the store, oldest first.
    func verdict(for owner: SnapshotOwner, records: [Entry], snapshots: [SnapshotManifest]) -> Verdict {
        let writer = owner.writer
        if owner.hasUsedStore, !self.isStore(of: owner, snapshots: snapshots) { return .conflict(.missing) }
        let unrecorded = snapshots.contains(where: owner.took) ? Entry(cluster: owner.key, uid: owner.uid, term: 0) : nil
        if let known = self[owner.uid] ?? records.first(where: { $0.uid == owner.uid }) ?? unrecorded {
            if let conflict = known.conflict(with: writer) { return .conflict(conflict) }
            if self[owner.uid] == Entry(writer) { return .owned }
            // Clusters of one name that already share the store continue to do so.
            let others = known.supersededBy == nil ? [] : self.entries
            return .claim(self.claimed(by: writer, superseding: others, among: snapshots))
        }
        let predecessors = self.predecessors(of: owner, records: records, snapshots: snapshots)
        switch owner.succession {
        case .shares: return .claim(self.claimed(by: writer, superseding: [], among: snapshots))
        case .supersedesAny: break
        case .supersedes(let uid):
            if let newest = predecessors.last, !predecessors.contains(where: { $0.uid == uid }) {
                return .conflict(.otherCluster(uid: newest.uid))
            }
        }
        return .claim(self.claimed(by: writer, superseding: self.entries + predecessors, among: snapshots))
    }

    /// False if either ID is unknown: earlier versions drop the store's, and the next claim puts it back.
    func isOtherStore(than expected: String?) -> Bool {
        guard let expected, let storeID else { return false }
        return storeID != expected && !self.formerStoreIDs.contains(expected)
    }

    /// Whether this is the store that the cluster has used before.
    private func isStore(of owner: SnapshotOwner, snapshots: [SnapshotManifest]) -> Bool {
        guard let expected = owner.storeID, let storeID else {
            // Earlier versions write no ID. A cluster that has released its store still finds its snapshots there.
            return self[owner.uid] != nil || snapshots.contains { owner.took($0) || $0.labels.cluster == owner.name }
        }
        if storeID == expected || self.formerStoreIDs.contains(expected) { return true }
        // Another cluster has replaced a lost file. A store that lists this cluster under another ID is one of its others.
        return self[owner.uid] == nil && snapshots.contains(where: owner.took)
    }

    /// Gives the store an ID, or the one back that the cluster remembers.
    private mutating func identify(for owner: SnapshotOwner, at uri: String) {
        let remembered = owner.hasUsedStore ? owner.storeID : nil
        if self.storeID == nil {
            // The uid is random already, and simulations stay reproducible.
            let hash = SHA256.hash(Array("\(owner.uid) \(uri) \(owner.storeIDSeed)".utf8))
            self.storeID = remembered ?? String(hash.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }, radix: 16)
        } else if let remembered, remembered != self.storeID, !self.formerStoreIDs.contains(remembered) {
            self.formerStoreIDs.append(remembered)
        }
    }

    /// Lists an elected writer, which fences those of earlier terms.
    mutating func setWriter(_ writer: StoreWriter) { self.set(Entry(writer)) }

    /// The other clusters of the owner's name that have backups here, and were neither deleted nor replaced. The one with the
    /// newest snapshot is last.
    private func predecessors(of owner: SnapshotOwner, records: [Entry], snapshots: [SnapshotManifest]) -> [Entry] {
        var found = records
        let newestUID = snapshots.last { $0.labels.cluster == owner.name }?.labels.uid
        // Clusters in pods have no record. The snapshots of a deleted cluster are marked with its key instead of a uid.
        if let uid = newestUID, !uid.isEmpty, !uid.contains("/") {
            let newest = self[uid] ?? records.first { $0.uid == uid } ?? Entry(cluster: owner.key, uid: uid, term: 0)
            found = found.filter { $0.uid != uid } + [newest]
        }
        return found.filter { entry in
            guard entry.cluster == owner.key else { return false }
            guard let successor = self[entry.uid]?.supersededBy else { return true }
            // A successor that was deleted or lost before its first backup has not replaced it.
            guard self[successor] != nil else { return entry.uid == newestUID }
            return !found.contains { $0.uid == successor }
        }
    }

    private func claimed(
        by writer: StoreWriter, superseding others: [Entry], among snapshots: [SnapshotManifest]
    ) -> StoreOwners {
        var owners = self
        for other in others where other.cluster == writer.cluster && other.uid != writer.uid {
            var entry = self[other.uid] ?? other
            entry.supersededBy = writer.uid
            entry.lastSnapshotNumber =
                entry.lastSnapshotNumber ?? snapshots.filter { $0.labels.uid == other.uid }.map(\.number).max()
            owners.set(entry)
        }
        owners.set(Entry(writer))
        return owners
    }

    private mutating func set(_ entry: Entry) {
        self.entries = (self.entries.filter { $0.uid != entry.uid } + [entry]).sorted { $0.uid < $1.uid }
    }
}

extension StoreOwners.Entry {
    init(_ writer: StoreWriter) {
        self.init(cluster: writer.cluster, uid: writer.uid, term: writer.term)
    }

    /// Reads an entry of `.owners.json`, or the same fields of a cluster's record. Nil if one is missing.
    init?(_ node: Node) {
        guard let cluster = node["cluster"]?.string, let uid = node["uid"]?.string,
            let term = node["term"]?.int.flatMap({ Int64(exactly: $0) })
        else { return nil }
        self.init(cluster: cluster, uid: uid, term: term, supersededBy: node["supersededBy"]?.string)
        self.lastSnapshotNumber = node["lastSnapshotNumber"]?.int.flatMap { Int64(exactly: $0) }
    }

    /// Why a controller of this entry's cluster may not write; nil if it may.
    package func conflict(with writer: StoreWriter) -> OwnershipConflict? {
        if self.term > writer.term { return .laterTerm(self.term) }
        if self.term < writer.term { return writer.replacesEarlierTerm ? nil : .original }
        return self.supersededBy.map { .superseded(by: $0) }
    }
}

// MARK: The file

extension StoreOwners {
    /// The largest size of the file, in bytes.
    static let limit = 1 << 20

    /// Reads the owners of a store. Blocks.
    ///
    /// A missing or damaged file lists no owners. Records and snapshots then decide, and the next claim replaces the file.
    /// - Parameter folder: Empty, or a name that ends with `/`.
    package init(reading files: any BackupFiles, in folder: String = "") throws(BackupError) {
        // This precedes every upload, so it takes one request.
        self =
            try files.readIfPresent(folder + Self.fileName, limit: Self.limit).map { StoreOwners(decoding: $0) }
            ?? StoreOwners()
    }

    init(decoding bytes: [UInt8]) {
        let node = try? Node.read(json: bytes)
        self.init()
        self.entries = node?["owners"]?.sequence?.compactMap { Entry($0) } ?? []
        self.storeID = node?["storeID"]?.string
        self.formerStoreIDs = node?["formerStoreIDs"]?.sequence?.compactMap(\.string) ?? []
        self.externalClusters = node?["externalClusters"]?.mapping ?? Mapping()
        self.isStored = true
        self.isDamaged = node?["owners"]?.sequence == nil
    }

    private static func read(_ files: any BackupFiles) throws(BackupError) -> (owners: StoreOwners, unchanged: PutCondition) {
        guard let file = try files.stat(self.fileName) else { return (StoreOwners(), .absent) }
        return (StoreOwners(decoding: try files.read(file.name, at: 0, count: self.limit)), .unchanged(file.tag))
    }

    private var bytes: [UInt8] {
        let entries = self.entries.map { entry in
            var fields: Mapping = ["cluster": .string(entry.cluster), "uid": .string(entry.uid), "term": .int(entry.term)]
            fields["supersededBy"] = entry.supersededBy.map { .string($0) }
            fields["lastSnapshotNumber"] = entry.lastSnapshotNumber.map { .int($0) }
            return Node.mapping(fields)
        }
        var fields: Mapping = ["owners": .sequence(entries)]
        fields["storeID"] = self.storeID.map { .string($0) }
        if !self.formerStoreIDs.isEmpty { fields["formerStoreIDs"] = .sequence(self.formerStoreIDs.map { .string($0) }) }
        if !self.externalClusters.isEmpty { fields["externalClusters"] = .mapping(self.externalClusters) }
        return Node.mapping(fields).json() + [UInt8(ascii: "\n")]
    }

    /// Changes the file by compare-and-swap. Blocks.
    /// - Parameter change: Returns whether to write. It is called again if another writer was quicker.
    package static func update(
        in files: any BackupFiles, _ change: (inout StoreOwners) throws(BackupError) -> Bool
    ) throws(BackupError) {
        for attempt in 1... {
            var (owners, unchanged) = try self.read(files)
            guard try change(&owners) else { return }
            do throws(BackupError) {
                try files.put(self.fileName, owners.bytes, if: unchanged)
                return
            } catch {
                guard error.code == .conflict, attempt < SnapshotDirectory.attempts else { throw error }
            }
        }
    }

    /// Finds out whether a cluster may write to a store. Blocks.
    /// - Parameter claiming: Whether to record its ownership if it may.
    /// - Returns: No conflict if it may write.
    static func ownership(
        of owner: SnapshotOwner, in files: any BackupFiles, among snapshots: [SnapshotManifest], claiming: Bool
    ) throws(BackupError) -> Ownership {
        var (verdict, storeID, others) = (Verdict?.none, String?.none, OtherClusters())
        do throws(BackupError) {
            try self.update(in: files) { (owners) throws(BackupError) in
                let found = try owners.verdict(for: owner, in: files, among: snapshots)
                (verdict, storeID, others) = (found, owners.storeID, OtherClusters())
                others.holder = owners.holder(against: owner, found, in: files)
                if let holder = others.holder, case .claim = found {
                    others.isTaking = true
                    // Under the same uid, even a deletion, which claims nothing, would release the other's backups.
                    if claiming || owner.claimsStore || holder.uid == owner.uid {
                        verdict = .conflict(.otherCluster(uid: holder.uid))
                    }
                }
                guard claiming else {
                    owners.addAncestors(of: owner, among: snapshots, in: files, to: &others)
                    return false
                }
                if case .claim(let claimed)? = verdict {
                    owners = claimed
                } else if verdict != .owned || storeID != nil {
                    return false
                }
                owners.identify(for: owner, at: files.uri)
                storeID = owners.storeID
                return true
            }
        } catch {
            // A store that is too full to get its ID must still be pruned.
            guard verdict == .owned else { throw error }
            return (nil, nil, others)
        }
        if case .conflict(let conflict)? = verdict { return (conflict, storeID, others) }
        return (nil, storeID, others)
    }

    private func verdict(
        for owner: SnapshotOwner, in files: any BackupFiles, among snapshots: [SnapshotManifest]
    ) throws(BackupError) -> Verdict {
        guard self[owner.uid] == nil else { return self.verdict(for: owner, records: [], snapshots: snapshots) }
        var snapshots = snapshots
        if owner.hasUsedStore, !snapshots.isEmpty {
            // The volume may have gone since the snapshots were listed. They show that only this file was lost if one listing
            // has them, and lacks the file.
            let names = Set(try files.entries("").map(\.name))
            if !self.isStored, names.contains(Self.fileName) { return .conflict(.unknown("it changed while it was read")) }
            snapshots.removeAll { !names.contains(SnapshotDirectory.manifest($0.name)) }
        }
        return self.verdict(for: owner, records: try RecordFile.all(in: files).compactMap(\.entry), snapshots: snapshots)
    }

    /// Removes the entry of a deleted cluster. Blocks.
    static func remove(_ uid: String, from files: any BackupFiles) throws(BackupError) {
        try self.update(in: files) { owners in
            guard owners[uid] != nil else { return false }
            owners.entries.removeAll { $0.uid == uid }
            return true
        }
    }
}
