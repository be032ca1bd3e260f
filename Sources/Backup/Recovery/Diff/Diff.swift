package import Backups
internal import EtcdWire
internal import KubernetesStorage
package import Platform

/// The differences of keys between two revisions, of one source or of two. Writes nothing into the sources. Every call blocks;
/// memory grows with the number of keys that are compared.
package struct Diff: Sendable {
    /// What one key became.
    package struct Change: Sendable, Hashable {
        package var key: [UInt8]
        /// Nil where the key was not there; not both.
        package var from: KeyState?
        package var to: KeyState?
        /// The revision that deleted the key last, as far as the history of the later state goes back.
        package var deletedAt: Int64?

        package var word: String {
            self.from == nil ? "added" : self.to == nil ? "deleted" : "changed"
        }
    }

    package private(set) var from: DiffPoint
    package private(set) var to: DiffPoint
    /// The revisions that were compared.
    package let fromRevision: Int64
    package let toRevision: Int64
    /// By key.
    package let changes: [Change]
    /// For each key that is missing in both states, the revision that deleted it, as far as the history goes back.
    let deletedBefore: [Int64]
    /// Leases that are there in the later state.
    package let leases: Set<Int64>
    /// How many of the compared keys the later state has.
    let existingCount: Int
    private let old: PastState

    /// - Parameters:
    ///   - keys: Which keys are compared.
    ///   - scratch: A directory for copies that a log is applied to; made where needed, and the caller's to remove.
    package static func run(
        from: DiffPoint, to: DiffPoint, keys: KeyRange = KeyRange(prefix: []), scratch: String, disk: any Disk,
        progress: ProgressReport? = nil
    ) throws(RecoveryError) -> Diff {
        func state(_ point: DiffPoint, _ name: String) throws(RecoveryError) -> PastState {
            var input = HistoryInput([point.path])
            input.sourceClusterName = point.clusterName
            return try HistoryReader(input, scratch: "\(scratch)/\(name)", disk: disk, progress: progress)
                .uncheckedState(at: point.revision)
        }
        var diff = try Diff(from: try state(from, "from"), to: try state(to, "to"), keys: keys, progress: progress)
        (diff.from, diff.to) = (from, to)
        return diff
    }

    init(from old: PastState, to new: PastState, keys: KeyRange, progress: ProgressReport?) throws(RecoveryError) {
        let before = try old.keys(in: keys, progress: progress).live
        let after = try new.keys(in: keys, progress: progress)
        var changes: [Change] = []
        for (key, state) in before {
            let other = after.live[key]
            if let other, state.isSame(as: other) { continue }
            changes.append(Change(key: key, from: state, to: other, deletedAt: after.deleted[key]))
        }
        for (key, state) in after.live where before[key] == nil {
            changes.append(Change(key: key, from: nil, to: state, deletedAt: after.deleted[key]))
        }
        changes.sort { $0.key.lexicographicallyPrecedes($1.key) }
        self.old = old
        self.existingCount = after.live.count
        self.changes = changes
        self.from = DiffPoint(old.file.path)
        self.to = DiffPoint(new.file.path)
        self.fromRevision = old.revision
        self.toRevision = new.revision
        self.deletedBefore = after.deleted.filter { after.live[$0.key] == nil && before[$0.key] == nil }.map(\.value)
        self.leases = try new.leases()
    }

    // MARK: Bringing back

    /// What becomes of a change when missing keys are brought back.
    package enum Fate: Sendable, Hashable {
        /// The key is missing, and comes back.
        case comesBack
        /// The key is missing, and would be in any case: it was on a lease that has ended.
        case leaseEnded
        /// The key has another value now, and keeps it.
        case staysChanged
        /// The key is new, and stays.
        case staysNew
    }

    package func fate(of change: Change) -> Fate {
        guard let state = change.from else { return .staysNew }
        guard change.to == nil else { return .staysChanged }
        return state.lease == 0 || self.leases.contains(state.lease) ? .comesBack : .leaseEnded
    }

    /// Which changes are taken back.
    package enum Extent: Sendable, Hashable {
        /// Keys that are missing come back. Nothing is overwritten or deleted.
        case missing
        /// The same, with keys whose lease has ended: they come back without one.
        case missingWithEndedLeases
        /// Everything: changed keys get their old values, and new ones are deleted.
        case everything

        func takes(_ fate: Fate) -> Bool {
            switch fate {
            case .comesBack: true
            case .leaseEnded: self != .missing
            case .staysChanged, .staysNew: self == .everything
            }
        }
    }

    /// What is to be known of writes.
    package struct WriteNotes: Sendable, Hashable {
        /// Keys that hung on leases that are not there any more, and are brought back without.
        package var withoutLease: [[UInt8]] = []
        /// How many changes are not taken back.
        package var leftOut: [Fate: Int] = [:]
    }

    /// The transactions that bring keys of `from` back into the live cluster, whose state is `to`: one for each key, so that
    /// one that was changed meanwhile, whose condition then fails, keeps no other from being brought back.
    ///
    /// Each is a `TxnRequest` as etcd's JSON gateway takes it, `POST /v3/kv/txn`: a compare of the key's mod revision, and a
    /// put or a deletion.
    @discardableResult
    package func writes(_ extent: Extent = .missing, _ body: (Node) -> Void) throws(RecoveryError) -> WriteNotes {
        var notes = WriteNotes()
        var taken: [Change] = []
        for change in self.changes {
            let fate = self.fate(of: change)
            if extent.takes(fate) { taken.append(change) } else { notes.leftOut[fate, default: 0] += 1 }
        }
        let unordered = taken.filter { $0.from != nil }
        let puts = try self.families(unordered.compactMap(\.from)).joined().map { unordered[$0] }
        try self.old.values(puts.compactMap(\.from?.row)) { place, value in
            let change = puts[place]
            var put: Mapping = ["key": Self.base64(change.key), "value": Self.base64(value.value)]
            if value.lease != 0 {
                if self.leases.contains(value.lease) {
                    put["lease"] = .string(String(value.lease))
                } else {
                    notes.withoutLease.append(change.key)
                }
            }
            body(Self.transaction(change, ["requestPut": .mapping(put)]))
        }
        for change in taken where change.from == nil {
            body(Self.transaction(change, ["requestDeleteRange": .mapping(["key": Self.base64(change.key)])]))
        }
        return notes
    }

    /// The order in which to write keys of the earlier state, as their positions. Kubernetes objects are grouped as in
    /// ``ObjectGraph/families(of:)``, after all other keys.
    func families(_ states: [KeyState]) throws(RecoveryError) -> [[Int]] {
        var others: [[Int]] = []
        var objects: [(position: Int, object: ObjectSummary)] = []
        try self.old.values(states.map(\.row)) { position, stored in
            guard let object = ObjectSummary(guessingFrom: stored.key, value: stored.value) else {
                return others.append([position])
            }
            objects.append((position, object))
        }
        let families = ObjectGraph(objects.map(\.object)).families(of: Set(objects.indices))
        return others + families.map { $0.map { objects[$0].position } }
    }

    /// The values that keys had in the earlier state.
    func values(_ states: some Sequence<KeyState>) throws(RecoveryError) -> [[UInt8]] {
        var values: [[UInt8]] = []
        try self.old.values(states.map(\.row)) { _, value in values.append(value.value) }
        return values
    }

    private static func transaction(_ change: Change, _ operation: Mapping) -> Node {
        let compare: Mapping = [
            "key": Self.base64(change.key), "target": "MOD", "result": "EQUAL",
            "modRevision": .string(String(change.to?.modRevision ?? 0)),
        ]
        return .mapping(["compare": [.mapping(compare)], "success": [.mapping(operation)]])
    }

    private static func base64(_ bytes: [UInt8]) -> Node { .string(Base64.encode(bytes)) }

    /// What `diff -o json` gives.
    package var node: Node {
        .mapping([
            "from": .mapping(["path": .string(self.from.path), "revision": .int(self.fromRevision)]),
            "to": .mapping(["path": .string(self.to.path), "revision": .int(self.toRevision)]),
            "changes": .sequence(self.changes.map(\.node)),
        ])
    }
}

extension KeyState {
    /// Whether the key is the same; two clusters that made it the same give it other revisions.
    fileprivate func isSame(as other: KeyState) -> Bool {
        self.size == other.size && self.digest == other.digest && self.lease == other.lease
    }

    fileprivate var node: Node {
        var node: Mapping = [
            "createRevision": .int(self.createRevision), "modRevision": .int(self.modRevision),
            "version": .int(self.version), "size": .int(self.size),
        ]
        if self.lease != 0 { node["lease"] = .string(hexadecimal(UInt64(bitPattern: self.lease))) }
        return .mapping(node)
    }
}

extension Diff.Change {
    fileprivate var node: Node {
        var node: Mapping = ["change": .string(self.word), "key": .string(KeyText.printable(self.key))]
        if let from { node["from"] = from.node }
        if let to { node["to"] = to.node } else if let deletedAt { node["deletedRevision"] = .int(deletedAt) }
        return .mapping(node)
    }
}
