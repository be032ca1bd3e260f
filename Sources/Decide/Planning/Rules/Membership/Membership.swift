internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Brings the member list to what the spec wants, one change at a time. Each step compares the live list with the spec
    /// again, so the spec may change midway.
    mutating func changeMembership() -> RuleResult? {
        guard self.view.isQuorate else { return nil }
        if let hold = self.adoptionHold {
            self.block(Self.takeOver, hold.reason, until: hold.until)
            return nil
        }
        guard !self.withholdUntilSnapshot() else { return nil }
        self.countStrays()
        self.forgetFailuresOfSoundHosts()
        self.reportBlockedDrain()
        if let refusal = self.userRefusal {
            self.withholdChange(because: refusal)
            return nil
        }
        return self.nextChange()
    }

    private mutating func nextChange() -> RuleResult? {
        if let turn = self.leadWithRightData() { return turn }
        switch self.operation?.change {
        case .addMember(let name, let replaced): return self.continueAddition(of: name, replacing: replaced)
        case .removeMember: return self.continueRemoval()
        case .bootstrap, .restore, .delete: return nil
        case .freeSpace, nil: break
        }
        return self.retireStray() ?? self.replaceBroken() ?? self.adoptLearner()
            ?? (self.isAdopting ? self.replaceAdopted() : self.scale())
    }

    /// Reports the membership change that is due without starting it, because etcd would refuse it midway.
    private mutating func withholdChange(because refusal: String) {
        var trial = self
        guard trial.nextChange() != nil else { return }
        let intent = trial.operation.map { $0.member == nil ? "" : "\($0.intent) " } ?? ""
        self.block("Change members", "\(intent)etcd refuses the controller: \(refusal)", until: self.userRemedy)
    }

    /// Lets another member lead where the one that leads differs: a new one would get its data.
    private mutating func leadWithRightData() -> RuleResult? {
        guard let leader = self.differing.first(where: { $0.name == self.view.leader }) else { return nil }
        return self.moveLeaderAway(from: leader)
    }

    // MARK: Adding

    private mutating func scale() -> RuleResult? {
        let voters = self.view.voters
        if voters.count < self.spec.replicas {
            // The upgrade comes first: a new pod has the spec's image, which may lack the engine that the others still run.
            if self.runtime.reschedulesMembers, self.changesEngine, self.versionRefusal == nil,
                self.input.observed.engineRefusal == nil, voters.count >= 3, self.engine(for: nil) != self.wantedEngine
            {
                return nil
            }
            guard self.allHealthy(toDo: "AddMember") else { return nil }
            return self.beginAddition(replacing: nil)
        }
        if voters.count > self.spec.replicas {
            guard let victim = self.victim() else { return nil }
            if let block = self.awaitClientService(toRemove: victim) {
                // A lasting wait must not hold up the rolling restart that may end it.
                guard block.goesOnByItself else { return nil }
                return self.wait("Waiting to remove \(victim.name): \(block.reason).", for: .milliseconds(250))
            }
            if victim.isHealthy, !victim.isLost, !self.differing.contains(victim) { self.state.moveAttempts = 0 }
            let why =
                self.differing.contains(victim)
                ? "Its data differs" : "Scale from \(voters.count) to \(self.spec.replicas)"
            self.begin(
                .removeMember(victim.name, id: nil, isReplaced: false), step: .removeMember,
                intent: "\(why): remove \(victim.name).")
            return self.continueRemoval()
        }
        return self.moveMember()
    }

    /// Moves a member away from a machine that is being drained, or whose data differs: another one joins first, so that no
    /// margin is lost.
    private mutating func moveMember() -> RuleResult? {
        for member in self.differing where !self.isCondemned(member) {
            self.block(
                "Replace \(member.name)", "its data differed from the others'",
                until: "its data is compared again, and still differs")
        }
        guard let member = self.moving.first else { return self.beginPlannedMove() }
        guard !self.hasNoFreeHost else {
            // Wrong answers are worse than a smaller margin, and its own machine is free once it went.
            if self.isCondemned(member), self.allHealthy(toDo: "Replace \(member.name)"), self.mayRemove(member) {
                self.begin(
                    .removeMember(member.name, id: nil, isReplaced: true), step: .removeMember,
                    intent: "Replace \(member.name): its data differs, and no other host is available.")
                return self.continueRemoval()
            }
            self.block("Move \(member.name)", "no other host is available", until: self.hostRemedy)
            return nil
        }
        guard self.allHealthy(toDo: "Move \(member.name)") else { return nil }
        return self.beginAddition(replacing: member.name)
    }

    mutating func beginAddition(replacing old: String?, as move: MemberMove? = nil) -> RuleResult? {
        let name = self.runtime.needsFreshNames ? self.spare ?? self.takeNames(1)[0] : self.freeName()
        let count = self.view.voters.count
        let scaling = self.isAdopting ? "Adopt the cluster" : "Scale from \(count) to \(self.spec.replicas)"
        let intent = old.map { "Replace \($0) with \(name)." } ?? "\(scaling): add \(name)."
        self.begin(.addMember(name, replacing: old), step: .provision, intent: intent)
        self.state.operation?.move = move
        return self.continueAddition(of: name, replacing: old)
    }

    /// Goes on with a learner of ours that no operation names, since the status was lost.
    private mutating func adoptLearner() -> RuleResult? {
        guard let learner = self.view.learners.first(where: { $0.process != nil }) else { return nil }
        self.begin(
            .addMember(learner.name, replacing: nil), step: .promote, intent: "Promote the learner \(learner.name).")
        return self.continueAddition(of: learner.name, replacing: nil)
    }

    /// Provision, add as a learner, start, promote.
    private mutating func continueAddition(of name: String, replacing old: String?) -> RuleResult? {
        let member = self.view[name]
        if let member, member.entry != nil, !member.isLearner { return self.completeAddition(of: member, replacing: old) }
        // The spec may want fewer members by now: one that does not vote yet is removed again.
        let move = self.operation?.move.flatMap { $0.reason == .repair ? nil : $0 }
        // A scale-up is not bound by the exclusions of a move.
        if move != nil, member?.entry == nil, self.view.voters.count < self.spec.replicas {
            return self.abandonAddition(of: member)
        }
        let isExtra =
            move.map { self.continues($0, from: old, to: member) }
            ?? (!self.leaving.isEmpty || !self.hasCopy || self.mayReturn(old))
        let isUnwanted =
            self.isAdopting
            ? !self.takesMoreOver(replacing: old) : self.view.voters.count >= self.spec.replicas + (isExtra ? 1 : 0)
        if isUnwanted {
            return self.abandonAddition(of: member)
        }
        if self.isTaken(name) { return self.endOperation("The name \(name) is already in use.") }
        guard let process = member?.process else {
            if let entry = member?.entry { return self.removeLearner(name, id: entry.id, "its directory is gone") }
            if !self.mayReturn(old), self.isHeldUpByLost(besides: old) {
                return self.endOperation("Another member is replaced first.")
            }
            if let turn = self.makeRoom() { return turn }
            self.state.operation?.step = .provision
            return self.provision([name], why: "\(name) needs a directory and ports.")
        }
        guard let entry = member?.entry else {
            if process.data != .empty || process.pid != nil { return self.clearPlace(name, label: "leftover") }
            // etcd takes no new member while one is away.
            if let old, move == nil, self.mayReturn(old) {
                self.begin(
                    .removeMember(old, id: nil, isReplaced: true), step: .removeMember, intent: "Replace \(old) with \(name).")
                return self.continueRemoval()
            }
            guard self.allHealthy(toDo: "AddLearner \(name)") else {
                // A member that is lost for good is replaced first. That takes the place of this addition.
                if self.isHeldUpByLost(besides: old) { return self.abandonAddition(of: member) }
                return self.wait("Waiting for all members to be healthy.")
            }
            self.state.operation?.step = .addLearner
            return self.act(
                .addLearner(member: name, peerURL: process.place.peerURL, via: self.view.endpoints),
                why: "A new member joins as a learner, so that quorum is not at risk.")
        }
        if process.data == .lost {
            self.recordFailure(onHostOf: member)
            return self.removeLearner(name, id: entry.id, "its data is lost")
        }
        // Rolling restarts wait for this operation, which cannot end with the options that the spec has corrected.
        if let member, member.refusal != nil, self.outdated.contains(member) {
            return self.removeLearner(name, id: entry.id, "it refuses the controller, and its options are outdated")
        }
        // Its node may never come back, and another one takes a new member.
        let isAway = process.isUnreachable || process.pid == nil && process.data == .present
        if self.runtime.reschedulesMembers, isAway, let member, self.isOverdue(member) {
            return self.removeLearner(name, id: entry.id, "its pod has been unavailable for too long")
        }
        // One that could never be started is kept, unless its host may be the cause: another would fail in the same way.
        if process.pid != nil || process.isUnreachable || process.data == .present || self.hasUntriedHost,
            let silence = self.memory.absences.unhealthy[name]
        {
            let timeout = self.learnerTimeout(on: process.place.host)
            if silence >= timeout {
                self.state.abandonedLearners += 1
                self.recordFailure(onHostOf: member)
                return self.removeLearner(name, id: entry.id, "it has been unhealthy for too long")
            }
            if silence >= Absences.timeout, member?.response == nil {
                self.block(
                    "Promote \(name)", "it does not respond",
                    until: "it responds, or is replaced after \(timeout.components.seconds) s", isTransient: true)
            }
        }
        if process.pid == nil { return self.startLearner(name) }
        return self.promoteWhenCaughtUp(name, id: entry.id)
    }

    /// How long a learner may be unhealthy before it is given up. It does not respond while it receives the database, so the
    /// time doubles with each learner in a row that was given up. A host that has failed before gets no extra time while
    /// another is untried.
    private func learnerTimeout(on host: String?) -> Duration {
        let first = max(self.spec.recovery.memberLossReplaceAfter, .seconds(10)) + self.input.cluster.status.allowance.transfer
        if let host, self.lastFailure(on: host) != nil, self.hasUntriedHost { return first }
        return Backoff(base: first, cap: first * 64).longestDelay(after: self.memory.abandonedLearners + 1)
    }

    private mutating func startLearner(_ name: String) -> RuleResult? {
        guard let member = self.view[name], self.mayStart(name) else { return self.wait("Waiting to start \(name) again.") }
        self.state.operation?.step = .start
        return self.act(
            .start(members: [self.memberStart(name, self.joinOptions(for: member))]),
            why: "The learner \(name) is not running yet.")
    }

    /// Promotes a learner that is within 1,000 entries of the leader in two turns in a row. A share of the log would mean
    /// millions of entries on an old cluster.
    private mutating func promoteWhenCaughtUp(_ name: String, id: UInt64) -> RuleResult? {
        self.state.operation?.step = .promote
        guard let leader = self.view.leader.flatMap({ self.view[$0]?.response }), let response = self.view[name]?.response
        else {
            self.state.caughtUp[name] = nil
            return self.wait("Waiting for the learner \(name) to respond.")
        }
        let lag = leader.raftIndex > response.raftAppliedIndex ? leader.raftIndex - response.raftAppliedIndex : 0
        guard response.leader != 0, lag <= 1_000 else {
            self.state.caughtUp[name] = nil
            self.block("Promote \(name)", "it is \(lag) entries behind", until: "it is within 1,000 entries", isTransient: true)
            return self.wait("Waiting for \(name) to catch up: \(lag) entries to go.", for: .milliseconds(500))
        }
        self.state.caughtUp[name, default: 0] += 1
        guard self.memory.caughtUp[name, default: 0] >= 2 else {
            return self.wait("\(name) has caught up; checking once more.")
        }
        return self.act(
            .promote(member: name, id: id, via: self.view.endpoints), why: "\(name) has caught up (\(lag) entries behind).")
    }

    private mutating func completeAddition(of member: MemberView, replacing old: String?) -> RuleResult? {
        guard member.isHealthy else {
            if member.isLost || self.isOverdue(member) {
                return self.endOperation("\(member.name) is a voter, but is not healthy.")
            }
            return self.wait("Waiting for \(member.name) to follow the leader.")
        }
        self.state.caughtUp[member.name] = nil
        self.state.abandonedLearners = 0
        self.event("MemberPromoted", "\(member.name) is now a voting member.")
        if let old {
            let id = member.entry.map { " (ID \(String($0.id, radix: 16)))" } ?? ""
            self.event("MemberReplaced", "\(old) was replaced by the new member \(member.name)\(id).")
        }
        return self.endOperation("\(member.name) is a member.")
    }

    private mutating func abandonAddition(of member: MemberView?) -> RuleResult? {
        guard let member else { return self.endOperation("No more members are needed.") }
        if let entry = member.entry { return self.removeLearner(member.name, id: entry.id, "no more members are needed") }
        return self.clearPlace(member.name, label: "unwanted")
    }

    private mutating func removeLearner(_ name: String, id: UInt64, _ reason: String) -> RuleResult? {
        self.begin(
            .removeMember(name, id: nil, isReplaced: false), step: .removeMember,
            intent: "Remove the learner \(name): \(reason).")
        return self.continueRemoval()
    }

    // MARK: Helpers

    /// Stops what runs in a place that no listed member has, then moves it aside.
    private mutating func clearPlace(_ name: String, label: String) -> RuleResult? {
        guard let process = self.view[name]?.process else { return self.endOperation("\(name) is gone.") }
        // A pod on a silent node is told to end when it is retired.
        if process.pid != nil, !process.isUnreachable {
            self.state.operation?.step = .stop
            return self.act(.stop(members: [name], grace: .seconds(5)), why: "\(name) is no longer a member.")
        }
        self.state.operation?.step = .retire
        return self.act(.retire(member: name, label: label), why: "\(name) is no longer a member; its data is moved aside.")
    }

    /// No member is added while one is unhealthy: the cluster loses margin for one reason at a time.
    mutating func allHealthy(toDo action: String) -> Bool {
        let sick = self.view.listed.filter { !$0.isHealthy }.map(\.name)
        guard !sick.isEmpty else { return true }
        self.block(
            action, "\(sick.joined(separator: ", ")) not healthy", until: "every member is healthy, or replaced",
            isTransient: true)
        return false
    }

    /// Whether a member has been unhealthy for as long as the spec allows.
    func isOverdue(_ member: MemberView) -> Bool {
        guard let duration = self.memory.absences.unhealthy[member.name] else { return false }
        // Its owner said that the machine is gone for good.
        if member.isUnreachable, self.isDrained(member), !self.runtime.reschedulesMembers { return true }
        if duration >= Absences.timeout, self.isDownAndReplaceable(member) || member == self.memberToReplace { return true }
        return duration >= self.spec.recovery.memberLossReplaceAfter + self.startAllowance(of: member)
            && !self.isDownForRollout(member)
    }

    /// The lowest `NAME-N` that no place and no listed member has.
    func freeName() -> String {
        let taken = Set(self.view.members.map(\.name) + self.view.abandoned)
            .union(self.view.members.compactMap { $0.entry?.name })
        var ordinal = 1
        while taken.contains("\(self.name)-\(ordinal)") { ordinal += 1 }
        return "\(self.name)-\(ordinal)"
    }
}

