internal import ClusterState

extension RuleContext {
    /// The voters that a leader may transfer its leadership to, best first: healthy ones whose data is not known to differ.
    /// Those that lag come last, because the cluster takes no writes until the successor has caught up.
    func successors(of leader: MemberView) -> [MemberView] {
        let differing = self.differing
        let eligible = self.view.voters.filter { $0.name != leader.name && $0.isHealthy && !differing.contains($0) }
        return eligible.filter { self.isCaughtUp($0) } + eligible.filter { !self.isCaughtUp($0) }
    }

    /// Whether a member has applied all but 1,000 of the leader's entries.
    func isCaughtUp(_ member: MemberView) -> Bool { self.lag(of: member) <= 1_000 }
}
