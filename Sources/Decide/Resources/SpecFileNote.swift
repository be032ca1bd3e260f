package import Platform

/// What the controller's files say about an object. The controller keeps it with the object, as an annotation, so that whoever
/// looks at the object sees where it comes from, and whether it is as its file has it.
package struct SpecFileNote: Sendable, Hashable {
    /// Why a file is not followed.
    package struct Problem: Sendable, Hashable {
        /// That of the condition `Synced`, such as ``ConditionReason/specRejected``.
        package var reason: ConditionReason
        package var message: String

        package init(reason: ConditionReason, message: String) {
            self.reason = reason
            self.message = message
        }
    }

    package static let annotation = "\(controllerPrefix)spec-file"

    /// The file's path.
    package var file: String
    /// Where its document stands; 0 where that is not known.
    package var line: Int
    /// The spec as far as the file has it; nil for what is no cluster, and for a file that cannot be read.
    package var spec: Node?
    /// The line of each field of it.
    package var lines: [String: Int]
    package var problem: Problem?
    /// The snapshots that the file's annotation pins.
    package var pins: [String] = []

    package init(file: String, line: Int, spec: Node? = nil, lines: [String: Int] = [:], problem: Problem? = nil) {
        self.file = file
        self.line = line
        self.spec = spec
        self.lines = lines
        self.problem = problem
    }

    /// Nil where the text is none: a note that nobody can read says nothing.
    package init?(_ text: String?) {
        guard let text, let node = try? Node.read(json: Array(text.utf8)), let file = node["file"]?.string else { return nil }
        self.init(file: file, line: Self.line(node["line"]), spec: node["spec"])
        for entry in node["lines"]?.mapping?.entries ?? [] { self.lines[entry.key] = Self.line(entry.value) }
        self.pins = node["pins"]?.sequence?.compactMap(\.string) ?? []
        if let reason = node["reason"]?.string {
            self.problem = Problem(reason: ConditionReason(reason), message: node["message"]?.string ?? "")
        }
    }

    private static func line(_ node: Node?) -> Int { node?.int.map { Int(clamping: $0) } ?? 0 }

    /// Compact JSON; equal notes give equal texts.
    package var text: String {
        var document: Mapping = ["file": .string(self.file), "line": .int(self.line)]
        if let problem = self.problem {
            document["reason"] = .string(problem.reason.rawValue)
            document["message"] = .string(problem.message)
        }
        if let spec = self.spec { document["spec"] = spec }
        if !self.pins.isEmpty { document["pins"] = .sequence(self.pins.map { .string($0) }) }
        if !self.lines.isEmpty {
            let lines = self.lines.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
            document["lines"] = .mapping(Mapping(lines.map { ($0.key, .int($0.value)) }))
        }
        return String(decoding: Node.mapping(document).json(), as: UTF8.self)
    }

    /// The line of a field, or of the nearest one around it that the file has.
    package func line(of path: String) -> Int {
        var parts = path.split(separator: ".")
        while !parts.isEmpty {
            if let line = self.lines[parts.joined(separator: ".")] { return line }
            parts.removeLast()
        }
        return self.line
    }

    /// In what a cluster is otherwise than its file wants it, a sentence for each field. A field that the file leaves out is
    /// wanted at its default.
    package func differences(from cluster: EtcdCluster) -> [String] { self.fieldDifferences(from: cluster).map(\.message) }

    /// The same, each with the path of its field, such as `spec.replicas`. A withdrawn pin has no path.
    package func fieldDifferences(from cluster: EtcdCluster) -> [(path: String?, message: String)] {
        guard let spec = self.spec, var wanted = try? EtcdClusterSpec.read(stored: spec, file: self.file) else { return [] }
        var present = cluster.declared.spec
        present.engine.complete(from: cluster.spec.engine)
        wanted.engine.complete(from: cluster.spec.engine)
        wanted.runtime.complete(from: cluster.spec.runtime)
        var differences: [(path: String?, message: String)] = []
        SpecStatement.compare(wanted.written, present.written, ["spec"]) { path, there, here in
            let left = self.lines[path] == nil ? ", which omits it" : ""
            let message =
                "\(path) is \(Self.words(here)), and \(Self.words(there)) in \(self.file):\(self.line(of: path))\(left)"
            differences.append((path, message))
        }
        let pinned = PinRequest(in: cluster.metadata).pinned
        return differences
            + self.pins.filter { !pinned.contains($0) }.map {
                (nil, "the pin of \($0) is withdrawn, but still in \(self.file)")
            }
    }

    private static func words(_ value: Node?) -> String {
        switch value?.value {
        case nil: "not set"
        case .string(let text): text
        case let some?:
            // Large ones are better looked at in the file.
            Node(some).json().count <= 60 ? String(decoding: Node(some).json(), as: UTF8.self) : "set"
        }
    }
}

/// Why the spec that an object has in Kubernetes is not followed: an annotation that only the controller's store has.
package enum SpecRefusal {
    package static let annotation = "\(controllerPrefix)spec-refused"
}