// MARK: Removing

extension MembershipRules {
    /// Which voter goes next when there are too many. If several go, the leader is the last of them.
    private func victim() -> MemberView? {
        var voters = self.view.voters
        var candidates: [MemberView] = []
        while voters.count > self.spec.replicas, let next = self.firstToRemove(of: voters) {
            candidates.append(next)
            voters.removeAll { $0.name == next.name }
        }
        return self.leaderLast(candidates).first
    }

    /// Removes a voter that lost its data, or has been unhealthy for longer than the spec allows. A new member with a new id
    /// then replaces it. Removing first costs nothing: with one voter down, V and V-1 members tolerate the same.
    private mutating func replaceBroken() -> RuleResult? {
        self.reportPendingReplacements()
        for member in self.view.listed where member.isLost || (!member.isHealthy && self.isOverdue(member)) {
            guard self.isOurs(member) else {
                self.block(
                    "Replace \(member.name)", "it was not created by this controller",
                    until: "you remove it: etcdctl member remove \(String(member.entry?.id ?? 0, radix: 16))")
                continue
            }
            if member.isAdopted, member.adopted?.isAsked == false {
                self.block(
                    Self.takeOver, "the state of \(member.name) is unknown: it responds at no known client URL",
                    until: "spec.bootstrap.adopt.endpoints has a URL at which it responds")
                continue
            }
            // The data that it still serves would end with it: another member gets it first.
            if member.isLost, member.isHealthy, !self.hasCopy {
                guard self.allHealthy(toDo: "Replace \(member.name)") else { continue }
                return self.beginAddition(replacing: member.name)
            }
            let reason =
                member.isLost
                ? "its data is lost"
                : member.isUnreachable
                    ? self.unreachable(member)
                    : member == self.memberToReplace
                        ? "it is unhealthy, and that was requested" : "it has been unhealthy for too long"
            // A member that is away may come back, and then counts; one that was removed does not.
            if member.isUnreachable, self.hasNoFreeHost {
                self.block("Replace \(member.name)", "no other host is available", until: self.hostRemedy)
                continue
            }
            guard self.mayRemove(member) else { continue }
            // Lost data explains itself, and a replacement on the same host keeps the clients' URL.
            if !member.isLost { self.recordFailure(onHostOf: member) }
            let isWanted = !self.isAdopting || self.takesMoreOver(replacing: member.name)
            if isWanted, self.mayReturn(member.name), self.spare == nil {
                return self.beginAddition(replacing: member.name, as: self.repair(of: member))
            }
            self.begin(
                .removeMember(member.name, id: nil, isReplaced: true), step: .removeMember,
                intent: "Replace \(member.name): \(reason).")
            return self.continueRemoval()
        }
        return nil
    }

