/// The dependencies of each target, read from the text of `Package.swift`.
struct Manifest {
    var dependencies: [String: Set<String>] = [:]

    /// Reads the calls `Module("Name", "Import Import", …)`.
    init(_ text: String) {
        for call in text.split(separator: "Module(", omittingEmptySubsequences: false).dropFirst() {
            let parts = call.prefix { $0 != ")" }.split(separator: "\"", omittingEmptySubsequences: false)
            let names = stride(from: 1, to: parts.count, by: 2).flatMap { parts[$0].split(separator: " ").map(String.init) }
            if let name = names.first { self.dependencies[name] = Set(names.dropFirst()) }
        }
    }

    /// Everything that is built before a target.
    func transitiveDependencies(of target: String) -> Set<String> {
        var found: Set<String> = []
        var pending = [target]
        while let name = pending.popLast() {
            pending += self.dependencies[name, default: []].filter { found.insert($0).inserted }
        }
        return found
    }

    /// Whether a target names a module, or the product that it comes with.
    func offers(_ module: String, to target: String) -> Bool {
        let names = self.dependencies[target] ?? []
        return names.contains(module)
    }
}
