internal import Testing

/// Each rule can fail: a bad snippet is caught, and a good one that looks like it is not.
@Suite("Each rule can fail")
struct RuleTests {
    private let manifest = Manifest(
        """
        Module("Store", "Platform EtcdWire", "StateStore"),
        Module("Controller", "Platform EtcdFiles Logging"),
        """)

    private func lines(_ complaints: [Complaint]) -> [Int] {
        complaints.map(\.line)
    }

    @Test(
        "Links",
        arguments: [
            ("[a](../b.md) and [b](../b.md#run-etcdctl-or-the-api)", true),
            ("[a](#own-heading), ![b](../image.png) and [c](https://etcd.io/missing.md#x)", true),
            ("```\n[a](missing.md)\n```", true),
            ("[a](b.md)", false),
            ("[a](../b.md) and [b](../b.md#missing)", false),
            ("[a](../b.md#comment)", false),
            ("[a](#run-etcdctl-or-the-api)", false),
            ("[a](../../../docs/b.md)", false),
        ])
    func links(text: String, isGood: Bool) {
        let files = [
            SourceFile(path: "docs/guides/a.md", text: "# Own heading\n\(text)"),
            SourceFile(path: "docs/b.md", text: "## Run `etcdctl`, or [the API](b.md)\n  ```sh\n# comment\n  ```"),
        ]
        let complaints = Rules.links(files) { path in path == "docs/image.png" || files.contains { $0.path == path } }
        #expect(self.lines(complaints) == (isGood ? [] : [2]))
    }

    @Test(
        "Layering",
        arguments: [
            ("Sources/Member/Store/A.swift", "internal import Platform", true),
            ("Sources/Member/Store/A.swift", "internal import StateStore", false),
            ("Sources/Member/Store/A.swift", "public import Controller", false),
            ("Sources/Member/Store/A.swift", "internal import struct Controller.Shell", false),
            ("Sources/Member/Store/A.swift", "internal import Logging", false),
            ("Sources/Act/Controller/A.swift", "internal import Logging", true),
            ("Sources/Act/Controller/A.swift", "internal import EtcdFiles", false),
            ("Sources/Act/Controller/A.swift", "@_spi(Tests) internal import Store", false),
            ("Sources/Act/Controller/A.swift", "// internal import Store", true),
            ("Sources/Other/Store/A.swift", "", false),
            ("Tests/StoreTests/A.swift", "internal import Controller", true),
        ])
    func layering(path: String, text: String, isFine: Bool) {
        let layers = ["Platform": "Base", "EtcdFiles": "Member", "StateStore": "Act", "Controller": "Act"]
        #expect(Rules.layering(SourceFile(path: path, text: text), manifest: self.manifest, layers: layers).isEmpty == isFine)
    }

    @Test(
        "Foundation",
        arguments: [
            ("Sources/Act/Controller/A.swift", "internal import Foundation", false),
            ("Sources/Act/StateStore/A.swift", "internal import FoundationEssentials", true),
            ("Sources/Member/Store/A.swift", "internal import FoundationEssentials", false),
            ("Tests/StoreTests/A.swift", "import Foundation", false),
        ])
    func foundation(path: String, text: String, isFine: Bool) {
        #expect(Rules.foundation(SourceFile(path: path, text: text)).isEmpty == isFine)
    }

    @Test(
        "Purity",
        arguments: [
            ("Sources/Member/Store/A.swift", "func f() async {}", false),
            ("Sources/Member/Store/A.swift", "Int.random(in: 0...1)", false),
            ("Sources/Base/EtcdWire/A.swift", "let now = ContinuousClock.now", false),
            ("Sources/Decide/Planning/A.swift", "Task { }", false),
            ("Sources/Decide/ClusterState/A.swift", "internal import Glibc", false),
            ("Sources/Member/Member/Gateway/A.swift", "await self.work()", false),
            ("Sources/Member/Member/Serve/A.swift", "await self.work()", true),
            ("Sources/Base/EtcdWire/EtcdAPI/A.swift", "func f() async", true),
            ("Sources/Act/Controller/Shell.swift", "await self.work()", true),
            ("Sources/Member/Store/A.swift", "/// No Task, no async.\nlet asynchronous = \"await\"", true),
        ])
    func purity(path: String, text: String, isFine: Bool) {
        #expect(Rules.purity(SourceFile(path: path, text: text)).isEmpty == isFine)
    }

