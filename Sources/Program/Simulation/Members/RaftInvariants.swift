internal import EtcdWire
internal import MemberCore
internal import Raft
internal import Store

/// Raft's safety properties (Ongaro's thesis, figure 3.2), checked over all members and all of their restarts.
///
/// Each method returns the violation that it finds, or nil.
struct RaftInvariants {
    private struct Term: Hashable {
        var cluster: UInt64
        var number: UInt64
    }

    private struct Position: Hashable {
        var cluster: UInt64
        var index: UInt64
    }

    /// One process of a member, from a start to a crash or exit.
    private struct Run: Equatable {
        var member: Int
        var start: UInt64
    }

    private var leaders: [Term: Run] = [:]
    /// Every entry that a leader has sent, by its term and then its index.
    private var entries: [Term: [UInt64: RaftEntry]] = [:]
    private var appliedTerms: [Position: UInt64] = [:]
    /// The last term and commit index of each member's current run.
    private var progress: [Int: (run: Run, term: UInt64, commit: UInt64)] = [:]

    /// How many terms had a leader.
    var leaderCount: Int { self.leaders.count }

    /// Log matching: entries with equal index and term are equal.
    mutating func check(sent message: RaftMessage, by member: SimulatedMember) -> String? {
        guard message.kind == .append else { return nil }
        for entry in message.entries {
            let term = Term(cluster: member.clusterID, number: entry.term)
            guard let known = self.entries[term, default: [:]].updateValue(entry, forKey: entry.index) else { continue }
            if known.kind != entry.kind || known.data != entry.data {
                return "member \(member.number) sent a second entry with index \(entry.index) and term \(entry.term)"
            }
        }
        return nil
    }

    /// Checks a member after a turn.
    mutating func check(_ member: SimulatedMember) -> String? {
        let state = member.withCore { core in
            (core.raft.status, core.raft.term(at: core.raft.lastIndex) ?? 0, core.store.appliedIndex, core.store.appliedTerm)
        }
        guard let (status, lastTerm, appliedIndex, appliedTerm) = state else { return nil }
        let (run, hardState) = (Run(member: member.number, start: member.starts), status.hardState)
        if status.role == .leader {
            let term = Term(cluster: member.clusterID, number: hardState.term)
            if let other = self.leaders.updateValue(run, forKey: term), other != run {
                return "term \(term.number) was won twice, by member \(other.member) and then by member \(run.member)"
            }
        }
        let last = self.progress.updateValue((run, hardState.term, hardState.commit), forKey: member.number)
        if let last, last.run == run, hardState.term < last.term || hardState.commit < last.commit {
            return "member \(member.number) went back from term \(last.term) and commit \(last.commit) to \(hardState)"
        }
        // Otherwise it would vote for a candidate that lacks committed entries.
        if lastTerm < appliedTerm {
            return "the log of member \(member.number) ends in term \(lastTerm), but it has applied term \(appliedTerm)"
        }
        let position = Position(cluster: member.clusterID, index: appliedIndex)
        if let other = self.appliedTerms.updateValue(appliedTerm, forKey: position), other != appliedTerm {
            return "member \(member.number) applied entry \(appliedIndex) of term \(appliedTerm), another of term \(other)"
        }
        return nil
    }
}
