package import EtcdWire
package import KubernetesStorage
package import Recovery

/// Objects at an earlier revision, with the objects around them. Their values stay on disk until they are asked for.
package struct PastObjects: Sendable {
    /// The objects that were asked for by name. Empty for an undo.
    package let roots: [StorageKey]
    package private(set) var incident: Incident?
    /// For an undelete: the deletions around that revision.
    package internal(set) var bursts: [DeletionBurst] = []
    package let state: PastState
    /// Sorted by key. The roots are among them.
    package private(set) var objects: [ObjectSummary] = []
    private let rows: [[UInt8]: PastState.Row]
    /// Versions that replace those of the state, or that it lacks.
    private var overrides: [StorageKey: KeyValue] = [:]

    /// A test for the keys that ``init(roots:in:_:includesRelated:)`` reads.
    static func selection(of roots: [StorageKey], _ layout: KeyLayout, includesRelated: Bool) -> KeySelection {
        guard includesRelated else { return .keys(Set(roots.map(\.bytes))) }
        return .matching { bytes in
            layout.parse(bytes).map { key in roots.contains { UndeletePlanner.isRelated(key, to: $0) } } == true
        }
    }

    /// Blocks.
    init(roots: [StorageKey], in state: PastState, _ layout: KeyLayout, includesRelated: Bool) throws(RecoveryError) {
        var rows = try state.rows(where: Self.selection(of: roots, layout, includesRelated: includesRelated).contains)
        if let missing = roots.first(where: { rows[$0.bytes] == nil || layout.parse($0.bytes) == nil }) {
            throw .missing(missing, at: state.revision)
        }
        self.roots = roots.compactMap { layout.parse($0.bytes) }
        var namespaces = Set(roots.map(\.namespace) + [""])
        for root in self.roots where root.namespace.isEmpty {
            namespaces.formUnion(try Self.namespaces(reachedFrom: root, rows, state, layout))
        }
        rows = rows.filter { layout.parse($0.key).map { namespaces.contains($0.namespace) } == true }
        self.state = state
        self.rows = rows
        try self.readSummaries(layout)
    }

    /// Blocks.
    init(
        _ incident: Incident, in state: PastState, rows: [[UInt8]: PastState.Row], overrides: [StorageKey: KeyValue],
        _ layout: KeyLayout
    ) throws(RecoveryError) {
        self.roots = []
        self.incident = incident
        self.state = state
        self.rows = rows
        self.overrides = overrides
        try self.readSummaries(layout)
    }

    private mutating func readSummaries(_ layout: KeyLayout) throws(RecoveryError) {
        var objects: [ObjectSummary] = []
        try self.state.read(Array(self.rows.values)) { stored in
            if let object = ObjectSummary(stored, layout), self.overrides[object.key] == nil { objects.append(object) }
        }
        objects += self.overrides.values.compactMap { ObjectSummary($0, layout) }
        self.objects = objects.map { ($0.key.bytes, $0) }.sorted { $0.0.lexicographicallyPrecedes($1.0) }.map(\.1)
    }

    /// Includes the empty name of cluster-scoped objects. Those are the only ones that it holds in memory.
    private static func namespaces(
        reachedFrom root: StorageKey, _ rows: [[UInt8]: PastState.Row], _ state: PastState, _ layout: KeyLayout
    ) throws(RecoveryError) -> Set<String> {
        var clusterScoped: [ObjectSummary] = []
        try state.read(rows.compactMap { layout.parse($0.key)?.namespace == "" ? $0.value : nil }) { stored in
            if let object = ObjectSummary(stored, layout) { clusterScoped.append(object) }
        }
        let isReached = UndeletePlanner.reach(of: root, among: clusterScoped)
        var namespaces: Set<String> = [""]
        try state.read(Array(rows.values)) { stored in
            guard let namespace = layout.parse(stored.key)?.namespace, !namespaces.contains(namespace) else { return }
            if ObjectSummary(stored, layout).map(isReached) == true { namespaces.insert(namespace) }
        }
        return namespaces
    }

    /// For a single root that is a PersistentVolume: its claim, if that was already deleted or being deleted.
    var deletedClaim: StorageKey? {
        guard let volume = self.objects.first(where: { [$0.key] == self.roots }) else { return nil }
        return self.objects.contains { volume.isBound(to: $0) && !$0.isTerminating } ? nil : volume.boundClaim
    }

    /// Reads the values of some of ``objects``, in the given order. Blocks.
    package func values(of keys: [StorageKey]) throws(RecoveryError) -> [KeyValue] {
        var stored: [[UInt8]: KeyValue] = [:]
        try self.state.read(keys.compactMap { self.rows[$0.bytes] }) { stored[$0.key] = $0 }
        let values = keys.compactMap { self.overrides[$0] ?? stored[$0.bytes] }
        guard values.count == keys.count else { throw RecoveryError(.notFound, "", "an object is not in the earlier state") }
        return values
    }
}

extension ObjectSummary {
    /// Nil if the key is not that of an object.
    package init?(_ stored: KeyValue, _ layout: KeyLayout) {
        guard let key = layout.parse(stored.key) else { return nil }
        self.init(
            key: key, value: stored.value, createRevision: stored.createRevision, modRevision: stored.modRevision,
            lease: stored.lease)
    }
}

extension RecoveryError {
    static func missing(_ key: StorageKey, at revision: Int64) -> RecoveryError {
        RecoveryError(
            .notFound, "", "\(key.argument) does not exist at revision \(revision); `objects history` shows when it did")
    }
}
