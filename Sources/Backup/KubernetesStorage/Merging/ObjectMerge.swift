package import Platform

/// Applies the inverse of an object's edits to its current version, field by field.
///
/// If a period changed an image from `good` to `bad`, and an autoscaler raised the replicas during or after it, the result is the
/// current object with the image `good`. The status and later changes stay. Merging again with the result, or with any later
/// version in which the undo has lasted, yields ``Outcome/unchanged``.
package struct ObjectMerge: Sendable {
    /// What is to happen to the object.
    package enum Outcome: Sendable, Hashable {
        /// Nothing was edited, or every edit has already been undone.
        case unchanged
        /// ``ObjectMerge/value`` is the current version without the edits.
        case merged
        /// The value is encrypted or malformed, and ``ObjectMerge/value`` is the whole earlier version.
        case replaced
        /// The whole object is held back. The reason is a clause, such as "it was re-created since".
        case blocked(String)
    }

    /// A field that the period changed. It holds no value of a Secret.
    package struct Field: Sendable, Hashable, CustomStringConvertible {
        /// Such as `spec.template.spec.containers[web].image`.
        package var path: String
        /// The field managers that wrote it; for a conflict, those that own it now. A removal has none.
        package var managers: [String] = []
        /// Why it conflicts or is left alone.
        package var reason: String?

        package var description: String {
            self.path + (self.managers.isEmpty ? "" : " (\(self.managers.map(pathComponent).joined(separator: ", ")))")
                + (self.reason.map { ": " + $0 } ?? "")
        }
    }

    /// Which changes count as edits.
    package enum Scope: Sendable {
        /// For `undo`: changes that controllers made, such as through the scale subresource, are left alone.
        case edits
        /// For `revert` of a named object: everything but the status and the cluster's bookkeeping.
        case content
    }

    /// A decoded CustomResourceDefinition. Create it once for all objects of its kind.
    package struct Definition: Sendable {
        let spec: Node

        /// Nil if the stored value is encrypted or malformed.
        package init?(_ value: [UInt8]) {
            guard let spec = (try? DecodedObject(value, revision: nil))?.node["spec"] else { return nil }
            self.spec = spec
        }
    }

    /// The field manager of the write.
    package static let fieldManager = "quorate-undo"

    package private(set) var outcome = Outcome.unchanged
    /// The value to store. Nil unless the outcome is `merged` or `replaced`.
    package private(set) var value: [UInt8]?
    /// Whether the period edited the object, even if that has been undone since.
    package private(set) var isEdited = false
    /// The fields that are changed back, or would be if the object were not held back.
    package private(set) var undone: [Field] = []
    /// The fields that were changed again. A single one holds back the object, because the write bypasses validation.
    package private(set) var conflicts: [Field] = []
    /// The fields outside the status that changed in the period, but not by an edit.
    package private(set) var leftAlone: [Field] = []
    /// Complete sentences about what could not be compared.
    package private(set) var warnings: [String] = []
    /// A JSON patch (RFC 6902) for `kubectl patch --type json`, in the stored API version. It may hold secrets.
    ///
    /// It fails if the UID, the generation or a patched field has changed, but tolerates status updates. Nil unless the outcome is
    /// `merged` and all undone fields are known.
    package private(set) var patch: Node?

    /// - Parameters:
    ///   - before: The stored value just before the period.
    ///   - during: Every stored value of the period, in order. For a revert, `[current]` is enough.
    ///   - current: The stored value now, or nil if the object does not exist. The versions in between are not needed.
    ///   - isAutoscaled: Whether a HorizontalPodAutoscaler targeted the object, if known. If false, a write to the scale
    ///     subresource is an edit, such as `kubectl scale`. If nil, only scaling to zero is.
    ///   - key: Tells the kind of an encrypted value, on which it depends whether the whole value can be replaced.
    ///   - time: Of the write, for `managedFields`.
    package init(
        before: [UInt8], during: some Sequence<[UInt8]>, current: [UInt8]?, definition: Definition? = nil,
        scope: Scope = .edits, isAutoscaled: Bool? = nil, key: StorageKey? = nil, time: Timestamp
    ) {
        var history = try? EditHistory(before, definition: definition, scope: scope, isAutoscaled: isAutoscaled)
        var last = before
        for value in during where value != last {
            last = value
            do { try history?.append(value) } catch { history = nil }
        }
        self.isEdited = history?.isEdited ?? (last != before)
        self.leftAlone = history?.leftAlone ?? []
        guard self.isEdited || scope == .content else { return }
        let revert = ObjectRevert(to: before, from: current)
        // An undo leaves owners and bindings as they are, so a change to them is no obstacle.
        if let obstacle = history != nil && scope == .edits ? revert.identityObstacle : revert.obstacle {
            self.outcome = .blocked(obstacle)
        } else if let history, let current, let object = try? StoredObject(current) {
            do {
                try self.merge(history, into: object, time: time)
            } catch {
                self.outcome = .blocked("the merged object cannot be encoded: \(Self.manualRemedy)")
            }
        } else if current != before {
            self.replace(with: before, isLatest: current == last, scope: scope, key: key)
        }
    }

    private static let manualRemedy = "compare its versions with `objects history`, and edit it with kubectl"
    private static let maxListedConflicts = 5
    /// Kinds with neither a status nor a generation, which replacing the whole value would set back.
    private static let replaceableKinds: Set<String?> = [
        "Secret", "ConfigMap", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding", "LimitRange",
        "StorageClass",
    ]

    private mutating func replace(with before: [UInt8], isLatest: Bool, scope: Scope, key: StorageKey?) {
        if scope == .edits, !isLatest {
            self.outcome = .blocked(
                "it was edited again after the period, and an encrypted or malformed value cannot be merged. "
                    + "`objects revert` would overwrite that edit too")
        } else if scope == .edits, let key, !Self.replaceableKinds.contains(key.resource.kind) {
            self.outcome = .blocked(
                "it is encrypted or malformed, so edits cannot be told from status updates. "
                    + "`objects revert` replaces the whole object, including its status and generation")
        } else {
            (self.outcome, self.value) = (.replaced, before)
            self.warnings.append(
                "\(key?.argument ?? "The object") is encrypted or malformed, so its versions were not compared, "
                    + "and the whole earlier version is written.")
        }
    }

    private mutating func merge(_ history: EditHistory, into current: StoredObject, time: Timestamp) throws {
        guard history.isEdited else { return }
        var merge = ThreeWayMerge()
        let content = merge.apply(from: history.last.content, to: history.unedited, onto: current.content, history.schema)
        var conflicts = merge.conflicts
        for change in merge.applied {
            if history.overwritten.contains(where: change.path.overlaps) {
                conflicts.append((change.path, ThreeWayMerge.changedAgain))
            } else if !change.path.describesEdit {
                self.undone.append(Field(path: change.description, managers: history.editors(of: change.path)))
            }
        }
        let owners = ManagedFields(current.node)
        for (path, reason) in conflicts {
            let field = Field(path: path.description, managers: owners.managers(of: path), reason: reason)
            if path.describesEdit { self.leftAlone.append(field) } else { self.conflicts.append(field) }
        }
        if self.conflicts.isEmpty, !self.undone.isEmpty {
            let accepted = ObjectInvariants.violations(in: current.content) + ObjectInvariants.violations(in: history.original)
            self.conflicts = ObjectInvariants.violations(in: content).filter { !accepted.contains($0) }
        }
        guard !self.undone.isEmpty || !self.conflicts.isEmpty else { return }
        guard history.isComparable(with: current) else {
            self.outcome = .blocked("its storage version has changed, so its fields cannot be compared: \(Self.manualRemedy)")
            return
        }
        guard self.conflicts.isEmpty else {
            let listed = self.conflicts.prefix(Self.maxListedConflicts).map(\.description).joined(separator: "; ")
            let more = self.conflicts.count - Self.maxListedConflicts
            self.outcome = .blocked(
                "it was edited again, with conflicts in \(listed)\(more > 0 ? "; and \(more) more" : ""). "
                    + "Edit it with kubectl, or overwrite the later edits with `objects revert`")
            return
        }
        var result = current
        result.encoder.originals.merge(history.encoder.originals) { own, _ in own }
        result.replaceContent(with: content)
        // Patches and managed fields refer to the served form, which differs from the stored one for CRDs.
        let served = try DecodedObject(current.value, revision: nil).node
        let updated = try DecodedObject(result.encoded(), revision: nil).node
        result.node[path: ["metadata", "managedFields"]] = owners.recording(
            from: served, to: updated, original: history.originalOwners, history.schema, at: time)
        result.advanceGeneration(from: current)
        (self.value, self.outcome) = (try result.encoded(), .merged)
        let subject = pathComponent("\(current.kind) \(current.node["metadata"]?["name"]?.string ?? "")")
        if current.isProtobuf, merge.applied.contains(where: \.hasUnknownFields) {
            self.warnings.append(
                "\(subject) has fields that this version of Quorate does not know. They are restored byte for byte, "
                    + "and cannot be printed as a patch.")
        } else {
            self.patch = .sequence(JSONPatch(from: served, to: updated).operations)
        }
        if merge.skipsValidationRules {
            self.warnings.append(
                "The validation rules in the CRD of \(subject) were not evaluated. To have them checked, use `-o patch`.")
        }
    }
}
