internal import Platform

/// Finds what a removal would harm: the objects that the garbage collector would delete, and those that refer to it by name.
package struct ObjectDependents: Sendable {
    private struct Dependent {
        var key: StorageKey
        var uid: String
        var createRevision: Int64
        var isDisposable: Bool
    }

    /// Members whose strings are not references.
    private static let ignoredMembers: Set = ["metadata", "status", "selector", "labels", "matchLabels"]

    private let candidatesByName: [String: [ObjectSummary]]
    private let namespaces: Set<String>
    private var byOwnerUID: [String: [Dependent]] = [:]
    private var referrers: [StorageKey: Set<StorageKey>] = [:]
    private var unreadable: [StorageKey] = []

    /// - Parameter candidates: The objects that may be removed.
    package init(of candidates: [ObjectSummary]) {
        self.candidatesByName = Dictionary(grouping: candidates, by: \.key.name)
        self.namespaces = Set(candidates.map(\.key.namespace))
    }

    /// Whether an object must be passed to ``add(_:value:)``.
    package func needs(_ key: StorageKey) -> Bool {
        !key.resource.isMaintained && (key.namespace.isEmpty || !self.namespaces.isDisjoint(with: ["", key.namespace]))
    }

    /// - Parameter value: What the object will hold at the time of the removal.
    package mutating func add(_ object: ObjectSummary, value: [UInt8]) {
        let key = object.key
        guard let metadata = object.metadata else {
            if !object.isApplicationData { self.unreadable.append(key) }
            return
        }
        let isScheduledJob = key.resource.kind == "Job" && object.owners.contains { $0.kind == "CronJob" }
        let dependent = Dependent(
            key: key, uid: metadata.uid, createRevision: object.createRevision,
            isDisposable: object.isLeftToController || object.isReplaceable || isScheduledJob)
        for owner in object.owners { self.byOwnerUID[owner.uid, default: []].append(dependent) }
        guard !dependent.isDisposable, !["Secret", "ConfigMap", "CustomResourceDefinition"].contains(key.resource.kind),
            let decoded = try? DecodedObject(value, revision: nil)
        else { return }
        for member in decoded.node.entries where member.key != "kind" {
            self.addReferences(in: member.value, field: member.key, parent: nil, from: key)
        }
    }

    /// Why a candidate must stay; nil if nothing is known to depend on it.
    /// - Parameter removed: The objects that are removed with it, whose references do not count.
    package func reasonToKeep(_ object: ObjectSummary, removing removed: Set<StorageKey>) -> String? {
        var pending = [object.metadata?.uid].compactMap(\.self)
        var visited = Set(pending)
        while let uid = pending.popLast() {
            for dependent in self.byOwnerUID[uid] ?? [] where visited.insert(dependent.uid).inserted {
                // An older dependent was adopted, and was in use without this owner.
                guard dependent.isDisposable, dependent.createRevision >= object.createRevision else {
                    return "removing it would also delete \(dependent.key.argument)"
                }
                pending.append(dependent.uid)
            }
        }
        let key = object.key
        if let referrer = self.referrers[key]?.filter({ !removed.contains($0) }).min() {
            return "\(referrer.argument) stays, and refers to it"
        }
        // Operators own objects of any kind. Built-in controllers own no Secrets, which many clusters encrypt.
        let hidden = self.unreadableObjects(beside: key).first { key.resource.kind == nil || $0.holdsData }
        guard key.resource.hasDependents, let hidden else { return nil }
        return "it may own \(hidden.argument), which is encrypted or malformed"
    }

    /// The objects that a candidate could own, and whose owners cannot be read.
    package func unreadableObjects(beside key: StorageKey) -> [StorageKey] {
        self.unreadable.filter { key.namespace.isEmpty || $0.namespace == key.namespace }
    }

    /// Built-in kinds give the target's kind beside its name (`roleRef`) or in the field (`secretName`, `configMapRef.name`).
    /// Custom resources follow no such convention, so any of their strings can be a reference.
    private mutating func addReferences(in node: Node, field: String, parent: Node?, from key: StorageKey) {
        guard !Self.ignoredMembers.contains(field) else { return }
        for element in node.sequence ?? [] { self.addReferences(in: element, field: field, parent: nil, from: key) }
        for member in node.entries {
            let isName = member.key == "name"
            self.addReferences(in: member.value, field: isName ? field : member.key, parent: isName ? node : nil, from: key)
        }
        guard let name = node.string, let candidates = self.candidatesByName[name] else { return }
        let namespace = parent?["namespace"]?.string ?? key.namespace
        for candidate in candidates where ["", namespace].contains(candidate.key.namespace) {
            guard let kind = candidate.metadata?.kind else { continue }
            let isImplied = key.resource.kind == nil || field.lowercased().firstRange(of: kind.lowercased()) != nil
            let statedKind: String? = parent?["kind"]?.string
            if statedKind == kind || statedKind == nil && isImplied { self.referrers[candidate.key, default: []].insert(key) }
        }
    }
}

extension StorageKey {
    /// Whether deleting the object deletes other objects or the data of a volume.
    package var holdsData: Bool {
        self.isContainer || self.resource == .volumes || self.resource.kind == "PersistentVolumeClaim"
            || self.resource.group == "snapshot.storage.k8s.io"
    }
}
