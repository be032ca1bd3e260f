internal import EtcdWire
package import Platform
package import Resources
internal import Runtimes

extension RuleContext {
    /// Whether members respond, and none of them has a leader.
    package var isLeaderless: Bool {
        let responses = self.view.members.compactMap(\.response)
        return !responses.isEmpty && responses.allSatisfy { $0.leader == 0 }
    }

    package var runtime: RuntimeCapabilities { self.spec.runtime.kind.capabilities }

    /// Among a member's errors while its machine or pod does not answer.
    package func unreachable(_ host: String) -> String {
        self.runtime.choosesNodes ? "its pod does not respond" : "its host \(host) does not respond"
    }

    /// Why a member is unreachable, with the cause if Kubernetes tells it.
    package func unreachable(_ member: MemberView) -> String {
        if self.hasLostNode(member) { return "the node that has its volume no longer exists" }
        let cause = self.runtime.choosesNodes ? member.process?.lastOutput : nil
        return cause.map { "its pod is not running: \($0.hasSuffix(".") ? String($0.dropLast()) : $0)" }
            ?? self.unreachable(member.process?.place.host ?? "")
    }

    /// Whether a member's volume is local to a node that was deleted.
    package func hasLostNode(_ member: MemberView) -> Bool {
        member.isUnreachable && self.input.observed.volumes?.membersWithoutNode.contains(member.name) == true
    }

    /// Begins the advice for a request that was refused during a pause.
    package var afterResume: String {
        "After \(self.cluster.isOperatedWithKubectl ? "you " : "")\(self.cluster.howTo(.resume))"
    }

    /// The restores that are not over, as this turn leaves them.
    package var openRestores: [EtcdRestore] {
        self.input.requests.restores.map { restore in
            self.restoreWrites.first { $0.metadata.name == restore.metadata.name } ?? restore
        }.filter { !$0.isOver }
    }

    /// Whether a person ordered to restart the member, and it still runs as it did then.
    package func isRestartRequested(_ member: MemberView) -> Bool {
        self.status.restart?.waiting[member.name] != nil
    }

    package static var lostData: String { "its data directory is lost" }

    /// Whether a voter that is in step has its data on a disk.
    package var hasCopy: Bool { self.view.voters.contains { $0.isHealthy && ($0.isAdopted || $0.process?.data == .present) } }

    /// Voters whose data differs from that of a majority. Until a new controller has compared it, they are those of the status.
    package var differing: [MemberView] {
        if self.operation?.type == .restore { return [] }
        return switch self.memory.data.proven {
        case .same?, .split?: []
        case .differ(let ids)?: self.view.voters.filter { $0.id.map(ids.contains) ?? false }
        case nil: self.view.reportedDiffering
        }
    }
}

extension DecisionBuilder {
    /// The entry of `status.blocked` while both sites may accept writes.
    package static let splitBrainAction = "Standby"
}
