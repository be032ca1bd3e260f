package import KubernetesClient
package import Platform
internal import Synchronization

/// What tests do themselves, as people and other controllers would. None of it counts as a request, or meets a fault.
/// Pods react with the next request, or with ``settle()``.
extension FakeKubernetes {
    /// Kinds that every cluster has and no operator uses.
    package static let namespace = KubernetesKind("", "v1", "Namespace", "namespaces", isNamespaced: false)
    package static let definition = KubernetesKind(
        "apiextensions.k8s.io", "v1", "CustomResourceDefinition", "customresourcedefinitions", isNamespaced: false)

    package func object(_ kind: KubernetesKind, _ namespace: String?, _ name: String) -> Node? {
        self.withServer { server in
            Route(kind.path(namespace: namespace, name: name), server.kinds).flatMap { server.table[$0.key(name)] }
        }
    }

    /// All objects of a kind, of one namespace or of all, in the order of their names.
    package func objects(_ kind: KubernetesKind, _ namespace: String? = nil) -> [Node] {
        self.withServer { server in
            Route(kind.path(namespace: namespace), server.kinds).map { route in
                server.table.all(route.kind.resource, namespace).map(\.object)
            } ?? []
        }
    }

    /// Makes an object as it is given, in the namespace that it names. A test ends where the server refuses it.
    @discardableResult
    package func create(_ kind: KubernetesKind, _ object: Node) -> Node {
        var object = object
        object.set(.string(kind.apiVersion), "apiVersion")
        object.set(.string(kind.kind), "kind")
        return self.made("POST", kind.path(namespace: object["metadata"]?["namespace"]?.string), object)
    }

    /// Changes an object by a merge patch.
    @discardableResult
    package func merge(
        _ kind: KubernetesKind, _ namespace: String?, _ name: String, _ patch: Node, subresource: String? = nil
    ) -> Node {
        self.made("PATCH", kind.path(namespace: namespace, name: name, subresource: subresource), patch)
    }

    package func delete(_ kind: KubernetesKind, _ namespace: String?, _ name: String) {
        _ = self.ask("DELETE", kind.path(namespace: namespace, name: name))
    }

    /// - Parameter propagation: `Foreground` or `Orphan`.
    package func delete(_ kind: KubernetesKind, _ namespace: String?, _ name: String, propagation: String) {
        _ = self.ask(
            "DELETE", kind.path(namespace: namespace, name: name), .mapping(["propagationPolicy": .string(propagation)]))
    }

    /// Installs `CustomResourceDefinition`s, as ``Manifests/definitions()`` has them: their kinds are there from now on.
    package func install(_ definitions: [Node]) {
        for definition in definitions { self.create(Self.definition, definition) }
    }

    /// Asks to evict a pod, as drains do. Returns whether it may go.
    package func evict(_ namespace: String, _ name: String) async -> Bool {
        let path = KubernetesKind.pod.path(namespace: namespace, name: name, subresource: "eviction")
        let response = self.ask("POST", path, .mapping(["metadata": .mapping(["name": .string(name)])]))
        await self.settle()
        return response.status < 300
    }

    package func addStorageClass(
        _ name: String, isLocal: Bool = false, canGrow: Bool = true, isBoundAtOnce: Bool = false, retains: Bool = false
    ) {
        self.create(
            .storageClass,
            .mapping([
                "metadata": .mapping(["name": .string(name)]),
                "provisioner": isLocal ? "kubernetes.io/no-provisioner" : "disks.example.com",
                "volumeBindingMode": isBoundAtOnce ? "Immediate" : "WaitForFirstConsumer",
                "allowVolumeExpansion": .bool(canGrow), "reclaimPolicy": retains ? "Retain" : "Delete",
            ]))
    }

    /// The volume of a claim is gone, and its data with it.
    package func loseVolume(_ namespace: String, _ claim: String) {
        self.merge(.claim, namespace, claim, .mapping(["status": .mapping(["phase": "Lost"])]), subresource: "status")
    }

    private func made(_ method: String, _ path: String, _ body: Node) -> Node {
        let response = self.ask(method, path, body)
        guard response.status < 300, let document = try? Node.read(json: response.body) else {
            preconditionFailure("\(method) \(path) in a test: \(String(decoding: response.body, as: UTF8.self))")
        }
        return document
    }

    private func ask(_ method: String, _ path: String, _ body: Node? = nil) -> KubernetesResponse {
        let type = method == "PATCH" ? "application/merge-patch+json" : "application/json"
        return self.withServer { $0.answer(KubernetesRequest(method, path, contentType: type, body: body?.json() ?? [])) }
    }
}
