internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension RuleContext {
    /// Why a member does not serve, if the controller caused that on purpose.
    func disruption(of member: MemberView) -> MemberDisruption? {
        guard !member.isHealthy, !member.isLost else { return nil }
        if member.name == self.jobs.defragmentingMember, member.isRunning || member.isUnmanaged { return .defragmenting }
        // A cluster that wakes from hibernation starts its members in this turn.
        if self.input.cluster.status.hibernation != nil, !self.status.isDormant, self.operation == nil,
            member.previous?.state == .stopped, member.process?.data == .present, !member.isUnreachable
        {
            return .restarting
        }
        guard let previous = member.previous, let process = member.process, process.ending == nil,
            member.refusal == nil || member.isLoginUnavailable, member.isRunning || self.runtime.reschedulesMembers
        else { return nil }
        // A member that crashed or hung was seen to be unhealthy before it was started.
        let lastObserved = self.input.memory.absences.observedAt ?? self.now
        let wasRestarted = previous.state == .ready && self.memory.restarts[member.name].map { $0.last > lastObserved } == true
        guard wasRestarted || previous.disruption == .restarting else { return nil }
        let deadline = Duration.seconds(60) + previous.allowance.start
        return (.zero..<deadline).contains(self.now - (previous.unhealthySince ?? self.now)) ? .restarting : nil
    }

    /// How much longer than the spec says to wait for a member that runs and does not respond. It may be starting, and only
    /// this controller's own starts are known.
    func startAllowance(of member: MemberView) -> Duration {
        guard member.isRunning, !member.isUnreachable, member.response == nil else { return .zero }
        return member.previous?.allowance.start ?? .zero
    }

    /// A member that is out of service on purpose, if the cluster lacks only such members to serve.
    var memberHoldingUpQuorum: (name: String, disruption: MemberDisruption)? {
        guard !self.view.isServing else { return nil }
        let voters = self.view.voters
        for member in voters {
            guard let disruption = self.disruption(of: member) else { continue }
            let available = voters.count {
                $0.response != nil || $0.name == member.name || self.disruption(of: $0) == .restarting
            }
            if available >= ClusterView.quorum(of: voters.count) { return (member.name, disruption) }
        }
        return nil
    }
}

extension MaintenanceRules {
    mutating func awaitDisruptedMember() -> RuleResult? {
        guard let member = self.memberHoldingUpQuorum else { return nil }
        let pause = member.disruption == .defragmenting ? Self.jobInterval : Self.busyInterval
        return self.wait(member.disruption.message(of: member.name), for: pause)
    }
}

extension MemberDisruption {
    func message(of member: String) -> String {
        let state =
            switch self {
            case .defragmenting: "being defragmented"
            case .restarting: "restarting"
            }
        return "\(member) is \(state), and serves no requests meanwhile."
    }
}
