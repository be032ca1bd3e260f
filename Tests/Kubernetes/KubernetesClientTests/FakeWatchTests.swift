internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Synchronization
internal import TestSupport
internal import Testing

/// What a watch told: `ADDED a`.
private final class ToldLines: Sendable {
    let lines = Mutex<[String]>([])

    func take(_ line: [UInt8]) {
        guard let event = try? Node.read(json: line) else { return }
        let name = event["object"]?["metadata"]?["name"]?.string ?? event["object"]?["reason"]?.string ?? ""
        self.lines.withLock { $0.append("\(event["type"]?.string ?? "") \(name)") }
    }
}

@Suite("The API server of tests: watches")
struct FakeWatchTests {
    let clock = TestClock()
    let server: FakeKubernetes
    let path = KubernetesKind.secret.path(namespace: "default")

    init() { self.server = FakeKubernetes(clock: self.clock) }

    private func create(_ name: String, label: String = "x") {
        let metadata: Mapping = ["name": .string(name), "namespace": "default", "labels": .mapping(["app": .string(label)])]
        self.server.create(.secret, .mapping(["metadata": .mapping(metadata)]))
    }

    /// Watches from a version on, until the server has ended it: all that was to tell comes first.
    private func watch(from version: String, _ query: [String: String] = [:]) async throws -> [String] {
        let told = ToldLines()
        self.clock.advance(by: .seconds(10))
        let query = query.merging(["watch": "1", "resourceVersion": version, "timeoutSeconds": "0"]) { given, _ in given }
        try await self.server.stream(KubernetesRequest("GET", self.path, query: query)) { told.take($0) }
        return told.lines.withLock { $0 }
    }

    private func version() async throws -> String {
        try await self.server.ask("GET", self.path).document["metadata"]?["resourceVersion"]?.string ?? ""
    }

    @Test("A watch tells each change after its version, once and in order")
    func changes() async throws {
        self.create("old")
        let version = try await self.version()
        self.create("a")
        self.server.merge(.secret, "default", "a", .mapping(["data": .mapping(["k": "dg=="])]))
        self.server.delete(.secret, "default", "a")
        #expect(try await self.watch(from: version) == ["ADDED a", "MODIFIED a", "DELETED a"])
    }

    @Test("What loses its label is deleted for a watch by label")
    func labels() async throws {
        self.create("a")
        let version = try await self.version()
        self.server.merge(.secret, "default", "a", .mapping(["metadata": .mapping(["labels": .mapping(["app": "y"])])]))
        #expect(try await self.watch(from: version, ["labelSelector": "app=x"]) == ["DELETED a"])
        #expect(try await self.watch(from: version, ["labelSelector": "app=y"]) == ["ADDED a"])
    }

    @Test("A watch without a version begins with all that there is")
    func beginning() async throws {
        self.create("a")
        #expect(try await self.watch(from: "") == ["ADDED a"])
    }

    @Test("Without its history a watch is told to list again")
    func gone() async throws {
        let version = try await self.version()
        self.create("a")
        self.server.compact()
        #expect(try await self.watch(from: version) == ["ERROR Expired"])
    }

    @Test("A watch goes on with what happens later, has bookmarks, and ends in time")
    func time() async throws {
        let told = ToldLines()
        let query = [
            "watch": "1", "resourceVersion": try await self.version(), "timeoutSeconds": "300", "allowWatchBookmarks": "true",
        ]
        let request = KubernetesRequest("GET", self.path, query: query)
        let server = self.server
        async let watch: Void = server.stream(request) { told.take($0) }
        self.create("a")
        try await waitUntil("the first line arrives") { told.lines.withLock { !$0.isEmpty } }
        self.clock.advance(by: .seconds(60))
        await self.server.settle()
        try await waitUntil("the second line arrives") { told.lines.withLock { $0.count >= 2 } }
        self.clock.advance(by: .seconds(240))
        await self.server.settle()
        try await watch
        #expect(told.lines.withLock { $0.prefix(2) } == ["ADDED a", "BOOKMARK "])
    }
}
