internal import EtcdAPI
internal import EtcdWire
internal import KubernetesStorage

/// Removes created objects. Deleting a key bypasses finalizers, graceful termination and kube-apiserver's allocators, so
/// whatever needs one of those, or may take data along, is left to kubectl.
struct UndoRemovals: Sendable {
    private let creations: [Incident.Creation]
    private let layout: KeyLayout
    private let live: LiveObjects
    private let recorder: RecoveryRecorder
    /// By UID: the objects whose removal would make the garbage collector delete something that must stay, with that dependent.
    private var protectedOwners: [String: StorageKey]
    /// The namespaces in which some owners of data could not be read.
    private var uncertainNamespaces: Set<String> = []
    /// See ``UndoReverts/remainingReferences``.
    private var references: [String: [StorageKey]] = [:]
    private var failures: [StorageKey: ObjectPlan.Item] = [:]
    /// One for each creation.
    private(set) var items: [ObjectPlan.Item] = []

    init(_ incident: Incident?, _ layout: KeyLayout, live: LiveObjects, recorder: RecoveryRecorder) {
        self.creations = incident?.creations ?? []
        self.protectedOwners = incident?.adopters ?? [:]
        self.layout = layout
        self.live = live
        self.recorder = recorder
    }

    private var due: [Incident.Creation] { zip(self.creations, self.items).filter { $1.action == .remove }.map(\.0) }

    /// For the plan's ID: the objects that are or will be removed, except those that were left to kubectl.
    var identity: [[UInt8]] {
        zip(self.creations, self.items).filter { $1.action != .blocked && self.obstacle($0.object) == nil }.map { creation, _ in
            creation.object.key.bytes + " removed \(creation.object.createRevision)".utf8
        }
    }

    var warnings: [String] {
        guard self.due.contains(where: \.object.key.resource.hasDependents) else { return [] }
        return ["Kubernetes deletes the dependents of removed objects, and an operator may delete what it created for them."]
    }

    mutating func plan(after reverts: UndoReverts) async throws {
        guard !self.creations.isEmpty else { return }
        self.references = reverts.remainingReferences
        try await self.findOwnersOfData()
        for batch in UndoReverts.batches(self.creations) {
            let now = try await self.values(of: batch)
            let decided = batch.map { self.decide($0, now[$0.object.key]) }
            self.items += decided
        }
    }

    mutating func write(after reverts: UndoReverts) async throws {
        guard !self.due.isEmpty else { return }
        self.references = reverts.remainingReferences
        try await self.findOwnersOfData()
        for creation in self.due {
            let failure = try await self.remove(creation)
            self.failures[creation.object.key] = failure
        }
    }

    /// Adds what has stayed away, and what has not.
    func check(into result: inout ObjectResult) async throws {
        guard !self.creations.isEmpty else { return }
        result.lost += self.items.filter { $0.action == .blocked }
        result.removed = 0
        for batch in UndoReverts.batches(self.due) {
            let now = try await self.values(of: batch)
            for key in batch.map(\.object.key) {
                let reason = "it was created again. If it is applied from Git, remove it there"
                if now[key] == nil {
                    result.removed? += 1
                } else {
                    result.lost.append(self.failures[key] ?? .init(key, .blocked, reason: reason))
                }
            }
        }
    }

    /// - Returns: Why the object was not removed.
    private func remove(_ creation: Incident.Creation) async throws -> ObjectPlan.Item? {
        let key = creation.object.key
        for _ in 0..<ObjectWriteBack.maxGuardFailures {
            try Task.checkCancellation()
            guard let existing = try await self.values(of: [creation])[key] else { return nil }
            let item = self.decide(creation, existing)
            guard item.action == .remove else { return item }
            let removal = UndeleteWriter.Item(
                key: existing.key, value: [], expectedRevision: existing.modRevision, isRemoval: true)
            switch try await self.recorder.write([removal])[0] {
            case .back: return nil
            case .changedMeanwhile: continue
            case .failed(let reason): return .init(key, .blocked, reason: "the cluster refused the removal: \(reason)")
            }
        }
        return .init(key, .blocked, reason: "it kept changing while it was removed")
    }

