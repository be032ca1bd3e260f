internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// Keeps a spec that does not work from costing the quorum, in every runtime. One member at a time tries a changed engine,
// options or pod, and `status.rollout` names it. All others start as they last worked.
//
// Suppose an edit names an image that does not exist. `orders-1` tries it, and stays down. If `orders-2` loses its pod
// meanwhile, it gets the pod that it had. After 30 seconds `orders-1` returns to its previous pod too, and the rollout is
// stalled until the spec changes.

extension RuleContext {
    /// How long a member may take to come up. An autoscaler needs minutes to add a node.
    fileprivate static var rolloutDeadline: Duration { .seconds(300) }
    /// How long a pod must have been failing or pending before anything follows from that.
    fileprivate static var podGracePeriod: Duration { .seconds(30) }

    var hasRolloutFailed: Bool { self.status.rollout?.failure != nil }

    fileprivate func hasPreviousPod(_ name: String) -> Bool {
        self.input.observed.volumes?.membersWithPreviousPod.contains(name) == true
    }

    /// Whether a member must not start with the spec: another one is trying it, it has failed, or the member keeps its pod.
    func keepsLastSettings(_ name: String) -> Bool {
        self.status.rollout.map { !$0.isTrying(name) } ?? self.hasPreviousPod(name)
    }

    /// A start with what the member last worked with, or else with what the others run.
    func withLastSettings(_ start: MemberStart) -> MemberStart {
        let member = self.view[start.name]
        let own = member?.process.flatMap { $0.data == .present ? StartSettings($0) : nil }
        let rollout = self.status.rollout
        let others = self.view.voters.lazy.filter { $0.name != rollout?.member }.compactMap {
            $0.process.flatMap { StartSettings($0) }
        }
        guard let last = (rollout?.member == start.name ? rollout?.previous : own) ?? others.first ?? rollout?.previous else {
            return start
        }
        var start = start
        start.options.tuning = last.tuning
        // Restored data may need a larger quota than the old members had.
        if own == nil { start.options.tuning.quota = max(last.quotaBytes, self.quota) }
        // Only the restart that shortens the WAL has a count of 1.
        if last.snapshotCount == 1 { start.options.tuning.snapshotCount = self.wantedTuning.snapshotCount }
        // A member that has responded as a later version may have data that the earlier one cannot read.
        if member?.level.map({ $0 > last.engineChoice.level }) != true { start.engine = self.ifInstalled(last.engineChoice) }
        return start
    }

    /// Whether the rollout explains why a member is down. Replacing it would not help, and would leave its data behind.
    func isDownForRollout(_ member: MemberView) -> Bool {
        guard let rollout = self.status.rollout, rollout.member == member.name, !self.isHostDown(member.name) else {
            return false
        }
        return rollout.failure == nil || self.now - rollout.since < .seconds(60) + self.spec.recovery.memberLossReplaceAfter
    }

    /// Whether no spec would bring a member up.
    fileprivate func isHostDown(_ name: String) -> Bool {
        let (observed, volumes) = (self.input.observed, self.input.observed.volumes)
        guard let process = observed.processes.first(where: { $0.place.name == name }), process.isUnreachable else {
            return false
        }
        return observed.hosts.contains { $0.name == process.place.host && !$0.isReady } || !self.runtime.reschedulesMembers
            || volumes?.strandedMembers.contains(name) == true || volumes?.membersWithoutNode.contains(name) == true
    }
}

extension MembershipRules {
    private static let rolloutAction = "Restart with the new spec"

    /// Makes a member the one that tries the spec, if that differs from what it last ran, and no other member is trying it.
    mutating func beginRollout(on process: MemberProcess, engine: EngineChoice) {
        let previous = process.data == .present ? StartSettings(process) : nil
        let differs = previous.map { $0 != StartSettings(engine, self.wantedTuning) } ?? false
        guard self.status.rollout == nil, differs || self.hasPreviousPod(process.place.name) else { return }
        // Its exits so far say nothing about the new spec.
        self.state.restarts[process.place.name] = nil
        self.state.rollout = RolloutStatus(
            generation: self.cluster.metadata.generation, member: process.place.name, since: self.now, previous: previous)
    }

