internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Each step of a hibernation is stored before the supervisor's background work acts on it; see `SiteObservation`.

extension MembershipRules {
    /// Stops the members for `spec.hibernated`, and keeps every later rule from running until they may start again.
    mutating func hibernate() -> RuleResult? {
        if self.spec.hibernated, self.status.hibernation == nil, let member = self.unknownMember {
            self.block(
                .hibernate, "a member may be running that the controller does not know: \(member)", until: Self.takeoverRemedy)
            return self.wait("A member that the controller does not know cannot be stopped.", for: Self.steadyInterval)
        }
        guard var hibernation = self.status.hibernation ?? self.beginHibernation() else { return nil }
        let result = self.spec.hibernated ? self.stop(&hibernation) : self.wake(&hibernation)
        self.state.hibernation = result == nil || self.operation?.type == .restore ? nil : hibernation
        return result
    }

    /// Whoever ran a released cluster would start it without withdrawing its hibernation record.
    mutating func withholdRelease() -> Bool {
        guard self.status.hibernation != nil, ReleaseRequest.isGiven(to: self.cluster.metadata) else { return false }
        self.block(.release, "the cluster is hibernated", until: "spec.hibernated is false")
        return true
    }

    private mutating func beginHibernation() -> HibernationStatus? {
        let isUncreated =
            self.status.clusterID == nil && self.operation == nil && !self.view.members.contains(where: \.isRunning)
        guard self.spec.hibernated else {
            // The status may have been lost after a handover.
            if self.status.site?.openHandover != nil { return HibernationStatus(.hibernated, since: self.now) }
            // The object of a hibernated cluster may have been deleted and created again.
            let isRecorded = self.input.observed.snapshots?.hibernatedClusters.contains(self.name) == true
            let mayBeSuperseded = self.spec.standby != nil && self.status.standby == nil && !self.retainedMembers.isEmpty
            guard isUncreated, self.spec.backup != nil, isRecorded && self.emptyStartObstacle == nil || mayBeSuperseded
            else { return nil }
            return HibernationStatus(.hibernated, since: self.now)
        }
        if isUncreated || self.status.standby != nil { return HibernationStatus(.hibernated, since: self.now) }
        if let obstacle = self.hibernationObstacle {
            let isStoreUsable = self.ownsStore && self.input.observed.storeTrouble == nil
            self.block(.hibernate, obstacle.why, until: obstacle.until, isTransient: isStoreUsable)
            return nil
        }
        self.event("Hibernating", "spec.hibernated is true, so the members are stopped. Their data is kept.")
        return HibernationStatus(.stopping, since: self.now)
    }

    /// What needs running members first.
    private var hibernationObstacle: (why: String, until: String)? {
        if self.status.clusterID == nil || self.mode == .adopting {
            return ("the cluster is being created or adopted", "that is complete")
        }
        guard self.view.isQuorate else { return nil }
        if !self.hasCopy { return ("no member has its data on a disk", "the cluster is restored from a snapshot") }
        if let operation = self.operation, operation.change != .freeSpace {
            return ("the membership is changing", "that change is complete")
        }
        if let job = self.jobs[.snapshot] ?? self.jobs[.defragmentation] {
            return ("\(job.action.description) is running", "it completes")
        }
        guard self.spec.backup?.archive != nil else { return nil }
        if self.input.observed.snapshots == nil || self.input.observed.storeTrouble != nil || !self.ownsStore {
            return ("the backup store cannot take the last writes", "it can, or spec.backup.disable lists archive")
        }
        guard self.lacksBase || self.archiveDamage != nil else { return nil }
        return ("the latest writes cannot be restored from the backup store", "a snapshot is taken")
    }

    /// The result of the background work for exactly this state.
    private func progress(of hibernation: HibernationStatus) -> SiteObservation? {
        self.input.observed.site.flatMap { site in
            site.hibernation == hibernation
                && (self.status.site == nil || self.spec.backup == nil || site.stored?.wanted == self.status.site) ? site : nil
        }
    }

    /// Stops the members that run, and those that exited by themselves, as in a reboot. Without a controller, an agent restarts
    /// every member whose stop is not recorded on its disk.
    mutating func keepStopped(why: String) -> RuleResult? {
        let names = self.view.members.filter { ($0.isRunning || $0.process?.ending != nil) && !$0.isUnreachable }.map(\.name)
        return names.isEmpty ? nil : self.act(.stop(members: names, grace: .seconds(5)), why: why, yielding: true)
    }

