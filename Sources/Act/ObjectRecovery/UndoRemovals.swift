internal import EtcdWire
internal import KubernetesStorage

/// Removes created objects. Deleting a key bypasses finalizers, graceful termination and kube-apiserver's allocators, so
/// whatever needs one of those, or may take data along, is left to kubectl.
struct UndoRemovals: Sendable {
    private let creations: [Incident.Creation]
    private let layout: KeyLayout
    private let live: LiveObjects
    private let recorder: RecoveryRecorder
    private var dependents = ObjectDependents(of: [])
    private var failures: [StorageKey: ObjectPlan.Item] = [:]
    /// One for each creation.
    private(set) var items: [ObjectPlan.Item] = []

    init(_ incident: Incident?, _ layout: KeyLayout, live: LiveObjects, recorder: RecoveryRecorder) {
        self.creations = incident?.creations ?? []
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
        let keys = self.due.map(\.object.key)
        var warnings: [String] = []
        if keys.contains(where: \.resource.hasDependents) {
            warnings.append("Kubernetes deletes the pods of removed workloads, and an operator may delete what it created.")
        }
        if let hidden = keys.compactMap({ self.dependents.unreadableObjects(beside: $0).first }).first {
            warnings.append(
                "Encrypted or malformed objects, such as \(hidden.argument), were not checked. Kubernetes deletes any that a "
                    + "removed object owns.")
        }
        return warnings
    }

    mutating func plan(after reverts: UndoReverts) async throws {
        self.items = try await self.decide(self.creations, pendingReverts: reverts)
    }

    /// Call it after the other writes, because it checks what the cluster's objects refer to now.
    mutating func write() async throws {
        let due = self.due
        let items = try await self.decide(due, pendingReverts: nil)
        for (creation, item) in zip(due, items) {
            var failure: ObjectPlan.Item? = item.action == .blocked ? item : nil
            if item.action == .remove { failure = try await self.remove(creation) }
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
        if !metadata.finalizers.isEmpty { return "its finalizers must run" }
        if key.resource.kind == "Pod" { return "its containers must be stopped gracefully" }
        if ["Service", "Node", "ServiceCIDR", "ResourceClaim"].contains(key.resource.kind) || key.resource.isMaintained {
            return "Kubernetes must release what is allocated to it"
        }
        return nil
    }

    /// Decides on each object, and then leaves those to kubectl on which another object depends.
    private mutating func decide(
        _ creations: [Incident.Creation], pendingReverts: UndoReverts?
    ) async throws -> [ObjectPlan.Item] {
        var items: [ObjectPlan.Item] = []
        for batch in UndoReverts.batches(creations) {
            let now = try await self.values(of: batch)
            items += batch.map { self.decide($0, now[$0.object.key]) }
        }
        let candidates = zip(creations, items).filter { $1.action == .remove }.map(\.0.object)
        guard !candidates.isEmpty else { return items }
        self.dependents = try await self.findDependents(of: candidates, pendingReverts: pendingReverts)
        var removed = Set(candidates.map(\.key))
        var previousCount = 0
        // An object that stays keeps those that it refers to.
        while removed.count != previousCount {
            previousCount = removed.count
            for (index, creation) in creations.enumerated() where removed.contains(creation.object.key) {
                guard let reason = self.dependents.reasonToKeep(creation.object, removing: removed) else { continue }
                items[index].action = .blocked
                items[index].reason = reason
                removed.remove(creation.object.key)
            }
        }
        return items
    }

    private func findDependents(of candidates: [ObjectSummary], pendingReverts: UndoReverts?) async throws -> ObjectDependents {
        var dependents = ObjectDependents(of: candidates)
        let (writer, isNeeded) = (self.recorder.writer, dependents.needs)
        let edits = pendingReverts?.dueEdits ?? [:]
        let keys = try await writer.retrying { () async throws(EtcdError) in try await self.live.keys(where: isNeeded) }
        for batch in UndoReverts.batches(keys) {
            try Task.checkCancellation()
            let now = try await writer.retrying { () async throws(EtcdError) in try await self.live.values(of: batch) }
            for key in batch {
                guard let stored = now[key], let object = ObjectSummary(stored, self.layout) else { continue }
                let reverted = edits[key].flatMap { pendingReverts?.merge($0, into: stored.value).value }
                dependents.add(object, value: reverted ?? stored.value)
            }
        }
        return dependents
    }
}
