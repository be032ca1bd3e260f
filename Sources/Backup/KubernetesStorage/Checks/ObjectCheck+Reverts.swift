internal import YAML

/// Checks that a revert does not undo a change on which something outside etcd has acted.
///
/// Fields that can never change, such as a Deployment's selector, need no check, because both versions have the same UID.
extension ObjectCheck {
    static let immutableField = ObjectCheck("immutable-field") { write, _ in
        guard let (earlier, current) = write.versions else { return nil }
        let fields = ProtectedField.all(of: write.object.key.resource.kind, current: current)
        return fields.first { $0.conflicts(earlier[path: $0.path], current[path: $0.path]) }.map {
            "its field \($0.path.joined(separator: ".")) has changed since, and cannot safely be changed back. "
                + "To revert other fields, edit and apply the output of `objects get --for-apply`"
        }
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
            // The attach/detach controller writes `volumesAttached` only when it attaches or detaches, and so never repairs it.
            Self.fields(Self.setOnce, "spec.podCIDR", "spec.podCIDRs", "spec.providerID")
                + Self.fields(Self.sameElements, "status.volumesAttached", "status.volumesInUse")
        case "Pod":
            Self.fields(Self.setOnce, "spec.nodeName", "spec.ephemeralContainers")
                + Self.fields(Self.finalPhase, "status.phase")
        case "PersistentVolume":
            Self.fields(Self.setOnce, "spec.capacity.storage", "spec.nodeAffinity")
                + Self.fields(Self.staysSet, "spec.volumeAttributesClassName")
        case "PersistentVolumeClaim":
            Self.fields(Self.setOnce, "spec.resources.requests.storage", "spec.storageClassName")
                + Self.fields(Self.staysSet, "status.currentVolumeAttributesClassName")
        // Without the reservation of a running pod, its device is deallocated and given to another.
        case "ResourceClaim": Self.fields(Self.setOnce, "status.allocation", "status.reservedFor")
        // The status is the only record of the pods that have finished.
        case "Job":
            Self.fields(Self.finalConditions, "status.conditions")
                + Self.fields(Self.setOnce, "status.succeeded", "status.failed")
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

    private static func sameElements(_ earlier: Node?, _ current: Node?) -> Bool {
        Set(earlier?.sequence ?? []) != Set(current?.sequence ?? [])
    }

    private static func finalPhase(_ earlier: Node?, _ current: Node?) -> Bool {
        ["Succeeded", "Failed"].contains(current?.string) && current != earlier
    }

    private static func finalConditions(_ earlier: Node?, _ current: Node?) -> Bool {
        func reached(_ conditions: Node?) -> Set<String> {
            let types = (conditions?.sequence ?? []).filter { $0["status"]?.string == "True" }.compactMap { $0["type"]?.string }
            return Set(types).intersection(["Complete", "Failed", "FailureTarget", "SuccessCriteriaMet"])
        }
        return !reached(current).isSubset(of: reached(earlier))
    }
}
