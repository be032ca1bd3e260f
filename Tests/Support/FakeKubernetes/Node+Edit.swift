internal import Platform

extension Node {
    /// What stands under keys inside each other.
    func at(_ path: String...) -> Node? {
        path.reduce(self as Node?) { node, key in node?[key] }
    }

    /// Sets what stands under keys inside each other, and makes the mappings on the way; nil removes it.
    mutating func set(_ value: Node?, _ path: String...) {
        self.set(value, path[...])
    }

    private mutating func set(_ value: Node?, _ path: ArraySlice<String>) {
        guard let key = path.first else { return }
        var mapping = self.mapping ?? [:]
        if path.count == 1 {
            mapping[key] = value
        } else if mapping[key] != nil || value != nil {
            var inner = mapping[key] ?? .mapping([:])
            inner.set(value, path.dropFirst())
            mapping[key] = inner
        }
        self = .mapping(mapping)
    }

    /// Changed by a JSON merge patch (RFC 7386): what the patch holds replaces, null removes.
    func merged(_ patch: Node) -> Node {
        guard let changes = patch.mapping else { return patch }
        var result = self.mapping ?? [:]
        for entry in changes.entries {
            result[entry.key] = entry.value.isNull ? nil : (result[entry.key] ?? .null).merged(entry.value)
        }
        return .mapping(result)
    }

    /// With the keys of all mappings in their order: so documents are equal however they were written.
    var canonical: Node { self.reordered() ?? self }

    /// Nil if all keys are in order already. Most are, and rebuilding a CRD's schema is slow in a debug build.
    private func reordered() -> Node? {
        switch self.value {
        case .mapping(var mapping):
            var isChanged = false
            var isSorted = true
            var previous = ""
            for entry in mapping.entries {
                if entry.key < previous { isSorted = false }
                previous = entry.key
                guard let value = entry.value.reordered() else { continue }
                mapping[entry.key] = value
                isChanged = true
            }
            if isSorted { return isChanged ? Node.mapping(mapping) : nil }
            let entries = mapping.entries.sorted { $0.key < $1.key }
            return Node.mapping(Mapping(entries.map { ($0.key, $0.value) }))
        case .sequence(var elements):
            var isChanged = false
            for index in 0..<elements.count {
                guard let element = elements[index].reordered() else { continue }
                elements[index] = element
                isChanged = true
            }
            return isChanged ? Node.sequence(elements) : nil
        default: return nil
        }
    }

    var metadata: Node { self["metadata"] ?? .mapping([:]) }
    var name: String { self.metadata["name"]?.string ?? "" }
    var uid: String { self.metadata["uid"]?.string ?? "" }
    var resourceVersion: String? { self.metadata["resourceVersion"]?.string }
    var isBeingDeleted: Bool { self.metadata["deletionTimestamp"] != nil }
    var finalizers: [String] { self.metadata["finalizers"]?.sequence?.compactMap(\.string) ?? [] }

    var labels: [String: String] {
        let entries = self.metadata["labels"]?.mapping?.entries ?? []
        return Dictionary(entries.map { ($0.key, $0.value.string ?? "") }) { $1 }
    }
}
