import KubernetesClient
import Platform
import TestSupport
import Testing

@Suite("A namespace whose RoleBinding is gone")
struct RoleBoundConnectionTests {
    /// Every request in `shop` is forbidden, and reading the namespace itself gets `status`.
    private func client(namespaceStatus status: Int) -> KubernetesClient {
        KubernetesClient(
            RoleBoundConnection(Server(namespaceStatus: status), namespaces: ["shop"]), clock: TestClock.skippingSleeps())
    }

    private struct Server: KubernetesConnection {
        var namespaceStatus: Int

        func send(_ request: KubernetesRequest) -> KubernetesResponse {
            guard request.path == "/api/v1/namespaces/shop" else { return KubernetesResponse(status: 403, body: []) }
            let body = #"{"metadata": {"deletionTimestamp": "2027-01-01T00:00:00Z"}}"#
            return KubernetesResponse(status: self.namespaceStatus, body: self.namespaceStatus == 200 ? Array(body.utf8) : [])
        }

        func stream(_ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void) {}
    }

    @Test func objectsAreGoneWithTheNamespace() async throws {
        let client = self.client(namespaceStatus: 404)
        #expect(try await client.get(.pod, "shop", "a") == nil)
        #expect(try await client.list(.disruptionBudget, "shop").items.isEmpty)
        try await client.delete(.claim, "shop", "a", uid: "1")
    }

    @Test(arguments: [200, 403, 500])
    func nothingIsGoneOtherwise(status: Int) async {
        let client = self.client(namespaceStatus: status)
        await #expect(throws: KubernetesError.self) { try await client.get(.pod, "shop", "a") }
        await #expect(throws: KubernetesError.self) { try await client.list(.pod, "shop") }
    }

    @Test(arguments: [200, 403, 503])
    func aCreationLearnsThatTheNamespaceIsTerminating(status: Int) async {
        let secret: Node = .mapping(["metadata": .mapping(["namespace": "shop", "name": "a"])])
        let error = await #expect(throws: KubernetesError.self) {
            try await self.client(namespaceStatus: status).dryRunCreate(.secret, secret)
        }
        #expect((error?.reason == "NamespaceTerminating") == (status == 200))
        #expect(error?.code == (status == 503 ? .unavailable : .forbidden))
    }
}