    /// Says until when the controller waits for unhealthy voters.
    private mutating func reportPendingReplacements() {
        for member in self.view.voters where !member.isLost && !self.isOverdue(member) && self.isOurs(member) {
            // A restart takes a moment, and is not worth a report.
            guard let elapsed = self.memory.absences.unhealthy[member.name], elapsed >= Absences.timeout,
                self.disruption(of: member) == nil, !self.isDownForRollout(member)
            else { continue }
            let due = self.now + (self.spec.recovery.memberLossReplaceAfter + self.startAllowance(of: member) - elapsed)
            let host = member.isUnreachable && self.hasNoFreeHost ? " and \(self.hostRemedy)" : ""
            self.block(
                "Replace \(member.name)",
                (member.isUnreachable ? self.unreachable(member) : "it is unhealthy") + ", but may recover",
                until: "it recovers; or spec.recovery.memberLoss.replaceAfter has passed, at "
                    + "\(Timestamp(seconds: due.seconds)) at the earliest\(host.isEmpty ? "" : ",")\(host)", isTransient: true)
        }
    }

    /// Whether another member is lost for good, and can be replaced once nothing else is under way.
    private mutating func isHeldUpByLost(besides name: String?) -> Bool {
        let lost = self.view.listed.filter { $0.name != name && !$0.isHealthy && self.isOverdue($0) }
        return lost.contains { self.isOurs($0) && self.mayRemove($0) }
    }

