package import Platform

/// The fields of a Kubernetes Node that the operator reads.
package struct KubernetesNode: Sendable {
    private let node: Node

    package init(_ node: Node) { self.node = node }

    package var isUnschedulable: Bool { self.node["spec"]?["unschedulable"]?.bool == true }
    package var isReady: Bool { ObjectCondition.all(of: self.node).first { $0.kind == .ready }?.status == "True" }
    package var labels: [String: String] {
        Dictionary(self.node["metadata"]?["labels"]?.mapping?.entries.map { ($0.key, $0.value.string ?? "") } ?? []) { $1 }
    }
}
