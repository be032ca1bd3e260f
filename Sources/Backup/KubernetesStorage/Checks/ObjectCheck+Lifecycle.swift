internal import YAML

/// Checks that an object is not deleted again, and that a revert does not undo a one-way change.
extension ObjectCheck {
    /// Admission rejects new objects in a namespace or CRD that is missing or terminating.
    static let container = ObjectCheck("container") { write in
        write.containers.map(ObjectLookup.object)
    } _: { write, cluster in
        guard let key = write.containers.first(where: { cluster.objects[$0]?.isTerminating != false }) else { return nil }
        let state = cluster.objects[key] == nil ? "deleted" : "terminating"
        return "\(key.argument) is \(state): run `quorate objects undelete \(key.argument)`"
    }

    /// The garbage collector deletes an object once all its owners are gone.
    static let owner = ObjectCheck("owner") { write in
        (write.owners ?? []).map { .object($0.key) }
    } _: { write, cluster in
        guard let owners = write.owners, let first = write.object.owners.first,
            !owners.contains(where: { cluster.contains($0) && cluster.objects[$0.key]?.isTerminating == false })
        else { return nil }
        let cause = owners.isEmpty ? "was deleted before it: undelete that instead" : "is gone, terminating or re-created"
        return "its owner \(first.kind.lowercased())/\(first.name) \(cause)"
    }

    /// Fields that are set once or only grow, and on which something outside etcd has acted.
    static let immutableField = ObjectCheck("immutable-field") { write, _ in
        guard let (earlier, current) = write.versions else { return nil }
        let paths: [String] =
            switch write.object.key.resource.kind {
            case "Node": ["spec.podCIDR", "spec.podCIDRs", "spec.providerID"]
            case "Pod": ["spec.nodeName"]
            case "PersistentVolume": ["spec.capacity.storage"]
            case "PersistentVolumeClaim": ["spec.resources.requests.storage"]
            case "ResourceClaim": ["status.allocation"]
            case "Job": ["status.completionTime"]
            case "Secret", "ConfigMap": current["immutable"]?.bool == true ? ["immutable", "data", "binaryData"] : []
            default: []
            }
        let changed = paths.first { text in
            let path = text.split(separator: ".").map(String.init)
            return current[path: path] != nil && current[path: path] != earlier[path: path]
        }
        return changed.map { "its field \($0) has changed since, and Kubernetes does not support changing it back" }
    }
}