    private func isOurs(_ member: MemberView) -> Bool {
        member.isAdopted ? self.replacesAdopted : member.process != nil || member.previous != nil
    }

    /// Whether a member can go: a majority of the others must be healthy, and all of them if the member itself is.
    mutating func mayRemove(_ member: MemberView) -> Bool {
        if member.isLearner { return true }
        let rest = self.view.voters.filter { $0.name != member.name }
        let healthy = rest.filter(\.isHealthy)
        let action = "RemoveMember \(member.name)"
        guard !rest.isEmpty else {
            self.block(action, "it is the last member", until: "there is another member")
            return false
        }
        guard healthy.count >= ClusterView.quorum(of: rest.count) else {
            self.block(
                action, "only \(healthy.count) of the \(rest.count) remaining members are healthy",
                until: "a majority of the remaining members is healthy", isTransient: true)
            return false
        }
        if member.isHealthy, !member.isLost, healthy.count < rest.count {
            let sick = rest.filter { !$0.isHealthy }.map(\.name).joined(separator: ", ")
            self.block(action, "\(sick) not healthy", until: "every other member is healthy", isTransient: true)
            return false
        }
        return true
    }

    /// Let another lead, remove from etcd's list, stop, move the data aside.
    mutating func continueRemoval() -> RuleResult? {
        guard let operation = self.operation, case .removeMember(let name, let id, let isReplaced) = operation.change else {
            return nil
        }
        guard let member = self.view[name], member.process != nil || member.entry != nil else {
            return self.completeRemoval(of: name, isReplaced: isReplaced)
        }
        guard let entry = member.entry else {
            // An undo finds the data of the replaced cluster by the label of the restore.
            let isOld = member.process?.hasOldData(afterUnfinished: self.status.lastRestore?.movedAsideAs != nil) == true
            let restore: String? = isOld ? self.status.leftBehind[name] : nil
            return self.clearPlace(name, label: id.map { String($0, radix: 16) } ?? restore ?? "removed")
        }
        // The spec may want more members by now: then this one stays.
        let isWanted = self.isAdopting ? self.staysWhileAdopting(member) : self.view.voters.count <= self.spec.replicas
        if isWanted, member.isAdopted || !isReplaced && !member.isLearner {
            return self.endOperation("The spec requires \(name) again.")
        }
        if isReplaced, member.isHealthy, !member.isLost, !self.isCondemned(member), member != self.memberToReplace {
            return self.endOperation("\(name) is healthy.")
        }
        guard self.mayRemove(member) else {
            if self.isHeldUpByLost(besides: name) { return self.endOperation("A lost member is replaced first.") }
            return self.wait("Waiting to remove \(name).", for: .milliseconds(500))
        }
        if name == self.view.leader, let turn = self.moveLeaderAway(from: member) { return turn }
        if let wait = self.awaitClientsLeaving(member, since: operation.startedAt) { return wait }
        self.state.operation?.step = .removeMember
        self.state.operation?.change = .removeMember(name, id: entry.id, isReplaced: isReplaced)
        return self.act(
            .removeMember(member: name, id: entry.id, via: self.view.endpoints), why: operation.intent)
    }

