internal import KubernetesClient
internal import Platform

/// What ends by itself: objects without owners, namespaces, definitions, claims that nobody uses.
extension APIServer {
    mutating func collect() {
        self.collectOrphans()
        self.releaseClaims()
        self.emptyNamespaces()
        self.emptyDefinitions()
    }

    private mutating func collectOrphans() {
        let kinds = Dictionary(self.kinds.map { ("\($0.kind.apiVersion) \($0.kind.kind)", $0) }) { first, _ in first }
        for resource in self.table.resources {
            for (key, object) in self.table.all(resource) {
                guard let owners = object.metadata["ownerReferences"]?.sequence, !owners.isEmpty else { continue }
                let remaining = owners.filter { owner in
                    let name = "\(owner["apiVersion"]?.string ?? "") \(owner["kind"]?.string ?? "")"
                    // Of a kind that nobody serves, nobody can say that it is gone.
                    guard let kind = kinds[name] else { return true }
                    let place = ObjectKey(
                        resource: kind.resource, namespace: kind.kind.isNamespaced ? key.namespace : "",
                        name: owner["name"]?.string ?? "")
                    guard let found = self.table[place], found.uid == owner["uid"]?.string else { return false }
                    return !found.finalizers.contains("foregroundDeletion")
                }
                guard remaining.count < owners.count, !object.isBeingDeleted else { continue }
                if remaining.isEmpty {
                    self.end(key)
                } else {
                    // An object that has another owner loses only the reference.
                    var object = object
                    object.set(.sequence(remaining), "metadata", "ownerReferences")
                    self.table.put(key, object)
                }
            }
        }
        self.finishCascades()
    }

    /// Owners that wait for what they own, or leave it behind.
    private mutating func finishCascades() {
        for resource in self.table.resources {
            for (key, object) in self.table.all(resource) where object.isBeingDeleted {
                let owned = self.table.resources.flatMap { self.table.all($0) }.filter { other in
                    other.object.metadata["ownerReferences"]?.sequence?.contains { $0["uid"]?.string == object.uid } == true
                }
                if object.finalizers.contains("orphan") {
                    for (other, dependent) in owned {
                        var dependent = dependent
                        let rest = (dependent.metadata["ownerReferences"]?.sequence ?? []).filter {
                            $0["uid"]?.string != object.uid
                        }
                        dependent.set(rest.isEmpty ? nil : .sequence(rest), "metadata", "ownerReferences")
                        self.table.put(other, dependent)
                    }
                    self.takeFinalizer("orphan", from: key)
                } else if owned.isEmpty {
                    self.takeFinalizer("foregroundDeletion", from: key)
                }
            }
        }
    }

    /// A claim that is deleted stays as long as a pod uses it.
    private mutating func releaseClaims() {
        for (key, claim) in self.table.all("persistentvolumeclaims") where claim.isBeingDeleted {
            let isUsed = self.table.all("pods", key.namespace).contains { pod in
                let phase = pod.object.at("status", "phase")?.string
                return phase != "Succeeded" && phase != "Failed" && Self.claims(of: pod.object).contains(key.name)
            }
            if !isUsed { self.takeFinalizer(Self.claimFinalizer, from: key) }
        }
    }

    private mutating func emptyNamespaces() {
        for (key, namespace) in self.table.all("namespaces") where namespace.isBeingDeleted {
            let contents = self.table.contents(of: key.name)
            // As in Kubernetes 1.34, nothing else is deleted until the pods are gone.
            let pods = contents.filter { $0.resource == "pods" }
            for inner in pods.isEmpty ? contents : pods where self.table[inner]?.isBeingDeleted == false { self.end(inner) }
            if contents.isEmpty, namespace.finalizers.isEmpty {
                self.remove(key)
            } else if namespace.at("status", "phase") != "Terminating" {
                var namespace = namespace
                namespace.set("Terminating", "status", "phase")
                self.table.put(key, namespace)
            }
        }
    }

    private mutating func emptyDefinitions() {
        for (key, definition) in self.table.all(ServedKind.definitions) where definition.isBeingDeleted {
            let objects = self.table.all(key.name)
            for (inner, object) in objects where !object.isBeingDeleted { self.end(inner) }
            // What they owned goes first: afterwards nobody could say that they are gone.
            if objects.isEmpty { self.takeFinalizer(Self.definitionFinalizer, from: key) }
        }
    }

    private mutating func takeFinalizer(_ name: String, from key: ObjectKey) {
        guard var object = self.table[key], object.finalizers.contains(name) else { return }
        let rest = object.finalizers.filter { $0 != name }
        object.set(rest.isEmpty ? nil : .sequence(rest.map { .string($0) }), "metadata", "finalizers")
        if rest.isEmpty, object.metadata["deletionGracePeriodSeconds"] == nil {
            self.remove(key)
        } else {
            self.table.put(key, object)
        }
    }

    /// The names of the claims that a pod mounts.
    static func claims(of pod: Node) -> [String] {
        (pod.at("spec", "volumes")?.sequence ?? []).compactMap { $0.at("persistentVolumeClaim", "claimName")?.string }
    }
}
