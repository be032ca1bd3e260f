internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Synchronization

extension KubernetesKind {
    static let cluster = KubernetesKind("quorate.dev", "v1alpha1", "EtcdCluster", "etcdclusters")

    /// A document of this kind, from the JSON of its other fields.
    func document(_ name: String, _ fields: String = "", metadata: String = "") -> String {
        #"{"apiVersion":"\#(self.apiVersion)","kind":"\#(self.kind)","metadata":{"name":"\#(name)"\#(metadata)}\#(fields)}"#
    }
}

extension FakeKubernetes {
    /// Sends a request as a connection would, and reads the answer.
    func ask(
        _ method: String, _ path: String, _ body: String = "", query: [String: String] = [:], type: String? = nil
    ) async throws -> (status: Int, document: Node) {
        let type = type ?? (method == "PATCH" ? "application/merge-patch+json" : "application/json")
        let response = try await self.send(
            KubernetesRequest(method, path, query: query, contentType: type, body: Array(body.utf8)))
        return (response.status, try Node.read(json: response.body))
    }

    func apply(
        _ path: String, _ body: String, by manager: String, isForced: Bool = false
    ) async throws -> (status: Int, document: Node) {
        let query = ["fieldManager": manager, "force": isForced ? "true" : "false"]
        return try await self.ask("PATCH", path, body, query: query, type: "application/apply-patch+yaml")
    }

    /// A pod with a claim `data-NAME`.
    func createMember(_ name: String, labels: Mapping = [:]) {
        let claim: Node = .mapping([
            "metadata": .mapping(["name": .string("data-\(name)"), "namespace": "default"]),
            "spec": .mapping([
                "accessModes": ["ReadWriteOnce"], "resources": .mapping(["requests": .mapping(["storage": "1Gi"])]),
            ]),
        ])
        if self.object(.claim, "default", "data-\(name)") == nil { self.create(.claim, claim) }
        let volume: Node = .mapping([
            "name": "data", "persistentVolumeClaim": .mapping(["claimName": .string("data-\(name)")]),
        ])
        self.create(
            .pod,
            .mapping([
                "metadata": .mapping(["name": .string(name), "namespace": "default", "labels": .mapping(labels)]),
                "spec": .mapping([
                    "containers": [.mapping(["name": "agent", "image": "quorate:1"])], "volumes": [volume],
                ]),
            ]))
    }

    func phase(_ pod: String) -> String? { self.object(.pod, "default", pod)?["status"]?["phase"]?.string }
}
