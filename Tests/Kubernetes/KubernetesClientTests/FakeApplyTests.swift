internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import TestSupport
internal import Testing

@Suite("The API server of tests: server-side apply")
struct FakeApplyTests {
    let server = FakeKubernetes(clock: TestClock())
    let path = KubernetesKind.service.path(namespace: "default", name: "orders")

    private func service(_ fields: String, metadata: String = "") -> String {
        KubernetesKind.service.document("orders", #","spec":{"clusterIP":"None",\#(fields)}"#, metadata: metadata)
    }

    @Test("Apply makes what is not there, keeps what others have, and removes what it leaves out")
    func fields() async throws {
        let both = self.service(#""ports":[{"name":"a","port":1},{"name":"b","port":2}]"#)
        #expect(try await self.server.apply(self.path, both, by: "quorate").status == 201)
        self.server.merge(
            .service, "default", "orders", .mapping(["metadata": .mapping(["labels": .mapping(["team": "shop"])])]))
        let one = self.service(#""ports":[{"name":"b","port":2}]"#)
        let applied = try await self.server.apply(self.path, one, by: "quorate")
        #expect(applied.status == 200)
        #expect(applied.document["spec"]?["ports"]?.sequence?.map { $0["name"] } == ["b"])
        #expect(applied.document["metadata"]?["labels"]?["team"] == "shop")
        let again = try await self.server.apply(self.path, one, by: "quorate")
        #expect(again.document["metadata"]?["resourceVersion"] == applied.document["metadata"]?["resourceVersion"])
    }

    @Test("Another's field is a conflict, unless it is forced")
    func conflicts() async throws {
        _ = try await self.server.apply(self.path, self.service(#""sessionAffinity":"None""#), by: "kubectl")
        let other = self.service(#""sessionAffinity":"ClientIP""#)
        let refused = try await self.server.apply(self.path, other, by: "quorate")
        #expect(refused.status == 409)
        #expect(refused.document["details"]?["causes"]?[0]?["field"] == ".spec.sessionAffinity")
        let forced = try await self.server.apply(self.path, other, by: "quorate", isForced: true)
        #expect(forced.document["spec"]?["sessionAffinity"] == "ClientIP")
    }

    @Test("With a uid, apply revives nothing and hits no other object")
    func uid() async throws {
        let old = self.service(#""sessionAffinity":"None""#, metadata: #","uid":"old""#)
        #expect(try await self.server.apply(self.path, old, by: "quorate").status == 409)
        #expect(self.server.object(.service, "default", "orders") == nil)
        _ = try await self.server.apply(self.path, self.service(#""sessionAffinity":"None""#), by: "quorate")
        #expect(try await self.server.apply(self.path, old, by: "quorate").status == 409)
    }

    @Test("managedFields says who has what, as FieldsV1")
    func managedFields() async throws {
        let body = self.service(#""ports":[{"name":"a","port":1}]"#)
        let document = try await self.server.apply(self.path, body, by: "quorate").document
        let entry = document["metadata"]?["managedFields"]?[0]
        #expect(entry?["manager"] == "quorate")
        #expect(entry?["operation"] == "Apply")
        let port = entry?["fieldsV1"]?["f:spec"]?["f:ports"]?[#"k:{"port":1,"protocol":"TCP"}"#]
        #expect(port?.mapping?.keys == [".", "f:name", "f:port"])
    }
}
