internal import Platform

/// Tells the edits in one write from what controllers maintain.
///
/// It goes by what a field is, by the subresource, and by what else the writer owns. The name of a field manager means nothing:
/// on K3s all components are `k3s`. A change without such evidence is an edit, in particular a removal, which has no manager.
struct WriteClassifier {
    /// Prefixes of the annotations in which Kubernetes keeps state.
    private static let stateAnnotations = [
        "deployment.kubernetes.io/", "deprecated.daemonset.template.generation", "pv.kubernetes.io/", "volume.kubernetes.io/",
        "volume.beta.kubernetes.io/storage-provisioner", "volumes.kubernetes.io/", "csi.volume.kubernetes.io/",
        "control-plane.alpha.kubernetes.io/leader", "endpoints.kubernetes.io/", "node.alpha.kubernetes.io/ttl",
        "autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics",
        "kubernetes.io/service-account.uid",
    ]
    /// Members of the spec that bind an object to a node, a volume or an address range, by kind.
    private static let bindings = [
        "Pod": ["nodeName"], "PersistentVolumeClaim": ["volumeName", "storageClassName"], "PersistentVolume": ["claimRef"],
        "Node": ["podCIDR", "podCIDRs", "providerID"],
    ]

    private let old: StoredObject
    private let new: StoredObject
    private let scope: ObjectMerge.Scope
    private let isAutoscaled: Bool?
    private let before: ManagedFields
    private let after: ManagedFields
    /// Empty for a custom resource, which may have the name of a built-in kind.
    private let kind: String
    /// The managers that changed something, and those that did so outside the metadata.
    private var allWriters: Set<String> = []
    private var bodyWriters: Set<String> = []

    init(_ old: StoredObject, _ new: StoredObject, edits: [FieldEdit], scope: ObjectMerge.Scope, isAutoscaled: Bool?) {
        (self.old, self.new, self.scope, self.isAutoscaled) = (old, new, scope, isAutoscaled)
        (self.before, self.after) = (ManagedFields(old.node), ManagedFields(new.node))
        self.kind = new.message != nil || !new.apiVersion.contains(".") ? new.kind : ""
        for edit in edits {
            let managers = self.writers(of: edit).map(\.manager)
            self.allWriters.formUnion(managers)
            if !edit.path.starts(with: "metadata") { self.bodyWriters.formUnion(managers) }
        }
    }

    func writers(of edit: FieldEdit) -> [ManagedFields.Entry] { edit.new == nil ? [] : self.after.owners(of: edit.path) }

    /// Why a change is left alone. Nil if it is an edit.
    func reasonToKeep(_ edit: FieldEdit) -> String? {
        guard !edit.path.describesEdit else { return nil }
        if let reason = self.bookkeeping(edit) { return reason }
        return self.scope == .edits ? self.assignment(edit) ?? self.controllerWrite(edit) : nil
    }

    /// What even a revert leaves alone.
    private func bookkeeping(_ edit: FieldEdit) -> String? {
        let path = edit.path
        if let name = path.annotation, Self.stateAnnotations.contains(where: name.hasPrefix) {
            return "Kubernetes maintains it"
        }
        if path.starts(with: "metadata", "finalizers"), self.scope == .edits || edit.new != nil {
            return "controllers maintain finalizers"
        }
        // By convention, the third field of a kind with a status subresource is the status.
        if path.starts(with: ProtobufEncoder.unknownPrefix(of: "UnknownKind") + "3"),
            self.after.entries.contains(where: { $0.subresource == "status" })
        {
            return "it is the status of an unknown kind"
        }
        guard path.annotation != nil || path.starts(with: "metadata", "labels") else { return nil }
        let owners = (edit.new == nil ? self.before : self.after).managers(of: path)
        let isRecord = !owners.isEmpty && owners.allSatisfy { self.isControllerRecord(path, manager: $0) }
        return isRecord ? "the object's controller maintains it" : nil
    }

    /// Whether a label or annotation holds a controller's state. If its record of what it applied were set back together with the
    /// spec, the controller would see nothing to do.
    private func isControllerRecord(_ path: FieldPath, manager: String) -> Bool {
        guard !self.bodyWriters.contains(manager) else { return false }
        let entries = self.after.entries.filter { $0.manager == manager }
        let writesStatus = entries.contains { $0.subresource == "status" }
        if writesStatus, path.annotation != nil { return true }
        if entries.contains(where: { $0.fields.contains { !["f:metadata", "f:status"].contains($0.first) } }) { return false }
        guard let name = path.annotation else { return writesStatus && self.allWriters.contains(manager) }
        return entries.contains { !$0.reach.isDisjoint(with: [["f:status"], ["f:metadata", "f:finalizers"]]) }
            || name.split { !$0.isLetter }.contains { ["applied", "handled", "observed", "reconciled"].contains($0) }
    }

