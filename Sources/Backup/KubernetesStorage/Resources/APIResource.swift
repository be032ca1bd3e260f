/// A type of Kubernetes object, such as `deployments.apps`. Two resources are equal if they are stored under the same path.
package struct APIResource: Sendable, Hashable, CustomStringConvertible {
    /// Empty for the core group, and for an unknown resource whose keys do not name a group.
    package var group: String
    package var plural: String
    /// The resource's part of a key, such as `services/specs` or `example.com/zones`.
    package var path: String
    /// Nil unless the resource is built in.
    package var kind: String?
    /// Nil for a custom resource whose CRD was not read.
    package var isNamespaced: Bool?

    /// A custom resource.
    package init(group: String, plural: String) {
        self.group = group
        self.plural = plural
        self.path = group.isEmpty ? plural : "\(group)/\(plural)"
    }

    package var description: String { self.group.isEmpty ? self.plural : "\(self.plural).\(self.group)" }

    /// Compares the paths.
    package static func == (left: Self, right: Self) -> Bool { left.path == right.path }

    /// Hashes the path.
    package func hash(into hasher: inout Hasher) { hasher.combine(self.path) }

    /// Finds a resource as kubectl does: by plural, kind or short name in any case, with optional `.GROUP` or `.VERSION.GROUP`.
    package static func builtIn(named name: String) -> APIResource? {
        var parts = name.lowercased().split(separator: ".", omittingEmptySubsequences: false).map(String.init)[...]
        guard let first = parts.popFirst(), let resource = Self.builtIns.first(where: { $0.names.contains(first) })?.resource
        else { return nil }
        if let version = parts.first, version.first == "v", version.dropFirst().first?.isNumber == true { parts.removeFirst() }
        let group = parts.joined(separator: ".")
        // Two groups serve the same stored events.
        let expected = resource.plural == "events" ? "events.k8s.io" : resource.group
        return group.isEmpty || group == expected || group + ".k8s.io" == expected ? resource : nil
    }

    static let builtInsByPath = Dictionary(uniqueKeysWithValues: Self.builtIns.map { ($0.resource.path, $0.resource) })

    private static let builtIns: [(resource: APIResource, names: [String])] = Self.kinds.flatMap { group, isNamespaced, kinds in
        kinds.split(separator: " ").map { entry in
            let names = entry.lowercased().split(separator: ",").map(String.init)
            var resource = APIResource(group: group, plural: Self.plural(of: names[0]))
            resource.path = Self.irregularPaths[resource.plural] ?? resource.plural
            resource.kind = String(entry.prefix { $0 != "," })
            resource.isNamespaced = isNamespaced
            return (resource, names + [resource.plural])
        }
    }

    private static func plural(of singular: String) -> String {
        if singular.hasSuffix("y") { return "\(singular.dropLast())ies" }
        if singular.hasSuffix("ss") { return singular + "es" }
        return singular.hasSuffix("s") ? singular : singular + "s"
    }

    private static let irregularPaths = [
        "nodes": "minions", "replicationcontrollers": "controllers", "services": "services/specs",
        "endpoints": "services/endpoints", "ingresses": "ingress", "podsecuritypolicies": "podsecuritypolicy",
        "customresourcedefinitions": "apiextensions.k8s.io/customresourcedefinitions",
        "apiservices": "apiregistration.k8s.io/apiservices",
    ]

    /// Each kind is followed by its short names.
    private static let kinds: [(group: String, isNamespaced: Bool, kinds: String)] = [
        ("", false, "Namespace,ns Node,no PersistentVolume,pv"),
        ("", true, "ConfigMap,cm Endpoints,ep Event,ev LimitRange,limits PersistentVolumeClaim,pvc Pod,po PodTemplate"),
        ("", true, "ReplicationController,rc ResourceQuota,quota Secret ServiceAccount,sa Service,svc"),
        ("admissionregistration.k8s.io", false, "MutatingWebhookConfiguration ValidatingWebhookConfiguration"),
        ("admissionregistration.k8s.io", false, "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding"),
        ("admissionregistration.k8s.io", false, "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding"),
        ("apiextensions.k8s.io", false, "CustomResourceDefinition,crd,crds"),
        ("apiregistration.k8s.io", false, "APIService"),
        ("apps", true, "ControllerRevision DaemonSet,ds Deployment,deploy ReplicaSet,rs StatefulSet,sts"),
        ("autoscaling", true, "HorizontalPodAutoscaler,hpa"),
        ("batch", true, "CronJob,cj Job"),
        ("certificates.k8s.io", false, "CertificateSigningRequest,csr ClusterTrustBundle"),
        ("certificates.k8s.io", true, "PodCertificateRequest"),
        ("coordination.k8s.io", true, "Lease LeaseCandidate"),
        ("discovery.k8s.io", true, "EndpointSlice"),
        ("flowcontrol.apiserver.k8s.io", false, "FlowSchema PriorityLevelConfiguration"),
        ("internal.apiserver.k8s.io", false, "StorageVersion"),
        ("networking.k8s.io", false, "IngressClass IPAddress,ip ServiceCIDR"),
        ("networking.k8s.io", true, "Ingress,ing NetworkPolicy,netpol"),
        ("node.k8s.io", false, "RuntimeClass"),
        ("policy", false, "PodSecurityPolicy,psp"),
        ("policy", true, "PodDisruptionBudget,pdb"),
        ("rbac.authorization.k8s.io", false, "ClusterRole ClusterRoleBinding"),
        ("rbac.authorization.k8s.io", true, "Role RoleBinding"),
        ("resource.k8s.io", false, "DeviceClass DeviceTaintRule ResourceSlice"),
        ("resource.k8s.io", true, "ResourceClaim ResourceClaimTemplate"),
        ("scheduling.k8s.io", false, "PriorityClass,pc"),
        ("storage.k8s.io", false, "CSIDriver CSINode StorageClass,sc VolumeAttachment VolumeAttributesClass,vac"),
        ("storage.k8s.io", true, "CSIStorageCapacity"),
        ("storagemigration.k8s.io", false, "StorageVersionMigration"),
    ]
}
