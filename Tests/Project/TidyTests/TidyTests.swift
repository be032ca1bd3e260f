internal import Testing

/// The repository as it stands keeps every rule.
@Suite("The repository is tidy")
struct TidyTests {
    /// Read once for all tests.
    private static let tree = Result { try SourceTree.files() }

    private let files: [SourceFile]
    private let manifest: Manifest

    init() throws {
        self.files = try Self.tree.get()
        let manifest = try #require(self.files.first { $0.path == "Package.swift" })
        self.manifest = Manifest(String(decoding: manifest.text, as: UTF8.self))
    }

    @Test("Files are found: the rules below look at something")
    func found() {
        #expect(self.files.count { $0.isSwift && $0.module != nil } > 20)
        #expect(self.files.contains { $0.path == "Tests/Project/TidyTests/TidyTests.swift" })
        #expect(self.manifest.dependencies["Controller"]?.contains("Resources") == true)
        #expect(self.manifest.dependencies["APIServer"]?.contains("ServiceLifecycle") == true)
        #expect(self.manifest.dependencies["StateStore"]?.contains("Logging") == true)
    }

    private var layers: [String: String] {
        Dictionary(self.files.compactMap { file in file.module.flatMap { module in file.layer.map { (module, $0) } } }) { $1 }
    }

    @Test("Imports follow the layers")
    func layering() {
        let layers = self.layers
        self.expect { Rules.layering($0, manifest: self.manifest, layers: layers) }
    }

    @Test("Each layer has its own rank")
    func ranks() {
        #expect(Set(Architecture.ranks.values).count == Architecture.ranks.count)
    }

    @Test("No module has a forbidden dependency, even indirectly")
    func indirectDependencies() {
        #expect(self.manifest.transitiveDependencies(of: "quorate").contains("Raft"))
        for (module, forbidden) in Architecture.independent {
            let found = self.manifest.transitiveDependencies(of: module)
            #expect(!found.isEmpty && found.isDisjoint(with: forbidden), "\(module): \(found.intersection(forbidden))")
        }
    }

    @Test("The executable has fewer than 100 lines")
    func executableSize() {
        let lines = self.files.filter { $0.isSwift && $0.module == "quorate" }.reduce(0) { $0 + $1.lines.count - 1 }
        #expect((1..<100).contains(lines))
    }

    @Test("docs/internals/architecture.md lists every Swift module under its layer")
    func documentedModules() throws {
        let page = try #require(self.files.first { $0.path == "docs/internals/architecture.md" })
        let rows = String(decoding: page.text, as: UTF8.self).split(separator: "\n| **")
        let missing = self.layers.filter { module, layer in
            self.manifest.dependencies[module] != nil
                && !rows.contains { $0.hasPrefix(layer) && $0.contains("| `\(module)` |") }
        }
        #expect(missing == [:])
    }

    @Test(
        "The files that the contributors' pages name exist", arguments: ["CONTRIBUTING.md", "docs/internals/architecture.md"])
    func namedFiles(path: String) throws {
        let page = try #require(self.files.first { $0.path == path })
        let names = String(decoding: page.text, as: UTF8.self).split(separator: "`").filter { $0.hasSuffix(".swift") }
        let missing = names.filter { name in !self.files.contains { "/\($0.path)".hasSuffix("/\(name)") } }
        #expect(names.count > 20 && missing.isEmpty, "\(missing)")
    }

    @Test("Every relative link and anchor in the Markdown pages resolves")
    func links() {
        let root = SourceTree.root()
        #expect(self.files.count { $0.isPage } > 20)
        self.expect(Rules.links(self.files) { SourceTree.exists("\(root)/\($0)") })
    }

    @Test("What is declared is used")
    func dead() {
        self.expect(Rules.dead(self.files))
    }

    @Test("Every Codable type has golden JSON")
    func golden() {
        self.expect(Rules.golden(self.files))
    }

    @Test("Every planted bug is planted somewhere", arguments: ["PlantedBug", "PlantedBackupBug"])
    func planted(type: String) throws {
        let list = try #require(self.files.first { $0.path == "Sources/Base/EtcdWire/\(type).swift" })
        let cases = String(decoding: list.text, as: UTF8.self).split(separator: "\n").filter { $0.hasPrefix("    case ") }
        let bugs = cases.flatMap { $0.split { !$0.isLetter }.dropFirst() }
        let sources = self.files.filter { $0.isSwift && $0.module != nil }.map { String(decoding: $0.text, as: UTF8.self) }
        let calls = sources.flatMap { $0.split(separator: "(").filter { $0.hasPrefix(".") } }
        let missing = Set(bugs).subtracting(calls.map { $0.dropFirst().prefix(while: \.isLetter) })
        #expect(bugs.count > 10 && missing.isEmpty, "\(missing)")
    }

    @Test("What is exported has a comment")
    func comments() {
        self.expect(Rules.comments)
    }

    @Test("Nothing is public")
    func access() {
        self.expect(Rules.access)
    }

    @Test("Foundation stays outside")
    func foundation() {
        self.expect(Rules.foundation)
    }

    @Test("Pure modules are pure")
    func purity() {
        self.expect(Rules.purity)
    }

    @Test("One name means one thing")
    func names() {
        self.expect(Rules.names(self.files))
    }

    @Test("No banned calls")
    func bannedCalls() {
        self.expect(Rules.bannedCalls)
    }

    @Test("Every HTTP request has a checked URL, and a client that follows no redirects")
    func checkedURLs() {
        for file in self.files where file.isSwift && file.path.hasPrefix("Sources/") {
            let text = String(decoding: file.text, as: UTF8.self)
            guard text.contains("import AsyncHTTPClient") else { continue }
            let requests = text.ranges(of: "HTTPClientRequest(").count + text.ranges(of: "HTTPClient.Request(").count
            let checks = text.ranges(of: "HTTPClient.checked(").count
            let usesSharedClient = text.contains("HTTPClient.shared")
            #expect(requests == checks && !usesSharedClient, "\(file.path)")
        }
    }

    @Test("What is unchecked says why")
    func unproven() {
        self.expect(Rules.unproven)
    }

    @Test("No file has more than 600 lines")
    func sizes() {
        self.expect(Rules.sizes)
    }

    @Test("The repository speaks of itself alone")
    func wording() {
        self.expect(Rules.wording)
    }

    private func expect(
        _ rule: (SourceFile) -> [Complaint], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        self.expect(self.files.flatMap(rule), sourceLocation: sourceLocation)
    }

    private func expect(_ complaints: [Complaint], sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(
            complaints.isEmpty, "\n\(complaints.map(\.description).joined(separator: "\n"))", sourceLocation: sourceLocation)
    }
}