    /// Ends an attempt that has succeeded or failed, and reports a failure.
    mutating func followRollout() {
        guard self.input.observed.runtimeFailure == nil, !self.status.isDormant, !self.spec.paused else { return }
        guard var rollout = self.status.rollout else { return self.offerSpecToBrokenPod() }
        rollout.since = min(rollout.since, self.now)
        if rollout.generation != self.cluster.metadata.generation {
            self.state.restarts[rollout.member] = nil
            rollout = RolloutStatus(
                generation: self.cluster.metadata.generation, member: rollout.member, since: self.now,
                previous: rollout.previous)
        }
        guard !self.isOver(rollout) else {
            self.state.rollout = nil
            return
        }
        // The attempt waits for the host, unless another member needs the spec to come up.
        if rollout.failure == nil, self.isHostDown(rollout.member) {
            if self.now - rollout.since >= Self.podGracePeriod { rollout.since = self.now }
            self.state.rollout = nil
            self.offerSpecToBrokenPod()
            if self.status.rollout == nil { self.state.rollout = rollout }
            return
        }
        if rollout.failure == nil, let failure = self.failure(of: rollout) {
            rollout.failure = failure
            rollout.since = self.now
            self.event(
                "RolloutFailed",
                "\(rollout.member) did not come up with the new spec, and returns to the previous one: \(failure)",
                .warning)
        }
        self.state.rollout = rollout
        guard let failure = rollout.failure else { return }
        self.block(
            Self.rolloutAction, "\(rollout.member) did not come up with it: \(failure)",
            until: "the spec is corrected; to try it again as it is, \(self.cluster.howTo(.pause, "run ")) and "
                + self.cluster.howTo(.resume))
    }

    /// A member that does not come up in its previous pod has nothing to lose, and the spec may be the correction.
    private mutating func offerSpecToBrokenPod() {
        for process in self.input.observed.processes where process.pid == nil && process.data != .lost {
            let name = process.place.name
            guard self.hasPreviousPod(name), !self.isHostDown(name), !self.hasLeft(name) else { continue }
            let isStuck = self.memory.absences.unreachable[name] ?? .zero >= Self.podGracePeriod
            let isFailing = self.input.observed.volumes?.failingPods.contains(name) == true
            if isStuck || isFailing || self.exitCause(of: process) != nil {
                return self.beginRollout(on: process, engine: self.wantedEngine)
            }
        }
    }

    private func isOver(_ rollout: RolloutStatus) -> Bool {
        let process = self.input.observed.processes.first { $0.place.name == rollout.member }
        guard let process, process.data != .lost, !self.hasLeft(rollout.member) else { return rollout.failure == nil }
        guard let member = self.view[rollout.member], member.isRunning, !member.isUnreachable,
            member.isHealthy || !self.view.isQuorate && (member.response != nil || member.refusal != nil)
        else { return false }
        // The runtime records a pod once it has run steadily.
        guard !self.runsUnrecordedPod(process) else { return false }
        return rollout.failure == nil || member.entry != nil && !self.outdated.contains(member)
    }

    /// Whether etcd does not list a member, and it is not being added. Its directory may remain on a host that is down.
    private func hasLeft(_ name: String) -> Bool {
        self.view.membershipKnown && self.view[name]?.entry == nil && self.operation?.member != name
    }

    private func runsUnrecordedPod(_ process: MemberProcess) -> Bool {
        process.isPodOutdated == false && self.hasPreviousPod(process.place.name)
    }