    /// Nil when no other member can lead.
    mutating func moveLeaderAway(from member: MemberView) -> RuleResult? {
        let others = self.successors(of: member)
        // One of an adopted cluster would have to hand over again.
        guard let heir = others.first(where: { $0.isAdopted != member.isAdopted }) ?? others.first, let id = heir.entry?.id,
            let endpoint = member.endpoint
        else { return nil }
        self.state.operation?.step = .moveLeader
        return self.act(
            .moveLeader(to: heir.name, id: id, leader: endpoint),
            why: "\(member.name) is the leader, and is about to be removed.")
    }

    private mutating func completeRemoval(of name: String, isReplaced: Bool) -> RuleResult? {
        let isAway = self.view.abandoned.contains(name)
        if !isAway { self.state.leftBehind[name] = nil }
        let place = self.runtime.hostNoun
        let rest =
            self.wayBackOfRemoved
            ?? (isAway ? "its data is moved aside once its \(place) is back." : "its data was moved aside.")
        self.event("MemberRemoved", "\(name) is no longer a member; \(rest)")
        self.state.operation = nil
        let isDue = self.view.voters.count < self.spec.replicas || self.isAdopting && self.isAdditionDue
        if isReplaced, isDue { return self.beginAddition(replacing: name) }
        return self.wait("\(name) was removed.", for: .milliseconds(10))
    }

