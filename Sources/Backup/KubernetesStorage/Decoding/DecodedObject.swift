package import Platform

/// A stored Kubernetes object as the API server would return it in JSON. A custom resource keeps its storage version.
package struct DecodedObject: Sendable, Hashable {
    /// The object, with sorted keys.
    package var node: Node
    /// One sentence for each unknown kind or protobuf field, whose content is missing from ``node``.
    package var unknown: [String] = []
    /// Whether any of that is outside the status, so that applying ``node`` would create another object.
    package var lacksContent = false

    /// - Parameter revision: The key's mod revision. It is the object's `resourceVersion`, which is not stored in the value.
    package init(_ value: [UInt8], revision: Int64?) throws(ObjectDecodingError) {
        guard value.count <= Limits.storedObject.size else { throw .tooLarge }
        switch StorageEncoding(value) {
        case nil: throw .notAnObject
        case .encrypted: throw .encrypted
        case .json, .cbor: self.node = try .read(stored: value)
        case .protobuf:
            var decoder = ProtobufDecoder()
            self.node = try decoder.decode(value)
            self.unknown = decoder.unknown
            self.lacksContent = decoder.lacksContent
        }
        guard !self.type.apiVersion.isEmpty, !self.type.kind.isEmpty, self.node["metadata"]?.mapping != nil else {
            throw .notAnObject
        }
        try self.convertToServedForm()
        if let revision { self.node[path: ["metadata", "resourceVersion"]] = .string(String(revision)) }
        self.node = self.node.sortingKeys()
    }

    var type: (apiVersion: String, kind: String) { (self.node["apiVersion"]?.string ?? "", self.node["kind"]?.string ?? "") }

    // MARK: Secrets

    /// Neither placeholder is base64, so that applying a redacted Secret fails instead of overwriting its data.
    static let hidden: Node = "(hidden)"
    static let hiddenAndChanged: Node = "(hidden, changed)"

    /// Many deployment tools copy or hash a Secret into annotations of their own, so only these prefixes are shown.
    private static let safeAnnotations = ["kubernetes.io/service-account.", "meta.helm.sh/release-", "cert-manager.io/"]

    package var isSecret: Bool { self.type == ("v1", "Secret") }

    /// Replaces the values of a Secret's data and annotations with placeholders. Other kinds are unchanged.
    /// - Parameter previous: An earlier version, not redacted. Values that differ from it get another placeholder.
    package func hidingSecretData(comparedTo previous: DecodedObject? = nil) -> DecodedObject {
        guard self.isSecret else { return self }
        var result = self
        for path in [["data"], ["stringData"], ["metadata", "annotations"]] {
            guard let values = self.node[path: path] else { continue }
            let old = previous?.node[path: path]
            let entries = values.entries.map { entry in
                if path.last == "annotations", Self.safeAnnotations.contains(where: { entry.key.hasPrefix($0) }) {
                    return (entry.key, entry.value)
                }
                return (entry.key, previous == nil || old?[entry.key] == entry.value ? Self.hidden : Self.hiddenAndChanged)
            }
            result.node[path: path] = values.mapping == nil ? Self.hidden : .mapping(Mapping(entries))
        }
        return result
    }

    // MARK: Managed fields

    var managedFields: [Node] { self.node["metadata"]?["managedFields"]?.sequence ?? [] }

    /// The object as `kubectl get` shows it by default.
    package func withoutManagedFields() -> DecodedObject {
        var result = self
        result.node.remove(["managedFields"], under: "metadata")
        return result
    }

    /// The field manager that wrote this version: the only one whose entry is new, has a later time, or gained fields.
    ///
    /// Nil if the write left no such trace: a deletion, a removal of fields, or a second change to a field in the same second.
    package func fieldManager(since previous: DecodedObject?) -> String? {
        func identity(_ entry: Node) -> [String?] {
            ["manager", "operation", "subresource", "apiVersion"].map { entry[$0]?.string }
        }
        let previous = previous?.node["metadata"]?["uid"] == self.node["metadata"]?["uid"] ? previous : nil
        if previous == nil, self.node["metadata"]?["deletionTimestamp"] != nil { return nil }
        var earlier = Dictionary((previous?.managedFields ?? []).map { (identity($0), $0) }) { first, _ in first }
        let changed = self.managedFields.filter { entry in
            guard let old = earlier.removeValue(forKey: identity(entry)) else { return true }
            guard entry["time"] == old["time"] else { return entry["time"]?.string ?? "" > old["time"]?.string ?? "" }
            return !Self.isSubset(entry["fieldsV1"] ?? .null, of: old["fieldsV1"] ?? .null)
        }
        // The API server invents this manager for fields that had none.
        let managers = Set(changed.compactMap { $0["manager"]?.string }).subtracting(["before-first-apply"])
        return managers.count == 1 ? managers.first : nil
    }

    private static func isSubset(_ fields: Node, of other: Node) -> Bool {
        fields.entries.allSatisfy { entry in other[entry.key].map { Self.isSubset(entry.value, of: $0) } ?? false }
    }
}
