package import Platform

/// The fields of a Pod that the operator reads.
package struct Pod: Sendable {
    package enum Phase: String, Sendable {
        case pending = "Pending"
        case running = "Running"
        case succeeded = "Succeeded"
        case failed = "Failed"
        case unknown = "Unknown"
    }

    package struct Container: Sendable {
        fileprivate let node: Node
        package var name: String? { self.node["name"]?.string }
        package var args: [String] { (self.node["args"]?.sequence ?? []).compactMap(\.string) }
        /// Whether an init container is a sidecar.
        package var restartsAlways: Bool { self.node["restartPolicy"]?.string == "Always" }
        /// `requests` and `limits`.
        package var resources: Node? { self.node["resources"] }
    }

    /// A container's `waiting` or `terminated` state.
    package struct ContainerState: Sendable {
        fileprivate let node: Node
        package var reason: String? { self.node["reason"]?.string }
        package var message: String? { self.node["message"]?.string }

        package var isCompleted: Bool { self.reason == "Completed" }
        /// Whether it waits for an init container.
        package var awaitsEarlier: Bool { self.reason == "PodInitializing" }
        package var isCrashLooping: Bool { self.reason == "CrashLoopBackOff" }
        /// Whether the kubelet has tried to run it, and could not.
        package var isFailing: Bool { self.isCrashLooping || Self.startFailures.contains(self.reason ?? "") }

        private static let startFailures: Set<String> = [
            "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull", "CreateContainerConfigError",
        ]
    }

    package struct ContainerStatus: Sendable {
        fileprivate let node: Node
        package var name: String? { self.node["name"]?.string }
        package var started: Bool? { self.node["started"]?.bool }
        package var isReady: Bool { self.node["ready"]?.bool == true }
        package var isRunning: Bool { self.node["state"]?["running"] != nil }
        /// In RFC 3339 format, by the node's clock.
        package var runningSince: String? { self.node["state"]?["running"]?["startedAt"]?.string }
        /// Nil while the container runs.
        package var stopped: ContainerState? {
            (self.node["state"]?["waiting"] ?? self.node["state"]?["terminated"]).map(ContainerState.init)
        }
        package var lastTermination: ContainerState? { (self.node["lastState"]?["terminated"]).map(ContainerState.init) }
    }

    private let node: Node

    package init(_ node: Node) { self.node = node }

    package var nodeName: String? { self.node["spec"]?["nodeName"]?.string }
    package var containers: [Container] { (self.node["spec"]?["containers"]?.sequence ?? []).map(Container.init) }
    package var initContainers: [Container] { (self.node["spec"]?["initContainers"]?.sequence ?? []).map(Container.init) }
    package var phase: Phase { Phase(rawValue: self.node["status"]?["phase"]?.string ?? "Pending") ?? .unknown }
    package var reason: String? { self.node["status"]?["reason"]?.string }
    package var message: String? { self.node["status"]?["message"]?.string }
    package var conditions: [ObjectCondition] { ObjectCondition.all(of: self.node) }
    package var initContainerStatuses: [ContainerStatus] {
        (self.node["status"]?["initContainerStatuses"]?.sequence ?? []).map(ContainerStatus.init)
    }
    package var containerStatuses: [ContainerStatus] {
        (self.node["status"]?["containerStatuses"]?.sequence ?? []).map(ContainerStatus.init)
    }
}
