internal import YAML

extension KubernetesRuntimeSpec: Fielded {
    package static var blank: KubernetesRuntimeSpec { KubernetesRuntimeSpec() }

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

extension AdditionalMetadataSpec: Fielded {
    package static var blank: AdditionalMetadataSpec { AdditionalMetadataSpec() }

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

extension PodStorageSpec: Fielded {
    package static var blank: PodStorageSpec { PodStorageSpec() }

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

extension ClientServiceSpec: Fielded {
    package static var blank: ClientServiceSpec { ClientServiceSpec() }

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
