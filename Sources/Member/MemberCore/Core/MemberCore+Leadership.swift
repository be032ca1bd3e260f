internal import EtcdWire
internal import Platform
internal import Raft

/// Changes of the leader: what waits for the next one, and how soon there is one.
extension MemberCore {
    // MARK: Proposals

    /// All proposals of a turn at once. Those of clients wait where nobody leads.
    mutating func proposeBatch() {
        self.proposePostponed()
        if !self.ownBatch.isEmpty {
            // Made again by whoever leads then, where they still make sense.
            try? self.raft.propose(self.ownBatch)
            self.ownBatch.removeAll(keepingCapacity: true)
        }
        guard !self.batch.isEmpty else { return }
        defer { self.batch.removeAll(keepingCapacity: true) }
        let deadline = self.uptime + self.requestTimeout
        guard !self.holdsProposals else { return self.postponed.add(self.batchMessage, until: deadline) }
        do throws(RaftRefusal) { try self.raft.propose(self.batch) } catch {
            self.postpone(self.batchMessage, error, until: deadline)
        }
    }

    /// Whether proposals wait for this member's disk.
    var holdsProposals: Bool { self.isLeader && self.isBacklogged }

    private var batchMessage: RaftMessage {
        var message = RaftMessage(.proposal, to: self.identity.memberID, from: self.identity.memberID)
        message.entries = ArraySlice(self.batch.map { RaftEntry(term: 0, index: 0, data: $0) })
        return message
    }

    mutating func postpone(_ message: RaftMessage, _ refusal: RaftRefusal, until deadline: Duration) {
        if refusal.isTransient { self.postponed.add(message, until: deadline) }
    }

    private mutating func proposePostponed() {
        guard !self.postponed.isEmpty, self.leader != 0, self.raft.leadTransferee == 0, !self.holdsProposals else { return }
        for (message, deadline) in self.postponed.removeAll(at: self.uptime) {
            do throws(RaftRefusal) { try self.raft.step(message) } catch { self.postpone(message, error, until: deadline) }
        }
    }

    /// Somebody else leads now: what waited for that goes to them.
    mutating func leaderChanged() {
        self.counts.leaderChanges += 1
        self.proposePostponed()
        self.reads.leaderChanged()
        self.requestReadIndex()
    }

    // MARK: A leader that is gone

    /// All connections with a peer have ended, as they do when its process does. Where it led, followers ask each other for
    /// votes at once instead of waiting for an election timeout. Should it lead on, whoever still hears it votes for nobody,
    /// and no term begins: that is what pre-votes are for.
    mutating func disconnected(_ id: UInt64) {
        guard id == self.leader, self.raft.role == .follower, self.configuration.preVote else { return }
        let heirs = self.raft.confState.voters.filter { $0 != id }.sorted()
        guard let place = heirs.firstIndex(of: self.identity.memberID) else { return }
        self.raft.forgetLeader()
        // One after another, so that they do not take each other's votes; and again, for who has not noticed yet refuses.
        let heartbeat = self.configuration.heartbeatInterval
        self.succession = Succession(
            term: self.raft.term, at: self.uptime + heartbeat * place, interval: heartbeat * heirs.count,
            until: self.uptime + self.configuration.electionTimeout)
    }

    /// Whether no other member can lead, so that waiting for an election timeout would only delay a start or a restore. An
    /// uncommitted entry might add a voter.
    private var isOnlyVoter: Bool {
        self.raft.committed == self.raft.lastIndex && self.raft.confState.voters.elementsEqual([self.identity.memberID])
    }

    mutating func campaignIfDue() {
        if self.leader == 0, self.raft.role == .follower, self.isOnlyVoter { self.raft.campaign() }
        guard var succession = self.succession else { return }
        guard self.leader == 0, self.raft.term == succession.term, self.uptime < succession.until else {
            self.succession = nil
            return
        }
        guard self.uptime >= succession.at else { return }
        succession.at += succession.interval
        self.succession = succession
        self.raft.campaign()
    }

    // MARK: Leadership transfer

    /// The other voters that are connected and respond to this leader. Raft's progress does not show that: in an idle cluster a
    /// stopped follower has the whole log, and it counts as recently active for up to an election timeout.
    var respondingVoters: [UInt64] {
        self.contacts.responding(
            among: self.raft.confState.voters.filter { $0 != self.identity.memberID },
            tolerance: self.configuration.heartbeatInterval * 3)
    }

    /// Transfers the leadership before the member stops. The caller gets its response when another member leads, when none
    /// can, or after an election timeout.
    mutating func resign(_ caller: Caller) {
        guard self.isLeader else {
            return self.effects.answers.append((caller, .success(.other(HeaderResponse()))))
        }
        self.moves.append(LeaderMove(caller: caller, target: nil, deadline: self.uptime + self.configuration.electionTimeout))
        self.chooseSuccessor()
    }

    /// While the leader resigns, transfers to the responding voter with the longest log. If that one stops responding, it is
    /// replaced as soon as another has caught up with it.
    mutating func chooseSuccessor() {
        guard self.moves.contains(where: { $0.target == nil && self.uptime < $0.deadline }), self.isLeader else { return }
        let (responding, current) = (self.respondingVoters, self.raft.leadTransferee)
        guard !responding.contains(current) else { return }
        let progress = self.raft.status.progress
        let minimumMatch = progress.first { $0.id == current }?.match ?? 0
        let candidates = progress.filter { responding.contains($0.id) && $0.match >= minimumMatch }
        if let successor = candidates.max(by: { $0.match < $1.match }) { self.raft.transferLeadership(to: successor.id) }
    }

    /// Whether a member that resigns has nothing more to wait for.
    var hasResigned: Bool { self.leader != 0 && !self.isLeader || self.respondingVoters.isEmpty }
}

/// When a follower whose leader is gone asks for votes.
struct Succession {
    /// In which the leader was lost.
    var term: UInt64
    var at: Duration
    /// After which it asks again.
    var interval: Duration
    /// From when on raft's own timeout is enough.
    var until: Duration
}
