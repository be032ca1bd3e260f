internal import Platform

/// Members in pods of the cluster's namespace, one in each, with a claim for its data.
package struct KubernetesRuntimeSpec: Sendable, Hashable, DefaultFielded {
    /// What pods run; the controller's own image when nil.
    package var image: String?
    package var imagePullPolicy: ImagePullPolicy?
    package var storage = PodStorageSpec()
    /// `requests` and `limits` of a member's container.
    package var resources: PodPart?
    /// Replaces the rule that spreads members over nodes.
    package var affinity: PodPart?
    /// Replaces the rule that spreads members over zones.
    package var topologySpreadConstraints: PodPart?
    package var tolerations: PodPart?
    package var nodeSelector: [String: String] = [:]
    package var imagePullSecrets: PodPart?
    package var priorityClassName: String?
    package var serviceAccountName: String?
    /// Of the pod. Each field replaces the controller's default for it.
    package var securityContext: PodPart?
    /// Of pods, beside the controller's own.
    package var labels: [String: String] = [:]
    package var annotations: [String: String] = [:]
    package var clientService = ClientServiceSpec()
    /// Containers, environment variables and volumes that are added to the members' pods.
    package var podTemplate: PodPart?
    package var additionalMetadata: AdditionalMetadataSpec?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "image", &self.image, .image,
            "The members' image. It must have etcd on its PATH if engine.type is Etcd, and otherwise quorate. The default is "
                + "the operator's image, which has no etcd."
        )
        list.field("imagePullPolicy", &self.imagePullPolicy, .choice, "Always, IfNotPresent or Never.")
        list.field("storage", &self.storage, .object, "Each member's PersistentVolumeClaim (PVC).")
        list.field(
            "resources", &self.resources, .part(PodSchema.resources),
            "CPU and memory requests and limits of a member's container.")
        list.field("affinity", &self.affinity, .part(PodSchema.affinity), Self.note(PodSchema.affinity))
        list.field(
            "topologySpreadConstraints", &self.topologySpreadConstraints, .part(PodSchema.topologySpreadConstraints),
            Self.note(PodSchema.topologySpreadConstraints))
        list.field("tolerations", &self.tolerations, .part(PodSchema.tolerations), Self.note(PodSchema.tolerations))
        list.field(
            "nodeSelector", &self.nodeSelector, .map(of: .labelValue, key: labelKeyComplaint),
            "Labels that a node must have for members to run there.", isOmitted: self.nodeSelector.isEmpty)
        list.field(
            "imagePullSecrets", &self.imagePullSecrets, .part(PodSchema.imagePullSecrets), Self.note(PodSchema.imagePullSecrets)
        )
        list.field("priorityClassName", &self.priorityClassName, .objectName, "The PriorityClass of members' pods.")
        list.field(
            "serviceAccountName", &self.serviceAccountName, .objectName,
            "The ServiceAccount of members' pods. Its token is not mounted.")
        list.field(
            "securityContext", &self.securityContext, .part(PodSchema.securityContext), Self.note(PodSchema.securityContext))
        list.field(
            "labels", &self.labels, .map(of: .labelValue, key: labelKeyComplaint),
            "Additional labels for the members' pods.", isOmitted: self.labels.isEmpty)
        list.field(
            "annotations", &self.annotations, .map(of: .text, key: labelKeyComplaint),
            "Additional annotations for the members' pods.", isOmitted: self.annotations.isEmpty)
        list.field(
            "clientService", &self.clientService, .object, "The Service NAME-client, through which clients reach the members.")
        list.field("podTemplate", &self.podTemplate, .part(PodSchema.template), Self.note(PodSchema.template))
        list.field(
            "additionalMetadata", &self.additionalMetadata, .object,
            "Labels and annotations for the cluster's pods, PVCs, Services, Secrets and PodDisruptionBudget. A change restarts "
                + "no pod.")
        list.rule("podTemplate", message: self.podTemplate.flatMap { PodTemplateRules($0.node).violations.first })
        list.rule("resources", message: self.excess)
        list.warning("resources", message: self.tinyMemory)
    }

    private static func note(_ schema: Node) -> String { schema["description"]?.string ?? "" }

    /// Kubernetes would refuse each pod.
    private var excess: String? {
        let (requests, limits) = (self.resources?.node["requests"], self.resources?.node["limits"])
        for entry in requests?.mapping?.entries ?? [] {
            guard let wanted = entry.value.string, let limit = limits?[entry.key]?.string,
                let (left, right) = ResourceAmount(wanted).flatMap({ left in ResourceAmount(limit).map { (left, $0) } }),
                left > right
            else { continue }
            return "requests \(wanted) of \(entry.key), which is more than its limit, \(limit)"
        }
        return nil
    }

    /// `512m` of memory is half a byte.
    private var tinyMemory: String? {
        for kind in ["requests", "limits"] {
            guard let text = self.resources?.node[kind]?["memory"]?.string, let amount = ResourceAmount(text),
                let least = ResourceAmount("16Mi"), amount.billionths > 0, amount < least
            else { continue }
            let meant = text.hasSuffix("m") ? ": did you mean \(text.dropLast())Mi?" : ""
            return "\(kind) has \(text) of memory, too little for a member to start\(meant)"
        }
        return nil
    }
}

