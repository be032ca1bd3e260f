internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// Members go to a later release of etcd by a restart. To go back, the cluster is asked first (`Downgrade`): it lowers its
// version, and each member takes its storage back. Only then can the earlier release read the data. Once every member runs that
// release, etcd itself ends the downgrade.

extension MemberView {
    /// The release that it runs, or ran when it last answered.
    var level: EtcdLevel? { EtcdLevel(self.response?.version ?? "") ?? EtcdLevel(self.previous?.version ?? "") }

    /// The oldest release that reads its data. Up to 3.5 members do not tell: it is their own.
    var storageLevel: EtcdLevel? { EtcdLevel(self.response?.storageVersion ?? "") ?? self.level }

    /// Without a place it never ran, as far as is known.
    fileprivate var lastEngine: EngineChoice? { self.process?.lastEngine }
}

extension MembershipRules {
    /// Where the cluster was asked to go back to; nil where no downgrade is under way.
    private var downgradeTarget: EtcdLevel? {
        // A member that lags behind tells what was. Those of 3.5 tell nothing.
        let telling = self.view.listed.filter { member in
            EtcdLevel(member.response?.version ?? "").map { $0 >= EtcdLevel(3, 6) } ?? false
        }
        let newest = telling.max { ($0.response?.raftAppliedIndex ?? 0) < ($1.response?.raftAppliedIndex ?? 0) }
        guard let info = newest?.response?.downgradeInfo, info.enabled else { return nil }
        return EtcdLevel(info.targetVersion)
    }

    /// Ends a downgrade that the spec does not want, or not any more. Until then the cluster keeps the earlier version,
    /// whatever its members run.
    mutating func cancelDowngrade() -> RuleResult? {
        guard self.view.isQuorate, self.versionRefusal == nil, let target = self.downgradeTarget,
            target < self.spec.engine.level
        else { return nil }
        return self.act(
            .cancelDowngrade(via: self.view.endpoints),
            why: "The cluster is being downgraded to etcd \(target), but the spec requires \(self.engineDescription).",
            yielding: true)
    }

    /// Whether members may be restarted with the engine of the spec as far as their data goes.
    enum Readiness {
        case ready
        /// With what is done about it; nil where it comes by itself.
        case notYet(RuleResult?)
    }

    /// Has the cluster go back to an earlier release, where the spec names one, before any member does.
    /// - Parameter what: What waits for that.
    mutating func prepareDowngrade(for what: String) -> Readiness {
        let wanted = self.spec.engine.level
        let levels = self.view.listed.compactMap(\.level)
        guard levels.contains(where: { $0 > wanted }) else { return .ready }
        // Where a member runs the earlier release, the cluster's version is no later: it need not be asked.
        if levels.allSatisfy({ $0 > wanted }), self.downgradeTarget != wanted {
            return .notYet(
                self.act(
                    .enableDowngrade(to: wanted, via: self.view.endpoints),
                    why: "The cluster version is downgraded to \(wanted) first, so that members of that version can "
                        + "read the data.",
                    yielding: true))
        }
        let late = self.view.listed.filter { ($0.storageLevel ?? wanted) > wanted }.map(\.name)
        guard late.isEmpty else {
            self.block(
                what, "the storage of \(late.joined(separator: ", ")) is not yet in the format of etcd \(wanted)",
                until: "etcd has converted it, usually within 10 s", isTransient: true)
            return .notYet(nil)
        }
        return .ready
    }

    /// How a member is restarted once more with what it runs, where the release that the spec names would stop at old entries
    /// of its log: it begins to read after the last snapshot of its state, and such a member takes one at once. Nil where that
    /// is not needed, or done.
    func shorteningStart(of member: MemberView) -> MemberStart? {
        guard self.spec.engine.level >= .withoutOlderStore, let level = member.level, level < .withoutOlderStore,
            let last = member.lastEngine, let tuning = member.process?.tuning, tuning.snapshotCount != 1
        else { return nil }
        var start = self.memberStart(member.name, self.joinOptions(for: member))
        start.engine = last
        start.options.tuning.snapshotCount = 1
        return start
    }

    static let shortening = "to shorten its WAL"

    // MARK: Which engine a member is started with

    /// Why a member that does not run is not started: no engine is known that reads its data.
    func startRefusal(of member: MemberView) -> String? {
        guard member.process?.data == .present, member.lastEngine == nil else { return nil }
        return self.versionRefusal
    }
}

