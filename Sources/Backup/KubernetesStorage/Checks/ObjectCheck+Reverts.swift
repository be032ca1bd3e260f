internal import Platform

/// Checks that a revert does not undo a change on which something outside etcd has acted.
///
/// Fields that can never change, such as a Deployment's selector, need no check, because both versions have the same UID.
extension ObjectCheck {
    static let immutableField = ObjectCheck("immutable-field") { write, _ in
        guard let (earlier, current) = write.versions else { return nil }
        let fields = ProtectedField.all(of: write.object.key.resource.kind, current: current)
        return fields.first { $0.conflicts(earlier[path: $0.path], current[path: $0.path]) }.map {
            let field = $0.path.joined(separator: ".")
            if current["immutable"]?.bool == true {
                return "it is immutable now, so its field \(field) cannot be changed back. "
                    + "Re-create it from the output of `objects get --for-apply` with `kubectl replace --force`"
            }
            return "its field \(field) cannot safely be changed back. "
                + "To revert other fields, edit and apply the output of `objects get --for-apply`"
        }
    }

    /// With the retention policy `whenScaled: Delete`, a StatefulSet deletes the claims of the replicas that it loses.
    static let scaleDown = ObjectCheck("scale-down") { write, _ in
        guard write.object.key.resource.kind == "StatefulSet", write.kind == .revert else { return nil }
        guard let (merged, current) = write.versions else {
            return
                "its replicas cannot be read, and Kubernetes could delete the PersistentVolumeClaims of those that it loses. "
                + "Unless that version has `whenScaled: Delete`, add --skip-check scale-down"
        }
        guard merged[path: ["spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"]]?.string == "Delete"
        else { return nil }
        let replicas: [Int128] = [merged, current].map { $0[path: ["spec", "replicas"]]?.int ?? 1 }
        let starts: [Int128] = [merged, current].map { $0[path: ["spec", "ordinals", "start"]]?.int ?? 0 }
        guard replicas[0] < replicas[1] || starts[0] != starts[1] else { return nil }
        return "it would lose replicas, and Kubernetes would delete their PersistentVolumeClaims. "
            + "Undo a period without the scaling, or edit it with kubectl"
    }
}

/// A field that a revert must not change, or not in some way.
private struct ProtectedField {
    /// Returns whether going back from the current value to the earlier one breaks the rule. Nil is a field that is not set.
    typealias Rule = (_ earlier: Node?, _ current: Node?) -> Bool

    let path: [String]
    let conflicts: Rule

    static func all(of kind: String?, current: Node) -> [ProtectedField] {
        switch kind {
        case "Node":
            Self.fields(Self.setOnce, "spec.podCIDR", "spec.podCIDRs", "spec.providerID")
        case "Pod":
            Self.fields(Self.setOnce, "spec.nodeName", "spec.ephemeralContainers")
        case "PersistentVolume":
            Self.fields(Self.setOnce, "spec.capacity.storage", "spec.nodeAffinity")
                + Self.fields(Self.staysSet, "spec.volumeAttributesClassName")
        case "PersistentVolumeClaim":
            Self.fields(Self.setOnce, "spec.resources.requests.storage", "spec.storageClassName")
                + Self.fields(Self.staysSet, "spec.volumeAttributesClassName").filter { _ in
                    current["status"]?["currentVolumeAttributesClassName"] != nil
                }
        // The earlier holder would lead at once, while the current one continues until its renew deadline.
        case "Lease": Self.fields(Self.setOnce, "spec.holderIdentity")
        case "ServiceCIDR": Self.fields(Self.setOnce, "spec.cidrs")
        case "Secret", "ConfigMap":
            current["immutable"]?.bool == true ? Self.fields(Self.setOnce, "immutable", "data", "binaryData") : []
        default: []
        }
    }

    private static func fields(_ rule: @escaping Rule, _ paths: String...) -> [ProtectedField] {
        paths.map { ProtectedField(path: $0.split(separator: ".").map(String.init), conflicts: rule) }
    }

    private static func setOnce(_ earlier: Node?, _ current: Node?) -> Bool { current != nil && current != earlier }

    private static func staysSet(_ earlier: Node?, _ current: Node?) -> Bool { current != nil && earlier == nil }
}
