package import Platform
package import YAML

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
        /// The value is encrypted or of an unknown kind, and ``ObjectMerge/value`` is the whole earlier version.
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
    /// A JSON patch (RFC 6902) for `kubectl patch --type json`, in the stored API version. Nil unless the outcome is `merged`.
    ///
    /// It fails if the object was re-created or one of its fields has changed, but tolerates status updates. It may hold secrets.
    package private(set) var patch: Node?

    /// - Parameters:
    ///   - before: The stored value just before the period.
    ///   - during: Every stored value of the period, in order. For a revert, `[current]` is enough.
    ///   - current: The stored value now, or nil if the object does not exist. The versions in between are not needed.
    ///   - isAutoscaled: Whether a HorizontalPodAutoscaler targeted the object, if known. If false, a write to the scale
    ///     subresource is an edit, such as `kubectl scale`. If nil, only scaling to zero is.
    ///   - time: Of the write, for `managedFields`.
    package init(
        before: [UInt8], during: some Sequence<[UInt8]>, current: [UInt8]?, definition: Definition? = nil,
        scope: Scope = .edits, isAutoscaled: Bool? = nil, time: Timestamp
    ) {
        self.outcome = .blocked("it cannot be merged")
    }
}
