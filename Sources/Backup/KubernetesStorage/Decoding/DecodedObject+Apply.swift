internal import Platform

extension DecodedObject {
    private static let assignedMetadata = [
        "uid", "resourceVersion", "generation", "selfLink", "creationTimestamp", "deletionTimestamp",
        "deletionGracePeriodSeconds", "managedFields", "ownerReferences",
    ]
    private static let assignedAnnotations = [
        "kubectl.kubernetes.io/last-applied-configuration", "deployment.kubernetes.io/revision",
        "deprecated.daemonset.template.generation", "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
        "volume.kubernetes.io/selected-node", "kubernetes.io/service-account.uid",
    ]
    private static let assignedFinalizers: [Node] = [
        "foregroundDeletion", "orphan", "batch.kubernetes.io/job-tracking", "customresourcecleanup.apiextensions.k8s.io",
    ]

    /// The object without its status and what the cluster assigned to it, so that `kubectl apply` can create it again.
    package func cleanedForApply() -> DecodedObject {
        var result = self
        result.node.remove(["status"])
        result.node.remove(Self.assignedMetadata, under: "metadata")
        result.node.remove(Self.assignedAnnotations, under: "metadata", "annotations")
        let finalizers = self.node["metadata"]?["finalizers"]?.sequence?.filter { !Self.assignedFinalizers.contains($0) }
        result.node[path: ["metadata", "finalizers"]] = finalizers.map(Node.sequence)
        switch self.type {
        case ("v1", "Service"): self.removeAllocations(from: &result.node)
        case ("v1", "PersistentVolume"): result.node.remove(["uid", "resourceVersion"], under: "spec", "claimRef")
        case ("v1", "Pod"):
            result.node.remove(["ephemeralContainers", "priority"], under: "spec")
            if !self.isSetByClient("nodeName") { result.node.remove(["nodeName"], under: "spec") }
        case ("batch/v1", "Job") where self.node["spec"]?["manualSelector"]?.bool != true:
            let labels = ["controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"]
            result.node.remove(["selector"], under: "spec")
            result.node.remove(labels, under: "metadata", "labels")
            result.node.remove(labels, under: "spec", "template", "metadata", "labels")
        default: break
        }
        for key in ["annotations", "labels", "finalizers"] {
            let value = result.node["metadata"]?[key]
            if value == .mapping([:]) || value == .sequence([]) { result.node.remove([key], under: "metadata") }
        }
        return result
    }

    /// Without the token of a ServiceAccount's Secret. It is valid only for the account's old UID, and the token controller
    /// issues a new one only if there is none.
    package func withoutIssuedToken() -> DecodedObject {
        guard self.isSecret, self.node["type"]?.string == "kubernetes.io/service-account-token" else { return self }
        var result = self
        result.node.remove(["token"], under: "data")
        return result
    }

    /// Removes a Service's cluster IPs, and the node ports that no client chose.
    private func removeAllocations(from service: inout Node) {
        if service["spec"]?["clusterIP"]?.string != "None" { service.remove(["clusterIP", "clusterIPs"], under: "spec") }
        if !self.isSetByClient("healthCheckNodePort") { service.remove(["healthCheckNodePort"], under: "spec") }
        let managed = self.managedFields.flatMap { $0[path: ["fieldsV1", "f:spec", "f:ports"]]?.entries ?? [] }
        let chosen = Set(managed.filter { $0.value["f:nodePort"] != nil }.map(\.key))
        guard var ports = service["spec"]?["ports"]?.sequence else { return }
        for (index, port) in ports.enumerated() {
            let key = Node.mapping(["port": port["port"] ?? .null, "protocol": port["protocol"] ?? .null])
            if !chosen.contains("k:" + String(decoding: key.json(), as: UTF8.self)) { ports[index].remove(["nodePort"]) }
        }
        service[path: ["spec", "ports"]] = .sequence(ports)
    }

    /// What the API server or the scheduler assigns has no field manager.
    private func isSetByClient(_ specField: String) -> Bool {
        self.managedFields.contains { $0[path: ["fieldsV1", "f:spec", "f:" + specField]] != nil }
    }
}
