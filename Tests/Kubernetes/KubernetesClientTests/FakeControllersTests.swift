internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import TestSupport
internal import Testing

@Suite("The API server of tests: how objects end")
struct FakeControllersTests {
    let server = FakeKubernetes(clock: TestClock())
    let path = KubernetesKind.cluster.path(namespace: "default", name: "orders")

    init() { self.server.install(Manifests.definitions()) }

    @discardableResult
    private func cluster(finalizers: Node = []) -> Node {
        let metadata: Mapping = ["name": "orders", "namespace": "default", "finalizers": finalizers]
        return self.server.create(.cluster, .mapping(["metadata": .mapping(metadata), "spec": .mapping(["replicas": 3])]))
    }

    private func secret(ownedBy owner: Node) {
        let reference: Mapping = [
            "apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "name": "orders",
            "uid": owner["metadata"]?["uid"] ?? "",
        ]
        let metadata: Mapping = ["name": "a", "namespace": "default", "ownerReferences": [.mapping(reference)]]
        self.server.create(.secret, .mapping(["metadata": .mapping(metadata)]))
    }

    @Test("With a finalizer an object stays until that is taken away, and gets no new one")
    func finalizers() async throws {
        self.cluster(finalizers: ["quorate.dev/data"])
        let deleted = try await self.server.ask("DELETE", self.path)
        #expect(deleted.document["metadata"]?["deletionTimestamp"] != nil)
        let more = #"{"metadata":{"finalizers":["quorate.dev/data","quorate.dev/more"]}}"#
        #expect(try await self.server.ask("PATCH", self.path, more).status == 422)
        #expect(try await self.server.ask("PATCH", self.path, #"{"metadata":{"finalizers":null}}"#).status == 200)
        #expect(self.server.object(.cluster, "default", "orders") == nil)
    }

    @Test("What belongs to an object goes with it")
    func owners() {
        self.secret(ownedBy: self.cluster())
        #expect(self.server.object(.secret, "default", "a") != nil)
        self.server.delete(.cluster, "default", "orders")
        #expect(self.server.object(.secret, "default", "a") == nil)
    }

    @Test("A namespace that ends takes nothing new, and goes when it is empty")
    func namespaces() async throws {
        self.cluster(finalizers: ["quorate.dev/data"])
        self.server.delete(FakeKubernetes.namespace, nil, "default")
        let secrets = KubernetesKind.secret.path(namespace: "default")
        let refused = try await self.server.ask("POST", secrets, KubernetesKind.secret.document("a"))
        #expect(refused.status == 403)
        #expect(refused.document["details"]?["causes"]?[0]?["reason"] == "NamespaceTerminating")
        self.server.merge(.cluster, "default", "orders", .mapping(["metadata": .mapping(["finalizers": .null])]))
        #expect(self.server.object(FakeKubernetes.namespace, nil, "default") == nil)
        #expect(try await self.server.ask("POST", secrets, KubernetesKind.secret.document("a")).status == 404)
    }

    @Test("With its definition a kind goes, with all its objects and what they own")
    func definitions() async throws {
        self.secret(ownedBy: self.cluster())
        self.server.delete(FakeKubernetes.definition, nil, "etcdclusters.quorate.dev")
        #expect(try await self.server.ask("GET", self.path).status == 404)
        #expect(self.server.object(.secret, "default", "a") == nil)
        self.server.install(Manifests.definitions().filter { $0["metadata"]?["name"] == "etcdclusters.quorate.dev" })
        #expect(self.server.objects(.cluster).isEmpty)
    }
}
