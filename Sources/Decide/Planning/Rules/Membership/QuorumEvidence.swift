internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

/// What is known of a managed cluster's quorum. The controller's view is only one: members that it cannot reach may reach each
/// other, and their clients.
enum QuorumVerdict {
    /// A majority follows a leader, or a linearizable read has succeeded.
    case present
    /// So many voters are known to be down or without a leader that the others are no majority.
    case absent
    case unknown
}

extension RuleContext {
    var quorum: QuorumVerdict {
        if self.view.isServing { return .present }
        return self.isMajority(self.mayServe) ? .unknown : .absent
    }

    /// Whether the voters that satisfy a predicate may be a majority. Without etcd's member list, the last status has to do. A
    /// promotion or removal that it shows as pending may have taken effect, so both outcomes count.
    func isMajority(_ predicate: (MemberView) -> Bool) -> Bool {
        let voters = self.view.voters
        var lists = [voters]
        if !self.view.membershipKnown {
            var changed = voters.filter { !$0.isFormer }
            switch self.operation?.change {
            case .removeMember(let name, _, _)?: changed.removeAll { $0.name == name }
            case .addMember(let name, _)? where self.operation?.step == .promote:
                changed += self.view.members.filter { $0.name == name && $0.isLearner }
            default: break
            }
            lists.append(changed)
        }
        return lists.contains { $0.count(where: predicate) >= ClusterView.quorum(of: max(1, $0.count)) }
    }

    /// Whether nothing rules out that a member is part of a quorum.
    func mayServe(_ member: MemberView) -> Bool {
        if let response = member.response { return response.leader != 0 }
        if member.isUnmanaged { return true }
        guard let process = member.process else { return false }
        if process.isUnreachable { return self.mayRunOutOfReach(process) }
        guard member.isRunning, self.memory.restarts[member.name]?.keepsExiting(at: self.now) != true else { return false }
        // It hangs, or a firewall hides its client port from the controller.
        return self.writesWAL(member) || !self.isLeaderMissed
    }

    /// Whether a member may be running where the controller cannot stop it.
    func mayRunOutOfReach(_ process: MemberProcess) -> Bool {
        guard process.isUnreachable, self.input.observed.volumes?.membersWithoutNode.contains(process.place.name) != true else {
            return false
        }
        if process.pid != nil { return true }
        guard !self.areMembersStopped else { return false }
        // A pod without a container has an output that says so. One that is evicted from an unreachable node may go on running.
        if self.runtime.reschedulesMembers { return process.data == .present && process.lastOutput == nil }
        // A host's agent restarts a member that has exited.
        return process.data != .lost
    }

    /// Whether the controller has stopped the members on purpose, so that nothing else starts them.
    var areMembersStopped: Bool { self.cluster.status.hibernation != nil || self.cluster.status.standby != nil }

    /// Whether a member that does not respond has recently written to its WAL, which one that hangs cannot.
    private func writesWAL(_ member: MemberView) -> Bool {
        guard let silence = self.memory.absences.silent[member.name] else { return false }
        return silence.hasWritten && silence.duration < self.spec.recovery.quorumLossWaitFor
    }

    /// Whether a member says that there is no leader. While all are silent, it may be the controller that hears nothing.
    /// With authentication, such a member cannot report its status, because nobody can log in. One failed login proves nothing.
    var isLeaderMissed: Bool {
        self.view.voters.contains { $0.response?.leader == 0 }
            || self.memory.absences.withoutLogin.values.contains { $0 >= self.spec.recovery.quorumLossWaitFor }
    }

    /// Whether quorum is missing for so short a time that nothing follows: a call took too long, or a leader is being elected.
    /// Not so where too few voters are left that may still run.
    var isLossPassing: Bool {
        guard !self.view.isServing, self.status.phase != .quorumLost, let missing = self.memory.absences.quorum else {
            return false
        }
        return missing < Absences.timeout && self.mayRegainQuorum
    }

    /// Whether quorum is reported as lost, or has not been seen for as long as the spec waits for it.
    var isQuorumOverdue: Bool {
        self.status.phase == .quorumLost
            || self.memory.absences.quorum.map { $0 >= self.spec.recovery.quorumLossWaitFor } ?? false
    }

    /// What has become of a quorum that is overdue, as the start of a sentence.
    var quorumChangeText: String {
        self.status.phase == .quorumLost ? "\(self.name) has lost quorum" : "\(self.name) has become unreachable"
    }

    /// Whether enough voters may still run to form a quorum, so that they may only be slow.
    var mayRegainQuorum: Bool { self.isMajority { $0.isRunning || $0.isUnreachable || $0.isUnmanaged } }

    /// The names of the voters that do not tell the controller their status, and may be serving.
    var unobservedVoters: String {
        self.view.voters.filter { $0.response == nil && self.mayServe($0) }.map(\.name).joined(separator: ", ")
    }

    var lostSince: Timestamp {
        let condition = self.input.cluster.status.conditions[.quorate]
        if let condition, condition.status == .false { return condition.lastTransitionTime }
        return self.now
    }
}
