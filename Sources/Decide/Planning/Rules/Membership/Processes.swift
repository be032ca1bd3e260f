internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Starts every member that does not run, unless another site has taken over. The member's own data, or the cluster's list,
    /// says which member it is.
    mutating func startMembers() -> RuleResult? {
        guard !self.status.isDormant else { return nil }
        var starts: [MemberStart] = []
        var waiting = false
        for member in self.view.members {
            if member.isHealthy, self.memory.restarts[member.name] != nil { self.state.restarts[member.name] = nil }
            guard let process = member.process, !member.isRunning, !member.isUnreachable, self.belongs(member) else { continue }
            switch process.data {
            case .lost: continue
            case .empty where member.entry == nil: continue
            case .empty, .present: break
            }
            if let refusal = self.startRefusal(of: member) {
                self.block("Start \(member.name)", refusal, until: "spec.engine is changed")
            } else if self.mayStart(member.name) {
                if self.view.isQuorate, !self.keepsLastSettings(member.name) {
                    self.beginRollout(on: process, engine: self.engine(for: member))
                }
                var start = self.memberStart(member.name, self.joinOptions(for: member))
                // A wrong flag in the spec must not keep a quorum from returning. If the last flags fail, the spec's are tried.
                if !self.view.isQuorate, self.status.rollout?.member != member.name, self.memory.restarts[member.name] == nil,
                    let flags = process.lastTuning?.flags
                {
                    start.options.tuning.flags = flags
                }
                starts.append(start)
            } else {
                waiting = true
                self.state.exitedMembers.insert(member.name)
                let message = process.lastOutput.map { ": \($0)" } ?? ""
                self.block(
                    "Start \(member.name)", "it exited\(message)", until: "it is restarted after a backoff",
                    isTransient: true)
            }
        }
        if !starts.isEmpty {
            if let result = self.yieldToOtherSite(isRestore: false) { return result }
            let names = starts.map(\.name).joined(separator: ", ")
            return self.act(.start(members: starts), why: "Not running: \(names).", yielding: self.view.isQuorate)
        }
        // The other rules go on meanwhile, unless quorum is lost.
        if waiting && !self.view.isQuorate { return self.wait("Waiting to restart members.", for: .milliseconds(500)) }
        return nil
    }

    /// Whether a member's process should run: etcd lists it; or, with the list unknown, it has data or was listed last.
    private func belongs(_ member: MemberView) -> Bool {
        // The stored intent may be behind etcd: a member that is being removed may still vote, and a learner may vote already.
        let mayBeNeeded = !self.view.isQuorate && member.process?.data == .present
        switch self.operation?.change {
        // At the later steps it was seen to have left etcd's list.
        case .removeMember(member.name, _, _):
            return mayBeNeeded && (self.operation?.step == .removeMember || self.operation?.step == .moveLeader)
        // With quorum, its start is a step of its addition.
        case .addMember(member.name, _) where member.isLearner: return mayBeNeeded
        default: break
        }
        if self.view.membershipKnown { return member.entry != nil }
        if member.isFormer { return false }
        return member.process?.data == .present || !(member.previous?.id ?? "").isEmpty
    }
}

extension RuleContext {
    /// Whether the pause after the last start is over; it doubles while a member keeps ending.
    func mayStart(_ name: String) -> Bool {
        guard let attempt = self.memory.restarts[name] else { return true }
        let backoff = Backoff(base: .seconds(1), cap: .seconds(30))
        let pause = attempt.count < 2 ? .milliseconds(500) : backoff.longestDelay(after: attempt.count)
        return attempt.last + pause <= self.now
    }
}

extension MembershipRules {
    /// Whether some member is to be restarted with another engine or release.
    var changesEngine: Bool { self.view.listed.contains { self.runsOtherEngine($0) } }

    /// Whether no other change is in flight. Freeing space does not count: a restart with a larger quota may be its only way
    /// on.
    var allowsRestarts: Bool { self.operation == nil || self.operation?.change == .freeSpace }

