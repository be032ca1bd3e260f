internal import YAML

/// Identifies who writes to a backup store: a cluster, and the term of its controller.
public struct StoreWriter: Sendable, Hashable {
    /// `default/orders`
    public var cluster: String
    public var uid: String
    /// Rises each time a controller takes the cluster over; 0 if none has.
    public var term: Int64
    /// Whether it may take the store from an earlier term of the same cluster. False for a cluster that was recovered from a
    /// copy, in every store except that copy: the original cluster may still be running.
    public var replacesEarlierTerm: Bool

    public init(cluster: String, uid: String, term: Int64 = 0, replacesEarlierTerm: Bool = true) {
        self.cluster = cluster
        self.uid = uid
        self.term = term
        self.replacesEarlierTerm = replacesEarlierTerm
    }
}

/// Why a cluster may not write to its backup store. Reading is always allowed.
public enum OwnershipConflict: Sendable, Hashable, CustomStringConvertible {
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
    /// The cluster has written snapshots here, and no trace of them is left: the volume may not be mounted.
    case missing

    public var description: String {
        switch self {
        case .laterTerm(let term): "another controller took over this cluster and its backup store in term \(term)"
        case .superseded(let uid): "a new cluster of the same name (uid \(uid)) took over the backup store"
        case .otherCluster(let uid):
            "the backup store has the backups of another cluster of the same name (uid \(uid)), which was never deleted"
        case .original: "this cluster was recovered from a copy, and the backup store belongs to the original cluster"
        case .unknown(let reason): "the owner of the backup store is unknown: \(reason)"
        case .missing: "the backup store has lost all that this cluster wrote to it"
        }
    }
}

/// The contents of `.owners.json`: which cluster may write to a backup store, and in which term.
///
/// Ownership is per cluster name, so clusters with different names can share a store. For example, `orders` with uid A is lost,
/// and a new `orders` with uid B takes over its store. The file then lists A as superseded by B. If A's controller comes back,
/// it reads that and stops writing. If A is recovered later, its higher term takes the store back and supersedes B.
public struct StoreOwners: Sendable, Hashable {
    public struct Entry: Sendable, Hashable {
        /// `default/orders`
        public var cluster: String
        public var uid: String
        public var term: Int64
        /// The uid of the cluster that took the store from this one.
        public var supersededBy: String?
    }

    /// What a cluster must do before it writes.
    enum Verdict: Hashable {
        case owned
        /// It owns the store once these owners are stored.
        case claim(StoreOwners)
        case conflict(OwnershipConflict)
    }

    static let fileName = ".owners.json"

    public private(set) var entries: [Entry] = []

    public subscript(uid: String) -> Entry? { self.entries.first { $0.uid == uid } }

    /// - Parameters:
    ///   - records: The clusters that have a ``RecordFile`` in the store. Earlier versions wrote only those.
    ///   - snapshots: All snapshots in the store, oldest first.
    func verdict(for owner: SnapshotOwner, records: [Entry], snapshots: [SnapshotManifest]) -> Verdict {
        let writer = owner.writer
        let unrecorded = snapshots.contains(where: owner.took) ? Entry(cluster: owner.key, uid: owner.uid, term: 0) : nil
        if let known = self[owner.uid] ?? records.first(where: { $0.uid == owner.uid }) ?? unrecorded {
            if let conflict = known.conflict(with: writer) { return .conflict(conflict) }
            if self[owner.uid] == Entry(writer) { return .owned }
            // Clusters of one name that already share the store continue to do so.
            return .claim(self.claimed(by: writer, superseding: known.supersededBy == nil ? [] : self.entries))
        }
        let predecessors = self.predecessors(of: owner, records: records, snapshots: snapshots)
        // A cluster that has released its store still finds its snapshots there.
        if owner.hasUsedStore, predecessors.isEmpty, !snapshots.contains(where: { $0.labels.cluster == owner.name }) {
            return .conflict(.missing)
        }
        switch owner.succession {
        case .shares: return .claim(self.claimed(by: writer, superseding: []))
        case .supersedesAny: break
        case .supersedes(let uid):
            if let newest = predecessors.last, !predecessors.contains(where: { $0.uid == uid }) {
                return .conflict(.otherCluster(uid: newest.uid))
            }
        }
        return .claim(self.claimed(by: writer, superseding: self.entries + predecessors))
    }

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

