internal import Platform

/// CEL rules with which Kubernetes refuses at `apply` what the controller would refuse later. The controller checks all of it
/// again, since older servers ignore them.
///
/// They use only what Kubernetes 1.25 has. No rule may keep the controller from updating the status or the finalizers of an
/// object that was stored before the rule existed: so each looks at a change, or exempts objects that have conditions.
enum ValidationRules {
    /// The value of `x-kubernetes-validations` at the root of a kind's schema; nil if it has none.
    static func of(kind: String) -> Node? {
        let rules =
            switch kind {
            case EtcdCluster.kind: self.cluster
            case EtcdSnapshot.kind: self.request
            case EtcdRestore.kind: self.request + self.restore
            default: [(String, String)]()
            }
        return rules.isEmpty ? nil : .sequence(rules.map { .mapping(["rule": .string($0), "message": .string($1)]) })
    }

    private static var request: [(String, String)] {
        [("self.spec.clusterRef == oldSelf.spec.clusterRef", "spec.clusterRef cannot be changed")]
    }

    /// Keeps the spec of a restore as it was run. `target.latest` is left out, because it means the same as no target.
    private static var restore: [(String, String)] {
        let isEditable =
            "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval']"
        let targets = ["endOfArchive", "revision", "time", "beforeDelete"].map { "target.\($0)" }
        return (["from", "timeline", "allowDamagedLog", "requestID", "undo"] + targets).map { field in
            func isSet(_ object: String) -> String {
                "(\(targets.contains(field) ? "has(\(object).spec.target) && " : "")has(\(object).spec.\(field)))"
            }
            let (new, old) = (isSet("self"), isSet("oldSelf"))
            return (
                "\(isEditable) || (\(new) ? \(old) && self.spec.\(field) == oldSelf.spec.\(field) : !\(old))",
                "spec.\(field) cannot be changed once the restore has started or finished: create one with another name"
            )
        }
    }

    private static var cluster: [(String, String)] {
        let name = "size(self.metadata.name) <= 56 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')"
        let size = "spec.runtime.kubernetes.storage.size"
        return [
            (
                "!has(self.spec.runtime.kubernetes) || has(self.status) && has(self.status.conditions) || \(name)",
                "metadata.name must begin with a letter, and have at most 56 lower-case letters, digits and -: "
                    + "services are named after it"
            ),
            (
                "has(self.spec.runtime.kubernetes) || !has(oldSelf.spec.runtime.kubernetes) || !has(oldSelf.status) "
                    + "|| !has(oldSelf.status.token)",
                "spec.runtime cannot be changed once the cluster has members: create another cluster from a snapshot"
            ),
            (
                "has(self.spec.external) == has(oldSelf.spec.external)",
                "spec.external cannot be added or removed: create an EtcdCluster with another name"
            ),
            (
                // Other units are left to the controller: CEL compares quantities only from Kubernetes 1.29 on.
                "!has(oldSelf.status) || !has(oldSelf.status.token) || "
                    + ["self", "oldSelf"].map { "!(\(self.isGibibytes(size, of: $0)))" }.joined(separator: " || ")
                    + " || \(self.number(size, of: "self")) >= \(self.number(size, of: "oldSelf"))",
                "\(size) cannot be reduced: PVCs can only grow"
            ),
        ]
            + self.forbidding(
                "has(@.spec.runtime.kubernetes) && has(@.spec.runtime.ports)",
                "spec.runtime.ports is not for pods, which always use 2379 and 2380")
            + self.forbidding(
                "has(@.spec.engine) && has(@.spec.engine.binaryDirectory)",
                "spec.engine.binaryDirectory is not for Kubernetes: name an image in spec.runtime.kubernetes.image")
            + self.forbidding(
                "has(@.spec.engine) && has(@.spec.engine.type) && @.spec.engine.type == 'Native' && has(@.spec.engine.version) "
                    + "&& !(@.spec.engine.version in [\(Engine.nativeVersions.map { "'\($0)'" }.joined(separator: ", "))])",
                "spec.engine.version of the native engine must be one of \(Engine.nativeVersions.joined(separator: ", "))")
    }

    /// Refuses a new object with a fault, and a change that introduces it.
    /// - Parameter fault: An expression in which `@` stands for the object.
    private static func forbidding(_ fault: String, _ message: String) -> [(String, String)] {
        let (new, old) = (fault.replacing("@", with: "self"), fault.replacing("@", with: "oldSelf"))
        let isKnown = "has(self.status) && has(self.status.conditions)"
        return [("\(isKnown) || !(\(new))", message), ("!(\(isKnown)) || !(\(new)) || \(old)", message)]
    }

    private static func isGibibytes(_ path: String, of object: String) -> String {
        let parts = path.split(separator: ".")
        let present = (3...parts.count).map { "has(\(object).\(parts.prefix($0).joined(separator: ".")))" }
        return (present + ["type(\(object).\(path)) == string", "\(object).\(path).matches('^[0-9]{1,9}Gi$')"])
            .joined(separator: " && ")
    }

    private static func number(_ path: String, of object: String) -> String {
        "int(\(object).\(path).substring(0, size(\(object).\(path)) - 2))"
    }
}