    private func values(of creations: [Incident.Creation]) async throws -> [StorageKey: KeyValue] {
        try await self.recorder.writer.retrying { () async throws(EtcdError) in
            try await self.live.values(of: creations.map(\.object.key))
        }
    }

    private func decide(_ creation: Incident.Creation, _ existing: KeyValue?) -> ObjectPlan.Item {
        let key = creation.object.key
        guard let existing, let object = ObjectSummary(existing, self.layout) else {
            return .init(key, .unchanged, reason: "it is already removed")
        }
        guard object.isSameObject(as: creation.object) else {
            return .init(key, .blocked, reason: "its name now belongs to another object")
        }
        guard !object.isTerminating else { return .init(key, .blocked, reason: "Kubernetes is still deleting it") }
        guard ObjectContent(existing.value).isSame(as: creation.content),
            object.metadata?.owners == creation.object.metadata?.owners
        else { return .init(key, .blocked, reason: "it has changed since, and removing it would lose that change") }
        if let user = self.references[key.name]?.first(where: {
            key.namespace.isEmpty || ["", key.namespace].contains($0.namespace)
        }) {
            return .init(key, .blocked, reason: "an edit of \(user.argument) names it, and cannot be undone")
        }
        let obstacle = self.obstacle(object)
        var item = ObjectPlan.Item(key, obstacle == nil ? .remove : .blocked, reason: obstacle)
        item.command = KubectlCommand.delete(key)
        return item
    }

    /// Why only kube-apiserver may delete an object.
    private func obstacle(_ object: ObjectSummary) -> String? {
        let key = object.key
        if key.holdsData { return "removing it would delete the objects or data in it" }
        guard let metadata = object.metadata else { return "it is encrypted or malformed, so its finalizers cannot be read" }
        if let dependent = self.protectedOwners[metadata.uid] { return "removing it would also delete \(dependent.argument)" }
        if !metadata.finalizers.isEmpty { return "its finalizers must run" }
        if key.resource.kind == "Pod" { return "its containers must be stopped gracefully" }
        if ["Service", "Node", "ServiceCIDR", "ResourceClaim"].contains(key.resource.kind) || key.resource.isMaintained {
            return "Kubernetes must release what is allocated to it"
        }
        let isUncertain = self.uncertainNamespaces.contains { key.namespace.isEmpty || $0 == key.namespace }
        return isUncertain && key.resource.hasDependents ? "it may own data whose owners cannot be read" : nil
    }

    /// Follows the owner references of everything that holds data upwards.
    private mutating func findOwnersOfData() async throws {
        var pending: [(key: StorageKey, metadata: ObjectMetadata?, data: StorageKey)] = []
        for kind in ["PersistentVolumeClaim", "PersistentVolume", "Namespace", "CustomResourceDefinition"] {
            try await self.live.forEachObject(ofKind: kind) { pending.append(($0, ObjectMetadata($1.value), $0)) }
        }
        let definitions = try await self.live.definitions()
        var visited: Set<String> = []
        while let (key, metadata, data) = pending.popLast() {
            if metadata == nil { self.uncertainNamespaces.insert(key.namespace) }
            for owner in metadata?.owners ?? [] where visited.insert(owner.uid).inserted {
                self.protectedOwners[owner.uid] = data
                let custom = definitions.filter { $0.matches(owner.kind) }.map(\.resource)
                for resource in custom + [APIResource.builtIn(named: owner.kind)].compactMap(\.self) {
                    let parent = self.layout.key(
                        resource, namespace: resource.isNamespaced == false ? "" : key.namespace, name: owner.name)
                    if let stored = try await self.live.value(of: parent) {
                        pending.append((parent, ObjectMetadata(stored.value), data))
                    }
                }
            }
        }
    }
}