    private func claimed(by writer: StoreWriter, superseding others: [Entry]) -> StoreOwners {
        var owners = self
        for other in others where other.cluster == writer.cluster && other.uid != writer.uid {
            var entry = self[other.uid] ?? other
            entry.supersededBy = writer.uid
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
    }

    /// Why a controller of this entry's cluster may not write; nil if it may.
    public func conflict(with writer: StoreWriter) -> OwnershipConflict? {
        if self.term > writer.term { return .laterTerm(self.term) }
        if self.term < writer.term { return writer.replacesEarlierTerm ? nil : .original }
        return self.supersededBy.map { .superseded(by: $0) }
    }
}

// MARK: The file

extension StoreOwners {
    /// The largest size of the file, in bytes.
    private static let limit = 1 << 20

    /// Reads the owners of a store. Blocks.
    ///
    /// A missing or damaged file lists no owners. Records and snapshots then decide, and the next claim replaces the file.
    /// - Parameter folder: Empty, or a name that ends with `/`.
    public init(reading files: any BackupFiles, in folder: String = "") throws(BackupError) {
        // This precedes every upload, so it takes one request.
        self =
            try files.readIfPresent(folder + Self.fileName, limit: Self.limit).map { StoreOwners(decoding: $0) }
            ?? StoreOwners()
    }

    private init(decoding bytes: [UInt8]) {
        let listed = (try? Node.read(json: bytes))?["owners"]?.sequence ?? []
        self = StoreOwners(entries: listed.compactMap { Entry($0) })
    }

    private static func read(_ files: any BackupFiles) throws(BackupError) -> (owners: StoreOwners, unchanged: PutCondition) {
        guard let file = try files.stat(self.fileName) else { return (StoreOwners(), .absent) }
        return (StoreOwners(decoding: try files.read(file.name, at: 0, count: self.limit)), .unchanged(file.tag))
    }

    private var bytes: [UInt8] {
        let entries = self.entries.map { entry in
            var fields: Mapping = ["cluster": .string(entry.cluster), "uid": .string(entry.uid), "term": .int(entry.term)]
            fields["supersededBy"] = entry.supersededBy.map { .string($0) }
            return Node.mapping(fields)
        }
        return Node.mapping(["owners": .sequence(entries)]).json() + [UInt8(ascii: "\n")]
    }

    /// Finds out whether a cluster may write to a store. Blocks.
    /// - Parameter claiming: Whether to record its ownership if it may, by compare-and-swap.
    /// - Returns: Nil if it may write.
    static func conflict(
        of owner: SnapshotOwner, in files: any BackupFiles, among snapshots: [SnapshotManifest], claiming: Bool
    ) throws(BackupError) -> OwnershipConflict? {
        var attempt = 1
        while true {
            let (owners, unchanged) = try self.read(files)
            let records = try owners[owner.uid] == nil ? RecordFile.all(in: files).compactMap(\.entry) : []
            switch owners.verdict(for: owner, records: records, snapshots: snapshots) {
            case .owned: return nil
            case .conflict(let conflict): return conflict
            case .claim(let claimed):
                do throws(BackupError) {
                    if claiming { try files.put(self.fileName, claimed.bytes, if: unchanged) }
                    return nil
                } catch {
                    guard error.code == .conflict, attempt < SnapshotDirectory.attempts else { throw error }
                    attempt += 1
                }
            }
        }
    }

    /// Removes the entry of a deleted cluster. Blocks.
    static func remove(_ uid: String, from files: any BackupFiles) throws(BackupError) {
        let (found, unchanged) = try self.read(files)
        guard found[uid] != nil else { return }
        let owners = StoreOwners(entries: found.entries.filter { $0.uid != uid })
        try files.put(self.fileName, owners.bytes, if: unchanged)
    }
}
