internal import Platform

/// Claims get volumes, and pods get nodes.
extension APIServer {
    mutating func schedule() {
        for (key, claim) in self.table.all("persistentvolumeclaims") {
            let name = claim.at("spec", "storageClassName")?.string ?? ""
            let isAtOnce = self.table[.storageClass(name)]?["volumeBindingMode"] == "Immediate"
            if claim.at("status", "phase") == "Pending", isAtOnce { self.bind(key, to: nil) }
            self.grow(key)
        }
        let claims = Set(self.table.all("persistentvolumeclaims").map(\.object.uid))
        for (key, volume) in self.table.all("persistentvolumes")
        where !claims.contains(volume.at("spec", "claimRef", "uid")?.string ?? "")
            && volume.at("spec", "persistentVolumeReclaimPolicy") == "Delete"
        {
            self.finish(key)
        }
        for (key, pod) in self.table.all("pods") where pod.at("spec", "nodeName") == nil && !pod.isBeingDeleted {
            var pod = pod
            switch self.place(for: pod, key.namespace) {
            case .success(let node):
                for claim in Self.claims(of: pod) {
                    self.bind(ObjectKey(resource: "persistentvolumeclaims", namespace: key.namespace, name: claim), to: node)
                }
                pod.set(.string(node), "spec", "nodeName")
                PodStatus.set("PodScheduled", true, of: &pod, now: self.now)
            case .failure(let why):
                PodStatus.set("PodScheduled", false, "Unschedulable", why.message, of: &pod, now: self.now)
            }
            self.table.put(key, pod)
        }
    }

    private struct NoPlace: Error {
        var message: String
    }

    /// The node with the fewest pods of the same owner, then with the fewest. Of affinities, only a required `NotIn` counts.
    private func place(for pod: Node, _ namespace: String) -> Result<String, NoPlace> {
        var nodes = self.table.all("nodes").map(\.object).filter { Self.takes($0, pod) && !Self.excludes(pod, $0) }
        var cause = ""
        for name in Self.claims(of: pod) {
            let key = ObjectKey(resource: "persistentvolumeclaims", namespace: namespace, name: name)
            guard let claim = self.table[key] else {
                return .failure(NoPlace(message: "persistentvolumeclaim \"\(name)\" not found"))
            }
            if claim.isBeingDeleted { return .failure(NoPlace(message: "persistentvolumeclaim \"\(name)\" is being deleted")) }
            if claim.at("status", "phase") == "Lost" {
                return .failure(NoPlace(message: "persistentvolumeclaim \"\(name)\" bound to non-existent persistentvolume"))
            }
            let type = self.table[.storageClass(claim.at("spec", "storageClassName")?.string ?? "")]
            if type == nil, claim.at("status", "phase") != "Bound" {
                return .failure(NoPlace(message: "pod has unbound immediate PersistentVolumeClaims"))
            }
            // A local disk never moves.
            if type?["provisioner"] == "kubernetes.io/no-provisioner",
                let node = claim.metadata["annotations"]?[Self.selectedNode]
            {
                nodes = nodes.filter { $0.name == node.string }
                if nodes.isEmpty { cause = ": volume node affinity conflict" }
            }
        }
        let pods = self.table.all("pods").map(\.object).filter { $0.at("status", "phase") != "Succeeded" }
        let best = nodes.min { left, right in
            func load(_ node: Node) -> (Int, Int, String) {
                let there = pods.filter { $0.at("spec", "nodeName")?.string == node.name }
                let alike = there.count { $0.metadata["ownerReferences"] == pod.metadata["ownerReferences"] }
                return (alike, there.count, node.name)
            }
            return load(left) < load(right)
        }
        return best.map { .success($0.name) }
            ?? .failure(NoPlace(message: "0/\(self.table.all("nodes").count) nodes are available\(cause)"))
    }

    private static let selectedNode = "volume.kubernetes.io/selected-node"

    private static func takes(_ node: Node, _ pod: Node) -> Bool {
        let wanted = pod.at("spec", "nodeSelector")?.mapping?.entries ?? []
        let taints = node.at("spec", "taints")?.sequence ?? []
        return node.at("spec", "unschedulable") != true && wanted.allSatisfy { node.labels[$0.key] == $0.value.string }
            && taints.allSatisfy { $0["effect"] == "PreferNoSchedule" || self.tolerates(pod, $0) }
    }

    private static func excludes(_ pod: Node, _ node: Node) -> Bool {
        let required = pod.at("spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
        let values = node.labels.merging(["metadata.name": node.name]) { $1 }
        return required?["nodeSelectorTerms"]?.sequence?.allSatisfy { term in
            ["matchExpressions", "matchFields"].flatMap { term[$0]?.sequence ?? [] }.contains { rule in
                let value = values[rule["key"]?.string ?? ""]
                return rule["operator"] == "NotIn" && rule["values"]?.sequence?.contains { $0.string == value } == true
            }
        } ?? false
    }

    static func tolerates(_ pod: Node, _ taint: Node) -> Bool {
        (pod.at("spec", "tolerations")?.sequence ?? []).contains { toleration in
            (toleration["key"] == nil || toleration["key"] == taint["key"])
                && (toleration["effect"] == nil || toleration["effect"] == taint["effect"])
                && (toleration["operator"] == "Exists" || toleration["value"] == taint["value"])
        }
    }

    private mutating func bind(_ key: ObjectKey, to node: String?) {
        guard var claim = self.table[key], claim.at("status", "phase") == "Pending" else { return }
        claim.set(.string("pvc-\(claim.uid)"), "spec", "volumeName")
        if let node { claim.set(.string(node), "metadata", "annotations", Self.selectedNode) }
        claim.set("Bound", "status", "phase")
        claim.set(claim.at("spec", "accessModes"), "status", "accessModes")
        claim.set(claim.at("spec", "resources", "requests", "storage"), "status", "capacity", "storage")
        self.table.put(key, claim)
        self.provisionVolume(for: claim, on: node)
    }

    /// A local volume has an affinity to its node, and no provisioner that could delete it.
    private mutating func provisionVolume(for claim: Node, on node: String?) {
        let type = self.table[.storageClass(claim.at("spec", "storageClassName")?.string ?? "")]
        let name = "pvc-\(claim.uid)"
        var volume: Node = .mapping(["apiVersion": "v1", "kind": "PersistentVolume"])
        volume.set(.string(name), "metadata", "name")
        volume.set(.string(claim.uid), "spec", "claimRef", "uid")
        volume.set(type?["reclaimPolicy"] ?? "Delete", "spec", "persistentVolumeReclaimPolicy")
        if type?["provisioner"] == "kubernetes.io/no-provisioner", let node {
            let rule: Node = .mapping(["key": "kubernetes.io/hostname", "operator": "In", "values": [.string(node)]])
            volume.set([.mapping(["matchExpressions": [rule]])], "spec", "nodeAffinity", "required", "nodeSelectorTerms")
        } else {
            volume.set(type?["provisioner"], "metadata", "annotations", "pv.kubernetes.io/provisioned-by")
        }
        self.table.put(ObjectKey(resource: "persistentvolumes", namespace: "", name: name), volume)
    }

    private mutating func grow(_ key: ObjectKey) {
        guard var claim = self.table[key], claim.at("status", "phase") == "Bound" else { return }
        let requested = claim.at("spec", "resources", "requests", "storage")
        guard claim.at("status", "capacity", "storage") != requested else { return }
        claim.set(requested, "status", "capacity", "storage")
        self.table.put(key, claim)
    }
}
