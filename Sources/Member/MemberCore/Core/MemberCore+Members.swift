internal import EtcdWire
internal import Platform
internal import Raft
internal import Store

/// Changes of the cluster's members.
extension MemberCore {
    mutating func addMember(_ caller: Caller, _ request: MemberAddRequest) {
        guard request.hasValidURLs else { return self.refuse(caller, .badPeerURLs) }
        let seconds = self.now.seconds
        let token = self.configuration.initialClusterToken
        let id = MemberIdentity.memberID(peerURLs: request.peerURLs, token: token, seconds: seconds)
        let taken = Set(self.store.members.flatMap(\.peerURLs))
        guard self.store.members.allSatisfy({ $0.id != id }) else { return self.refuse(caller, .memberExists) }
        guard taken.isDisjoint(with: request.peerURLs) else { return self.refuse(caller, .peerURLExists) }
        if let error = self.refusal(ofAdding: request) { return self.refuse(caller, error) }
        let member = ClusterMember(id: id, peerURLs: request.peerURLs.sorted(), isLearner: request.isLearner)
        let kind: ConfChange.Kind = request.isLearner ? .addLearnerNode : .addNode
        self.propose(caller, .memberAdd(added: id), ConfChange(kind: kind, nodeID: id, context: member.changeContext()))
    }

    mutating func removeMember(_ caller: Caller, _ id: UInt64) {
        guard let member = self.store.members.first(where: { $0.id == id }) else { return self.refuse(caller, .memberNotFound) }
        if let error = self.refusal(ofRemoving: member) { return self.refuse(caller, error) }
        self.propose(caller, .members, ConfChange(kind: .removeNode, nodeID: id))
    }

    mutating func updateMember(_ caller: Caller, _ request: MemberUpdateRequest) {
        guard let known = self.store.members.first(where: { $0.id == request.id }) else {
            return self.refuse(caller, .memberNotFound)
        }
        // etcd takes anything here, and its members fail when they dial it.
        guard !request.peerURLs.isEmpty, request.peerURLs.allSatisfy(PeerURL.isValid) else {
            return self.refuse(caller, .badPeerURLs)
        }
        let member = ClusterMember(id: request.id, peerURLs: request.peerURLs.sorted(), isLearner: known.isLearner)
        self.propose(
            caller, .members, ConfChange(kind: .updateNode, nodeID: request.id, context: member.json()))
    }

    mutating func promoteMember(_ caller: Caller, _ id: UInt64, by who: Credentials?) {
        guard let member = self.store.members.first(where: { $0.id == id }) else { return self.refuse(caller, .memberNotFound) }
        guard member.isLearner else { return self.refuse(caller, .memberNotLearner) }
        guard self.isLeader else { return self.forward(.promote(caller, id, token: who?.token), caller) }
        let match = self.raft.status.progress.first { $0.id == id }?.match ?? 0
        guard Double(match) >= 0.9 * Double(self.raft.lastIndex) else { return self.refuse(caller, .learnerNotReady) }
        if let error = self.refusalOfPromoting { return self.refuse(caller, error) }
        var promoted = member
        promoted.isLearner = false
        self.propose(
            caller, .members,
            ConfChange(kind: .addNode, nodeID: id, context: promoted.changeContext(isPromotion: true)))
    }

    mutating func moveLeader(_ caller: Caller, to id: UInt64) {
        guard self.isLeader else { return self.refuse(caller, .notLeader) }
        guard self.raft.confState.voters.contains(id) else { return self.refuse(caller, .badLeaderTransferee) }
        self.raft.transferLeadership(to: id)
        self.moves.append(LeaderMove(caller: caller, target: id, deadline: self.uptime + self.requestTimeout))
    }

    /// A move of the leadership is done once this member knows that its target leads. etcd waits for as long as the client
    /// does.
    mutating func respondToMoves() {
        guard !self.moves.isEmpty else { return }
        let moves = self.moves
        self.moves = []
        for move in moves {
            if move.target == self.leader || move.target == nil && self.hasResigned {
                // Without a header, as etcd's.
                self.effects.answers.append((move.caller, .success(.other(HeaderResponse()))))
            } else if move.deadline <= self.uptime {
                self.refuse(move.caller, .leaderMoveTimedOut)
            } else {
                self.moves.append(move)
            }
        }
    }

    private mutating func refuse(_ caller: Caller, _ error: StoreError) {
        self.effects.answers.append((caller, .failure(error)))
    }

