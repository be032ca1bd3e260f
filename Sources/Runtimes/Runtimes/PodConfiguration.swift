extension RuntimeConfiguration {
    /// The service by which applications reach members in pods.
    public var clientService: String { "\(self.name)-client" }
}

/// The settings of a cluster's pods, from `spec.runtime.kubernetes`.
public struct PodConfiguration: Sendable, Hashable, Codable {
    /// Has the program of the spec's engine. Empty for the operator's image.
    public var image: String
    /// The spec's engine, while a member is started with another one that `image` may lack. Otherwise nil.
    package var imageEngine: EngineChoice?
    /// `Always`, `IfNotPresent` or `Never`; nil for Kubernetes' own default.
    public var agentImagePullPolicy: String?
    /// Bytes of each member's claim.
    public var storageSize: Int64
    /// Nil for the default class.
    public var storageClass: String?
    /// JSON of the spec's fields of these names, as a pod has them.
    public var resources: String?
    public var affinity: String?
    public var topologySpreadConstraints: String?
    public var tolerations: String?
    public var nodeSelector: String?
    public var imagePullSecrets: String?
    public var securityContext: String?
    public var priorityClassName: String?
    public var serviceAccountName: String?
    /// The names of the Secrets with certificates that pods mount; nil for none.
    public var certificateSecrets: [String]?
    /// Of the pods, beside our own.
    public var labels: [String: String] = [:]
    public var annotations: [String: String] = [:]
    /// Of the service that clients use: `ClusterIP`, `NodePort` or `LoadBalancer`; nil for the first.
    public var clientServiceType: String?
    public var clientServiceAnnotations: [String: String] = [:]
    /// Nil lets Kubernetes allocate one.
    package var clientServiceNodePort: Int?
    /// The client Service's `loadBalancerSourceRanges`; nil for all sources.
    package var clientServiceSourceRanges: [String]?
    /// JSON of the spec's `podTemplate`.
    package var podTemplate: String?
    /// The spec's `additionalMetadata`.
    package var additionalLabels: [String: String]?
    package var additionalAnnotations: [String: String]?

    public init(image: String, storageSize: Int64) {
        self.image = image
        self.storageSize = storageSize
    }
}

/// One key of a Secret, named by the path at which members' pods have it. The controller reads it from the API server.
public struct SecretFile: Sendable, Hashable {
    public static let root = "/var/run/quorate/secrets"

    public var namespace: String
    public var name: String
    public var key: String

    /// Nil for any other path.
    public init?(path: String) {
        guard path.hasPrefix("\(Self.root)/") else { return nil }
        let parts = path.dropFirst(Self.root.count).split(separator: "/").map(String.init)
        guard parts.count == 3 else { return nil }
        self.namespace = parts[0]
        self.name = parts[1]
        self.key = parts[2]
    }

    /// Where a Secret is mounted.
    public static func directory(of name: String, in namespace: String) -> String { "\(self.root)/\(namespace)/\(name)" }
}