    // MARK: Strays

    /// Counts in how many turns in a row a place has no member in etcd's list.
    private mutating func countStrays() {
        let strays = self.view.members.filter { $0.process != nil && $0.entry == nil && $0.name != self.operation?.member }
        self.state.strays = self.memory.strays.filter { name, _ in strays.contains { $0.name == name } }
        for stray in strays { self.state.strays[stray.name, default: 0] += 1 }
        // A name that is listed is that of a new member. A place that is not observed may still come back.
        self.state.leftBehind = self.status.leftBehind.filter { self.view[$0.key]?.entry == nil }
    }

    /// Stops members of the cluster before a restore whose machines were away then, and are back.
    mutating func stopForeign() -> RuleResult? {
        let foreign = self.view.members.filter { member in
            guard member.isRunning, !member.isUnreachable else { return false }
            if case .stranger? = member.refusal, member.isFormer { return true }
            return self.view.isQuorate && self.view.isForeign(member)
        }.map(\.name)
        guard !foreign.isEmpty else { return nil }
        let names = foreign.joined(separator: ", ")
        self.event(
            "FormerMembersStopped",
            "\(names) came back with their \(self.whereabouts), with data from before the restore. Writes that "
                + "clients made there since are not in the cluster. That data is moved aside.", .warning)
        return self.act(
            .stop(members: foreign, grace: .seconds(1)), why: "\(names) belong to the cluster that a restore replaced.",
            yielding: true)
    }