/// Labels and annotations for a cluster's pods, PVCs, Services, Secrets and PodDisruptionBudget.
package struct AdditionalMetadataSpec: Sendable, Hashable, DefaultFielded {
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

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "labels", &self.labels, .map(of: .labelValue, key: Self.keyComplaint), "Labels for each of the cluster's objects.",
            isOmitted: self.labels.isEmpty)
        list.field(
            "annotations", &self.annotations, .map(of: .text, key: Self.keyComplaint),
            "Annotations for each of the cluster's objects.", isOmitted: self.annotations.isEmpty)
    }

    private static func keyComplaint(_ key: String) -> String? {
        self.isReserved(key) ? "is reserved for the operator or Kubernetes: choose another key" : labelKeyComplaint(key)
    }
}

/// When a node pulls the image of a member's pod, in Kubernetes' words.
package enum ImagePullPolicy: String, Sendable, Hashable, CaseIterable {
    case always = "Always"
    case ifNotPresent = "IfNotPresent"
    case never = "Never"
}

/// The claim of each member.
package struct PodStorageSpec: Sendable, Hashable, DefaultFielded {
    /// In bytes.
    package var size: Int64 = 10 << 30
    /// The storage class; that of the Kubernetes cluster when nil.
    package var storageClass: String?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "size", &self.size, .quantity(64 << 20...Int64.max),
            "The size of a member's volume. It holds the database, a copy of it during defragmentation, and the "
                + "WAL. It can only grow.")
        list.field(
            "class", &self.storageClass, .storageClass,
            "The StorageClass of the PVCs. A change replaces the members one at a time. If omitted, new PVCs get the default "
                + "class.")
    }
}

/// The service that clients use.
package struct ClientServiceSpec: Sendable, Hashable, DefaultFielded {
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        case clusterIP = "ClusterIP"
        case nodePort = "NodePort"
        case loadBalancer = "LoadBalancer"
    }

    package var type: Kind = .clusterIP
    /// Nil lets Kubernetes allocate one.
    package var nodePort: Int?
    /// CIDR ranges of the clients that a load balancer admits; empty for all.
    package var loadBalancerSourceRanges: [String] = []
    package var annotations: [String: String] = [:]

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("type", &self.type, .choice, "ClusterIP, or NodePort or LoadBalancer for clients outside Kubernetes.")
        list.field(
            "annotations", &self.annotations, .map(of: .text, key: labelKeyComplaint),
            "Annotations for the Service, such as those for load balancers.", isOmitted: self.annotations.isEmpty)
        list.field(
            "nodePort", &self.nodePort, .integer(1...65_535), "The port on each node. If omitted, Kubernetes allocates one.")
        list.rule(
            "nodePort", "type",
            message: self.nodePort != nil && self.type == .clusterIP ? "requires type: NodePort or LoadBalancer" : nil)
        list.field(
            "loadBalancerSourceRanges", &self.loadBalancerSourceRanges, .list(of: .cidr),
            "The CIDR ranges of the clients that the load balancer admits. The default is all.",
            isOmitted: self.loadBalancerSourceRanges.isEmpty)
        list.rule(
            "loadBalancerSourceRanges", "type",
            message: !self.loadBalancerSourceRanges.isEmpty && self.type != .loadBalancer ? "requires type: LoadBalancer" : nil)
    }
}

extension RuntimeSpec {
    /// Keeps a cluster in its pods whose owner leaves the runtime out.
    package mutating func complete(from existing: RuntimeSpec?) {
        if existing?.kind == .pods, self == RuntimeSpec() { self.kubernetes = KubernetesRuntimeSpec() }
    }

    /// Fills in what a spec means that leaves the runtime out, where the controller runs on Kubernetes: its own processes
    /// would end with its pod, and their data with them.
    package mutating func completeOnKubernetes() {
        if self.kind == .processes { self.kubernetes = KubernetesRuntimeSpec() }
    }
}

extension EtcdCluster {
    /// Which pods are members of this cluster, in its namespace.
    package var podSelector: String { "quorate.dev/cluster=\(self.metadata.name)" }
}

extension Format where Value == String {
    /// `registry.example.com/quorate:1.0`, or with a digest.
    fileprivate static var image: Format {
        .text(schema: ["minLength": 1, "maxLength": 1024, "pattern": "^[^ \\t\\n]+$"]) { text in
            let isWord = text.utf8.allSatisfy { (0x21...0x7E).contains($0) } && (1...1024).contains(text.utf8.count)
            return isWord ? nil : "must be the name of an image such as registry.example.com/quorate:1.0"
        }
    }

    fileprivate static var storageClass: Format { self.name(of: "a storage class") }
    static var objectName: Format { self.name(of: "a Kubernetes object: lower-case letters, digits, - and .") }

    private static func name(of kind: String) -> Format {
        .text(schema: ["pattern": "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", "maxLength": 253]) { text in
            let labels = text.split(separator: ".", omittingEmptySubsequences: false)
            return text.utf8.count <= 253 && labels.allSatisfy { isLabel($0, isLowercase: true) }
                ? nil : "must be the name of \(kind)"
        }
    }
}
