internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import TestSupport
internal import Testing

@Suite("The API server of tests: faults and rights")
struct FakeFaultsTests {
    let server = FakeKubernetes(clock: TestClock())
    let path = KubernetesKind.secret.path(namespace: "default")

    private func create(_ name: String) async throws -> Int {
        try await self.server.ask("POST", self.path, KubernetesKind.secret.document(name)).status
    }

    @Test("A request fails, or only its answer is lost")
    func faults() async throws {
        self.server.disturb { number, _ in [.unreachable, .refused(status: 500, reason: "InternalError"), .unanswered][number] }
        await #expect(throws: KubernetesError.self) { try await self.create("a") }
        #expect(try await self.create("b") == 500)
        await #expect(throws: KubernetesError.self) { try await self.create("c") }
        #expect(self.server.objects(.secret, "default").map { $0["metadata"]?["name"] } == ["c"])
    }

    @Test("After its last request a controller reaches nothing, and the next one does")
    func last() async throws {
        self.server.disturb { number, _ in number == 0 ? .last : nil }
        await #expect(throws: KubernetesError.self) { try await self.create("a") }
        await #expect(throws: KubernetesError.self) { try await self.create("b") }
        self.server.reconnect()
        #expect(try await self.create("c") == 201)
        #expect(self.server.objects(.secret, "default").map { $0["metadata"]?["name"] } == ["a", "c"])
    }

    @Test("Requests are counted by what they need a right for")
    func counts() async throws {
        _ = try await self.create("a")
        _ = try await self.server.ask("GET", self.path)
        #expect(self.server.counts == ["create secrets": 1, "list secrets": 1])
        self.server.forgetRequests()
        #expect(self.server.counts.isEmpty)
    }

    @Test("Without its rule a request is refused")
    func rights() async throws {
        let rule: Node = .mapping(["apiGroups": [""], "resources": ["secrets"], "verbs": ["get", "create"]])
        self.server.allowOnly([.mapping(["kind": "ClusterRole", "rules": [rule]])])
        #expect(try await self.create("a") == 201)
        let refused = try await self.server.ask("GET", self.path)
        #expect(refused.status == 403)
        #expect(refused.document["message"]?.string?.contains("cannot list resource \"secrets\"") == true)
    }

    @Test("A backup brings objects and versions back")
    func backup() async throws {
        _ = try await self.create("a")
        let backup = self.server.backup()
        let before = self.server.objects(.secret, "default")
        _ = try await self.create("b")
        self.server.restore(backup)
        #expect(self.server.objects(.secret, "default") == before)
    }

    @Test("A service answers through the server's proxy")
    func proxy() async throws {
        let path = "/api/v1/namespaces/quorate-system/services/https:quorate:7300/proxy/livez"
        #expect(try await self.server.ask("GET", path).status == 503)
        self.server.serve("quorate-system", "quorate") { request in
            KubernetesResponse(status: 200, body: Array("\"\(request.path)\"".utf8))
        }
        #expect(try await self.server.ask("GET", path).document == "/livez")
    }
}
