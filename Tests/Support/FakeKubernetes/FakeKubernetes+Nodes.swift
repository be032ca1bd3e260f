internal import KubernetesClient
internal import Platform
internal import Synchronization

/// Nodes and their pods, as tests treat them.
extension FakeKubernetes {
    package func addNode(_ name: String, zone: String) {
        let labels: Mapping = ["kubernetes.io/hostname": .string(name), "topology.kubernetes.io/zone": .string(zone)]
        self.create(.node, .mapping(["metadata": .mapping(["name": .string(name), "labels": .mapping(labels)])]))
        self.withServer { $0.hear(name) }
    }

    /// No new pods on a node, or some again. Drains begin so.
    package func cordon(_ node: String, _ isCordoned: Bool = true) {
        self.merge(.node, nil, node, .mapping(["spec": .mapping(["unschedulable": .bool(isCordoned)])]))
    }

    /// Nobody hears a node any more. After 40 seconds it counts as lost; 300 seconds later its pods are to end, and stay
    /// `Terminating`. What runs there may go on.
    package func silence(_ node: String) {
        self.withServer { $0.machines.silent[node] = $0.now }
    }

    /// A silent node is back, with what ran on it.
    package func hear(_ node: String) async {
        self.withServer { $0.hear(node) }
        await self.settle()
    }

    /// A node ends in order: its pods are over, `Succeeded`, and nobody deletes them.
    package func shutDown(_ node: String) async {
        for run in self.withServer({ $0.machines.runs(on: node) }) {
            await self.host.stop(run.pod)
            self.withServer { $0.report(run.pod.uid, .finished(isGood: true, reason: "Terminated")) }
        }
        self.withServer { server in
            // It said so itself: nobody has to wait until it counts as lost.
            server.machines.silent[node] = server.now - .seconds(40)
            server.worked = nil
        }
    }

    /// A node is destroyed, with its processes and its local disks. Its pods are collected, and their PVCs stay bound.
    package func deleteNode(_ node: String) async {
        for run in self.withServer({ $0.machines.runs(on: node) }) {
            await self.host.stop(run.pod)
            self.withServer { $0.machines.runs[run.pod.uid] = nil }
        }
        self.delete(.node, nil, node)
        await self.settle()
    }

    /// One round of `kubectl drain`: cordons a node, and asks to evict each of its pods.
    /// - Returns: Whether no pod is left there.
    package func drain(_ node: String) async -> Bool {
        func pods() -> [Node] { self.objects(.pod).filter { $0.at("spec", "nodeName")?.string == node } }
        self.cordon(node)
        for pod in pods() { _ = await self.evict(pod.namespace, pod.name) }
        return pods().isEmpty
    }

    /// Says how a pod is now, as its node does.
    package func report(_ namespace: String, _ pod: String, _ state: PodState) async {
        guard let uid = self.object(.pod, namespace, pod)?.uid else { return }
        self.withServer { $0.report(uid, state) }
        await self.settle()
    }
}
