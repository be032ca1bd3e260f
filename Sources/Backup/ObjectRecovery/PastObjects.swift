package import EtcdWire
package import KubernetesStorage
package import Recovery

/// An object at an earlier revision, with the objects around it. Their values stay on disk until they are asked for.
package struct PastObjects: Sendable {
    package let root: StorageKey
    package let state: PastState
    /// Sorted by key. The root is among them.
    package private(set) var objects: [ObjectSummary] = []
    private let rows: [[UInt8]: PastState.Row]

    /// Blocks.
    init(root: StorageKey, in state: PastState, _ layout: KeyLayout, includesRelated: Bool) throws(RecoveryError) {
        let rootKey = root.bytes
        var rows = try state.rows { key in
            key == rootKey || includesRelated && layout.parse(key).map { UndeletePlanner.isRelated($0, to: root) } == true
        }
        guard rows[rootKey] != nil, let parsed = layout.parse(rootKey) else {
            throw RecoveryError(
                .notFound, "",
                "\(root.argument) does not exist at revision \(state.revision); `objects history` shows when it did")
        }
        if root.namespace.isEmpty {
            let namespaces = try Self.namespaces(reachedFrom: parsed, rows, state, layout)
            rows = rows.filter { layout.parse($0.key).map { namespaces.contains($0.namespace) } == true }
        }
        self.root = parsed
        self.state = state
        self.rows = rows
        try state.read(rows.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)) { stored in
            if let object = ObjectSummary(stored, layout) { self.objects.append(object) }
        }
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

    /// For a root that is a PersistentVolume: its claim, if that was already deleted or being deleted.
    var deletedClaim: StorageKey? {
        guard let volume = self.objects.first(where: { $0.key == self.root }) else { return nil }
        return self.objects.contains { volume.isBound(to: $0) && !$0.isTerminating } ? nil : volume.boundClaim
    }

    /// Reads the values of some of ``objects``, in the given order. Blocks.
    package func values(of keys: [StorageKey]) throws(RecoveryError) -> [KeyValue] {
        var values: [KeyValue] = []
        try self.state.read(keys.compactMap { self.rows[$0.bytes] }) { values.append($0) }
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