    /// Fields that the cluster assigns, whoever is recorded as their writer.
    private func assignment(_ edit: FieldEdit) -> String? {
        let (path, metadata) = (edit.path, self.new.node["metadata"])
        if path.starts(with: "metadata", "ownerReferences") { return "controllers maintain owner references" }
        if Self.bindings[self.kind]?.contains(where: { path.starts(with: "spec", $0) }) == true { return "it is a binding" }
        let isBody = !path.starts(with: "metadata")
        let annotations = metadata?["annotations"]?.mapping?.keys ?? []
        if path.steps.last == "f:caBundle", annotations.contains(where: { $0.contains("/inject-") }) {
            return "a controller injects it"
        }
        let isMaintained =
            switch self.kind {
            case "Namespace", "Lease": isBody
            case "ClusterRole":
                path.starts(with: "rules") && [self.old, self.new].allSatisfy { $0.node["aggregationRule"] != nil }
            case "Node": path.starts(with: "spec", "taints") && Self.userTaints(edit.old) == Self.userTaints(edit.new)
            case "Endpoints":
                isBody
                    && (annotations + (metadata?["labels"]?.mapping?.keys ?? [])).contains {
                        $0.hasPrefix("endpoints.kubernetes.io/")
                    }
            case "ConfigMap": isBody && self.isMaintainedConfigMap(edit)
            case "Secret":
                self.new.node["type"]?.string == "kubernetes.io/service-account-token"
                    && (isBody || path.starts(with: "metadata", "labels", "kubernetes.io/legacy-token-last-used"))
            case "FlowSchema", "PriorityLevelConfiguration":
                isBody && metadata?["annotations"]?["apf.kubernetes.io/autoupdate-spec"]?.string == "true"
            default: false
            }
        if isMaintained { return "Kubernetes maintains it" }
        // After an upgrade, any write stores the defaults of new fields.
        let isDefault =
            isBody && edit.old == nil && !edit.isReordering && self.bodyWriters.isEmpty && !self.after.entries.isEmpty
        return isDefault && self.new.generation != nil && self.new.generation == self.old.generation ? "it is a default" : nil
    }

    private func isMaintainedConfigMap(_ edit: FieldEdit) -> Bool {
        switch self.new.node["metadata"]?["name"]?.string {
        case "kube-root-ca.crt", "extension-apiserver-authentication": true
        case "cluster-info": edit.path.steps.last?.hasPrefix("f:jws-kubeconfig-") == true
        default: false
        }
    }

    private static func userTaints(_ taints: Node?) -> [Node] {
        (taints?.sequence ?? []).filter { taint in
            !["node.kubernetes.io/", "node.cloudprovider.kubernetes.io/"].contains {
                taint["key"]?.string?.hasPrefix($0) == true
            }
        }
    }

    private func subresource(of edit: FieldEdit) -> String? {
        let subresources = Set(self.writers(of: edit).map(\.subresource))
        if let first = subresources.first { return subresources.count == 1 ? first : nil }
        // The scale subresource records no manager for zero, or if the replicas had no owner, as when Git leaves them to an
        // autoscaler. An apply that drops the replicas also leaves no owner, but they had one before.
        guard edit.path.starts(with: "spec", "replicas"), edit.new != nil, !self.after.entries.isEmpty else { return nil }
        return edit.new == .int(0) || self.before.owners(of: edit.path).isEmpty ? "scale" : nil
    }

    private func controllerWrite(_ edit: FieldEdit) -> String? {
        let writers = self.writers(of: edit)
        if let subresource = self.subresource(of: edit) {
            guard subresource == "scale" else { return "it was written through the \(pathComponent(subresource)) subresource" }
            let isAutoscaler = self.isAutoscaled ?? (edit.new != .int(0))
            return isAutoscaler ? "it was written through the scale subresource, as by an autoscaler" : nil
        }
        // Writing the status alone is no evidence here, because `kubectl patch` has one manager for the status and the spec.
        let operators = Set(self.after.entries.filter { $0.subresource == "status" }.map(\.manager))
            .intersection(self.after.managers(of: FieldPath(steps: ["f:metadata", "f:finalizers"])))
        if !writers.isEmpty, operators.isSuperset(of: writers.map(\.manager)) { return "the object's controller wrote it" }
        // The manager that set the controller reference is the owner's controller. It derives this object from the owner.
        let owner = self.new.node["metadata"]?["ownerReferences"]?.sequence?.first { $0["controller"]?.bool == true }
        guard let uid = owner?["uid"], !self.allWriters.isEmpty else { return nil }
        let reference = FieldPath(steps: [
            "f:metadata", "f:ownerReferences", FieldPath.step("k:", identity: .mapping(["uid": uid])),
        ])
        return self.allWriters.isSubset(of: self.after.managers(of: reference)) ? "the controller of its owner wrote it" : nil
    }
}
