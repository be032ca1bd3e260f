internal import EtcdWire
internal import KubernetesStorage
internal import Platform

extension LiveObjects {
    /// The reverted StatefulSets that cannot roll out. Their controller waits for each pod to be ready before it replaces any, so
    /// a pod that the undone edit has broken stays until it is deleted. With the `Parallel` policy it waits only for new pods.
    func stuckRollouts(among reverted: [StorageKey]) async throws -> [ObjectPlan.Item] {
        guard let pods = APIResource.builtIn(named: "Pod") else { preconditionFailure("Pod is a built-in kind") }
        var items: [ObjectPlan.Item] = []
        for key in reverted where key.resource.kind == "StatefulSet" {
            guard let stored = try await self.value(of: key), let set = try? DecodedObject(stored.value, revision: nil).node,
                set["spec"]?["podManagementPolicy"]?.string != "Parallel", let wanted = set["status"]?["updateRevision"]?.string
            else { continue }
            let prefix = StorageKey(root: key.root, resource: pods, namespace: key.namespace, name: "\(key.name)-").bytes
            let own = try await self.keys(below: prefix) { UInt($0.name.dropFirst(key.name.count + 1)) != nil }
            let stuck = try await self.values(of: own).filter { _, value in
                guard let pod = try? DecodedObject(value.value, revision: nil).node else { return false }
                let conditions = pod["status"]?["conditions"]?.sequence ?? []
                return !DeletionTracker.isTerminating(value.value)
                    && pod["metadata"]?["labels"]?["controller-revision-hash"]?.string.map { $0 != wanted } == true
                    && !conditions.contains { $0["type"]?.string == "Ready" && $0["status"]?.string == "True" }
            }
            guard let pod = stuck.keys.max() else { continue }
            let reason =
                "it was reverted, but has not rolled out, because Kubernetes does not replace a pod that is not ready. Run: "
                + KubectlCommand.delete(pod)
            items.append(.init(key, .blocked, reason: reason))
        }
        return items
    }
}