    private mutating func stop(_ hibernation: inout HibernationStatus) -> RuleResult {
        // An agent restarts a crashed member while the controller is away, unless that member was stopped too.
        let isFirst = self.status.hibernation == nil && hibernation.step == .stopping
        let running = self.view.members.filter {
            ($0.isRunning || isFirst && $0.process?.data == .present) && !$0.isUnreachable
        }.map(\.name)
        if hibernation.step == .waking, self.wakesByRestore {
            // No member has run, and the last entry could not be read again.
            hibernation.step = .archiving
        } else if !running.isEmpty || hibernation.step == .waking {
            hibernation.step = .stopping
            hibernation.raftIndex = nil
            hibernation.member = nil
            hibernation.keyHash = nil
        }
        if !running.isEmpty {
            let why = "spec.hibernated is true."
            return self.act(.stop(members: running, grace: .seconds(5)), why: why) ?? self.wait(why)
        }
        if let result = self.keepStopped(why: "spec.hibernated is true.") { return result }
        let unstopped = self.view.voters.filter(\.mayRunAgain).map(\.name)
        if hibernation.step == .stopping, unstopped.count >= ClusterView.quorum(of: self.view.voters.count) {
            let why = "\(unstopped.joined(separator: ", ")) cannot be stopped, and may still accept writes"
            self.block(
                .hibernate, why,
                until:
                    "their \(self.whereabouts) respond, and can record the stop on disk; or, if they are lost, spec.hibernated is false"
            )
            return self.wait("\(why).", for: .seconds(1))
        }
        let archives = self.spec.backup?.archive != nil && self.status.clusterID != nil && self.status.standby == nil
        let hasLostWrites = self.progress(of: hibernation)?.obstacles.isEmpty == false
        if archives,
            hasLostWrites || !hibernation.isArchived || !self.input.paths.storePaths.allSatisfy(hibernation.stores.contains)
        {
            hibernation.step = .archiving
            if let result = self.completeArchive(&hibernation) { return result }
        } else if hibernation.step != .hibernated {
            hibernation.raftIndex = nil
        }
        let archived =
            hibernation.raftIndex.map { "The backup store and any copies have every acknowledged write, up to entry \($0)." }
            ?? "The backups are not known to have the last writes."
        let data = self.hibernatedDataProblem.map { "The members are stopped. \($0.message)" }
        let message = "\(data ?? "No member is running, and the data is kept.") \(archived)"
        self.reportHeldDrains()
        if hibernation.step != .hibernated { self.event("Hibernated", message) }
        hibernation.step = .hibernated
        return self.wait(message, for: Self.steadyInterval)
    }

    /// Reports the drains that the PodDisruptionBudget holds up. A stopped member cannot move to another node.
    private mutating func reportHeldDrains() {
        guard self.cluster.holdsOnlyCopyWhileHibernated else { return }
        for member in self.stranded where self.isDrained(member) && !member.isUnreachable {
            self.block(
                "Drain \(member.host ?? "")",
                "the volume of \(member.name) is on that node, and no WAL archive in a bucket has its last writes",
                until: "spec.hibernated is false, so that the member moves; or, if the node keeps its disk, spec.paused is true"
            )
        }
    }

    /// Returns nil once every store has the last write and the record.
    private mutating func completeArchive(_ hibernation: inout HibernationStatus) -> RuleResult? {
        let why = "The members are stopped, and their last writes are being archived."
        guard let progress = self.progress(of: hibernation) else {
            return self.wait(why, for: self.input.isPlan ? Self.steadyInterval : Self.busyInterval)
        }
        let added = progress.completeStores.filter { !hibernation.stores.contains($0) }
        if let index = progress.raftIndex {
            hibernation.raftIndex = index
            hibernation.member = progress.member
            hibernation.keyHash = progress.keyHash
        } else if !added.isEmpty {
            hibernation.stores += added
        } else if !progress.obstacles.isEmpty {
            let causes = progress.obstacles + [self.input.observed.archive?.failure].compactMap(\.self)
            let isRecent = self.now - hibernation.since < .seconds(120)
            self.block(
                .hibernate, causes.joined(separator: "; "), until: "that is resolved, or spec.hibernated is false",
                isTransient: isRecent)
            return self.wait(why, for: isRecent ? Self.busyInterval : Self.steadyInterval)
        } else if self.input.paths.storePaths.allSatisfy(progress.completeStores.contains) {
            return nil
        }
        return self.wait(why, for: .milliseconds(10))
    }