    /// Why the attempt has failed; nil while the member may only be slow, or its host is at fault.
    private func failure(of rollout: RolloutStatus) -> String? {
        let (name, volumes, elapsed) = (rollout.member, self.input.observed.volumes, self.now - rollout.since)
        guard let process = self.input.observed.processes.first(where: { $0.place.name == name }), !self.isHostDown(name),
            elapsed >= Self.podGracePeriod
        else { return nil }
        if let cause = self.exitCause(of: process, since: rollout.since) { return cause }
        let deadline = Self.rolloutDeadline + (self.view[name].map(self.startAllowance) ?? .zero)
        guard elapsed >= deadline || volumes?.failingPods.contains(name) == true else { return nil }
        return volumes?.pendingContainers.first { $0.member == name }?.reason ?? process.lastOutput
            ?? self.view[name]?.refusal?.message ?? "it was not healthy after \(deadline.text)"
    }

    /// Why a member keeps exiting, or cannot be started; nil if it has not failed three times in a row.
    private func exitCause(of process: MemberProcess, since: Timestamp? = nil) -> String? {
        let name = process.place.name
        guard process.pid == nil, !process.isUnreachable else { return nil }
        if process.ending != nil, self.memory.restarts[name]?.count ?? 0 >= 3 {
            return process.lastOutput ?? "it keeps exiting"
        }
        let failures = self.memory.failures.filter { id, failure in
            id.kind == .start && id.subjects.contains(name) && failure.count >= 3 && since.map { failure.last > $0 } != false
                && [.startFailed, .engineMissing].contains(failure.reason)
        }
        return failures.values.map(\.message).min()
    }

    /// Restarts the member of a failed rollout if it still runs with the spec, as when it hangs or its sidecar fails.
    mutating func revertRollout() -> RuleResult? {
        guard let rollout = self.status.rollout, rollout.failure != nil, let member = self.view[rollout.member],
            let process = member.process, member.isRunning, !member.isUnreachable
        else { return nil }
        let start = self.memberStart(member.name, self.joinOptions(for: member))
        let differs = StartSettings(process).map { $0 != StartSettings(start.engine, start.options.tuning) } ?? false
        guard differs && !member.isHealthy || self.runsUnrecordedPod(process) && !self.stranded.contains(member),
            !member.isHealthy || self.view.listed.allSatisfy(\.isHealthy)
        else { return nil }
        return self.act(
            .restart(member: start, changes: "with the previous spec", grace: .seconds(5)),
            why: "\(member.name) did not come up with the new spec.", yielding: true)
    }

    /// Those of the due members that may be restarted now. While a member is trying the spec, the others wait.
    mutating func awaitingRollout(_ due: [MemberView], toDo action: String) -> [MemberView] {
        guard let rollout = self.status.rollout, rollout.failure == nil else { return due }
        let own = due.filter { $0.name == rollout.member }
        if own.isEmpty {
            self.block(
                action, "\(rollout.member) has not yet run steadily with the new spec", until: "it has", isTransient: true)
        }
        return own
    }
}

extension StartSettings {
    fileprivate init(_ engine: EngineChoice, _ tuning: MemberTuning) {
        self.init()
        self.engine = engine.type
        self.version = engine.version
        self.binaryDirectory = engine.binaryDirectory
        self.quotaBytes = tuning.quota
        self.heartbeatMilliseconds = Int64(tuning.heartbeatInterval.nanoseconds / 1_000_000)
        self.electionMilliseconds = Int64(tuning.electionTimeout.nanoseconds / 1_000_000)
        self.snapshotCount = tuning.snapshotCount
        self.flags = tuning.flags
    }

    /// What a member was last started with; nil if that is not known.
    fileprivate init?(_ process: MemberProcess) {
        guard let engine = process.lastEngine, let tuning = process.lastTuning else { return nil }
        self.init(engine, tuning)
    }

    fileprivate var engineChoice: EngineChoice {
        EngineChoice(type: self.engine, version: self.version, binaryDirectory: self.binaryDirectory)
    }

    fileprivate var tuning: MemberTuning {
        MemberTuning(
            quota: self.quotaBytes, heartbeatInterval: .milliseconds(self.heartbeatMilliseconds),
            electionTimeout: .milliseconds(self.electionMilliseconds), snapshotCount: self.snapshotCount, flags: self.flags)
    }
}
