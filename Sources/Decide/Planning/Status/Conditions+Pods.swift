internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension Conditions {
    /// There only while voters in pods are on one node, and would fail together.
    func membersShareNode() -> Condition? {
        guard self.builder.runtime.choosesNodes else { return nil }
        let nodes = Set(self.view.voters.compactMap { $0.process?.place.host }).sorted()
        let shared = nodes.compactMap { node -> String? in
            let members = self.view.voters.filter { $0.process?.place.host == node }.map(\.name)
            return members.count > 1 ? "\(members.joined(separator: " and ")) are on \(node)" : nil
        }
        guard !shared.isEmpty else { return nil }
        return self.make(
            .membersShareNode, .true, "TooFewNodes",
            "\(shared.joined(separator: "; ")), and would fail together with it. Re-created pods are spread over "
                + "the available nodes.")
    }

    /// How long after a member's start its pod may wait for the readiness probe without being reported.
    private static let readinessGracePeriod = Duration.seconds(30)

    /// Healthy voters that the client Service does not use; nil if there are none. No rule repairs them: etcd is not at fault.
    var unreadyPods: (isAll: Bool, message: String)? {
        guard let pods = self.builder.input.observed.volumes else { return nil }
        let healthy = self.status.members.filter { $0.state == .ready }.map(\.name)
        let absent = healthy.filter { pods.membersOutOfService.contains($0) }
        let causes = absent.compactMap { name -> String? in
            // A pod is labelled as a voter one turn after the status shows it as one.
            guard let member = self.view[name], member.previous?.state == .ready, let start = member.process?.startedAt,
                self.builder.now - start >= Self.readinessGracePeriod
            else { return nil }
            if member.id == nil, let refusal = member.refusal { return "\(name) refuses the controller: \(refusal.message)" }
            return "the pod of \(name) is not ready"
        }
        guard let cause = causes.first else { return nil }
        return (absent == healthy, "The client Service does not use \(absent.joined(separator: ", ")): \(cause).")
    }
}
