package import ArgumentParser
package import Platform

/// The part of kubectl's JSONPath that `-o jsonpath=…` takes: text with `{.a.b[0].c[*]}` in it, and `{"\n"}`.
package struct ValuePath: Sendable, Hashable {
    enum Step: Sendable, Hashable {
        case field(String)
        /// From the end where it is negative.
        case index(Int)
        case all
    }

    enum Part: Sendable, Hashable {
        case text(String)
        case path([Step])
    }

    private(set) var parts: [Part] = []

    static let taken = #"It takes fields, indexes and [*], such as {.status.phase}, {.items[*].metadata.name}, and {"\n"}."#

    package init(_ template: String) throws(ValidationError) {
        var rest = template[...]
        while let start = rest.firstIndex(of: "{") {
            if start > rest.startIndex { self.parts.append(.text(String(rest[..<start]))) }
            guard let end = rest[start...].firstIndex(of: "}") else { throw Self.refusal("a { has no }") }
            self.parts.append(try Self.part(rest[rest.index(after: start)..<end]))
            rest = rest[rest.index(after: end)...]
        }
        if !rest.isEmpty { self.parts.append(.text(String(rest))) }
        guard self.parts.contains(where: { if case .path = $0 { true } else { false } }) else {
            throw Self.refusal("it has no path in braces")
        }
    }

    private static func refusal(_ reason: String) -> ValidationError {
        ValidationError("\(reason). \(Self.taken)")
    }

    private static func part(_ text: Substring) throws(ValidationError) -> Part {
        if text.count > 1, text.first == "\"", text.last == "\"" {
            guard let value = (try? Node.read(json: Array(text.utf8)))?.string else {
                throw Self.refusal("\(text) is not JSON text")
            }
            return .text(value)
        }
        var (steps, rest): ([Step], Substring) = ([], text)
        while let first = rest.popFirst() {
            switch first {
            case ".":
                let name = Self.name(&rest)
                // `{.}` is the whole object.
                if name.isEmpty, steps.isEmpty, rest.isEmpty { return .path([]) }
                guard !name.isEmpty, !name.contains(where: { "*?()@$ ".contains($0) }) else {
                    throw Self.refusal("{\(text)} is not understood")
                }
                steps.append(.field(name))
            case "[":
                guard let end = rest.firstIndex(of: "]") else { throw Self.refusal("a [ has no ]") }
                let index = rest[..<end]
                rest = rest[rest.index(after: end)...]
                if index == "*" {
                    steps.append(.all)
                } else if let number = Int(index) {
                    steps.append(.index(number))
                } else {
                    throw Self.refusal("[\(index)] is not an index")
                }
            default: throw Self.refusal("{\(text)} is not understood")
            }
        }
        guard !steps.isEmpty else { throw Self.refusal("{} is empty") }
        return .path(steps)
    }

    /// Up to the next step; a dot after a backslash belongs to the name.
    private static func name(_ rest: inout Substring) -> String {
        var name = ""
        while let next = rest.first, next != ".", next != "[" {
            rest.removeFirst()
            if next == "\\", let escaped = rest.popFirst() { name.append(escaped) } else { name.append(next) }
        }
        return name
    }

    /// The text with its values. What is not there is empty, and several values have a space between them.
    package func text(of node: Node) -> String {
        self.parts.map { part in
            switch part {
            case .text(let text): text
            case .path(let steps): Self.values(steps[...], in: node).map(Self.text).joined(separator: " ")
            }
        }.joined()
    }

    private static func values(_ steps: ArraySlice<Step>, in node: Node) -> [Node] {
        guard let step = steps.first else { return [node] }
        let next: [Node] =
            switch step {
            case .field(let name): [node[name]].compactMap(\.self)
            case .index(let index): [node[index < 0 ? (node.sequence?.count ?? 0) + index : index]].compactMap(\.self)
            case .all: node.sequence ?? node.mapping?.entries.map(\.value) ?? []
            }
        return next.flatMap { Self.values(steps.dropFirst(), in: $0) }
    }

    private static func text(_ node: Node) -> String {
        node.string ?? String(decoding: node.json(), as: UTF8.self)
    }
}
