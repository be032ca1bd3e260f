internal import Platform

extension DecodedObject {
    /// One line for each change, such as `spec.replicas: 2 -> 3`. Ignores `resourceVersion` and `managedFields`.
    /// - Parameter showsSecrets: Whether to show a Secret's values, and not only which keys changed.
    package func differences(from previous: DecodedObject, showsSecrets: Bool = false) -> [String] {
        var old = showsSecrets ? previous.node : previous.hidingSecretData().node
        var new = showsSecrets ? self.node : self.hidingSecretData(comparedTo: previous).node
        old.remove(["resourceVersion", "managedFields"], under: "metadata")
        new.remove(["resourceVersion", "managedFields"], under: "metadata")
        var comparison = Comparison()
        comparison.compare(old, new, at: "")
        return comparison.lines
    }
}

private struct Comparison {
    /// In Unicode scalars.
    private static let maxValueLength = 80
    private static let maxPathLength = 500

    private(set) var lines: [String] = []

    mutating func compare(_ old: Node?, _ new: Node?, at path: String) {
        let path = Self.shortened(path, to: Self.maxPathLength)
        switch (old?.value, new?.value) {
        case (.mapping(let old), .mapping(let new)): self.compareFields(old, new, at: path)
        case (nil, .mapping(let new)) where !new.isEmpty && path.last != "]": self.compareFields([:], new, at: path)
        case (.mapping(let old), nil) where !old.isEmpty && path.last != "]": self.compareFields(old, [:], at: path)
        case (.sequence(let old), .sequence(let new)): self.compareElements(old, new, at: path)
        default: if old != new { self.lines.append("\(path): \(Self.change(old, new))") }
        }
    }

    private mutating func compareFields(_ old: Mapping, _ new: Mapping, at path: String) {
        for key in Set(old.keys + new.keys).sorted() {
            self.compare(old[key], new[key], at: (path.isEmpty ? "" : path + ".") + pathComponent(key))
        }
    }

    private mutating func compareElements(_ old: [Node], _ new: [Node], at path: String) {
        for field in ["name", "type", nil] {
            guard let before = Self.indexed(old, by: field), let after = Self.indexed(new, by: field) else { continue }
            // Strings that were replaced in place, such as arguments, are clearer by position.
            if field == nil, old.count == new.count { break }
            for key in before.keys + after.keys.filter({ before[$0] == nil }) {
                self.compare(before[key], after[key], at: field == nil ? path : "\(path)[\(pathComponent(key))]")
            }
            if before.keys.filter({ after[$0] != nil }) != after.keys.filter({ before[$0] != nil }) {
                self.lines.append("\(path): reordered")
            }
            return
        }
        for index in 0..<max(old.count, new.count) {
            self.compare(old.dropFirst(index).first, new.dropFirst(index).first, at: "\(path)[\(index)]")
        }
    }

    /// The elements by one of their fields, or strings by themselves. Nil unless that identifies each element.
    private static func indexed(_ elements: [Node], by field: String?) -> Mapping? {
        var result = Mapping()
        for element in elements {
            let identity = if let field { element[field]?.string } else { element.string }
            guard let identity, result[identity] == nil else { return nil }
            result[identity] = element
        }
        return result
    }

    private static func change(_ old: Node?, _ new: Node?) -> String {
        if new == DecodedObject.hiddenAndChanged { return old == nil ? "added" : "changed" }
        if old == DecodedObject.hidden, new == nil { return "removed" }
        var texts = [old, new].compactMap { $0.map { String(decoding: $0.json(), as: UTF8.self) } }
        guard texts.count == 2 else { return (old == nil ? "added " : "removed ") + Self.shortened(texts.joined()) }
        // Long values are shown from just before their first difference.
        let common = zip(texts[0].unicodeScalars, texts[1].unicodeScalars).prefix { $0 == $1 }.count
        if common > Self.maxValueLength / 2, texts.contains(where: { $0.unicodeScalars.count > Self.maxValueLength }) {
            texts = texts.map { "…" + String($0.unicodeScalars.dropFirst(common - Self.maxValueLength / 4)) }
        }
        return texts.map { Self.shortened($0) }.joined(separator: " -> ")
    }

    private static func shortened(_ text: String, to length: Int = Self.maxValueLength) -> String {
        text.unicodeScalars.dropFirst(length).isEmpty ? text : String(text.unicodeScalars.prefix(length)) + "…"
    }
}
