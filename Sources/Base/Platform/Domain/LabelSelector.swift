/// A Kubernetes label selector, such as `app=web,tier notin (test,dev),!canary`.
package struct LabelSelector: Sendable {
    private var requirements: [SelectorRequirement] = []

    /// Reads `--selector` of the commands that recover objects. A typing mistake must not select more objects there, so this is
    /// stricter than the API: no term is empty, and each value is one that a label can have. Nil if it is malformed.
    package init?(_ text: String) {
        for term in SelectorRequirement.terms(of: text) {
            guard let requirement = SelectorRequirement(label: term), !term.contains("!==") else { return nil }
            switch requirement.relation {
            case .either(let values), .neither(let values): guard values.allSatisfy(isLabelText) else { return nil }
            case .present, .absent: break
            case .above, .below: return nil
            }
            self.requirements.append(requirement)
        }
    }

    package func matches(_ labels: [String: String]) -> Bool { self.requirements.allSatisfy { $0.isMet(by: labels[$0.key]) } }
}

/// One term of a label selector or a field selector.
package struct SelectorRequirement: Sendable {
    package enum Relation: Sendable {
        case either([String])
        case neither([String])
        case present
        case absent
        case above(Int64)
        case below(Int64)
    }

    package var key: String
    package var relation: Relation

    package init(key: String, relation: Relation) {
        self.key = key
        self.relation = relation
    }

    /// Reads `KEY=VALUE`, `KEY==VALUE` or `KEY!=VALUE`.
    package init?(comparison term: String) {
        guard let sign = term.firstIndex(of: "=") else { return nil }
        let (name, rest) = (term[..<sign], term[sign...].dropFirst())
        let values = [withoutSpaces(rest.hasPrefix("=") ? rest.dropFirst() : rest)]
        let isNegated = name.hasSuffix("!")
        let key = withoutSpaces(isNegated ? name.dropLast() : name)
        self.init(key: key, relation: isNegated ? .neither(values) : .either(values))
    }

    /// Reads a comparison, `KEY in (A,B)`, `KEY notin (A,B)`, `KEY>NUMBER`, `KEY<NUMBER`, `KEY` or `!KEY`.
    package init?(label term: String) {
        guard let requirement = Self.parse(term), !requirement.key.isEmpty, isLabelText(requirement.key) else { return nil }
        self = requirement
    }

    /// The parts between the commas that are not in parentheses.
    package static func terms(of selector: String) -> [String] {
        var (terms, depth) = ([""], 0)
        for character in selector {
            if character == "(" { depth += 1 } else if character == ")" { depth -= 1 }
            if character == ",", depth <= 0 { terms.append("") } else { terms[terms.count - 1].append(character) }
        }
        return terms.map { withoutSpaces($0[...]) }
    }

    /// - Parameter value: Nil if the object lacks the key.
    package func isMet(by value: String?) -> Bool {
        switch self.relation {
        case .either(let values): value.map { values.contains($0) } ?? false
        case .neither(let values): value.map { !values.contains($0) } ?? true
        case .present: value != nil
        case .absent: value == nil
        case .above(let limit): value.flatMap { Int64($0) }.map { $0 > limit } ?? false
        case .below(let limit): value.flatMap { Int64($0) }.map { $0 < limit } ?? false
        }
    }

    private static func parse(_ term: String) -> Self? {
        if term.hasSuffix(")"), let start = term.firstIndex(of: "(") {
            let words = term[..<start].split(separator: " ")
            let list = term[start...].dropFirst().dropLast()
            let values = list.split(separator: ",", omittingEmptySubsequences: false).map(withoutSpaces)
            guard words.count == 2, ["in", "notin"].contains(words[1]) else { return nil }
            return Self(key: String(words[0]), relation: words[1] == "in" ? .either(values) : .neither(values))
        }
        if let comparison = Self(comparison: term) { return comparison }
        if let sign = term.firstIndex(where: { $0 == ">" || $0 == "<" }) {
            guard let limit = Int64(withoutSpaces(term[sign...].dropFirst())) else { return nil }
            return Self(key: withoutSpaces(term[..<sign]), relation: term[sign] == ">" ? .above(limit) : .below(limit))
        }
        guard term.hasPrefix("!") else { return Self(key: term, relation: .present) }
        return Self(key: withoutSpaces(term.dropFirst()), relation: .absent)
    }
}

private func withoutSpaces(_ text: Substring) -> String {
    var text = text.drop { $0 == " " }
    while text.last == " " { text.removeLast() }
    return String(text)
}

private func isLabelText(_ text: String) -> Bool {
    text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./".contains($0)) }
}
