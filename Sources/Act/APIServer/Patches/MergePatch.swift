package import Platform

extension Node {
    /// This document changed by a JSON merge patch (RFC 7386): what the patch holds replaces, null removes.
    package func merged(with patch: Node) -> Node {
        guard let changes = patch.mapping else { return patch }
        var result = self.mapping ?? [:]
        for entry in changes.entries {
            result[entry.key] = entry.value.isNull ? nil : (result[entry.key] ?? .null).merged(with: entry.value)
        }
        return .mapping(result)
    }

    /// The merge patch that makes this document another; nil where they say the same. The order of keys says nothing.
    package func mergePatch(to new: Node) -> Node? {
        guard let before = self.mapping, let after = new.mapping else { return self.says(new) ? nil : new }
        var patch = Mapping()
        for key in before.keys where after[key] == nil { patch[key] = .null }
        for entry in after.entries {
            patch[entry.key] = before[entry.key].map { $0.mergePatch(to: entry.value) } ?? entry.value
        }
        return patch.isEmpty ? nil : .mapping(patch)
    }

    /// The same without texts that are empty: left out they mean that too, and some API servers take them for null.
    package var withoutEmptyTexts: Node {
        if let elements = self.sequence { return .sequence(elements.map(\.withoutEmptyTexts)) }
        guard let entries = self.mapping?.entries else { return self }
        return .mapping(Mapping(entries.filter { $0.value.string != "" }.map { ($0.key, $0.value.withoutEmptyTexts) }))
    }

    /// Whether another document is the same but for the order of keys.
    private func says(_ other: Node) -> Bool {
        if let (own, others) = self.sequence.flatMap({ own in other.sequence.map { (own, $0) } }) {
            return own.count == others.count && zip(own, others).allSatisfy { $0.says($1) }
        }
        guard self.mapping != nil, other.mapping != nil else { return self == other }
        return self.mergePatch(to: other) == nil
    }
}
