internal import Platform

/// Nodes that nobody hears any more, and their pods.
extension APIServer {
    private static let unreachable = "node.kubernetes.io/unreachable"

    mutating func watchNodes() {
        for (name, since) in self.machines.silent.sorted(by: { $0.key < $1.key }) where self.now - since >= .seconds(40) {
            self.markLost(name)
            for (key, pod) in self.table.all("pods") where pod.at("spec", "nodeName")?.string == name {
                var pod = pod
                PodStatus.set("Ready", false, of: &pod, now: self.now)
                self.table.put(key, pod)
                // By default for 300 seconds.
                let timeout = (pod.at("spec", "tolerations")?.sequence ?? []).filter {
                    $0["key"]?.string == Self.unreachable
                }.compactMap { $0["tolerationSeconds"]?.int }.min()
                if let timeout, !pod.isBeingDeleted, self.now - since >= .seconds(40 + Int64(clamping: timeout)) {
                    self.end(key)
                }
            }
        }
        for (key, pod) in self.table.all("pods") {
            guard let name = pod.at("spec", "nodeName")?.string else { continue }
            let node = self.table[.node(name)]
            // Only then somebody else says that a pod has ended, and it may run all the same.
            if node == nil || (pod.isBeingDeleted && node.map(Self.isOutOfService) == true) { self.finish(key) }
        }
    }

    static func isOutOfService(_ node: Node) -> Bool {
        node.at("spec", "taints")?.sequence?.contains { $0["key"] == "node.kubernetes.io/out-of-service" } == true
    }

    private mutating func markLost(_ name: String) {
        guard var node = self.table[.node(name)] else { return }
        PodStatus.set("Ready", nil, "NodeStatusUnknown", "Kubelet stopped posting node status.", of: &node, now: self.now)
        let others = (node.at("spec", "taints")?.sequence ?? []).filter { $0["key"]?.string != Self.unreachable }
        let taints = ["NoSchedule", "NoExecute"].map { effect in
            Node.mapping(["key": .string(Self.unreachable), "effect": .string(effect)])
        }
        node.set(.sequence(others + taints), "spec", "taints")
        self.table.put(.node(name), node)
    }

    /// A node is heard again: it tells how its pods are.
    mutating func hear(_ name: String) {
        self.machines.silent[name] = nil
        if var node = self.table[.node(name)] {
            let taints = (node.at("spec", "taints")?.sequence ?? []).filter { $0["key"]?.string != Self.unreachable }
            node.set(taints.isEmpty ? nil : .sequence(taints), "spec", "taints")
            PodStatus.set("Ready", true, "KubeletReady", of: &node, now: self.now)
            self.table.put(.node(name), node)
        }
        for run in self.machines.runs(on: name) { self.tell(run) }
    }
}
