/// A Kubernetes label selector, such as `app=web,tier notin (test,dev),!canary`.
struct LabelSelector: Sendable {
    private struct Requirement {
        var key: String
        /// Nil for any value.
        var values: [String]?
        var isNegated = false
    }

    private var requirements: [Requirement] = []

    /// Nil if it is malformed or empty.
    init?(_ text: String) {
        var (terms, isInSet) = ([""], false)
        for character in text {
            if character == "(" || character == ")" { isInSet = character == "(" }
            if character == ",", !isInSet { terms.append("") } else { terms[terms.count - 1].append(character) }
        }
        for term in terms {
            guard let requirement = Self.parse(term), !requirement.key.isEmpty,
                ([requirement.key] + (requirement.values ?? [])).allSatisfy(Self.isWord)
            else { return nil }
            self.requirements.append(requirement)
        }
    }

    func matches(_ labels: [String: String]) -> Bool {
        self.requirements.allSatisfy { requirement in
            let isMet = labels[requirement.key].map { requirement.values?.contains($0) ?? true } ?? false
            return isMet != requirement.isNegated
        }
    }

    private static func parse(_ term: String) -> Requirement? {
        if let open = term.firstIndex(of: "(") {
            let (words, list) = (term[..<open].split(separator: " "), self.trimmed(term[open...].dropFirst()))
            guard words.count == 2, ["in", "notin"].contains(words[1]), list.last == ")" else { return nil }
            let values = list.dropLast().split(separator: ",", omittingEmptySubsequences: false).map(self.trimmed)
            return Requirement(key: String(words[0]), values: values, isNegated: words[1] == "notin")
        }
        for symbol in ["!=", "==", "="] {
            guard let range = term.firstRange(of: symbol) else { continue }
            return Requirement(
                key: self.trimmed(term[..<range.lowerBound]), values: [self.trimmed(term[range.upperBound...])],
                isNegated: symbol == "!=")
        }
        let key = self.trimmed(term[...])
        return key.first == "!" ? Requirement(key: self.trimmed(key.dropFirst()), isNegated: true) : Requirement(key: key)
    }

    private static func trimmed(_ text: Substring) -> String { text.split(separator: " ").joined(separator: " ") }

    private static func isWord(_ text: String) -> Bool {
        text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./".contains($0)) }
    }
}
