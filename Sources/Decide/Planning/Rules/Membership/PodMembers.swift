internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// What is different for members in pods: the scheduler finds them nodes, and each name is used once.

extension MembershipRules {
    /// Whether a member could go nowhere.
    var hasNoFreeHost: Bool { self.spec.runtime.hosts != nil && self.freeHost(besides: []) == nil }

    /// Gives new members names, and notes in the status which were given: it is stored before anything is made.
    ///
    /// On pods a name that was ever used is not used again. A pod may hang on a lost node for days, and a claim may have data
    /// of a former member.
    mutating func takeNames(_ count: Int) -> [String] {
        let first = self.lastNumber + 1
        self.state.lastMemberNumber = first + count - 1
        return (first..<first + count).map { "\(self.name)-\($0)" }
    }

    private var lastNumber: Int {
        var names = self.view.members.map(\.name) + self.view.abandoned + self.status.members.map(\.name)
        names += self.view.members.compactMap { $0.entry?.name }
        names += self.input.observed.takenNames
        names += self.input.observed.removed?.data.map(\.member) ?? []
        let numbers = names.filter { $0.hasPrefix("\(self.name)-") }.compactMap { Int($0.dropFirst(self.name.count + 1)) }
        return max(self.status.lastMemberNumber, numbers.max() ?? 0, 0)
    }

    /// Whether a voter is away that has its data, and counts again when it comes back.
    ///
    /// Only the scheduler knows whether a node is free for another. So the pod of the new one comes first, and the old one
    /// stays a member until that is up.
    func mayReturn(_ name: String?) -> Bool {
        guard self.runtime.reschedulesMembers, let member = name.flatMap({ self.view[$0] }) else { return false }
        return member.entry != nil && !member.isLearner && !member.isHealthy && !member.isLost
    }

    /// Keeps the replacement of a member that may return off the other voters' nodes. There it would survive no further loss of
    /// a node, so the member is worth waiting for. Nil if it shares its node already.
    func repair(of member: MemberView) -> MemberMove? {
        let hosts = Set(self.view.voters.filter { $0 != member }.compactMap(\.host))
        guard !hosts.contains(member.host ?? "") else { return nil }
        var move = MemberMove(.repair)
        move.excludedHosts = hosts.sorted()
        return move
    }

    /// Blocks the removal of a member that serves clients until the client Service uses the members that stay. A pod becomes
    /// ready some seconds after its member was promoted; after a minute, the wait is reported as needing a person.
    /// - Returns: Nil if the member may be removed.
    mutating func awaitClientService(toRemove victim: MemberView) -> BlockedAction? {
        let absent = self.input.observed.volumes?.membersOutOfService ?? []
        let names = self.view.voters.filter { $0 != victim && $0.isHealthy && absent.contains($0.name) }.map(\.name)
        guard victim.isHealthy, !self.differing.contains(victim), !absent.contains(victim.name), !names.isEmpty else {
            return nil
        }
        let action = "RemoveMember \(victim.name)"
        let since = self.cluster.status.blocked.first { $0.action == action }?.since ?? self.now
        self.block(
            action, "the client Service does not use \(names.joined(separator: ", ")) yet",
            until: "the pod is ready; see kubectl -n \(self.cluster.metadata.namespace) describe pod \(names[0])",
            since: since, isTransient: self.now - since < .seconds(60))
        return self.blocked.last
    }

    /// Gives kube-proxy two seconds to send new connections elsewhere. A pod leaves the client Service when its removal begins.
    func awaitClientsLeaving(_ member: MemberView, since start: Timestamp) -> RuleResult? {
        let rest = start + .seconds(2) - self.now
        guard self.runtime.reschedulesMembers, member.isHealthy, !member.isLearner, !member.isAdopted, rest > .zero,
            rest <= .seconds(2)
        else { return nil }
        return self.wait("Waiting for the client Service to drop \(member.name).", for: min(rest, .milliseconds(500)))
    }

    /// A new member whose pod is up, and that has not joined yet.
    var spare: String? {
        self.view.members.first {
            $0.entry == nil && !$0.isRunning && !$0.isUnreachable && !$0.isFormer && $0.process?.data == .empty
        }?.name
    }
}

extension RuleContext {
    /// Whether something else has the name that a new member was to get.
    func isTaken(_ name: String) -> Bool {
        if self.runtime.needsFreshNames { return self.view[name] == nil && self.input.observed.takenNames.contains(name) }
        // A host that does not respond still has a directory of that name. If no other host is free, it is waited for.
        return self.view.abandoned.contains(name) && !self.availableHosts(for: self.operation?.move).isEmpty
    }

    /// Whether a member's pod was asked for, and has not been up yet.
    func awaitsPod(_ name: String) -> Bool {
        self.view[name]?.process.map { self.awaitsPod($0) } ?? false
    }

    func awaitsPod(_ process: MemberProcess) -> Bool {
        self.runtime.provisionsAsynchronously && process.isUnreachable && process.pid == nil && process.data == .empty
    }
}