    /// Restarts members with another engine or changed options, and those that a person named: one at a time, the leader last
    /// and after it handed over, and only while every member is healthy and has caught up.
    mutating func updateMembers() -> RuleResult? {
        self.reportTakenOver()
        var due = self.view.listed.filter {
            // A failed rollout does not hold up certificates and requested restarts.
            (self.hasRolloutFailed ? self.hasOtherSecurity($0) : self.runsOtherEngine($0) || self.hasOtherOptions($0))
                || self.isRestartRequested($0)
        }
        guard self.view.isQuorate, self.allowsRestarts, !due.isEmpty else { return nil }
        let changesEngine = self.changesEngine && !self.hasRolloutFailed
        let what =
            changesEngine
            ? "Restart as \(self.engineDescription)"
            : due.contains { self.hasOtherOptions($0) } ? "Restart with new options" : Self.restartOrdered
        if changesEngine, let refusal = self.versionRefusal ?? self.input.observed.engineRefusal {
            self.block(
                what, refusal, until: "\(self.versionRefusal == nil ? "that is fixed, or " : "")spec.engine is changed")
            return nil
        }
        if self.waitsForStrandedMember(toDo: what) { return nil }
        let sick = self.view.listed.filter { !$0.isHealthy || $0.isUnreachable }
        // The others are a quorum without it, and a person may order just this because it hangs.
        if sick.count == 1, sick[0].isRunning, !sick[0].isUnreachable, self.isRestartRequested(sick[0]) {
            return self.restart(sick[0])
        }
        guard sick.isEmpty else {
            let names = sick.map(\.name).joined(separator: ", ")
            self.block(what, "\(names) not healthy", until: "every member is healthy", isTransient: true)
            return nil
        }
        let behind = self.view.listed.filter { !self.isCaughtUp($0) }.map(\.name)
        guard behind.isEmpty else {
            self.block(
                what, "\(behind.joined(separator: ", ")) not caught up", until: "every member is within 1,000 entries",
                isTransient: true)
            return nil
        }
        due = self.restartable(of: due, toDo: what)
        if !due.isEmpty { due = self.awaitingRollout(due, toDo: what) }
        guard !due.isEmpty else { return nil }
        let remedy = "you set spec.engine to the engine with the correct data, and \(self.cluster.howTo(.restart, "run: "))"
        if changesEngine, case .notYet(let turn) = self.requireMatchingData(for: what, remedy: remedy) {
            // A requested restart goes ahead once the result is known: it is the way back, too.
            due = turn == nil ? due.filter { self.isRestartRequested($0) } : []
            if due.isEmpty { return turn }
        }
        if changesEngine, case .notYet(let turn) = self.shrinkFilesForEtcd(for: what) { return turn }
        if changesEngine, case .notYet(let turn) = self.prepareDowngrade(for: what) { return turn }
        return self.updateNext(of: due)
    }

    /// Takes the next step with one of the members that are to be restarted, the leader last.
    private mutating func updateNext(of due: [MemberView]) -> RuleResult? {
        guard let next = due.first(where: { $0.name != self.view.leader }) ?? due.first else { return nil }
        if let url = self.newPeerURL(of: next), let id = next.entry?.id {
            return self.act(
                .updatePeerURL(member: next.name, id: id, peerURL: url, via: self.view.endpoints),
                why: "The other members will use this URL once \(next.name) has restarted.")
        }
        let heir = self.successors(of: next).first
        if next.name == self.view.leader, let heir, let id = heir.entry?.id, let endpoint = next.endpoint {
            return self.act(
                .moveLeader(to: heir.name, id: id, leader: endpoint),
                why: "\(next.name) is the leader, and is about to be restarted.")
        }
        if !self.hasRolloutFailed, let start = self.shorteningStart(of: next) {
            let action = Action.restart(member: start, changes: Self.shortening, grace: .seconds(5))
            // Without its own binary, a member that the later release stops would have no way back. Other work goes on.
            let lacksBinary = self.memory.failures[action.retryID]?.reason == .engineMissing
            return self.act(
                action,
                why: "etcd \(self.spec.engine.level) cannot read WAL entries that 3.5 wrote. \(next.name) takes a "
                    + "Raft snapshot, so that they are not replayed.",
                yielding: lacksBinary)
        }
        return self.restart(next, with: self.wantedEngine)
    }

    /// - Parameter engine: Nil for the one that it would be started with had it ended.
    private mutating func restart(_ member: MemberView, with engine: EngineChoice? = nil) -> RuleResult? {
        let rollout = self.status.rollout
        if let process = member.process { self.beginRollout(on: process, engine: engine ?? self.engine(for: member)) }
        var start = self.memberStart(member.name, self.joinOptions(for: member))
        if let engine, !self.keepsLastSettings(member.name) { start.engine = engine }
        let (changes, why) =
            if self.runsOtherEngine(member), start.engine == self.wantedEngine {
                (
                    "as \(self.engineDescription)",
                    "\(member.name) runs \(self.message(of: member)), and the spec requires "
                        + "\(self.engineDescription). Its data is kept."
                )
            } else if self.hasOtherOptions(member) {
                ("with new options", "The options of \(member.name) differ from the spec.")
            } else if self.runsOldProgram(member) == true {
                ("as requested", "A restart was requested, and \(member.name) runs a binary that has been replaced.")
            } else {
                ("as requested", "A restart was requested.")
            }
        let result = self.act(.restart(member: start, changes: changes, grace: .seconds(5)), why: why)
        if result?.action == nil { self.state.rollout = rollout }
        return result
    }

