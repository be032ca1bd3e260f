package import Platform

/// The definitions that `manifests/` has.
package enum Manifests {
    package static let directory =
        #filePath.split(separator: "/").dropLast(4).reduce(into: "") { $0 += "/\($1)" } + "/manifests"

    /// The `CustomResourceDefinition`s of all kinds of `quorate.dev`, by file name.
    package static func definitions() -> [Node] { self.parsedDefinitions }

    private static let parsedDefinitions: [Node] = Manifests.readDefinitions()

    private static func readDefinitions() -> [Node] {
        let root = self.directory
        let names = (try? RealDisk().list(root)) ?? []
        // One definition may stand in several files.
        var seen: Set<String> = []
        return names.sorted().filter { $0.hasSuffix(".yaml") }.flatMap { Self.read("\(root)/\($0)") }
            .filter { $0["kind"]?.string == "CustomResourceDefinition" && seen.insert($0.name).inserted }
            .map(\.canonical)
    }

    /// All documents of one file, such as `install.yaml`.
    package static func documents(of file: String) -> [Node] { self.read("\(self.directory)/\(file)") }

    private static func read(_ path: String) -> [Node] {
        guard let file = try? RealDisk().open(path, .read) else { return [] }
        defer { try? file.close() }
        guard let size = try? file.size(), let bytes = try? file.read(at: 0, count: Int(size)) else { return [] }
        return Node.read(yaml: bytes).compactMap(\.root)
    }
}
