internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import TestSupport
internal import Testing

@Suite("The API server of tests: objects")
struct FakeServerTests {
    let server = FakeKubernetes(clock: TestClock())
    let clusters = KubernetesKind.cluster.path(namespace: "default")
    let orders = KubernetesKind.cluster.path(namespace: "default", name: "orders")

    init() { self.server.install(Manifests.definitions()) }

    @Test("An object is made, read, changed, its status too, and deleted")
    func life() async throws {
        let made = try await self.server.ask(
            "POST", self.clusters, KubernetesKind.cluster.document("orders", #","spec":{"replicas":3},"status":{"phase":"x"}"#))
        #expect(made.status == 201)
        // The status that was sent is dropped; the CRD's default stands in its place.
        #expect(made.document["status"] == .mapping(["observedGeneration": 0]))
        #expect(made.document["metadata"]?["generation"] == 1)
        let changed = try await self.server.ask("PATCH", self.orders, #"{"spec":{"replicas":5},"status":{"phase":"x"}}"#)
        #expect(changed.document["spec"]?["replicas"] == 5)
        #expect(changed.document["status"] == made.document["status"])
        #expect(changed.document["metadata"]?["generation"] == 2)
        let status = try await self.server.ask(
            "PATCH", self.orders + "/status", #"{"spec":{"replicas":7},"status":{"phase":"x"}}"#)
        #expect(status.document["spec"]?["replicas"] == 5)
        #expect(status.document["status"]?["phase"] == "x")
        #expect(status.document["metadata"]?["generation"] == 2)
        #expect(try await self.server.ask("DELETE", self.orders).status == 200)
        #expect(try await self.server.ask("GET", self.orders).status == 404)
    }

    @Test("What changes nothing makes no new version")
    func idle() async throws {
        self.server.create(.cluster, etcdCluster("orders"))
        let version = self.server.object(.cluster, "default", "orders")?["metadata"]?["resourceVersion"]
        let same = try await self.server.ask("PATCH", self.orders, #"{"spec":{"replicas":3}}"#)
        #expect(same.document["metadata"]?["resourceVersion"] == version)
    }

    @Test("Both kinds of 409, and who is meant by a deletion")
    func conflicts() async throws {
        let made = self.server.create(.cluster, etcdCluster("orders"))
        let again = try await self.server.ask("POST", self.clusters, KubernetesKind.cluster.document("orders", #","spec":{}"#))
        #expect(again.status == 409)
        #expect(again.document["reason"] == "AlreadyExists")
        self.server.merge(.cluster, "default", "orders", .mapping(["spec": .mapping(["replicas": 5])]))
        let version = made["metadata"]?["resourceVersion"]?.string ?? ""
        let late = try await self.server.ask("PATCH", self.orders, #"{"metadata":{"resourceVersion":"\#(version)"}}"#)
        #expect(late.status == 409)
        #expect(late.document["reason"] == "Conflict")
        let other = try await self.server.ask("DELETE", self.orders, #"{"preconditions":{"uid":"other"}}"#)
        #expect(other.status == 409)
        #expect(self.server.object(.cluster, "default", "orders") != nil)
    }

    @Test("A missing kind looks other than a missing object")
    func missing() async throws {
        let object = try await self.server.ask("GET", self.orders)
        #expect(object.status == 404)
        #expect(object.document["details"]?["name"] == "orders")
        let kind = try await self.server.ask("GET", "/apis/example.com/v1/namespaces/default/things/orders")
        #expect(kind.status == 404)
        #expect(kind.document["details"] == nil)
        #expect(try await self.server.ask("GET", "/apis/example.com/v1").status == 404)
        #expect(try await self.server.ask("GET", "/apis/quorate.dev/v1alpha1").status == 200)
    }

    @Test("Custom resources lose unknown fields, and are checked; what is misspelt in a pod is refused")
    func schemas() async throws {
        let fields = #","spec":{"replicas":3,"replicaz":4}"#
        let made = try await self.server.ask("POST", self.clusters, KubernetesKind.cluster.document("orders", fields))
        #expect(made.status == 201)
        #expect(made.document["spec"]?["replicas"] == 3)
        #expect(made.document["spec"]?["replicaz"] == nil)
        let wrong = try await self.server.ask("PATCH", self.orders, #"{"spec":{"replicas":"three"}}"#)
        #expect(wrong.status == 422)
        #expect(wrong.document["details"]?["causes"]?[0]?["field"] == "spec.replicas")
        let pod = KubernetesKind.pod.document("a", #","spec":{"containers":[{"name":"a","image":"b"}],"hostnam":"a"}"#)
        #expect(try await self.server.ask("POST", KubernetesKind.pod.path(namespace: "default"), pod).status == 400)
    }

    @Test(
        "Names and labels are checked",
        arguments: [
            (#"Orders"#, "", 422), ("orders.1", "", 201), ("a", #","labels":{"a b":"c"}"#, 422),
            ("a", #","labels":{"quorate.dev/a":"c d"}"#, 422), ("a", #","labels":{"quorate.dev/a":"c_d"}"#, 201),
            ("a", #","finalizers":["data"]"#, 422), ("a", #","finalizers":["quorate.dev/data"]"#, 201),
        ])
    func names(name: String, metadata: String, status: Int) async throws {
        let body = KubernetesKind.secret.document(name, metadata: metadata)
        #expect(try await self.server.ask("POST", KubernetesKind.secret.path(namespace: "default"), body).status == status)
    }

    @Test("Lists come in pages that show one moment, and end when the history does")
    func pages() async throws {
        for name in ["a", "b", "c"] { self.server.create(.secret, secret(name)) }
        let path = KubernetesKind.secret.path(namespace: "default")
        let first = try await self.server.ask("GET", path, query: ["limit": "2"]).document
        #expect(first["items"]?.sequence?.map { $0["metadata"]?["name"] } == ["a", "b"])
        // Lists of built-in kinds do not say what their elements are.
        #expect(first["items"]?[0]?["kind"] == nil)
        let token = first["metadata"]?["continue"]?.string ?? ""
        self.server.delete(.secret, "default", "c")
        let second = try await self.server.ask("GET", path, query: ["limit": "2", "continue": token]).document
        #expect(second["items"]?.sequence?.map { $0["metadata"]?["name"] } == ["c"])
        #expect(second["metadata"]?["resourceVersion"] == first["metadata"]?["resourceVersion"])
        self.server.compact()
        #expect(try await self.server.ask("GET", path, query: ["limit": "2", "continue": token]).status == 410)
    }

    @Test("A lease's times have microseconds")
    func microseconds() async throws {
        let path = KubernetesKind.lease.path(namespace: "default")
        let short = KubernetesKind.lease.document("a", #","spec":{"renewTime":"2027-01-15T08:00:00Z"}"#)
        #expect(try await self.server.ask("POST", path, short).status == 400)
        let long = KubernetesKind.lease.document("a", #","spec":{"renewTime":"2027-01-15T08:00:00.000000Z"}"#)
        #expect(try await self.server.ask("POST", path, long).status == 201)
    }
}

private func secret(_ name: String) -> Node {
    .mapping(["metadata": .mapping(["name": .string(name), "namespace": "default"])])
}

private func etcdCluster(_ name: String) -> Node {
    var node = secret(name).mapping ?? [:]
    node["spec"] = .mapping(["replicas": 3])
    return .mapping(node)
}