    /// Clears a place where no machine is free for a new member, and former members that came back have one. The addition has
    /// done nothing yet, and begins anew.
    private mutating func makeRoom() -> RuleResult? {
        guard self.spec.runtime.hosts != nil, self.freeHost(besides: []) == nil,
            let stray = self.view.members.first(where: { $0.process != nil && $0.entry == nil && !$0.isUnreachable })
        else { return nil }
        guard self.memory.strays[stray.name] ?? 0 >= 3 else {
            return self.wait("\(stray.name) is not a member; checking once more.", for: .milliseconds(200))
        }
        self.begin(
            .removeMember(stray.name, id: nil, isReplaced: false), step: .stop,
            intent: "Clean up \(stray.name), which is not a member.")
        return self.continueRemoval()
    }

    /// Moves aside what an interrupted removal or addition left, in the third turn: a single member list may be old.
    private mutating func retireStray() -> RuleResult? {
        guard
            let stray = self.view.members.first(where: {
                $0.process != nil && $0.entry == nil && self.memory.strays[$0.name] ?? 0 >= 3
            })
        else { return nil }
        self.begin(
            .removeMember(stray.name, id: nil, isReplaced: false), step: .stop,
            intent: "Clean up \(stray.name), which is not a member.")
        return self.continueRemoval()
    }
}

extension RuleContext {
    /// One that lost its data, whose data differs, that is not healthy, or that is to be replaced. Among equals it is one in
    /// the fullest zone, then on the fullest node, then the next to be replaced, then the one with the highest ordinal.
    func firstToRemove(of voters: [MemberView]) -> MemberView? {
        let queue = (self.leaving + self.inOtherStorageClass + self.stranded).map(\.name)
        func order(_ member: MemberView) -> [Int] {
            let crowding = FailureDomain.allCases.map { -self.neighbors(of: member, in: $0, among: voters).count }
            return [self.removalRank(member)] + crowding + [queue.firstIndex(of: member.name) ?? 0]
        }
        return voters.reversed().min { order($0).lexicographicallyPrecedes(order($1)) }
    }

    private func removalRank(_ member: MemberView) -> Int {
        if member.isLost { return 0 }
        // One that is silent for a moment may have the right data.
        if self.differing.contains(member) { return 1 }
        if !member.isHealthy { return 2 }
        let isMoving = self.inOtherStorageClass.contains(member) || self.stranded.contains(member)
        return self.leaving.contains(member) || member == self.memberToReplace ? 3 : isMoving ? 4 : 5
    }
}
