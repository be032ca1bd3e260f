internal import ClusterState
internal import EtcdWire
internal import Resources

// What scheduled defragmentation, NOSPACE recovery and engine changes share.

extension RuleContext {
    /// Defragments a member. A leader first hands over, since a member does nothing else while it rewrites its database.
    mutating func defragment(_ member: MemberView, _ endpoint: String, why: String, yielding: Bool) -> RuleResult? {
        let action = Action.defragment(member: member.name, endpoint: endpoint)
        if member.name == self.view.leader, self.isDue(action), self.jobs[.defragmentation] == nil,
            let heir = self.successors(of: member).first, let id = heir.entry?.id
        {
            return self.act(
                .moveLeader(to: heir.name, id: id, leader: endpoint),
                why: "\(member.name) is the leader, and is about to be defragmented.", yielding: yielding)
        }
        return self.act(action, why: why, yielding: yielding)
    }

    /// The healthy voters, the leader last.
    var followersFirst: [MemberView] {
        let healthy = self.view.voters.filter(\.isHealthy)
        return healthy.filter { $0.name != self.view.leader } + healthy.filter { $0.name == self.view.leader }
    }
}

extension MemberView {
    /// The share of its quota from which a database counts as full.
    static let fullShare = 0.9

    var defragmentation: Action { .defragment(member: self.name, endpoint: self.endpoint ?? "") }

    /// The share of its database file that is free pages; 0 if it does not respond.
    var freeShare: Double {
        guard let response = self.response, response.dbSize > 0 else { return 0 }
        return 1 - Double(response.dbSizeInUse) / Double(response.dbSize)
    }

    /// Whether it responds, and its database file takes at least this share of a quota in bytes.
    func fills(_ share: Double, of quota: Int64) -> Bool { Double(self.response?.dbSize ?? 0) >= share * Double(quota) }
}
