internal import Platform

/// `app=etcd,role!=learner,zone`: conditions on labels that must all hold.
struct LabelSelector {
    private enum Condition {
        case has(String)
        case hasNot(String)
        case equals(String, String)
        case differs(String, String)
    }

    private var conditions: [Condition] = []

    init(_ text: String) throws(Refusal) {
        for part in text.split(separator: ",") {
            let word = part.filter { $0 != " " }
            let sides = word.split(separator: "=", omittingEmptySubsequences: true).map(String.init)
            if word.contains("(") { throw .badRequest("this server knows no sets in label selectors: \(text)") }
            if word.contains("!="), sides.count == 2 {
                self.conditions.append(.differs(String(sides[0].dropLast()), sides[1]))
            } else if word.contains("=") {
                self.conditions.append(.equals(sides.first ?? "", sides.count > 1 ? sides[1] : ""))
            } else if word.hasPrefix("!") {
                self.conditions.append(.hasNot(String(word.dropFirst())))
            } else {
                self.conditions.append(.has(word))
            }
        }
    }

    func matches(_ labels: [String: String]) -> Bool {
        self.conditions.allSatisfy { condition in
            switch condition {
            case .has(let key): labels[key] != nil
            case .hasNot(let key): labels[key] == nil
            case .equals(let key, let value): labels[key] == value
            case .differs(let key, let value): labels[key] != value
            }
        }
    }
}

/// `metadata.name=orders,spec.nodeName=n1`: values of fields.
struct FieldSelector {
    private var conditions: [(path: [String], value: String, isEqual: Bool)] = []

    init(_ text: String) throws(Refusal) {
        for part in text.split(separator: ",") {
            let sides = part.split(separator: "=", omittingEmptySubsequences: true).map(String.init)
            guard let first = sides.first, part.contains("=") else { throw .badRequest("invalid field selector: \(text)") }
            let path = first.hasSuffix("!") ? String(first.dropLast()) : first
            let known = ["metadata.name", "metadata.namespace", "spec.nodeName", "status.phase", "involvedObject.name", "type"]
            guard known.contains(path) else { throw .badRequest("field label not supported: \(path)") }
            self.conditions.append(
                (path.split(separator: ".").map(String.init), sides.count > 1 ? sides[1] : "", !first.hasSuffix("!")))
        }
    }

    func matches(_ object: Node) -> Bool {
        self.conditions.allSatisfy { condition in
            let value = condition.path.reduce(object as Node?) { $0?[$1] }?.string ?? ""
            return (value == condition.value) == condition.isEqual
        }
    }
}
