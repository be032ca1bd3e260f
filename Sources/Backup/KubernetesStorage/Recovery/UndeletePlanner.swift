/// Decides which objects to write in order to undo the deletion of one of them.
///
/// The scope depends only on the earlier state, so a preview, its approval and a repeated run agree on it. What is done with
/// each object in it depends on the running cluster, and is decided again whenever that was read.
package struct UndeletePlanner: Sendable {
    /// What is done with one object.
    package enum Decision: Sendable, Hashable {
        /// Write the earlier version if the key still has this mod revision, which is 0 for a missing key.
        case write(expectedRevision: Int64)
        /// It exists, and is not being deleted.
        case exists
        /// It is not written, and nothing is lost by that.
        case skip(reason: String)
        /// It cannot come back.
        case blocked(reason: String)
    }

    /// An object of the scope.
    package struct Step: Sendable, Hashable {
        package var object: ObjectSummary
        package var decision: Decision
        /// See ``ObjectGraph/families(of:)``.
        package var family: Int
    }

    private let graph: ObjectGraph
    private let root: Int
    private let families: [[Int]]
    /// The objects of the scope that are dependents whatever encrypted values hide.
    private let known: Set<Int>
    /// Encrypted objects outside the scope that may be dependents.
    package let possibleDependents: [ObjectSummary]

    /// Whether an object of the earlier state can be a dependent, an owner or a container of the root.
    package static func isRelated(_ key: StorageKey, to root: StorageKey) -> Bool {
        key == root || !key.resource.isTransient && (root.namespace.isEmpty || ["", root.namespace].contains(key.namespace))
    }

    /// A test for namespaced objects. A namespace matters to a cluster-scoped root only if one of its objects passes.
    package static func reach(of root: StorageKey, among clusterScoped: [ObjectSummary]) -> (ObjectSummary) -> Bool {
        let roots = clusterScoped.indices.filter { clusterScoped[$0].key == root }
        let parents = ObjectGraph(clusterScoped).cascade(from: roots).map { clusterScoped[$0] }
        let names = Set(parents.map(\.key.name))
        let ownsEncrypted = parents.contains { $0.key.resource.kind == nil }
        return { object in
            ownsEncrypted && object.encryptionKey != nil
                || !names.isDisjoint(
                    with: [object.key.namespace, object.key.definitionName ?? object.key.namespace] + object.owners.map(\.name))
        }
    }

    /// - Parameters:
    ///   - objects: The earlier state. The result is nil if it lacks the root.
    ///   - includesEncrypted: Whether to treat all ``possibleDependents`` as dependents.
    package init?(root: StorageKey, among objects: [ObjectSummary], includesEncrypted: Bool = false) {
        guard let root = objects.firstIndex(where: { $0.key == root }) else { return nil }
        let graph = ObjectGraph(objects)
        let known = graph.cascade(from: [root])
        var namespaces = Set(known.map { objects[$0].key.namespace })
        // A cluster-scoped custom resource can own objects in any namespace.
        if known.contains(where: { objects[$0].key.namespace.isEmpty && objects[$0].key.resource.kind == nil }) {
            namespaces = Set(objects.map(\.key.namespace))
        }
        let possible = objects.indices.filter {
            objects[$0].encryptionKey != nil && !known.contains($0) && namespaces.contains(objects[$0].key.namespace)
        }
        self.graph = graph
        self.root = root
        self.known = known
        self.families = graph.families(of: includesEncrypted ? graph.cascade(from: [root] + possible) : known)
        self.possibleDependents = includesEncrypted ? [] : possible.map { objects[$0] }
    }

    /// In the order of writing.
    package var scope: [ObjectSummary] { self.families.joined().map { self.graph.objects[$0] } }

    /// The objects that must be looked up in the running cluster for ``steps(given:)``.
    package var keysToRead: [StorageKey] {
        var seen: Set<StorageKey> = []
        return self.families.joined().flatMap { index in
            ([index] + self.graph.owners[index] + self.graph.containers[index]).map { self.graph.objects[$0].key }
                + CurrentObjects.references(of: self.graph.objects[index])
        }.filter { seen.insert($0).inserted }
    }

    /// In the order of writing.
    package func steps(given current: CurrentObjects) -> [Step] {
        var predicted = current
        var undecided = Set(self.families.joined())
        var steps: [Step] = []
        for (family, members) in self.families.enumerated() {
            for index in members {
                let object = self.graph.objects[index]
                let decision = self.decide(index, predicted, undecided)
                undecided.remove(index)
                // A possible dependent that has outlived the deletion is unrelated, and its users may delete it at any time.
                if !self.known.contains(index), current.objects[object.key]?.createRevision == object.createRevision {
                    continue
                }
                if case .write = decision { predicted.objects[object.key] = object }
                steps.append(Step(object: object, decision: decision, family: family))
            }
        }
        return steps
    }

    /// - Parameter state: The cluster after the writes that were decided so far.
    private func decide(_ index: Int, _ state: CurrentObjects, _ undecided: Set<Int>) -> Decision {
        let object = self.graph.objects[index]
        let existing = state.objects[object.key]
        if object.isTerminating {
            let reason = "it was already being deleted at that point"
            return index == self.root ? .blocked(reason: reason) : .skip(reason: reason)
        }
        if index != self.root, object.expires { return .skip(reason: "it was set to expire") }
        if index != self.root, object.isLeftToController { return .skip(reason: "its controller keeps or replaces it") }
        if let existing {
            guard state.contains(object) else {
                return object.isReplaceable
                    ? .skip(reason: "its controller has replaced it")
                    : .blocked(reason: "its name was re-created, and the new object is left as it is")
            }
            if object.isUnreadablyChanged(in: existing) {
                return .blocked(
                    reason:
                        "it still exists, but has changed and is encrypted. If kubectl shows it as Terminating, use `objects revert`"
                )
            }
            // A deletion that is under way can finalize a namespace just after it was written. Without its finalizer, the next
            // deletion would leave the contents behind.
            let isFinalized = existing.details == .namespace(hasFinalizers: false) && existing.details != object.details
            guard existing.isTerminating || isFinalized else { return .exists }
        }
        if let reason = self.missingParent(of: index, state, undecided) ?? state.conflict(with: object) {
            return .blocked(reason: reason)
        }
        return .write(expectedRevision: existing?.modRevision ?? 0)
    }

    /// Why Kubernetes would delete the object again.
    private func missingParent(of index: Int, _ state: CurrentObjects, _ undecided: Set<Int>) -> String? {
        let objects = self.graph.objects
        // Only objects that own each other have an undecided parent.
        for container in self.graph.containers[index] where !undecided.contains(container) {
            let key = objects[container].key
            if state.objects[key]?.isTerminating != false { return "\(key.argument) is deleted: undelete that instead" }
        }
        let hasOwner = self.graph.owners[index].contains { owner in
            undecided.contains(owner)
                || state.contains(objects[owner]) && state.objects[objects[owner].key]?.isTerminating == false
        }
        guard !hasOwner, let owner = objects[index].owners.first else { return nil }
        let cause = self.graph.owners[index].isEmpty ? "was deleted before it: undelete that instead" : "is gone or re-created"
        return "its owner \(owner.kind.lowercased())/\(owner.name) \(cause)"
    }
}