    @Test(
        "Banned calls",
        arguments: [
            ("Sources/Member/Store/A.swift", "assert(x)", false),
            ("Sources/Member/Store/A.swift", "assertionFailure()", false),
            ("Sources/Member/Store/A.swift", "precondition(x)", true),
            ("Tests/StoreTests/A.swift", "let x = try! f()", false),
            ("Sources/Member/Store/A.swift", "let x = try? f()", true),
            ("Sources/Member/Store/A.swift", "fatalError()", false),
            ("Sources/Member/Store/A.swift", #"fatalError("the page is gone")"#, true),
            ("Sources/Member/Store/A.swift", "print(x)", false),
            ("Sources/Program/Commands/A.swift", "print(x)", true),
            ("Sources/Member/Store/A.swift", #"let s = "assert(x)" // try! print(x)"#, true),
        ])
    func bannedCalls(path: String, text: String, isFine: Bool) {
        #expect(Rules.bannedCalls(SourceFile(path: path, text: text)).isEmpty == isFine)
    }

    @Test(
        "Unproven",
        arguments: [
            ("final class A: @unchecked Sendable {}", false),
            ("nonisolated(unsafe) var a = 1", false),
            ("// Only touched under the lock.\nfinal class A: @unchecked Sendable {}", true),
            ("nonisolated(unsafe) let a = 1 // never written after start", true),
        ])
    func unproven(text: String, isFine: Bool) {
        #expect(Rules.unproven(SourceFile(path: "Sources/Member/Store/A.swift", text: text)).isEmpty == isFine)
    }

    @Test(
        "Dead declarations",
        arguments: [
            ("", false), ("// self.lonely", false), ("self.lonely = 2", false), ("f(self.lonely)", true),
            (#"f("\(self.lonely)")"#, true),
        ])
    func dead(use: String, isFine: Bool) {
        let declaration = SourceFile(path: "Sources/Member/Store/A.swift", text: "var lonely = 1")
        #expect(Rules.dead([declaration, SourceFile(path: "Sources/Member/Raft/B.swift", text: use)]).isEmpty == isFine)
    }

    @Test(
        "Golden JSON",
        arguments: [
            ("// golden(A.self)", [1, 2]), ("golden(A.self); golden(B.self)", [2]), ("golden(A.B.self)", [1]),
            ("golden(A.self); golden([A.B].self)", []),
        ] as [(String, [Int])])
    func golden(test: String, unpinned: [Int]) {
        let types = SourceFile(path: "Sources/Member/Store/A.swift", text: "struct A: Codable {\n    enum B: Codable {}\n}")
        #expect(self.lines(Rules.golden([types, SourceFile(path: "Tests/StoreGoldenTests.swift", text: test)])) == unpinned)
    }

    @Test(
        "Comments",
        arguments: [
            ("public struct A {}", false), ("/// Of something else.\n\npackage func a() {}", false), ("struct A {}", true),
            ("/// It is.\n@inlinable\npublic func a() {}", true), ("public import struct B.A", true),
        ])
    func comments(text: String, isFine: Bool) {
        #expect(Rules.comments(SourceFile(path: "Sources/Member/Store/A.swift", text: text)).isEmpty == isFine)
    }

    @Test(
        "Access",
        arguments: [
            ("public struct A {}", false), ("public import B", false), ("package func a() {}", true),
            ("func a(public key: Key) {}", true), ("// The public var.", true),
        ])
    func access(text: String, isFine: Bool) {
        #expect(Rules.access(SourceFile(path: "Sources/Member/Store/A.swift", text: text)).isEmpty == isFine)
    }

    @Test("Sizes of files")
    func sizes() {
        let long = String(repeating: "let a = 1\n", count: Rules.longestFile)
        #expect(Rules.sizes(SourceFile(path: "A.swift", text: long)).isEmpty)
        #expect(Rules.sizes(SourceFile(path: "A.swift", text: long + "let b = 1\n")).count == 1)
        #expect(Rules.sizes(SourceFile(path: "Sources/Base/EtcdWire/Generated/A.swift", text: long + long)).isEmpty)
    }

    @Test("Wording")
    func wording() {
        let (work, root) = ("/" + "work", "/" + "root")
        let bad = ["see iss" + "ue #2", "cd \(work)/main", "\"\(root)\"", "\(root)/.cache", "-Oun" + "checked"]
        for text in bad {
            #expect(Rules.wording(SourceFile(path: "README.md", text: "\n" + text)).map(\.line) == [2], "\(text)")
        }
        for text in ["an issue", "./work", "a/root", "/workbench", "/rooted", "$here\(work)".replacing("here", with: "{x}")] {
            #expect(Rules.wording(SourceFile(path: "README.md", text: text)).isEmpty, "\(text)")
        }
    }

    @Test(
        "Names",
        arguments: [
            ("Sources/Member/Raft/A.swift", "public struct Entry {}", false),
            ("Sources/Member/Raft/A.swift", "@frozen public indirect enum Entry {}", false),
            ("Sources/Member/Raft/A.swift", "public typealias Entry = Int", false),
            ("Sources/Member/Raft/A.swift", "struct Entry {}", true),
            ("Sources/Member/Raft/A.swift", "public enum Log {\n    public struct Entry {}\n}", true),
            ("Sources/Member/Raft/A.swift", "public func entry(class: Entry) {}", true),
            ("Sources/Member/Raft/A.swift", "public struct DowngradeInfo {}", true),
            ("Sources/Member/Store/B.swift", "public struct Entry {}", true),
            ("Tests/RaftTests/A.swift", "public struct Entry {}", true),
        ])
    func names(path: String, text: String, isFine: Bool) {
        let store = SourceFile(
            path: "Sources/Member/Store/A.swift", text: "public final class Entry {}\npublic struct DowngradeInfo {}")
        #expect(Rules.names([store, SourceFile(path: path, text: text)]).isEmpty == isFine)
    }

    @Test("Comments and literals are blanked, and lines stay where they are")
    func blanking() {
        let text = """
            let a = "x \\(f("y")) z" // c
            /* a /* nested */
            b */ let c = #"raw " \\(no) "#
            let d = \"\"\"
                e "quoted"
                \"\"\"
            let f = 1
            """
        let words = SwiftText(Array(text.utf8)).words
        #expect(words.map(\.text) == ["let", "a", "let", "c", "let", "d", "let", "f", "1"])
        #expect(words.map(\.line) == [1, 1, 3, 3, 4, 4, 7, 7, 7])
    }
}
