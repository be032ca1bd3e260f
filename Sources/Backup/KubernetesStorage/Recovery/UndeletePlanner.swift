/// Decides which objects to write in order to undo the deletion of some of them, or to restore a list of missing keys.
///
/// The scope depends only on the earlier state, so a preview, its approval and a repeated run agree on it. What is done with
/// each object in it depends on the running cluster, and is decided again whenever that was read.
package struct UndeletePlanner: Sendable {
    /// What is done with one object.
    package enum Decision: Sendable, Hashable {
        /// Write ``Step/value(earlier:current:)`` if the key still has this mod revision, which is 0 for a missing key.
        case write(expectedRevision: Int64)
        /// It exists, and is not being deleted.
        case exists
        /// It is not written, and nothing is lost by that.
        case skip(reason: String)
        /// It cannot come back.
        case blocked(reason: String)

        /// Another object has its name.
        package static let nameTaken = Decision.blocked(reason: Decision.nameTakenReason)
        fileprivate static let nameTakenReason = "its name was re-created, and the new object is left as it is"
    }

    /// An object of the scope.
    package struct Step: Sendable, Hashable {
        package var object: ObjectSummary
        package var decision: Decision
        /// See ``ObjectGraph/families(of:)``.
        package var family: Int
        /// Whether this is a PersistentVolume that must be written with the reclaim policy `Retain`.
        ///
        /// Restoring the claim too is not enough. A deletion that is still under way, the garbage collector or a GitOps sync
        /// can remove the claim again, and Kubernetes would then erase data that had survived.
        package var retainsVolume = false
        /// See ``ObjectChecks/skippedConflicts(_:in:)``.
        var skippedConflicts: [String] = []

        /// Nil unless the object is to be written.
        package var expectedRevision: Int64? {
            if case .write(let revision) = self.decision { revision } else { nil }
        }

        /// The value to write.
        /// - Parameter current: The version that is being deleted, if there is one. Its edits are kept.
        package func value(earlier: [UInt8], current: [UInt8]?) throws(ObjectDecodingError) -> [UInt8] {
            var editor = ObjectEditor(current ?? earlier)
            if current != nil || self.object.isTerminating { try editor.cancelDeletion(earlier: earlier) }
            if self.retainsVolume, ObjectSummary(key: self.object.key, value: editor.value).isDeletedOnRelease {
                try editor.retainVolume()
            }
            return editor.value
        }
    }

    /// What an object needs, before any check.
    private enum Need {
        case nothing(Decision)
        case write(ProposedWrite)
    }

    private let graph: ObjectGraph
    private let checks: ObjectChecks
    /// The objects that were asked for by name or by prefix.
    private let requested: Set<Int>
    private let families: [[Int]]
    /// The objects of the scope that belong to it whatever encrypted values hide.
    private let known: Set<Int>
    /// The volumes that are in the scope only for the sake of their claims, each with its claim.
    private var claims: [Int: Int] = [:]
    /// False for a restore by prefix, which never changes an existing key.
    private let cancelsDeletions: Bool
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
        let claims = Set(parents.compactMap(\.boundClaim))
        return { object in
            if claims.contains(object.key) { return true }
            return ownsEncrypted && object.encryptionKey != nil
                || !names.isDisjoint(
                    with: [object.key.namespace, object.key.definitionName ?? object.key.namespace] + object.owners.map(\.name))
        }
    }

    /// - Parameters:
    ///   - objects: The earlier state. It has the roots.
    ///   - includesEncrypted: Whether to treat all ``possibleDependents`` as dependents.
    package init(roots keys: [StorageKey], among objects: [ObjectSummary], includesEncrypted: Bool, checks: ObjectChecks) {
        let roots = objects.indices.filter { keys.contains(objects[$0].key) }
        let graph = ObjectGraph(objects)
        let known = graph.cascade(from: roots)
        var namespaces = Set(known.map { objects[$0].key.namespace })
        // A cluster-scoped custom resource can own objects in any namespace.
        if known.contains(where: { objects[$0].key.namespace.isEmpty && objects[$0].key.resource.kind == nil }) {
            namespaces = Set(objects.map(\.key.namespace))
        }
        let possible = objects.indices.filter {
            objects[$0].encryptionKey != nil && !known.contains($0) && namespaces.contains(objects[$0].key.namespace)
        }
        var partners: Set<Int> = []
        for (volume, claim) in graph.bindings where known.contains(volume) != known.contains(claim) {
            partners.formUnion([volume, claim])
            if known.contains(claim) { self.claims[volume] = claim }
        }
        let dependents = includesEncrypted ? graph.cascade(from: roots + possible) : known
        self.graph = graph
        self.checks = checks
        self.requested = Set(roots)
        self.known = known.union(partners)
        self.families = graph.families(of: dependents.union(partners))
        self.cancelsDeletions = true
        self.possibleDependents = includesEncrypted ? [] : possible.filter { !partners.contains($0) }.map { objects[$0] }
    }

    /// Plans to undo the deletions of a period. Leaves out what controllers delete and create, with its dependents.
    /// - Parameters:
    ///   - selected: The deleted objects that were asked for.
    ///   - deleted: All that were deleted in the period.
    ///   - objects: The earlier state of those, and of their parents and dependents.
    package init(
        undoing selected: Set<StorageKey>, deleted: Set<StorageKey>, isExcluded: (StorageKey) -> Bool,
        among objects: [ObjectSummary], checks: ObjectChecks
    ) {
        let graph = ObjectGraph(objects)
        var scope = graph.cascade(from: objects.indices.filter { selected.contains(objects[$0].key) })
        let unwanted = scope.filter { index in
            let (object, owners) = (objects[index], graph.owners[index].map { objects[$0].key })
            let isPruned =
                object.key.resource.hasTurnover && !owners.isEmpty && !owners.contains(where: deleted.contains)
                && deleted.contains(object.key)
                && !graph.owners[index].contains(where: scope.contains)
            return isExcluded(object.key) || object.key.resource.isMaintained || object.isLeftToController || object.expires
                || isPruned
        }
        scope.subtract(graph.cascade(from: Array(unwanted)))
        for (volume, claim) in graph.bindings where scope.contains(volume) || scope.contains(claim) {
            if scope.contains(claim) { self.claims[volume] = claim }
            scope.formUnion([volume, claim].filter { !isExcluded(objects[$0].key) })
        }
        self.graph = graph
        self.checks = checks
        self.requested = []
        self.known = scope
        self.families = graph.families(of: scope)
        self.cancelsDeletions = true
        self.possibleDependents = []
    }

    /// Plans to write exactly these objects, each only if its key is missing.
    /// - Parameter parents: The other objects of the earlier state that pass ``isParent(ofAny:)``.
    package init(restoring objects: [ObjectSummary], parents: [ObjectSummary], checks: ObjectChecks) {
        let graph = ObjectGraph(objects + parents)
        self.graph = graph
        self.checks = checks
        self.requested = Set(objects.indices)
        self.known = Set(objects.indices)
        self.families = graph.families(of: Set(objects.indices))
        self.cancelsDeletions = false
        self.possibleDependents = []
    }

    /// A test for the keys that may be the namespace, the CRD or an owner of one of these objects.
    package static func isParent(ofAny objects: [ObjectSummary]) -> (StorageKey) -> Bool {
        var names: [String: Set<String>] = [:]
        for object in objects {
            let owners = object.owners.map(\.name)
            names[object.key.namespace, default: []].formUnion(owners)
            names["", default: []].formUnion(owners + [object.key.namespace, object.key.definitionName ?? ""])
        }
        return { [names] key in names[key.namespace]?.contains(key.name) == true }
    }

    /// In the order of writing.
    package var scope: [ObjectSummary] { self.families.joined().map { self.graph.objects[$0] } }

    /// What else must be read from the running cluster for ``steps(given:)``.
    /// - Parameter current: Has the objects of ``scope``.
    package func lookups(given current: CurrentObjects) -> [ObjectLookup] {
        self.families.joined().flatMap { index -> [ObjectLookup] in
            guard case .write(let write) = self.need(of: index, current, pending: []) else { return [] }
            return self.checks.lookups(for: write)
                + [write.object.key.firstHelmRecord].compactMap { $0.map(ObjectLookup.object) }
        }
    }

    /// In the order of writing.
    package func steps(given current: CurrentObjects) -> [Step] {
        let steps = self.steps(given: current, holdingBack: [:])
        var reasons = Self.statefulSetsWithoutClaims(among: steps, current)
        guard !reasons.isEmpty else { return steps }
        // A claim can be a dependent of its StatefulSet, and must still report its own conflict.
        for step in steps {
            if case .blocked(let reason) = step.decision { reasons[step.object.key] = reason }
        }
        return self.steps(given: current, holdingBack: reasons)
    }

    /// Why StatefulSets must wait: each would create an empty claim under the name of one that can still come back. A claim is
    /// recognized by its name, `TEMPLATE-STATEFULSET-ORDINAL`, because either value may be encrypted.
    private static func statefulSetsWithoutClaims(among steps: [Step], _ current: CurrentObjects) -> [StorageKey: String] {
        let blocked = steps.filter { if case .blocked = $0.decision { true } else { false } }.map(\.object)
        let missing = Set(blocked.map(\.key).filter { current.objects[$0] == nil })
        let sets = steps.filter { $0.expectedRevision == 0 && $0.object.key.resource.kind == "StatefulSet" }.map(\.object.key)
        let byName = Dictionary(sets.map { ([$0.namespace, $0.name], $0) }) { $1 }
        var reasons: [StorageKey: String] = [:]
        for claim in blocked where claim.key.resource == .claims && missing.contains(claim.key) {
            // There is nothing to wait for if the volume is gone, or is meant for another claim.
            let hasLostVolume = ObjectCheck.volumeBinding.conflict(ProposedWrite(.create, claim), current) != nil
            if hasLostVolume, claim.volumeKey.map(missing.contains) != true { continue }
            var words = claim.key.name.split(separator: "-", omittingEmptySubsequences: false)
            guard words.popLast().flatMap({ UInt($0) }) != nil else { continue }
            for start in words.indices.dropFirst() {
                guard let key = byName[[claim.key.namespace, words[start...].joined(separator: "-")]] else { continue }
                reasons[key] =
                    "it would create an empty volume in place of \(claim.key.argument), which is held back. Resolve that, or "
                    + "leave the claim out with `objects undo --exclude`"
            }
        }
        return reasons
    }

    private func steps(given current: CurrentObjects, holdingBack reasons: [StorageKey: String]) -> [Step] {
        var predicted = current
        var pending = Set(self.scope.map(\.key))
        var steps: [Int: Step] = [:]
        for (family, members) in self.families.enumerated() {
            for index in members {
                let object = self.graph.objects[index]
                defer { pending.remove(object.key) }
                // A possible dependent that has outlived the deletion is unrelated, and its users may delete it at any time.
                if !self.known.contains(index), current.objects[object.key]?.createRevision == object.createRevision {
                    continue
                }
                var step = Step(object: object, decision: .exists, family: family)
                step.retainsVolume = Self.mustRetain(object.key, in: current)
                let heldBack = reasons[object.key].map { Need.nothing(.blocked(reason: $0)) }
                switch heldBack ?? self.need(of: index, predicted, pending: pending) {
                case .nothing(let decision): step.decision = decision
                case .write(let write): self.decide(&step, write, &predicted)
                }
                steps[index] = step
            }
        }
        self.withdrawCompanions(from: &steps, predicted)
        return self.families.joined().compactMap { steps[$0] }
    }

    /// A volume is written before its claim, and Endpoints before their Service. They stay away if that is then held back.
    private func withdrawCompanions(from steps: inout [Int: Step], _ predicted: CurrentObjects) {
        let services = steps.values.map(\.object.key).filter { $0.resource == .services && predicted.objects[$0] == nil }
        let endpoints = Set(services.map { $0.sibling(.endpoints) })
        for (index, step) in steps where step.expectedRevision != nil {
            if endpoints.contains(step.object.key) {
                steps[index]?.decision = .blocked(reason: "its Service does not come back")
            } else if let claim = self.claims[index], steps[claim]?.decision != .exists, steps[claim]?.expectedRevision == nil {
                steps[index]?.decision = .skip(reason: "its claim does not come back")
            }
        }
    }

    /// A volume keeps its policy only if it still exists, and is not about to be reclaimed.
    private static func mustRetain(_ key: StorageKey, in current: CurrentObjects) -> Bool {
        key.resource == .volumes && current.objects[key].map(current.wouldReclaim) != false
    }

    /// Applies the checks, and adds a write that passes them to the predicted state.
    private func decide(_ step: inout Step, _ proposed: ProposedWrite, _ state: inout CurrentObjects) {
        var write = proposed
        write.object.metadata?.isTerminating = false
        if step.retainsVolume, case .volume(var volume)? = write.object.details {
            volume.isDeletedOnRelease = false
            write.object.details = .volume(volume)
        }
        if let reason = self.checks.conflict(write, in: state) {
            step.decision = .blocked(reason: reason)
        } else {
            step.decision = .write(expectedRevision: state.objects[step.object.key]?.modRevision ?? 0)
            step.skippedConflicts = self.checks.skippedConflicts(write, in: state)
            state.assume(write.object)
        }
    }

    /// - Parameters:
    ///   - state: The cluster after the writes that were decided so far.
    ///   - pending: The objects of the scope that are not decided yet.
    private func need(of index: Int, _ state: CurrentObjects, pending: Set<StorageKey>) -> Need {
        let objects = self.graph.objects
        let object = objects[index]
        let existing = state.objects[object.key]
        if let decision = self.exclusion(of: index, state) ?? existing.flatMap({ self.decision(index, exists: $0, state) }) {
            return .nothing(decision)
        }
        if existing == nil, self.cancelsDeletions, let first = object.key.firstHelmRecord, state.objects[first] != nil,
            !objects.contains(where: { $0.key == first && state.contains($0) })
        {
            return .nothing(
                .blocked(reason: "its release was installed again, and Helm would take this record for the current one"))
        }
        let recreated = self.graph.owners[index].count { state.equivalents.contains(objects[$0].key) }
        if existing == nil, object.isReplaceable, recreated > 0 { return .nothing(.skip(reason: "its owner was re-created")) }
        var write = ProposedWrite(existing == nil ? .create : .cancelDeletion, existing ?? object)
        write.pending = pending
        // Only objects that own each other have a parent that is still pending.
        write.containers = self.graph.containers[index].map { objects[$0].key }.filter { !pending.contains($0) }
        let uids = Set(write.object.owners.map(\.uid))
        let owners = self.graph.owners[index].map { objects[$0] }.filter { $0.metadata.map { uids.contains($0.uid) } ?? true }
        // An owner that was added during the deletion is not in the earlier state.
        if uids.isSubset(of: object.owners.map(\.uid)), !owners.contains(where: { pending.contains($0.key) }) {
            write.owners = owners
        }
        return .write(write)
    }

    /// Why an object of the scope is left out.
    private func exclusion(of index: Int, _ state: CurrentObjects) -> Decision? {
        let object = self.graph.objects[index]
        // A volume that is deleted while it is bound stays, terminating, for as long as its claim does.
        if let claim = self.claims[index].map({ self.graph.objects[$0] }) {
            let isReclaimed = object.isDeletedOnRelease && state.objects[object.key] == nil && !state.contains(claim)
            return isReclaimed ? .skip(reason: "its reclaim policy was not Retain, so its data is probably gone") : nil
        }
        if object.isTerminating {
            let reason = "it was already being deleted at that point"
            return self.requested.contains(index) ? .blocked(reason: reason) : .skip(reason: reason)
        }
        if self.requested.contains(index) { return nil }
        if object.expires { return .skip(reason: "it was set to expire") }
        if object.isUninstallHook { return .skip(reason: "it is a hook of `helm uninstall`, and would run again") }
        return object.isLeftToController ? .skip(reason: "its controller keeps or replaces it") : nil
    }

    /// What is done with an object whose key exists; nil if its deletion is to be cancelled.
    private func decision(_ index: Int, exists existing: ObjectSummary, _ state: CurrentObjects) -> Decision? {
        let object = self.graph.objects[index]
        guard self.cancelsDeletions else { return .exists }
        guard state.contains(object) else {
            if object.isReplaceable { return .skip(reason: "its controller has replaced it") }
            if state.equivalents.contains(object.key) { return .skip(reason: "it was re-created with the same content") }
            if object.key.isContainer, !existing.isTerminating {
                return .skip(reason: "it was re-created. The new one stays as it is, and gets the earlier contents")
            }
            return self.claims[index] == nil ? .nameTaken : .skip(reason: Decision.nameTakenReason)
        }
        if object.isUnreadablyChanged(in: existing) {
            return .blocked(
                reason: "it still exists, but has changed and is encrypted. If kubectl shows it as Terminating, use "
                    + "`objects revert`, which also undoes later edits")
        }
        // A deletion that is under way can finalize a namespace just after it was written. Without its finalizer, the next
        // deletion would leave the contents behind.
        let isFinalized = existing.details == .namespace(hasFinalizers: false) && existing.details != object.details
        return existing.isTerminating || isFinalized ? nil : .exists
    }
}
