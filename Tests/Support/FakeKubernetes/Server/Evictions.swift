internal import Platform

/// Evictions, which drains ask for, and the disruption budgets that may refuse them.
extension APIServer {
    mutating func evict(_ key: ObjectKey, _ pod: Node, _ eviction: Node) throws(Refusal) -> Node {
        guard key.resource == "pods" else { throw .unknownPath }
        let phase = pod.at("status", "phase")?.string
        // What is pending, finished or ending disturbs nobody any more.
        if phase == "Running", !pod.isBeingDeleted { try self.checkBudgets(of: pod, key) }
        _ = try self.delete(key, pod, options: eviction["deleteOptions"] ?? .null)
        return .mapping(["kind": "Status", "apiVersion": "v1", "metadata": .mapping([:]), "status": "Success"])
    }

    private func checkBudgets(of pod: Node, _ key: ObjectKey) throws(Refusal) {
        let budgets = self.table.all(ServedKind.budgets, key.namespace).map(\.object).filter { self.selects($0, pod) }
        guard let budget = budgets.first else { return }
        if budgets.count > 1 {
            throw Refusal(
                500, "",
                "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.")
        }
        let pods = self.table.all("pods", key.namespace).map(\.object).filter { self.selects(budget, $0) }
        let healthy = pods.count { Self.isReady($0) && !$0.isBeingDeleted }
        // A share of the pods, or `maxUnavailable`, would need an owner with a `scale`: "found no controllers".
        let needed = budget.at("spec", "minAvailable")?.int.flatMap { Int(exactly: $0) }
        if let needed {
            let letsSickGo =
                budget.at("spec", "unhealthyPodEvictionPolicy") == "AlwaysAllow" || (healthy >= needed && needed > 0)
            if !Self.isReady(pod), letsSickGo { return }
            if healthy > needed { return }
        }
        let request = needed.map { "needs \($0) healthy pods and has \(healthy) currently" } ?? "found no controllers"
        throw Refusal(
            429, "TooManyRequests", "Cannot evict pod as it would violate the pod's disruption budget.",
            causes: [.init(reason: "DisruptionBudget", message: "The PodDisruptionBudget \(budget.name) \(request)")])
    }

    private func selects(_ budget: Node, _ pod: Node) -> Bool {
        guard let selector = budget.at("spec", "selector") else { return false }
        let wanted = selector["matchLabels"]?.mapping?.entries ?? []
        let expressions = selector["matchExpressions"]?.sequence ?? []
        for rule in expressions {
            precondition(rule["operator"] == "In", "only the operator In is modelled")
            let values = (rule["values"]?.sequence ?? []).compactMap(\.string)
            guard let value = pod.labels[rule["key"]?.string ?? ""], values.contains(value) else { return false }
        }
        // An empty selector means nothing in `v1beta1`, everything in `v1`.
        if wanted.isEmpty, expressions.isEmpty { return !self.isOld }
        return wanted.allSatisfy { pod.labels[$0.key] == $0.value.string }
    }

    static func isReady(_ pod: Node) -> Bool {
        pod.at("status", "conditions")?.sequence?.contains { $0["type"] == "Ready" && $0["status"] == "True" } == true
    }
}
