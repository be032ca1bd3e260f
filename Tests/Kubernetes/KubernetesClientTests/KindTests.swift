internal import KubernetesClient
internal import Testing

@Suite("Kinds of Kubernetes' API")
struct KindTests {
    @Test("An object's path has its group, its namespace and its name")
    func paths() {
        #expect(KubernetesKind.pod.path(namespace: "shop") == "/api/v1/namespaces/shop/pods")
        #expect(KubernetesKind.lease.path(namespace: "a", name: "b") == "/apis/coordination.k8s.io/v1/namespaces/a/leases/b")
        #expect(KubernetesKind.node.path(namespace: nil, name: "n1") == "/api/v1/nodes/n1")
        #expect(
            KubernetesKind.pod.path(namespace: "a", name: "b", subresource: "status") == "/api/v1/namespaces/a/pods/b/status")
    }
}