    /// What a member runs: `Etcd 3.5.1`
    private func message(of member: MemberView) -> String {
        [member.process?.engine?.rawValue, member.response?.version].compactMap { $0 }.joined(separator: " ")
    }
}

extension RuleContext {
    /// Members that run another engine than the spec's, or with other options.
    var outdated: [MemberView] {
        self.view.listed.filter { self.runsOtherEngine($0) || self.hasOtherOptions($0) }
    }

    func runsOtherEngine(_ member: MemberView) -> Bool { self.differsFromSpecEngine(member) && !self.staysAsFound(member) }

    func differsFromSpecEngine(_ member: MemberView) -> Bool {
        guard let engine = member.process?.engine else { return false }
        if engine != self.wantedEngine.type { return true }
        guard let release = member.response?.version, !release.isEmpty else { return false }
        return !self.spec.engine.isRelease(release)
    }

    private func hasOtherOptions(_ member: MemberView) -> Bool {
        if member.process?.isTakenOver == true { return self.runsAsBefore(member) }
        guard let process = member.process, let tuning = process.tuning else { return false }
        if process.isPodOutdated == true { return true }
        return tuning != self.wantedTuning || self.hasOtherSecurity(member)
    }

    private func hasOtherSecurity(_ member: MemberView) -> Bool {
        guard let process = member.process, process.tuning != nil, process.isTakenOver != true else { return false }
        return process.security != self.wantedSecurity(of: member.name) || self.newPeerURL(of: member) != nil
    }

    /// How many entries a member is behind the leader.
    func lag(of member: MemberView) -> UInt64 {
        let leader = self.view.leader.flatMap { self.view[$0]?.response }?.raftIndex ?? 0
        let applied = member.response?.raftAppliedIndex ?? 0
        return leader > applied ? leader - applied : 0
    }

    /// `Native 3.5`
    var engineDescription: String { "\(self.wantedEngine.type.rawValue) \(self.wantedEngine.version)" }

    func startOptions(
        _ state: StartOptions.ClusterState, cluster: [InitialMember], security: MemberSecurity?
    ) -> StartOptions {
        StartOptions(
            clusterState: state, initialCluster: cluster.sorted { $0.name < $1.name },
            token: self.status.token ?? self.name, tuning: self.wantedTuning, security: security)
    }

    func memberStart(_ name: String, _ options: StartOptions) -> MemberStart {
        let start = MemberStart(name: name, options: options, engine: self.engine(for: self.view[name]))
        return self.keepsLastSettings(name) ? self.withLastSettings(start) : start
    }

    var wantedTuning: MemberTuning {
        let options = self.spec.options
        return MemberTuning(
            quota: self.quota, heartbeatInterval: options.heartbeatInterval,
            electionTimeout: options.electionTimeout, snapshotCount: options.snapshotCount,
            flags: options.flags + self.tokenFlags)
    }

    /// The flag for `spec.auth.jwt`, with the path at which pods mount its Secret.
    private var tokenFlags: [String] {
        guard let jwt = self.spec.auth?.jwt else { return [] }
        let directory = SecretFile.directory(of: jwt.secretName, in: self.cluster.metadata.namespace)
        return [
            "--auth-token=jwt,priv-key=\(directory)/\(jwt.secretKey),sign-method=\(jwt.signMethod.rawValue),ttl=\(jwt.ttl.text)"
        ]
    }

    /// How a member joins or rejoins an existing cluster: with every listed member or, while the list is unknown, with every
    /// place. A member that has data reads only its own name from this.
    func joinOptions(for member: MemberView) -> StartOptions {
        var initial: [InitialMember] = []
        if self.view.membershipKnown {
            for other in self.view.listed {
                // etcd compares all of them with its list.
                initial += (other.entry?.peerURLs ?? []).map { InitialMember(name: other.name, peerURL: $0) }
            }
        } else {
            initial = self.view.members.compactMap(\.process?.place).map { InitialMember(name: $0.name, peerURL: $0.peerURL) }
        }
        if let place = member.process?.place, !initial.contains(where: { $0.name == member.name }) {
            initial.append(InitialMember(name: place.name, peerURL: place.peerURL))
        }
        return self.startOptions(.existing, cluster: initial, security: self.startSecurity(of: member))
    }
}

extension EtcdOptions {
    /// See ``MemberTuning/flags``.
    fileprivate var flags: [String] {
        let fields = [
            self.maxRequestBytes.map { "--max-request-bytes=\($0)" }, self.maxTxnOps.map { "--max-txn-ops=\($0)" },
            self.watchProgressNotifyInterval.map { "\(MemberTuning.watchProgressFlag)\($0.nanoseconds / 1_000_000)ms" },
        ]
        return fields.compactMap(\.self) + self.extraArgs
    }
}
