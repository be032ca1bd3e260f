import FakeKubernetes
import KubernetesClient
import Platform
import TestSupport
import Testing

@Suite("Reading and changing objects")
struct ClientTests {
    private let server: FakeKubernetes
    private let client: KubernetesClient

    init() {
        let clock = TestClock.skippingSleeps()
        self.server = FakeKubernetes(clock: clock)
        self.client = KubernetesClient(self.server, clock: clock)
    }

    private func client(_ responses: [ScriptedServer.Answer]) -> (KubernetesClient, ScriptedServer) {
        let server = ScriptedServer(responses)
        return (KubernetesClient(server, clock: TestClock.skippingSleeps()), server)
    }

    @Test("An object that is not there is nil; a kind that is not there is an error")
    func missing() async throws {
        #expect(try await self.client.get(.secret, "default", "a") == nil)
        let unknown = KubernetesKind("example.org", "v1", "Thing", "things")
        let error = await #expect(throws: KubernetesError.self) { try await self.client.get(unknown, "default", "a") }
        #expect(error?.code == .notFound)
    }

    @Test("An object is made once, and changed by whoever knows its version")
    func writes() async throws {
        let made = try await self.client.create(.secret, named("a"))
        #expect(made["kind"]?.string == "Secret" && made["apiVersion"]?.string == "v1")
        let twice = await #expect(throws: KubernetesError.self) { try await self.client.create(.secret, named("a")) }
        #expect(twice?.code == .alreadyExists)

        let labels: Node = .mapping(["metadata": .mapping(["labels": .mapping(["x": "y"])])])
        #expect(try await self.client.merge(.secret, "default", "a", labels)["metadata"]?["labels"]?["x"]?.string == "y")
        let late = await #expect(throws: KubernetesError.self) { try await self.client.replace(.secret, made) }
        #expect(late?.code == .conflict)
        let (items, version) = try await self.client.list(.secret, "default", labels: "x=y")
        #expect(items.count == 1 && !version.isEmpty)
    }

    @Test("Only the object that is meant is deleted, and it is no error if it is gone")
    func deletion() async throws {
        let made = try await self.client.create(.secret, named("a"))
        try await self.client.delete(.secret, "default", "a", uid: "another")
        #expect(self.server.object(.secret, "default", "a") != nil)
        let uid = try #require(made["metadata"]?["uid"]?.string)
        for _ in 0..<2 { try await self.client.delete(.secret, "default", "a", uid: uid) }
        #expect(self.server.object(.secret, "default", "a") == nil)
        await #expect(throws: KubernetesError.self) { try await self.client.delete(.secret, "default", "a", uid: "") }
    }

    @Test("Lists come page by page, and all in one where the history of the first page is gone")
    func pages() async throws {
        func page(_ name: String, next: String) -> ScriptedServer.Answer {
            answer(
                200, #"{"metadata":{"resourceVersion":"7","continue":"\#(next)"},"items":[{"metadata":{"name":"\#(name)"}}]}"#)
        }
        let (client, server) = self.client([page("a", next: "n"), page("b", next: "")])
        let (items, version) = try await client.list(.pod, nil)
        #expect(items.map { $0["metadata"]?["name"]?.string } == ["a", "b"] && version == "7")
        #expect(items.allSatisfy { $0["kind"]?.string == "Pod" })
        #expect(server.requests.map { $0.query["continue"] } == [nil, "n"])

        let (other, old) = self.client([page("a", next: "n"), answer(410), page("c", next: "")])
        #expect(try await other.list(.pod, nil).items.count == 1)
        #expect(old.requests.map { $0.query["limit"] } == ["500", "500", nil])
    }

    @Test("An apply is forced, and says who applies")
    func apply() async throws {
        let (client, server) = self.client([answer(200)])
        _ = try await client.apply(.service, named("a"))
        let request = try #require(server.requests.first)
        #expect(request.method == "PATCH" && request.contentType == "application/apply-patch+yaml")
        #expect(request.query == ["fieldManager": "quorate", "force": "true"])
        #expect(request.path == "/api/v1/namespaces/default/services/a")
        #expect(try Node.read(json: request.body)["kind"]?.string == "Service")
    }

    @Test("Reads are repeated where no answer comes, changes are not, and leases never are")
    func repeats() async throws {
        let silence = ScriptedServer.Answer.failure(KubernetesError(.unavailable, "no answer"))
        let (client, server) = self.client([silence, answer(503), answer(200), silence, silence])
        _ = try await client.get(.pod, "a", "b")
        #expect(server.requests.count == 3)
        await #expect(throws: KubernetesError.self) { try await client.create(.pod, named("a")) }
        #expect(server.requests.count == 4)
        await #expect(throws: KubernetesError.self) { try await client.get(.lease, "a", "b") }
        #expect(server.requests.count == 5)
    }

    @Test("Kinds are served in the versions that the server lists")
    func serves() async throws {
        let (client, server) = self.client([
            answer(200, #"{"resources":[{"name":"poddisruptionbudgets/status"},{"name":"poddisruptionbudgets"}]}"#),
            answer(404),
        ])
        #expect(try await client.serves(.disruptionBudget))
        #expect(try await !client.serves(.disruptionBudget))
        #expect(server.requests.map(\.path) == ["/apis/policy/v1", "/apis/policy/v1"])
    }

    @Test("Errors have the server's words, and the cause that tells most")
    func errors() {
        func error(_ code: Int, _ body: String) -> KubernetesError {
            KubernetesError(KubernetesResponse(status: code, body: Array(body.utf8)))
        }
        let ending = error(
            403, #"{"reason":"Forbidden","message":"no","details":{"causes":[{"reason":"NamespaceTerminating"}]}}"#)
        #expect(ending == KubernetesError(.forbidden, "no", reason: "NamespaceTerminating"))
        #expect(error(409, #"{"reason":"AlreadyExists"}"#).code == .alreadyExists)
        #expect(error(409, #"{"reason":"Conflict"}"#).code == .conflict)
        #expect(error(429, #"{"details":{"retryAfterSeconds":10}}"#).retryAfter == .seconds(10))
        #expect(error(404, "404 page not found").message == "the API server responded with 404: 404 page not found")
    }
}