extension RuleContext {
    /// Why no member may be moved to the engine that the spec names: its data is of a release that this one cannot follow on.
    var versionRefusal: String? {
        let members = self.view.members.filter { !$0.isFormer }.map { member in
            var status = member.previous ?? MemberStatus(name: member.name)
            if let response = member.response { status.version = response.version }
            if let engine = member.process?.engine ?? member.lastEngine?.type { status.engine = engine.rawValue }
            return status
        }
        return self.spec.engine.refusal(of: members)
    }

    /// Whether the spec names an earlier release than some member runs.
    var goesBack: Bool { self.view.members.contains { ($0.level ?? self.spec.engine.level) > self.spec.engine.level } }

    var wantedEngine: EngineChoice { self.input.paths.cluster.engine }

    /// The engine that a member is started with: the spec's. Without a quorum it is the one that it ran last, since another is
    /// tried on one member at a time, while the others serve. To an earlier release no member goes by being started: it would
    /// not read the data, unless the cluster was prepared, and then ``updateMembers()`` restarts it.
    func engine(for member: MemberView?) -> EngineChoice {
        let wanted = self.wantedEngine
        // An engine that exited before it wrote any data does not bind the member.
        guard let last = member?.lastEngine, member?.process?.data != .empty else {
            return self.engineOfOthers(for: member) ?? wanted
        }
        if self.versionRefusal != nil { return last }
        // One that never answered as the later release is no part of it: perhaps it did not even start.
        let isLater = last.level > wanted.level && (member?.level ?? last.level) > wanted.level
        // Its log has to be shortened first, by a restart.
        let isBeforeLast = last.level < .withoutOlderStore && wanted.level >= .withoutOlderStore
        // A file that is too large for etcd has to be defragmented first.
        let keepsLast =
            member.map { (!self.view.isQuorate || self.isTooLargeForEtcd($0)) && !self.isUnusable(last, for: $0) } ?? false
        guard isLater || isBeforeLast || keepsLast else { return wanted }
        return self.ifInstalled(last)
    }

    /// The host may not have a member's last engine any more: then that and the spec's are tried in turn. One that cannot read
    /// the data exits at once.
    func ifInstalled(_ last: EngineChoice) -> EngineChoice {
        let failures = self.memory.failures.filter { $0.key.kind == .start && $0.value.reason == .engineMissing }
        let missing = failures.values.map(\.count).max() ?? 0
        return missing.isMultiple(of: 2) ? last : self.wantedEngine
    }

    /// Whether the engine that a member was last started with has failed, so that only the spec's can bring it back: an upgrade
    /// never responded and the spec names the version that did, or the member keeps exiting before it responds.
    private func isUnusable(_ last: EngineChoice, for member: MemberView) -> Bool {
        if let responded = member.level, responded != last.level, responded == self.wantedEngine.level { return true }
        let failedStarts = self.memory.failures.contains { id, failure in
            id.kind == .start && id.subjects.contains(member.name) && failure.reason == .startFailed && failure.count >= 3
        }
        let isSilent = self.memory.absences.silent[member.name]?.isAfterStart == true
        return failedStarts || isSilent && self.memory.restarts[member.name]?.count ?? 0 >= 3
    }

    /// What a new member runs where the cluster would not take the engine of the spec: the same as the others, with whom it is
    /// changed later.
    private func engineOfOthers(for member: MemberView?) -> EngineChoice? {
        guard member?.process?.data != .present else { return nil }
        let others = self.view.listed.filter { $0.name != member?.name }
        let (wanted, levels) = (self.spec.engine.level, others.compactMap(\.level))
        let isBeforeReturn = !levels.isEmpty && levels.allSatisfy { $0 > wanted }
        // They may still send old entries of the log.
        let rejectsV2 = wanted >= .withoutOlderStore || self.wantedEngine.type == .etcd && wanted >= EtcdLevel(3, 6)
        let isBeforeLast = rejectsV2 && levels.contains { $0 < wanted }
        // A new member is sent the leader's file.
        if let large = others.first(where: self.isTooLargeForEtcd) { return large.lastEngine }
        guard isBeforeReturn || isBeforeLast || self.versionRefusal != nil else { return nil }
        return others.compactMap(\.lastEngine).first { !isBeforeLast || $0.level < wanted }
    }
}
