internal import KubernetesClient
package import Platform
internal import Synchronization

/// What another Kubernetes had.
extension FakeKubernetes {
    /// Puts objects in place just as `kubectl get -o json` printed them: with their uids, their owners and their statuses. The
    /// namespaces and nodes that they name are made. Objects of kinds that this server does not know are left out.
    package func place(_ objects: [Node]) {
        for name in Set(objects.compactMap { $0.metadata["namespace"]?.string }).sorted()
        where self.object(Self.namespace, nil, name) == nil {
            self.create(Self.namespace, .mapping(["metadata": .mapping(["name": .string(name)])]))
        }
        for name in Set(objects.compactMap { $0.at("spec", "nodeName")?.string }).sorted()
        where self.object(.node, nil, name) == nil {
            self.addNode(name, zone: name)
        }
        // All at once: else those would go whose owners come later.
        self.withServer { server in
            for object in objects {
                let kind = server.kinds.first { served in
                    object["apiVersion"]?.string == served.kind.apiVersion && object["kind"]?.string == served.kind.kind
                }
                guard let kind else { continue }
                let namespace = object.metadata["namespace"]?.string ?? ""
                server.table.put(ObjectKey(resource: kind.resource, namespace: namespace, name: object.name), object)
            }
        }
    }
}