    /// Returns nil once the records are withdrawn, and the other site's store was read after that.
    private mutating func wake(_ hibernation: inout HibernationStatus) -> RuleResult? {
        let stores = self.spec.backup == nil ? [] : self.input.paths.storePaths
        if self.status.clusterID == nil { hibernation.stores = stores }
        hibernation.step = .waking
        let checksSource = self.spec.standby != nil && self.status.standby == nil
        if checksSource || self.status.site?.openHandover != nil || !hibernation.stores.isEmpty && !self.input.isPlan {
            let why = "Before any member starts, the hibernation record is withdrawn, and any other site is checked."
            guard let progress = self.progress(of: hibernation), progress.source != nil || !checksSource else {
                return self.wait(why)
            }
            // Without a status, only its own snapshots tell which cluster this is.
            if self.status.clusterID == nil, self.input.observed.snapshots == nil, progress.obstacles.isEmpty {
                return self.wait(why)
            }
            if !progress.obstacles.isEmpty {
                self.block(
                    .wake, "the hibernation record cannot be withdrawn: \(progress.obstacles.joined(separator: "; "))",
                    until: "that store can be written, or the spec no longer names it")
                return self.wait(why, for: .seconds(1))
            }
            let fence = "or, if no client can reach the other site and nobody will promote it, spec.standby is removed"
            if checksSource, let cause = self.laterPromotion {
                self.block(.wake, cause, until: "its first snapshot makes this site the standby, or that fails; \(fence)")
                return self.wait(why, for: .seconds(1))
            }
            if checksSource, let failure = progress.source?.failure {
                self.block(
                    .wake, "the standby may have been promoted, and its store cannot be read: \(failure)",
                    until: "it can be read; or, if you know that the other site does not run, spec.standby is removed")
                return self.wait(why, for: .seconds(1))
            }
            if self.status.site?.openHandover != nil { return self.awaitRelease(progress, fence: fence) }
            if checksSource, self.status.site == nil, let result = self.awaitRole() { return result }
        }
        if let result = self.restoreHibernatedData() { return result }
        for store in hibernation.stores where !stores.contains(store) {
            self.event(
                "HibernationRecordLeft",
                "The spec no longer names \(store). Delete .hibernation.\(self.name).json there, or a standby that reads it "
                    + "takes this cluster for stopped.", .warning)
        }
        if self.status.standby == nil, self.status.clusterID != nil { self.event("Waking", "The members are started again.") }
        return nil
    }

    private mutating func awaitRelease(_ progress: SiteObservation, fence: String) -> RuleResult {
        let failures = progress.stored?.failures.values.sorted() ?? []
        let isSuccessor = self.otherSite?.id == self.status.site?.handover?.site
        let cause =
            !failures.isEmpty
            ? "the request for that cannot be written: \(failures.joined(separator: "; "))"
            : isSuccessor ? "it has not answered yet" : "the store in spec.standby does not have its record"
        let remedy =
            isSuccessor && self.otherSite?.role == .active
            ? "spec.hibernated is true at that site, which makes it the standby"
            : "that site's controller has read this site's store, and answered"
        let before = self.cluster.status.blocked.first { $0.isFor(.wake) }
        let isRecent = before.map { $0.goesOnByItself && self.now - $0.since < .seconds(60) } ?? true
        self.block(
            .wake, "the cluster was handed over to the other site, which must release it, and \(cause)",
            until: "\(remedy); \(fence)",
            isTransient: isRecent)
        return self.wait("Waiting for the other site to release the handover.", for: isRecent ? Self.busyInterval : .seconds(1))
    }
}

extension RuleContext {
    /// Why the data of a hibernated cluster is not known to be kept; nil if every voter's data was just seen.
    var hibernatedDataProblem: (isCertain: Bool, reason: ConditionReason, message: String)? {
        guard self.status.standby == nil, self.status.clusterID != nil else { return nil }
        if let failure = self.input.observed.runtimeFailure {
            return (false, "RuntimeUnreadable", "The members' data cannot be checked: \(failure).")
        }
        let missing = self.view.voters.filter { $0.isLost || $0.isUnreachable }
        guard !missing.isEmpty else { return nil }
        let causes = missing.map { "\($0.name) (\($0.isLost ? Self.lostData : self.unreachable($0)))" }.joined(separator: "; ")
        guard missing.contains(where: self.isGone) else {
            return (false, "DataUnreachable", "The data of these members cannot be checked: \(causes).")
        }
        let remedy =
            self.wakesByRestore
            ? "When the cluster is woken, it is restored from its backups, if they still have every write."
            : self.isMajorityGone ? "Wake the cluster, and restore it." : "Wake the cluster, so that they are replaced."
        return (true, "DataMissing", "The data of these members is missing: \(causes). \(remedy)")
    }

    /// Whether waking needs a restore, and may begin it without approval. Drains do not wait for volumes whose last write is
    /// archived, so replacing every node loses them all. No member has run since, so that restore discards nothing.
    var wakesByRestore: Bool {
        self.input.observed.volumes != nil && self.status.hibernation?.raftIndex != nil && self.status.standby == nil
            && self.spec.backup != nil && self.spec.recovery.quorumLossMode != .manual && self.isMajorityGone
            && !self.view.members.contains { $0.isRunning && !$0.isUnreachable }
    }

    /// Whether restored data has every write that was acknowledged before the hibernation.
    func reachesHibernation(_ resolved: ResolvedTarget) -> Bool {
        guard let index = self.status.hibernation?.raftIndex else { return false }
        return resolved.clusterID == self.status.clusterID && resolved.lastEntry >= index
            && resolved.revision >= self.status.revision
    }

    private func isGone(_ member: MemberView) -> Bool { member.isLost || self.hasLostNode(member) }

    private var isMajorityGone: Bool {
        let voters = self.view.voters
        return !voters.isEmpty && voters.count { !self.isGone($0) } < ClusterView.quorum(of: voters.count)
    }
}

extension MemberView {
    /// Whether its stop is not known to be recorded. A stopped member has no last output.
    fileprivate var mayRunAgain: Bool {
        guard let process = self.process, process.data == .present else { return self.mayRunUnobserved }
        return self.isUnreachable || process.ending != nil || process.lastOutput != nil
    }
}