    private mutating func propose(_ caller: Caller, _ kind: Proposals.Kind, _ change: ConfChange) {
        do throws(ConfChangeRefused) { try self.raft.check(change) } catch { return self.refuse(caller, .notEnoughStarted) }
        var change = change
        change.id = self.proposals.add(caller, kind, until: self.uptime + self.requestTimeout)
        // After what came before it in this turn.
        self.proposeBatch()
        do throws(RaftRefusal) { try self.raft.proposeConfChange(change) } catch {
            guard let waiter = self.proposals.remove(change.id) else { return }
            self.refuse(waiter.caller, error.reason == .noLeader ? .noLeader : .unhealthy)
        }
    }

    // MARK: What etcd's `--strict-reconfig-check` refuses

    private var voters: [ClusterMember] { self.store.members.filter { !$0.isLearner } }

    /// Whether this member has heard another one for long enough; itself it always has.
    private func isConnected(_ member: ClusterMember) -> Bool {
        member.id == self.identity.memberID || self.contacts.isSettled(member.id, at: self.uptime)
    }

    /// The connected voters must be a quorum of the cluster with the new member, even if that is a learner: it is to vote soon.
    /// So five members can add one while one is down, and three cannot.
    private func refusal(ofAdding request: MemberAddRequest) -> StoreError? {
        guard self.configuration.strictReconfigCheck else { return nil }
        let voters = self.voters
        let started = voters.count { !$0.name.isEmpty }
        // The second member of a cluster cannot be waited for before it is added.
        let isSecond = started == 1 && voters.count == 1
        if !request.isLearner, !isSecond, started < (voters.count + 1) / 2 + 1 { return .notEnoughStarted }
        let connected = voters.count { self.isConnected($0) }
        return voters.count == 1 || connected >= (voters.count + 1) / 2 + 1 ? nil : .unhealthy
    }

    /// The learner has started, or it would not be in sync.
    private var refusalOfPromoting: StoreError? {
        guard self.configuration.strictReconfigCheck else { return nil }
        let voters = self.voters
        return voters.count { !$0.name.isEmpty } + 1 < (voters.count + 1) / 2 + 1 ? .notEnoughStarted : nil
    }

    /// A voter that is gone takes nothing with it; one that is there must leave a quorum of others that are.
    private func refusal(ofRemoving member: ClusterMember) -> StoreError? {
        guard self.configuration.strictReconfigCheck, !member.isLearner else { return nil }
        let voters = self.voters
        let quorum = (voters.count - 1) / 2 + 1
        guard voters.count(where: { !$0.name.isEmpty && $0.id != member.id }) >= quorum else { return .notEnoughStarted }
        if member.id != self.identity.memberID, !self.contacts.isHeard(member.id) { return nil }
        return voters.count(where: { self.isConnected($0) }) - 1 < quorum ? .unhealthy : nil
    }

    // MARK: What members tell of themselves

    private var ownRow: ClusterMember? { self.store.members.first { $0.id == self.identity.memberID } }

    /// Whether the cluster knows this member by its name and client URLs, as far as this member has applied.
    package var isPublished: Bool {
        guard let own = self.ownRow else { return false }
        return own.name == self.configuration.name && own.clientURLs == self.configuration.advertiseClientURLs
    }

    /// Tells the cluster this member's name and client URLs until it knows them; and as its leader, its version.
    mutating func publish() {
        guard self.leader != 0 else { return }
        if let last = self.lastPublication, self.uptime - last < self.requestTimeout { return }
        var isNew = false
        if !self.isPublished, var member = self.ownRow {
            member.name = self.configuration.name
            member.clientURLs = self.configuration.advertiseClientURLs
            self.publish(member)
            isNew = true
        }
        // There is nobody to ask. Data of 3.4 stays what 3.4 can go on with.
        let isOf34 = self.configuration.level == .v35 && self.store.clusterVersion?.hasPrefix("3.4.") == true
        if self.isLeader, self.store.members.count == 1, !isOf34, self.agreeOnVersion([:]) { isNew = true }
        if isNew { self.lastPublication = self.uptime }
    }
}

extension MemberAddRequest {
    var hasValidURLs: Bool { !self.peerURLs.isEmpty && self.peerURLs.allSatisfy(PeerURL.isValid) }
}

/// A move of the leadership that a client waits for.
struct LeaderMove: Sendable {
    var caller: MemberCore.Caller
    /// Nil if the leader resigns, and any other member will do.
    var target: UInt64?
    var deadline: Duration
}
