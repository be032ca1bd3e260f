internal import EtcdWire
internal import KubernetesStorage

/// Finds the revision at which each object's deletion began: with its own `deletionTimestamp` or removal, or with that of the
/// namespace, CRD, owner or claim that caused it. Later writes are part of the teardown, and must not come back.
///
/// If a namespace is marked at revision 10, and an operator scales a StatefulSet in it to zero at 11 before that is removed at
/// 12, the StatefulSet's deletion began at 10.
struct DeletionStarts {
    struct Start {
        var revision: Int64
        /// The objects whose deletion caused this one, nearest first.
        var causes: [StorageKey] = []
    }

    /// Owners can form a cycle.
    private static let maxDepth = 16

    private let outcomes: [StorageKey: PeriodChanges.Outcome]
    private let versions: ObjectVersions
    private let layout: KeyLayout
    private let earlier: [StorageKey: ObjectSummary]
    private var keysByUID: [String: StorageKey] = [:]

    /// - Parameter earlier: The deleted objects before the period. `versions` needs only those that were written in it.
    init(
        _ outcomes: [StorageKey: PeriodChanges.Outcome], versions: ObjectVersions, earlier: [StorageKey: ObjectSummary],
        _ layout: KeyLayout
    ) {
        self.outcomes = outcomes
        self.versions = versions
        self.layout = layout
        self.earlier = earlier
        for (key, outcome) in outcomes where !outcome.absences.isEmpty {
            let created = versions[key].filter { $0.kv.version == 1 }.map { ObjectMetadata($0.kv.value) }
            for case let metadata? in created + [earlier[key]?.metadata] { self.keysByUID[metadata.uid] = key }
        }
    }

    /// The versions before a revision in which the object was not being deleted, since it was last created. Oldest first.
    func intactVersions(of key: StorageKey, before revision: Int64) -> [KeyValue] {
        let intact = self.versions[key].filter { $0.kv.modRevision < revision && !KeyChangeKind($0).isDeletion }.map(\.kv)
        return intact.filter { $0.createRevision == intact.last?.createRevision }
    }

    /// - Parameter revision: Where the object itself was marked or removed.
    func start(of key: StorageKey, deletedAt revision: Int64) -> Start {
        var start = Start(revision: revision)
        while start.causes.count < Self.maxDepth {
            let candidates = self.parents(of: start.causes.last ?? key, before: start.revision).compactMap { parent in
                self.outcomes[parent]?.absences.first { $0.contains(start.revision) }.map {
                    (key: parent, began: $0.lowerBound)
                }
            }
            guard let cause = candidates.min(by: { $0.began < $1.began }) else { break }
            start.revision = cause.began
            start.causes.append(cause.key)
        }
        return start
    }

    private func parents(of key: StorageKey, before revision: Int64) -> [StorageKey] {
        let last = self.versions[key].last { $0.kv.modRevision < revision && $0.type == .put }
        let object = last.flatMap { ObjectSummary($0.kv, self.layout) } ?? self.earlier[key]
        let others = [
            self.layout.key(.namespaces, name: key.namespace),
            key.definitionName.map { self.layout.key(.definitions, name: $0) },
            object?.boundClaim,
        ]
        return (object?.metadata?.owners ?? []).compactMap { self.keysByUID[$0.uid] } + others.compactMap(\.self)
    }
}
