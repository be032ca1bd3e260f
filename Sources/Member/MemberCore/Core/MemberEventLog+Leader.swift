internal import Raft
internal import Store

/// Who leads, and why there is an election.
extension MemberEventLog {
    mutating func seeElections(_ before: View, at uptime: Duration) -> [MemberLogLine] {
        var lines: [MemberLogLine] = []
        let (elections, term) = (self.view.elections, self.view.term)
        if elections.begun != before.elections.begun {
            self.elections += 1
            // Those that follow come to nothing like the first, and are counted.
            lines.append(
                MemberLogLine(
                    self.elections == 1 ? .info : .debug, "is starting a new election at term \(term): \(self.reason)",
                    ["term": "\(term)", "reason": self.reason]))
        }
        if elections.lost != before.elections.lost {
            self.defeats += 1
            let names = elections.refusedBy.map { self.name(of: $0) }.joined(separator: ", ")
            lines.append(
                MemberLogLine(
                    self.defeats == 1 ? .info : .debug,
                    "lost the election at term \(term): refused by \(names), which still hear a leader, voted for another "
                        + "member, or have a longer log",
                    ["term": "\(term)", "refused-by": names]))
        }
        return lines
    }

    private var reason: String {
        let elections = self.view.elections
        let leader = self.lastLeader.id
        if elections.isTransfer { return "the leader is transferring leadership to this member" }
        if self.view.isSuccession { return "all connections with the leader \(self.name(of: leader)) have ended" }
        let waited = (self.heartbeatInterval * elections.ticks).forPeople
        if leader == 0 { return "heard from no leader for \(waited)" }
        if leader == self.identity.memberID {
            return "this member was the leader, and there has been no new leader for \(waited)"
        }
        return "no heartbeat from the leader \(self.name(of: leader)) for \(waited)"
    }

    mutating func seeLeader(_ before: View, at uptime: Duration) -> [MemberLogLine] {
        let (leader, term) = (self.view.leader, self.view.term)
        guard leader != 0 else {
            if self.leaderless == nil {
                self.leaderless = Lasting(since: uptime, timeout: self.electionTimeout * 2)
            }
            return []
        }
        defer {
            self.leaderless = nil
            self.lastLeader = (leader, term)
            self.elections = 0
            self.defeats = 0
        }
        let wasMissed = self.leaderless?.isTold == true
        guard (leader, term) != self.lastLeader || wasMissed else { return [] }
        var text =
            leader == self.identity.memberID
            ? "became leader at term \(term)" : "elected leader \(self.name(of: leader)) at term \(term)"
        var fields = self.fields(of: leader, as: "leader").merging(["term": "\(term)"]) { $1 }
        if self.lastLeader.id != 0, self.lastLeader.id != leader {
            text += ", after \(self.name(of: self.lastLeader.id))"
        }
        if let leaderless {
            let took = uptime - leaderless.since
            fields["took"] = took.inField
            text += "; there was no leader for \(took.forPeople)"
        }
        return [MemberLogLine(.info, text, fields)]
    }

    mutating func lookAtLeader(at uptime: Duration) -> [MemberLogLine] {
        guard self.leaderless?.isDue(at: uptime) == true, let leaderless else { return [] }
        let took = uptime - leaderless.since
        var parts: [String] = []
        var fields = ["took": took.inField, "term": "\(self.view.term)"]
        switch self.lastLeader.id {
        case 0: break
        case self.identity.memberID: parts.append("lost leader: this member was the leader until a majority stopped responding")
        case let id:
            parts.append("lost leader \(self.name(of: id)) at term \(self.lastLeader.term)")
            fields.merge(self.fields(of: id, as: "leader")) { $1 }
        }
        let voters = self.members.filter { !$0.isLearner }.map(\.id)
        if !voters.isEmpty {
            let own = self.identity.memberID
            let reached = voters.filter { $0 == own || self.reaches[$0]?.isHeard == true }.count
            let quorum = voters.count / 2 + 1
            parts.append("\(reached) of \(voters.count) voters respond, and \(quorum) are needed")
            (fields["voters"], fields["reached"]) = ("\(voters.count)", "\(reached)")
        }
        for member in self.members {
            guard let reach = self.reaches[member.id], !reach.isHeard else { continue }
            parts.append("cannot reach \(self.name(of: member.id)) at \(reach.url): \(reach.reason)")
        }
        if self.elections > 0 { parts.append("elections that this member started: \(self.elections)") }
        let details = parts.isEmpty ? "" : ": " + parts.joined(separator: "; ")
        return [MemberLogLine(.warning, "no leader for \(took.forPeople)\(details)", fields)]
    }
}
