internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Replacing healthy members, to change their storage class or node, or to spread them. The new member is promoted before the old
// one is removed, and the old one's data is kept.

extension MembershipRules {
    /// How long a move may wait for its new member to start. Rolling restarts and maintenance wait meanwhile.
    private static let moveStartTimeout = Duration.seconds(300)

    mutating func beginPlannedMove() -> RuleResult? {
        if let member = self.memberToReplace, let result = self.replaceAsRequested(member) { return result }
        if let member = self.inOtherStorageClass.first { return self.changeStorageClass(of: member) }
        // A node pool may have no nodes until a pod waits for one, and an operator of one namespace sees none.
        if let (member, move) = self.strandedMove ?? self.misplaced.first.map({ ($0, MemberMove(.stranded)) }) {
            guard self.mayMove(member) else { return nil }
            return self.begin(move, of: member, because: "its volume cannot follow its pod to another node")
        }
        if self.concentrations.isEmpty {
            self.state.moveAttempts = 0
            return nil
        }
        // A rollout comes first, unless it is stalled.
        let isRollingOut = !self.outdated.isEmpty && (!self.hasRolloutFailed || self.changesEngine)
        guard !self.isPinnedToHosts, !self.hasGivenUpMoves, !isRollingOut, self.differing.isEmpty,
            self.view.listed.allSatisfy({ $0.isHealthy && !$0.isUnreachable }), self.operation == nil,
            let (member, move, cause) = self.spreadingMove
        else { return nil }
        // A host that has just come back may fail again. The wait starts anew whenever a turn does not get here.
        let action = "Spread members"
        let since = self.cluster.status.blocked.first { $0.action == action }?.since ?? self.now
        let due = since + self.spec.recovery.memberLossReplaceAfter
        guard due <= self.now else {
            self.block(
                action, cause.description,
                until: "the move has been possible for spec.recovery.memberLoss.replaceAfter, at \(due)", isTransient: true)
            return nil
        }
        return self.begin(move, of: member, because: cause.description)
    }

    private mutating func replaceAsRequested(_ member: MemberView) -> RuleResult? {
        guard self.mayMove(member) else { return nil }
        let move = self.move(of: member, for: .requested)
        guard self.spec.runtime.hosts != nil, self.availableHosts(for: move).isEmpty else {
            return self.begin(move, of: member, because: "that was requested")
        }
        // Its own host is free once it has left. The data must stay on two others meanwhile.
        let host = self.input.observed.hosts.first { $0.name == member.host }
        guard self.view.voters.count >= 3, host?.isSchedulable == true, host?.isReady == true else {
            self.block("Replace \(member.name)", "no other host is available", until: self.hostRemedy)
            return nil
        }
        guard self.mayRemove(member) else { return nil }
        self.begin(
            .removeMember(member.name, id: nil, isReplaced: true), step: .removeMember,
            intent: "Replace \(member.name) on its own host, as requested.")
        return self.continueRemoval()
    }

    private mutating func changeStorageClass(of member: MemberView) -> RuleResult? {
        if let obstacle = self.input.observed.volumes?.classObstacle {
            self.block("Move \(member.name)", obstacle.reason, until: obstacle.remedy)
            return nil
        }
        guard self.mayMove(member) else { return nil }
        return self.begin(self.move(of: member, for: .storageClass), of: member, because: "the storage class has changed")
    }

    /// Whether a member that must move can do so now. Otherwise the status says why not.
    private mutating func mayMove(_ member: MemberView) -> Bool {
        let action = "Move \(member.name)"
        guard !self.hasGivenUpMoves else {
            self.block(action, "no new member could replace it", until: self.moveRetry)
            return false
        }
        // A new member starts with the others' engine, which the spec's image may no longer have.
        guard !self.changesEngine else {
            self.block(action, "the engine is changed first", until: "every member runs spec.engine", isTransient: true)
            return false
        }
        return self.allHealthy(toDo: action) && self.differing.isEmpty && self.operation == nil
    }

    private mutating func begin(_ move: MemberMove, of member: MemberView, because cause: String) -> RuleResult? {
        self.state.moveAttempts += 1
        self.event("MemberMoving", "\(member.name) is being replaced: \(cause).")
        return self.beginAddition(replacing: member.name, as: move)
    }

    /// Whether the planned move in progress goes on.
    /// - Parameter new: The new member, which is not a voter yet; nil until it is provisioned.
    mutating func continues(_ move: MemberMove, from old: String?, to new: MemberView?) -> Bool {
        // The repair of a lost member must not wait for a move, or be bound by its exclusions.
        let needsRepair = self.view.voters.contains { $0.isLost || !$0.isHealthy && self.isOverdue($0) }
        if needsRepair, new?.isHealthy != true { return false }
        if let new, new.entry == nil, !move.allows(host: new.host, zone: self.location(of: new.host, in: .zone)) {
            return false
        }
        let hasStarted = new?.isRunning == true || new?.process?.data == .present
        if self.changesEngine, !hasStarted { return false }
        if !hasStarted, let start = self.operation?.startedAt, self.now - start > Self.moveStartTimeout {
            self.state.moveAttempts = Self.maxMoveAttempts
            return false
        }
        switch move.reason {
        case .storageClass: return self.inOtherStorageClass.contains { $0.name == old }
        case .requested: return self.memberToReplace?.name == old
        case .repair: return self.mayReturn(old)
        case .stranded: return self.stranded.contains { $0.name == old }
        case .spread: return !self.concentrations.isEmpty && (new != nil || !self.availableHosts(for: move).isEmpty)
        }
    }
}

extension RuleContext {
    /// Each failed attempt may leave a volume behind, so their number is limited.
    private static var maxMoveAttempts: Int { 3 }

    var hasGivenUpMoves: Bool { self.status.moveAttempts >= Self.maxMoveAttempts }
    var moveRetry: String { "the spec changes, as with: \(self.cluster.howTo(.pause)); \(self.cluster.howTo(.resume))" }

    /// The voter that `quorate replace` named.
    var memberToReplace: MemberView? {
        guard self.mode == .managed,
            let id = self.cluster.metadata.annotations[replaceMemberAnnotation].flatMap({ UInt64($0, radix: 16) })
        else { return nil }
        return self.view.voters.first { $0.id == id }
    }

    /// Voters whose PVC is not in the storage class of the spec, the leader last.
    var inOtherStorageClass: [MemberView] {
        self.leaderLast(self.view.voters.filter { self.input.observed.volumes?.otherClassMembers.contains($0.name) == true })
    }
}
