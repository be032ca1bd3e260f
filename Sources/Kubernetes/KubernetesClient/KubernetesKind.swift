/// A kind of object of Kubernetes' API.
package struct KubernetesKind: Sendable, Hashable {
    /// Empty for the core group.
    package var group: String
    package var version: String
    package var kind: String
    package var plural: String
    package var isNamespaced: Bool

    package init(_ group: String, _ version: String, _ kind: String, _ plural: String, isNamespaced: Bool = true) {
        self.group = group
        self.version = version
        self.kind = kind
        self.plural = plural
        self.isNamespaced = isNamespaced
    }

    package static let pod = KubernetesKind("", "v1", "Pod", "pods")
    package static let claim = KubernetesKind("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
    package static let volume = KubernetesKind("", "v1", "PersistentVolume", "persistentvolumes", isNamespaced: false)
    package static let service = KubernetesKind("", "v1", "Service", "services")
    package static let secret = KubernetesKind("", "v1", "Secret", "secrets")
    package static let event = KubernetesKind("", "v1", "Event", "events")
    package static let node = KubernetesKind("", "v1", "Node", "nodes", isNamespaced: false)
    package static let lease = KubernetesKind("coordination.k8s.io", "v1", "Lease", "leases")
    package static let storageClass = KubernetesKind(
        "storage.k8s.io", "v1", "StorageClass", "storageclasses", isNamespaced: false)
    /// Of `policy/v1`; servers before 1.21 have `policy/v1beta1` alone.
    package static let disruptionBudget = KubernetesKind("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")

    /// `v1`, `apps/v1`
    package var apiVersion: String { self.group.isEmpty ? self.version : "\(self.group)/\(self.version)" }

    /// Of one object, or of all without a name; of all namespaces without a namespace.
    package func path(namespace: String?, name: String? = nil, subresource: String? = nil) -> String {
        var path = self.group.isEmpty ? "/api/\(self.version)" : "/apis/\(self.group)/\(self.version)"
        if self.isNamespaced, let namespace { path += "/namespaces/\(namespace)" }
        path += "/\(self.plural)"
        if let name { path += "/\(name)" }
        if let subresource { path += "/\(subresource)" }
        return path
    }
}
