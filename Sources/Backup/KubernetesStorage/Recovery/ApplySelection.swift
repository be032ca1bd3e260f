/// The objects of an export that `kubectl apply` should create, in an order in which it can.
package struct ApplySelection: Sendable {
    /// How many objects a note names.
    private static let maxNames = 5

    package let objects: [ObjectSummary]
    /// What is left out, and what the user must do besides applying.
    package private(set) var notes: [String] = []

    package init(_ found: [ObjectSummary]) {
        let manualEndpoints = Set(found.filter(\.hasManualEndpoints).map { $0.key.sibling(.endpoints) })
        var (kept, generated, finished): ([ObjectSummary], [ObjectSummary], [ObjectSummary]) = ([], [], [])
        for object in found {
            if Self.isRecreated(object, manualEndpoints: manualEndpoints) {
                generated.append(object)
            } else if object.hasFinished || object.isUninstallHook {
                finished.append(object)
            } else {
                kept.append(object)
            }
        }
        self.objects = kept.sorted { (Self.rank($0.key), $0.key) < (Self.rank($1.key), $1.key) }
        if !generated.isEmpty { self.notes.append("\(generated.count) objects that controllers create are left out") }
        self.note(
            generated.filter { $0.key.resource.kind == "Secret" },
            "Secrets that have an owner are left out, and it may generate other values. To keep one, first apply the output of "
                + "`objects get --for-apply`")
        self.note(finished, "finished Jobs and Pods, and Helm's delete hooks, are left out because they would run again")
        self.note(kept.filter(\.isUnfinishedJob), "these Jobs had not finished, and start from the beginning")
        self.note(
            kept.filter { $0.volumeKey != nil },
            "a re-created claim stays Pending until its PersistentVolume exists and has no spec.claimRef.uid. For an empty "
                + "volume instead, remove the claim's spec.volumeName")
        let definitions = Set(kept.compactMap(\.key.definitionKey))
        self.note(
            kept.filter { definitions.contains($0.key) }, "apply the output twice if the cluster does not have these CRDs yet")
    }

    private mutating func note(_ objects: [ObjectSummary], _ text: String) {
        guard !objects.isEmpty else { return }
        let names = objects.prefix(Self.maxNames).map(\.key.argument)
        let rest = objects.count > names.count ? " and \(objects.count - names.count) more" : ""
        self.notes.append("\(text): \(names.joined(separator: ", "))\(rest)")
    }

    /// Whether Kubernetes or an operator creates an equivalent object.
    private static func isRecreated(_ object: ObjectSummary, manualEndpoints: Set<StorageKey>) -> Bool {
        let key = object.key
        // kube-apiserver publishes its own addresses there.
        if key.namespace == "default", key.name == "kubernetes",
            [.services, .endpoints, .endpointSlices].contains(key.resource)
        {
            return true
        }
        // An owner would create an empty volume. That is intended only for a pod's ephemeral one.
        if object.volumeKey != nil || object.boundClaim != nil { return object.owners.contains { $0.kind == "Pod" } }
        return manualEndpoints.contains(key) ? !object.owners.isEmpty : object.isGenerated
    }

    /// Lower is earlier.
    private static func rank(_ key: StorageKey) -> Int {
        switch key.resource.kind {
        case "Namespace", "CustomResourceDefinition": 0
        // Others refer to these. The token controller deletes a token Secret whose ServiceAccount is missing.
        case "ServiceAccount", "Role", "ClusterRole", "PersistentVolume", "StorageClass", "IngressClass", "ServiceCIDR": 1
        // These start pods or create what they do not find, so their claims, configuration and network policies precede them.
        case "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "CronJob", "Job", "Pod": 3
        case nil: 4
        // These reject requests until their status, parameters or backends are there.
        case "ResourceQuota", "ValidatingAdmissionPolicyBinding", "MutatingAdmissionPolicyBinding", "APIService",
            "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration":
            5
        default: 2
        }
    }
}
