/// A kind of object of Kubernetes' API.
public struct KubernetesKind: Sendable, Hashable {
    /// Empty for the core group.
    public var group: String
    public var version: String
    public var kind: String
    public var plural: String
    public var isNamespaced: Bool

    public init(_ group: String, _ version: String, _ kind: String, _ plural: String, isNamespaced: Bool = true) {
        self.group = group
        self.version = version
        self.kind = kind
        self.plural = plural
        self.isNamespaced = isNamespaced
    }

    public static let pod = KubernetesKind("", "v1", "Pod", "pods")
    public static let claim = KubernetesKind("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
    package static let volume = KubernetesKind("", "v1", "PersistentVolume", "persistentvolumes", isNamespaced: false)
    public static let service = KubernetesKind("", "v1", "Service", "services")
    public static let secret = KubernetesKind("", "v1", "Secret", "secrets")
    public static let event = KubernetesKind("", "v1", "Event", "events")
    public static let node = KubernetesKind("", "v1", "Node", "nodes", isNamespaced: false)
    public static let lease = KubernetesKind("coordination.k8s.io", "v1", "Lease", "leases")
    public static let storageClass = KubernetesKind(
        "storage.k8s.io", "v1", "StorageClass", "storageclasses", isNamespaced: false)
    /// Of `policy/v1`; servers before 1.21 have `policy/v1beta1` alone.
    public static let disruptionBudget = KubernetesKind("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")

    /// `v1`, `apps/v1`
    public var apiVersion: String { self.group.isEmpty ? self.version : "\(self.group)/\(self.version)" }

    /// Of one object, or of all without a name; of all namespaces without a namespace.
    public func path(namespace: String?, name: String? = nil, subresource: String? = nil) -> String {
        var path = self.group.isEmpty ? "/api/\(self.version)" : "/apis/\(self.group)/\(self.version)"
        if self.isNamespaced, let namespace { path += "/namespaces/\(namespace)" }
        path += "/\(self.plural)"
        if let name { path += "/\(name)" }
        if let subresource { path += "/\(subresource)" }
        return path
    }
}
