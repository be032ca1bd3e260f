internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// A member is healthy although its sidecar fails. A rolling restart that looked only at members would therefore spread that
// failure to every pod.

extension MembershipRules {
    /// How long a container may take before it is reported as needing a person.
    private static let containerTimeout = Duration.seconds(120)

    private var pendingContainers: [PendingContainer] { self.input.observed.volumes?.pendingContainers ?? [] }

    /// Those of the due members that may be restarted now. While a container is pending, only pods with a failing one
    /// are, which is how a corrected spec reaches them.
    mutating func restartable(of due: [MemberView], toDo action: String) -> [MemberView] {
        let pending = self.pendingContainers.filter { self.view[$0.member]?.entry != nil }
        guard let first = pending.first else { return due }
        let broken = due.filter { member in pending.contains { $0.member == member.name && $0.state >= .notReady } }
        if broken.isEmpty { self.block(action, first.reason, until: "it stays ready", isTransient: true) }
        return broken
    }

    mutating func reportPendingContainers() {
        for container in self.pendingContainers {
            if container.state == .justStarted, self.view[container.member]?.isHealthy != false { continue }
            let action = "Start the containers of \(container.member)"
            let before = self.cluster.status.blocked.first { $0.action == action }
            let since = before?.since ?? self.now
            // A crash loop stays stalled during the moments in which the container runs.
            let isStalled =
                container.state == .failing || before?.goesOnByItself == false || self.now - since >= Self.containerTimeout
            self.block(
                action, container.reason,
                until: "it recovers, or spec.runtime.kubernetes.podTemplate is corrected; see kubectl -n "
                    + "\(self.cluster.metadata.namespace) logs \(container.member) -c \(container.name)",
                since: since, isTransient: !isStalled)
        }
    }
}
