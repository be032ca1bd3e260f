internal import Platform

/// Which objects of a list or a watch are wanted, by fields and labels.
struct Selector: Sendable {
    private var fields: [(path: [String], requirement: SelectorRequirement)] = []
    private var labels: [SelectorRequirement] = []

    init() {}

    /// - Parameter hasField: Whether objects can be selected by a field.
    init(_ request: APIRequest, hasField: ([String]) -> Bool) throws(StatusError) {
        func terms(_ name: String) -> [String] {
            SelectorRequirement.terms(of: request.query[name] ?? "").filter { !$0.isEmpty }
        }
        for term in terms("fieldSelector") {
            guard var requirement = SelectorRequirement(comparison: term), !requirement.key.isEmpty else {
                throw .badRequest("fieldSelector: \(quoted(term)): write FIELD=VALUE or FIELD!=VALUE")
            }
            let path = requirement.key.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
            guard hasField(path) else {
                throw .badRequest("fieldSelector: \(quoted(requirement.key)) is not a selectable field")
            }
            // Not every event has the uid of what it is about: then kind and name say it.
            if path == ["involvedObject", "uid"], case .either(let values) = requirement.relation {
                requirement.relation = .either([""] + values)
            }
            self.fields.append((path, requirement))
        }
        for term in terms("labelSelector") {
            guard let requirement = SelectorRequirement(label: term) else {
                let help =
                    "write KEY=VALUE, KEY!=VALUE, KEY in (VALUE,…), KEY notin (VALUE,…), KEY, !KEY, KEY>NUMBER or KEY<NUMBER"
                throw .badRequest("labelSelector: \(quoted(term)): \(help)")
            }
            self.labels.append(requirement)
        }
        if let regarding = request.query["regarding"] {
            guard hasField(["regarding"]) else { throw .badRequest("regarding: only events have this field") }
            self.fields.append((["regarding"], SelectorRequirement(key: "regarding", relation: .either([regarding]))))
        }
    }

    var isEmpty: Bool { self.fields.isEmpty && self.labels.isEmpty }

    /// A field that is missing is empty; a label that is missing has no value.
    func matches(_ document: Node) -> Bool {
        self.fields.allSatisfy { $0.requirement.isMet(by: document.value(at: $0.path)?.scalarText ?? "") }
            && self.labels.allSatisfy { $0.isMet(by: document.value(at: ["metadata", "labels", $0.key])?.scalarText) }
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
