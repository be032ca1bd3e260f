internal import Platform

/// Members of one struct that Kubernetes validates together. A merge bypasses validation, so it may only produce a combination
/// that one of its inputs had.
enum CoupledFields {
    /// Unions that Kubernetes' types do not mark as such, by message. Empty stands for all members.
    private static let unions: [Substring: [String]] = [
        "EnvVar": [], "EnvVarSource": [], "LifecycleHandler": [], "DaemonSetUpdateStrategy": [],
        "StatefulSetUpdateStrategy": [],
        "IngressBackend": [], "Probe": ["exec", "grpc", "httpGet", "tcpSocket"], "VolumeMount": ["subPath", "subPathExpr"],
        "PodDisruptionBudgetSpec": ["maxUnavailable", "minAvailable"], "WebhookClientConfig": ["service", "url"],
        "IngressSpec": ["defaultBackend", "rules"],
    ]

    /// Members whose values depend on one another, by message.
    private static let groups: [Substring: [[String]]] = [
        "ServiceSpec": [
            [
                "type", "clusterIP", "clusterIPs", "externalName", "externalTrafficPolicy", "healthCheckNodePort", "ipFamilies",
                "ipFamilyPolicy", "allocateLoadBalancerNodePorts", "loadBalancerClass",
            ], ["type", "loadBalancerSourceRanges"], ["sessionAffinity", "sessionAffinityConfig"],
        ],
        "PodSpec": [["dnsPolicy", "dnsConfig"], ["hostPID", "shareProcessNamespace"], ["hostNetwork", "hostUsers"]],
        "SecurityContext": [["privileged", "allowPrivilegeEscalation"]],
        "RollingUpdateDeployment": [["maxSurge", "maxUnavailable"]],
        "RollingUpdateDaemonSet": [["maxSurge", "maxUnavailable"]],
        "DeploymentSpec": [["minReadySeconds", "progressDeadlineSeconds"]],
        "CustomResourceDefinitionSpec": [
            ["version", "versions", "validation", "subresources", "additionalPrinterColumns", "selectableFields", "conversion"]
        ],
        // A map of bytes, such as the data of a Secret.
        ProtobufSchema.Scalar.bytes.rawValue[...]: [["tls.crt", "tls.key"]],
    ]

    /// The coupled members of a merged struct, if none of the inputs had them in this combination.
    static func mixed(in result: Node, of inputs: [Node?], _ schema: MergeSchema) -> [String]? {
        let message = schema.message?.prefix { $0 != "." } ?? ""
        let present = Set((inputs + [result]).flatMap { $0?.mapping?.keys ?? [] })
        if let union = Self.unions[message] ?? (schema.isUnion ? [] : nil) {
            let members = present.filter { union.isEmpty || union.contains($0) }.sorted()
            func choice(_ node: Node?) -> [Node?] {
                members.map { ["type", "kind"].contains($0) ? node?[$0] : .bool(node?[$0] != nil) }
            }
            if !inputs.map(choice).contains(choice(result)) { return members.map(pathComponent) }
        }
        let group = Self.groups[message]?.first { group in
            !inputs.contains { input in group.allSatisfy { input?[$0] == result[$0] } }
        }
        return group?.filter(present.contains)
    }
}
