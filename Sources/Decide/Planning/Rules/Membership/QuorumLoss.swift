internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Says whether lost quorum can come back, and does what the spec's mode allows. Members whose data is there were started
    /// by an earlier rule.
    mutating func handleQuorumLoss() -> RuleResult? {
        guard !self.view.isQuorate else { return nil }
        guard !self.view.isServing else { return self.awaitMajority() }
        let since = self.lostSince
        let survivors = self.survivors
        let certain = !self.isMajority { $0.process?.data == .present || $0.isUnreachable && $0.process?.data == .empty }
        let duration = self.memory.absences.quorum ?? .zero
        let overdue = duration >= self.spec.recovery.quorumLossWaitFor
        guard certain || overdue else {
            let hung = self.hung(of: survivors).joined(separator: ", ")
            return self.wait(
                "The controller waits for members to come back, for up to "
                    + "\(self.spec.recovery.quorumLossWaitFor.components.seconds) s (spec.recovery.quorumLoss.waitFor)."
                    + (hung.isEmpty ? "" : " After that, the controller may restart the unresponsive members: \(hung)."))
        }
        guard self.quorum == .absent else { return self.awaitEvidence(survivors, isOverdue: overdue) }
        if self.status.phase != .quorumLost {
            self.event("QuorumLost", self.lossMessage(survivors, certain: certain), .warning)
        }
        self.state.phase = .quorumLost
        // A process that hangs is started again in every mode, like one that ended: no data is touched.
        if self.spec.recovery.quorumLossMode != .automatic, overdue, self.isLeaderMissed,
            let turn = self.restartSilent(survivors)
        {
            return turn
        }
        switch self.spec.recovery.quorumLossMode {
        case .manual:
            self.block("Restore", "recovery.quorumLoss.mode is Manual", until: "you restore the cluster")
        case .approve:
            // A plan from before the loss would be refused as outdated.
            let plan = self.openRestores.last { $0.isPlan && $0.status.basis?.isQuorate != true }
            self.block(
                "Restore", "a restore needs approval",
                until: plan.map { "you \(self.cluster.howTo(.approve($0), "run: "))" }
                    ?? "you approve the plan that this shows: \(self.cluster.howTo(.planRestore))",
                since: since)
            if self.input.cluster.status.phase != .quorumLost {
                self.event(
                    "RecoveryPlanned",
                    "Quorum is lost; \(self.cluster.howTo(.planRestore, "", " shows what can be restored")).", .warning)
            }
        case .automatic:
            guard overdue else { break }
            if let turn = self.leaveRestoreToPerson() { return turn }
            if self.isLossProven(survivors) { return self.yieldToOtherSite(isRestore: true) ?? self.requestAutomaticRestore() }
            if let turn = self.restartSilent(survivors) { return turn }
            self.block(
                "Restore", "a majority of the members still have their data, and may only be slow",
                until: "they stay unresponsive for as long again after a restart, or you restore the cluster", since: since)
        }
        return self.wait(self.lossMessage(survivors, certain: certain), for: .seconds(1))
    }

    /// Waits while the cluster serves, and its leader or a majority is out of the controller's reach.
    private mutating func awaitMajority() -> RuleResult {
        let silent = self.view.voters.filter { $0.response == nil }.map(\.name).joined(separator: ", ")
        let reason = silent.isEmpty ? "the leader does not respond in time" : "the controller cannot reach \(silent)"
        let isLasting = (self.memory.absences.majority ?? .zero) >= self.spec.recovery.quorumLossWaitFor
        self.block(.changeMembers, reason, until: "it reaches the leader and a majority", isTransient: !isLasting)
        return self.wait("The cluster serves clients, but \(reason).", for: isLasting ? .seconds(1) : Self.busyInterval)
    }

    /// Waits while a majority is out of sight. It may be serving, so only a person can decide to restore the cluster.
    private mutating func awaitEvidence(_ survivors: [MemberView], isOverdue: Bool) -> RuleResult {
        // A restart touches no data, and is all that helps if every member hangs.
        if isOverdue, self.isLeaderMissed || self.spec.recovery.quorumLossMode == .automatic,
            let turn = self.restartSilent(survivors)
        {
            return turn
        }
        let names = self.unobservedVoters
        let doubt = names.isEmpty ? "The members name a leader, but confirm no read" : "\(names) may still be serving clients"
        return self.wait(
            "\(doubt), so it is unknown whether the cluster has quorum, and nothing is restored automatically. "
                + "\(self.lossHint(survivors))If clients can write, repair the network between the controller and the members. "
                + "If those members are down for good, \(self.cluster.howTo(.planRestore, "", " shows what can be restored")).",
            for: .seconds(1))
    }

    /// Restarts hung members while a majority responds but cannot check a login. For example, one voter is cut off from its
    /// peers, one is healthy, and the third would complete a quorum.
    mutating func restartHungMembersWithoutAccess() -> RuleResult? {
        guard self.withheld != nil, let duration = self.memory.absences.quorum,
            duration >= self.spec.recovery.quorumLossWaitFor, self.isLeaderMissed
        else { return nil }
        return self.restartSilent(self.survivors)
    }

    /// A restore would end with a cluster that refuses the controller as well, and could not grow: that is for a person.
    private mutating func leaveRestoreToPerson() -> RuleResult? {
        guard let member = self.view.voters.first(where: { $0.refusal != nil }), let refusal = member.refusal else {
            return nil
        }
        // Without a quorum nobody can log in. Afterwards the controller can: it has root's password.
        if case .user = refusal, let root = self.input.observed.root, root.login != .refused { return nil }
        self.block(
            "Restore", "\(member.name) is running, but refuses the controller: \(refusal.message)",
            until: "it accepts the controller, or you restore the cluster")
        return self.wait("\(member.name) refuses the controller, so nothing is restored automatically.", for: .seconds(1))
    }

    /// Voters whose data is there.
    private var survivors: [MemberView] {
        self.view.voters.filter { $0.process?.data == .present }
    }

    /// Whether too few members are left that have their data and their node, and did not stay silent after a restart.
    private func isLossProven(_ survivors: [MemberView]) -> Bool {
        !self.isMajority { survivors.contains($0) && self.longSilence(of: $0)?.isAfterStart != true && !self.hasLostNode($0) }
    }

    /// The silence of a member, once it has lasted as long as the spec waits for quorum, and as its start may take.
    private func longSilence(of member: MemberView) -> Absences.Silence? {
        let limit = self.spec.recovery.quorumLossWaitFor + self.startAllowance(of: member)
        return self.memory.absences.silent[member.name].flatMap { $0.duration >= limit ? $0 : nil }
    }

    /// Restarts members that run and have not answered for long: one a turn, and each once.
    private mutating func restartSilent(_ survivors: [MemberView]) -> RuleResult? {
        guard self.versionRefusal == nil else { return nil }
        for member in survivors
        where member.isRunning && !member.isUnreachable && self.longSilence(of: member)?.isAfterStart == false {
            if let result = self.yieldToOtherSite(isRestore: false) { return result }
            let start = self.memberStart(member.name, self.joinOptions(for: member))
            let action = Action.restart(member: start, changes: "because it is unresponsive", grace: .seconds(5))
            // The member has responded since its last restart, so that one helped and must not count against this one.
            self.forgetSuccessfulAttempts(at: action)
            let why = "There is no quorum, and \(member.name) does not respond."
            if let turn = self.act(action, why: why, yielding: true) { return turn }
        }
        return nil
    }

    private func lossMessage(_ survivors: [MemberView], certain: Bool) -> String {
        let voters = self.view.voters.count
        let reachable = survivors.filter { !$0.isUnreachable }.map(\.name).joined(separator: ", ")
        let unreachable = survivors.filter(\.isUnreachable).map(\.name).joined(separator: ", ")
        let there = reachable.isEmpty ? "no member's data is" : "the data of \(reachable) is"
        let rest = unreachable.isEmpty ? "" : "; that of \(unreachable) cannot be reached"
        let verdict = certain ? "Quorum cannot recover by itself" : "Quorum did not recover"
        return "\(verdict): of \(voters) voters, \(there) available\(rest). \(self.lossHint(survivors))"
            + "\(self.cluster.sentence(for: .planRestore, " shows what can be restored"))."
    }

    /// The names of the members that are running but do not respond.
    private func hung(of survivors: [MemberView]) -> [String] {
        survivors.filter { $0.isRunning && !$0.isUnreachable && $0.response == nil && $0.refusal == nil }.map(\.name)
    }

    /// What brings members back whose data is there, if anything does.
    private func lossHint(_ survivors: [MemberView]) -> String {
        let withoutNode = survivors.filter(self.hasLostNode).map(\.name)
        if !withoutNode.isEmpty { return "No node has the volume of \(withoutNode.joined(separator: ", ")) any more. " }
        let running = survivors.filter { $0.isRunning && !$0.isUnreachable }
        let silent = self.hung(of: survivors)
        let starting = running.filter { self.startAllowance(of: $0) > .zero && self.longSilence(of: $0) == nil }.map(\.name)
        if !starting.isEmpty {
            return "\(starting.joined(separator: ", ")) may still be loading the database, which can take minutes. "
        }
        if self.isLeaderMissed, running.count == self.view.voters.count, silent.isEmpty {
            return "All of them are running, but cannot reach each other: check the network between their peer URLs. "
        }
        guard self.isLeaderMissed, !silent.isEmpty else { return "" }
        return
            "\(silent.joined(separator: ", ")) "
            + "\(silent.count == 1 ? "is running but unresponsive" : "are running but unresponsive"): check "
            + "\(silent.count == 1 ? "its" : "their") disk and logs. "
    }
}
