internal import ClusterState
internal import Resources
internal import Runtimes

// A member is stranded if no node that has its volume would take its next pod: the spec names other nodes, or its node is being
// drained. Its pod stays, and a new member joins before it leaves.

extension RuleContext {
    /// The leader last.
    var stranded: [MemberView] {
        self.leaderLast(self.view.voters.filter { self.input.observed.volumes?.strandedMembers.contains($0.name) == true })
    }

    /// Those whose node the spec excludes.
    var misplaced: [MemberView] {
        self.stranded.filter { self.input.observed.volumes?.misplacedMembers.contains($0.name) == true }
    }

    /// The moves that could replace a stranded member, the one with the best spread first.
    private func moves(of member: MemberView) -> [MemberMove] {
        var spread = self.move(of: member, for: .stranded)
        spread.excludedHosts = Set(self.view.voters.compactMap(\.host)).sorted()
        var ownNode = spread
        ownNode.excludedZones = []
        // Only the spec can make members share a node.
        return [spread, ownNode] + (self.misplaced.contains(member) ? [MemberMove(.stranded)] : [])
    }

    /// The next move for which a node is available.
    var strandedMove: (member: MemberView, move: MemberMove)? {
        let candidates = self.stranded.flatMap { member in self.moves(of: member).enumerated().map { (member, $1, $0) } }
        return candidates.filter { !self.availableHosts(for: $0.1).isEmpty }.min { $0.2 < $1.2 }.map { ($0.0, $0.1) }
    }

    /// Whether a member has lost its pod, cannot get another one, and a free node could take its replacement.
    func isDownAndReplaceable(_ member: MemberView) -> Bool {
        (!member.isRunning && self.stranded.contains(member) || self.hasLostNode(member))
            && self.moves(of: member).contains { !self.availableHosts(for: $0).isEmpty }
    }
}

extension MembershipRules {
    /// Reports a drain that cannot finish: the quorum needs the member, and no node is free for its replacement.
    mutating func reportBlockedDrain() {
        guard self.spec.replicas < 3, self.view.listed.count <= self.spec.replicas, self.strandedMove == nil,
            let member = self.stranded.first(where: self.isDrained), let node = member.host
        else { return }
        self.block(
            "Drain \(node)", "the quorum needs \(member.name), whose volume is on that node, and no other node is free",
            until: "a node is added, or this one is uncordoned; or, to accept an outage until then, spec.paused is true")
    }

    /// Whether a rolling restart must wait, because it would take a stranded member's pod away.
    mutating func waitsForStrandedMember(toDo action: String) -> Bool {
        guard let member = self.stranded.first(where: { $0.process?.isPodOutdated == true }) else { return false }
        // Otherwise the move reports what it waits for.
        if self.changesEngine || self.misplaced.isEmpty && self.strandedMove == nil {
            self.block(
                action, "\(member.name) needs a new pod, which no node that has its volume would take",
                until: self.misplaced.isEmpty
                    ? "its node is uncordoned" : "the change of placement is reverted until the engine has been changed")
        }
        return true
    }
}
