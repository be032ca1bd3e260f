extension RuntimeConfiguration {
    /// The service by which applications reach members in pods.
    package var clientService: String { "\(self.name)-client" }
}

/// The settings of a cluster's pods, from `spec.runtime.kubernetes`.
package struct PodConfiguration: Sendable, Hashable, Codable {
    /// Has the program of the spec's engine. Empty for the operator's image.
    package var image: String
    /// The spec's engine, while a member is started with another one that `image` may lack. Otherwise nil.
    package var imageEngine: EngineChoice?
    /// `Always`, `IfNotPresent` or `Never`; nil for Kubernetes' own default.
    package var agentImagePullPolicy: String?
    /// Bytes of each member's claim.
    package var storageSize: Int64
    /// Nil for the default class.
    package var storageClass: String?
    /// JSON of the spec's fields of these names, as a pod has them.
    package var resources: String?
    package var affinity: String?
    package var topologySpreadConstraints: String?
    package var tolerations: String?
    package var nodeSelector: String?
    package var imagePullSecrets: String?
    package var securityContext: String?
    package var priorityClassName: String?
    package var serviceAccountName: String?
    /// The names of the Secrets with certificates that pods mount; nil for none.
    package var certificateSecrets: [String]?
    /// Of the pods, beside our own.
    package var labels: [String: String] = [:]
    package var annotations: [String: String] = [:]
    /// Of the service that clients use: `ClusterIP`, `NodePort` or `LoadBalancer`; nil for the first.
    package var clientServiceType: String?
    package var clientServiceAnnotations: [String: String] = [:]
    /// Nil lets Kubernetes allocate one.
    package var clientServiceNodePort: Int?
    /// The client Service's `loadBalancerSourceRanges`; nil for all sources.
    package var clientServiceSourceRanges: [String]?
    /// JSON of the spec's `podTemplate`.
    package var podTemplate: String?
    /// The spec's `additionalMetadata`.
    package var additionalLabels: [String: String]?
    package var additionalAnnotations: [String: String]?

    package init(image: String, storageSize: Int64) {
        self.image = image
        self.storageSize = storageSize
    }
}

/// One key of a Secret, named by the path at which members' pods have it. The controller reads it from the API server.
package struct SecretFile: Sendable, Hashable {
    package static let root = "/var/run/quorate/secrets"

    package var namespace: String
    package var name: String
    package var key: String

    /// Nil for any other path.
    package init?(path: String) {
        guard path.hasPrefix("\(Self.root)/") else { return nil }
        let parts = path.dropFirst(Self.root.count).split(separator: "/").map(String.init)
        guard parts.count == 3 else { return nil }
        self.namespace = parts[0]
        self.name = parts[1]
        self.key = parts[2]
    }

    /// Where a Secret is mounted.
    package static func directory(of name: String, in namespace: String) -> String { "\(self.root)/\(namespace)/\(name)" }
}
