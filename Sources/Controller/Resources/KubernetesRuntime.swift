internal import Domain

/// Members in pods of the cluster's namespace, one in each, with a claim for its data.
public struct KubernetesRuntimeSpec: Sendable, Hashable {
    /// What pods run; the controller's own image when nil.
    public var image: String?
    public var imagePullPolicy: ImagePullPolicy?
    public var storage = PodStorageSpec()
    /// `requests` and `limits` of a member's container.
    public var resources: PodPart?
    /// Replaces the rule that spreads members over nodes.
    public var affinity: PodPart?
    /// Replaces the rule that spreads members over zones.
    public var topologySpreadConstraints: PodPart?
    public var tolerations: PodPart?
    public var nodeSelector: [String: String] = [:]
    public var imagePullSecrets: PodPart?
    public var priorityClassName: String?
    public var serviceAccountName: String?
    /// Of the pod. Each field replaces the controller's default for it.
    public var securityContext: PodPart?
    /// Of pods, beside the controller's own.
    public var labels: [String: String] = [:]
    public var annotations: [String: String] = [:]
    public var clientService = ClientServiceSpec()
    /// Containers, environment variables and volumes that are added to the members' pods.
    package var podTemplate: PodPart?
    package var additionalMetadata: AdditionalMetadataSpec?

    public init() {}
}

/// Labels and annotations for a cluster's pods, PVCs, Services, Secrets and PodDisruptionBudget.
package struct AdditionalMetadataSpec: Sendable, Hashable {
    package var labels: [String: String] = [:]
    package var annotations: [String: String] = [:]

    package init() {}

    /// Whether the operator sets this key, or Kubernetes binds volumes, routes Services or confines containers by it.
    package static func isReserved(_ key: String) -> Bool {
        let prefixes = [
            "quorate.dev/", "pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/",
            "service.kubernetes.io/", "container.apparmor.security.beta.kubernetes.io/",
        ]
        return key == "app.kubernetes.io/managed-by" || prefixes.contains { key.hasPrefix($0) }
    }
}

/// When a node pulls the image of a member's pod, in Kubernetes' words.
public enum ImagePullPolicy: String, Sendable, Hashable, CaseIterable {
    case always = "Always"
    case ifNotPresent = "IfNotPresent"
    case never = "Never"
}

/// The claim of each member.
public struct PodStorageSpec: Sendable, Hashable {
    /// In bytes.
    public var size: Int64 = 10 << 30
    /// The storage class; that of the Kubernetes cluster when nil.
    public var storageClass: String?

    public init() {}
}

/// The service that clients use.
public struct ClientServiceSpec: Sendable, Hashable {
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        case clusterIP = "ClusterIP"
        case nodePort = "NodePort"
        case loadBalancer = "LoadBalancer"
    }

    public var type: Kind = .clusterIP
    /// Nil lets Kubernetes allocate one.
    package var nodePort: Int?
    /// CIDR ranges of the clients that a load balancer admits; empty for all.
    package var loadBalancerSourceRanges: [String] = []
    public var annotations: [String: String] = [:]

    public init() {}
}

extension RuntimeSpec {
    /// Keeps a cluster in its pods whose owner leaves the runtime out.
    public mutating func complete(from existing: RuntimeSpec?) {
        if existing?.kind == .pods, self == RuntimeSpec() { self.kubernetes = KubernetesRuntimeSpec() }
    }

    /// Fills in what a spec means that leaves the runtime out, where the controller runs on Kubernetes: its own processes
    /// would end with its pod, and their data with them.
    public mutating func completeOnKubernetes() {
        if self.kind == .processes { self.kubernetes = KubernetesRuntimeSpec() }
    }
}

extension EtcdCluster {
    /// Which pods are members of this cluster, in its namespace.
    public var podSelector: String { "quorate.dev/cluster=\(self.metadata.name)" }
}
