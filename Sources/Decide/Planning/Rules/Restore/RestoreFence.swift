internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// A restore starts a new cluster. A majority of the old one that it cannot stop would go on accepting writes beside it.

/// Why a restore could leave two clusters that accept writes.
struct SplitBrainHazard {
    /// A sentence without its full stop.
    var cause: String
    /// Whether it has lasted too long to be a slow call or a restarted agent.
    var isLasting: Bool
}

extension RuleContext {
    /// Whether the voters that cannot be stopped may be a majority.
    var isMajorityOutOfReach: Bool { self.isMajority { $0.process.map(self.mayRunOutOfReach) ?? false } }

    /// Whether a fence has a meaning for a cluster that is no standby. On any other, it shows that the request is at the wrong site.
    var canBeFenced: Bool {
        self.restoration == nil ? self.isMajorityOutOfReach && !self.view.isServing : !self.view.abandoned.isEmpty
    }

    /// The old voters that a restore in progress cannot stop, if they are a majority.
    fileprivate func unstoppedMajority(of restoration: Restoration) -> [String]? {
        let names = self.input.observed.processes.filter(self.mayRunOutOfReach).map(\.place.name)
            .filter(restoration.oldVoters.contains)
        return names.count >= ClusterView.quorum(of: restoration.oldVoters.count) ? names : nil
    }
}

extension RestoreRules {
    /// Nil if a restore may be planned or begun.
    func splitBrainHazard(of restore: EtcdRestore) -> SplitBrainHazard? {
        guard self.restoration == nil, !restore.spec.source.isFenced else { return nil }
        let names = self.view.voters.filter { $0.process.map(self.mayRunOutOfReach) ?? false }.map(\.name)
        if self.isMajorityOutOfReach, self.view.isServing || !self.accepts(restore, lossOf: names) {
            return self.hazard(ofUnstopped: names)
        }
        guard self.view.isServingOutOfReach else { return nil }
        return SplitBrainHazard(
            cause: "\(self.name) has quorum and serves clients, but the controller cannot reach its leader or a majority",
            isLasting: (self.memory.absences.majority ?? .zero) >= Self.slowMemberGrace)
    }

    /// Whether a request was made for the loss of these members, because its plan named them. That the controller saw no quorum
    /// is not enough: it sees none from the minority side of a partition either.
    private func accepts(_ restore: EtcdRestore, lossOf names: [String]) -> Bool {
        guard restore.spec.approved else { return true }
        guard let shown = restore.status.basis else { return false }
        return !shown.isQuorate && !names.contains(where: shown.survivors.contains)
    }

    private func hazard(ofUnstopped names: [String]) -> SplitBrainHazard {
        SplitBrainHazard(
            cause: "\(names.joined(separator: ", ")) cannot be stopped, because their \(self.whereabouts) do not respond. They "
                + "are a majority, and may go on accepting writes",
            isLasting: names.allSatisfy { (self.memory.absences.unreachable[$0] ?? .zero) >= Self.slowMemberGrace })
    }

    /// Keeps a request waiting while the hazard may pass, and then refuses it. The other rules go on meanwhile.
    mutating func withhold(_ restore: EtcdRestore, _ hazard: SplitBrainHazard) -> RuleResult? {
        if hazard.isLasting {
            self.refuse(restore, hazard)
        } else {
            self.showWait(of: restore, hazard)
        }
        return nil
    }

    /// The voters of which a restore that begins now has to stop enough; see ``Restoration/oldVoters``.
    func votersToStop(for restore: EtcdRestore) -> [String] {
        if restore.spec.source.isFenced { return [] }
        if let replaced = self.restoration { return replaced.oldVoters }
        return self.areMembersStopped || self.isMajorityOutOfReach ? [] : self.view.voters.map(\.name)
    }

    /// Stops nothing more while a majority that was reachable when the restore began is not, and gives the restore up if that
    /// lasts. No data has been moved yet, so members that were stopped are started again, like any that do not run.
    mutating func awaitOldVoters(_ restoration: Restoration) -> RuleResult? {
        guard let names = self.unstoppedMajority(of: restoration) else { return nil }
        let hazard = self.hazard(ofUnstopped: names)
        let request = self.openRestores.first { $0.metadata.name == restoration.request }
        guard hazard.isLasting else {
            if let request { self.showWait(of: request, hazard) }
            return self.wait("\(hazard.cause).", for: .seconds(1))
        }
        if let request { self.refuse(request, hazard) }
        self.state.running = nil
        return self.wait("The restore was given up: \(hazard.cause).", for: .milliseconds(10))
    }

    private mutating func showWait(of restore: EtcdRestore, _ hazard: SplitBrainHazard) {
        let message = "\(hazard.cause). Waiting for up to \(Self.slowMemberGrace.components.seconds) s."
        if restore.status.message != message { self.write(restore, restore.status.phase, message) }
    }

    private mutating func refuse(_ restore: EtcdRestore, _ hazard: SplitBrainHazard) {
        let fence =
            self.cluster.isOperatedWithKubectl
            ? "in a new EtcdRestore with spec.fenced: true (--fenced)" : "with: \(restore.planCommand) --fenced"
        let remedy =
            self.view.isServing
            ? "Repair the network, or stop the members that the controller cannot reach, and try again."
            : "Repair the network, and try again. Or make sure that no client can write to them, and confirm that \(fence)"
        self.refuse(restore, .sourceNotFenced, "Nothing was restored: \(hazard.cause). \(remedy)")
    }

    /// Gives the first member another name if an unreachable host has old data under its own. Once that host is back, its data
    /// would pass for the restored data. If no other host is free, the restore waits until it can move that data aside.
    mutating func avoidOldData(of name: String) -> RuleResult? {
        guard self.view.abandoned.contains(name) else { return nil }
        if self.isTaken(name) {
            let other = self.takeNames(1)[0]
            self.state.running?.restoration.member = other
            return nil
        }
        let reason = "the host of \(name) does not respond, and no other is available"
        let isLasting = (self.memory.absences.unreachable[name] ?? .zero) >= Self.slowMemberGrace
        self.block("Provision \(name)", reason, until: "it responds, or another host joins", isTransient: !isLasting)
        return self.wait("\(name) is waiting for a host.", for: .seconds(1))
    }

    /// Waits for the restored member once it may have started. Restoring again on another host would make a second cluster.
    mutating func awaitRestoredMember(_ name: String) -> RuleResult? {
        guard self.view.abandoned.contains(name),
            let process = self.input.observed.processes.first(where: { $0.place.name == name }), self.mayRunOutOfReach(process)
        else { return nil }
        let reason = "\(name) has the restored data and may be serving, but \(self.unreachable(process.place.host ?? ""))"
        let isLasting = (self.memory.absences.unreachable[name] ?? .zero) >= Self.slowMemberGrace
        self.block("Start \(name)", reason, until: "it responds, or you stop it and restore again", isTransient: !isLasting)
        return self.wait("\(reason).", for: .seconds(1))
    }
}
