extension ClusterPlace {
    /// The service by which applications reach members in pods.
    public var clientService: String { "\(self.name)-client" }
}

/// What a cluster's pods are to be like.
public struct PodPlace: Sendable, Hashable, Codable {
    /// Has `quorate`, and etcd where that is the engine.
    public var image: String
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
    /// Of the pods, beside our own.
    public var labels: [String: String] = [:]
    public var annotations: [String: String] = [:]
    /// Of the service that clients use: `ClusterIP`, `NodePort` or `LoadBalancer`; nil for the first.
    public var clientServiceType: String?
    public var clientServiceAnnotations: [String: String] = [:]

    public init(image: String, storageSize: Int64) {
        self.image = image
        self.storageSize = storageSize
    }
}
