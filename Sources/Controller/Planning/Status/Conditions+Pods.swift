internal import Domain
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
}
