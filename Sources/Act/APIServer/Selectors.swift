internal import Platform

/// Which objects of a list or a watch are wanted, by fields and labels.
struct Selector: Sendable {
    private enum Relation: Sendable {
        case either([String])
        case neither([String])
        case present
        case absent
        case above(Int64)
        case below(Int64)
    }

    private struct Test: Sendable {
        var path: [String]
        var relation: Relation
        /// A field that is missing is empty; a label that is missing has no value.
        var isField = false
    }

    private var tests: [Test] = []

    init() {}

    /// - Parameter hasField: Whether objects can be selected by a field.
    init(_ request: APIRequest, hasField: ([String]) -> Bool) throws(StatusError) {
        for term in Self.terms(request.query["fieldSelector"]) {
            let test = try Self.fieldTest(term)
            guard hasField(test.path) else {
                throw .badRequest("fieldSelector: \(quoted(test.path.joined(separator: "."))) is not a selectable field")
            }
            self.tests.append(test)
        }
        for term in Self.terms(request.query["labelSelector"]) { self.tests.append(try Self.labelTest(term)) }
        if let regarding = request.query["regarding"] {
            guard hasField(["regarding"]) else { throw .badRequest("regarding: only events have this field") }
            self.tests.append(Test(path: ["regarding"], relation: .either([regarding]), isField: true))
        }
    }

    var isEmpty: Bool { self.tests.isEmpty }

    func matches(_ document: Node) -> Bool {
        self.tests.allSatisfy { test in
            let value = document.value(at: test.path)?.scalarText ?? (test.isField ? "" : nil)
            return switch test.relation {
            case .either(let values): value.map { values.contains($0) } ?? false
            case .neither(let values): value.map { !values.contains($0) } ?? true
            case .present: value != nil
            case .absent: value == nil
            case .above(let limit): value.flatMap { Int64($0) }.map { $0 > limit } ?? false
            case .below(let limit): value.flatMap { Int64($0) }.map { $0 < limit } ?? false
            }
        }
    }

    /// The parts between commas, but for those in parentheses.
    private static func terms(_ text: String?) -> [String] {
        var (terms, depth) = ([""], 0)
        for character in text ?? "" {
            if character == "(" { depth += 1 } else if character == ")" { depth -= 1 }
            if character == ",", depth <= 0 { terms.append("") } else { terms[terms.count - 1].append(character) }
        }
        return terms.map(Self.trimmed).filter { !$0.isEmpty }
    }

    private static func fieldTest(_ term: String) throws(StatusError) -> Test {
        guard let (field, isEqual, value) = self.comparison(term), !field.isEmpty else {
            throw .badRequest("fieldSelector: \(quoted(term)): write FIELD=VALUE or FIELD!=VALUE")
        }
        let path = field.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        // Not every event has the uid of what it is about: then kind and name say it.
        let values = isEqual && path == ["involvedObject", "uid"] ? ["", value] : [value]
        return Test(path: path, relation: isEqual ? .either(values) : .neither(values), isField: true)
    }

    private static func labelTest(_ term: String) throws(StatusError) -> Test {
        let help = "write KEY=VALUE, KEY!=VALUE, KEY in (VALUE,…), KEY notin (VALUE,…), KEY, !KEY, KEY>NUMBER or KEY<NUMBER"
        func test(_ key: some StringProtocol, _ relation: Relation) throws(StatusError) -> Test {
            let key = self.trimmed(key)
            let isKey =
                !key.isEmpty
                && key.utf8.allSatisfy { byte in
                    switch byte {
                    case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x2F, 0x5F: true
                    default: false
                    }
                }
            guard isKey else { throw .badRequest("labelSelector: \(quoted(term)): \(help)") }
            return Test(path: ["metadata", "labels", key], relation: relation)
        }
        if term.hasSuffix(")"), let start = term.firstIndex(of: "(") {
            let words = term[..<start].split(separator: " ")
            let list = term[term.index(after: start)...].dropLast()
            let values = list.split(separator: ",", omittingEmptySubsequences: false).map(self.trimmed)
            switch words.count == 2 ? words[1] : "" {
            case "in": return try test(words[0], .either(values))
            case "notin": return try test(words[0], .neither(values))
            default: throw .badRequest("labelSelector: \(quoted(term)): \(help)")
            }
        }
        if let (key, isEqual, value) = self.comparison(term) {
            return try test(key, isEqual ? .either([value]) : .neither([value]))
        }
        if let sign = term.firstIndex(where: { $0 == ">" || $0 == "<" }) {
            guard let limit = Int64(self.trimmed(term[term.index(after: sign)...])) else {
                throw .badRequest("labelSelector: \(quoted(term)): \(help)")
            }
            return try test(term[..<sign], term[sign] == ">" ? .above(limit) : .below(limit))
        }
        return term.hasPrefix("!") ? try test(term.dropFirst(), .absent) : try test(term, .present)
    }

    /// `=` and `==` mean the same.
    private static func comparison(_ term: String) -> (name: String, isEqual: Bool, value: String)? {
        guard let sign = term.firstIndex(of: "=") else { return nil }
        var rest = term[term.index(after: sign)...]
        if rest.hasPrefix("=") { rest.removeFirst() }
        let name = term[..<sign]
        let isEqual = !name.hasSuffix("!")
        return (self.trimmed(isEqual ? name : name.dropLast()), isEqual, self.trimmed(rest))
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        var text = Substring(text)
        while text.first == " " { text.removeFirst() }
        while text.last == " " { text.removeLast() }
        return String(text)
    }
}

extension Node {
    /// The string at a path of keys.
    func text(at path: [String]) -> String? { self.value(at: path)?.string }

    /// A text, a number or a truth value, as a selector names it.
    fileprivate var scalarText: String? {
        switch self.value {
        case .string(let text): text
        case .int(let number): String(number)
        case .bool(let value): value ? "true" : "false"
        default: nil
        }
    }
}
