internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Whether the members are those that the spec asks for, and what happens where they are not.

extension Conditions {
    /// True while something is done, or comes by itself. Else it is False: `AsSpecified` where there is nothing to do, and with
    /// another reason where a person has to do something first.
    /// - Parameter updated: The condition `AllMembersUpdated`.
    func progressing(_ updated: Condition) -> Condition {
        if self.isBlind { return self.make(.progressing, .unknown, "RuntimeUnreadable", self.outageCause) }
        let operation = self.status.operation
        let lack = self.lack
        guard operation != nil || lack != nil || updated.status == .false else {
            return self.make(.progressing, .false, .asSpecified, "No change is in progress.")
        }
        let wanted = operation?.intent ?? lack ?? updated.message
        if self.status.phase == .paused {
            let remedy = "Nothing is changed until you \(self.builder.cluster.howTo(.resume, "run: "))"
            return self.make(.progressing, .false, "Paused", "\(wanted) \(remedy)")
        }
        if self.status.phase == .quorumLost { return self.make(.progressing, .false, .quorumLost, self.outageCause) }
        if operation?.type != .restore, self.builder.isQuorumOverdue, self.status.clusterID != nil,
            self.builder.mode.runsMembers, self.builder.withheld == nil, self.builder.quorum == .unknown
        {
            return self.make(.progressing, .false, .unreachable, self.outageCause)
        }
        if self.builder.restoration?.failure != nil { return self.make(.progressing, .false, "RestoreFailed", wanted) }
        let blocked = self.status.blocked.filter(Self.concernsMembers)
        if let first = blocked.first(where: { !$0.goesOnByItself }) {
            return self.make(
                .progressing, .false, "Blocked",
                "\(wanted) \(first.action) is blocked: \(first.reason). It continues when: \(first.unblockedWhen)")
        }
        let waits = blocked.first.map { " \($0.action) waits: \($0.reason)." } ?? ""
        if let operation, let stall = self.stall(of: operation) { return stall }
        if let operation {
            let ready = "\(self.status.readyReplicas) of \(self.builder.desiredReplicas) members are ready."
            return self.make(
                .progressing, .true, ConditionReason(operation.type.rawValue),
                "\(operation.intent) Step: \(operation.step). \(ready)\(waits)")
        }
        if let lack { return self.make(.progressing, .true, "AwaitingMembers", lack + waits) }
        let isRefused = updated.reason != .notAllMembersUpdated
        return self.make(.progressing, isRefused ? .false : .true, updated.reason, updated.message + waits)
    }

    /// Whether the cluster cannot become what its spec says before this is done. Backups and maintenance wait without that.
    static func concernsMembers(_ blocked: BlockedAction) -> Bool {
        switch ActionVerb(of: blocked.action) {
        case .everything, .bootstrap, .provision, .start, .restart, .addMember, .addLearner, .promote, .replace, .removeMember,
            .move, .stop, .changeMembers, .issueCertificates, .updatePeerURL, .delete, .takeOver:
            true
        case .snapshot, .hibernate, .wake, .release, nil: false
        }
    }

    func allMembersReady() -> Condition {
        guard let lack = self.lack else {
            let count = self.status.readyReplicas
            let ready = count == 1 ? "The only member is ready." : "\(count) members are ready."
            return self.make(.allMembersReady, .true, "AllMembersReady", ready)
        }
        return self.make(.allMembersReady, .false, "NotAllMembersReady", lack)
    }

    /// How many members are ready where that is not as the spec says, and what is the matter with the others.
    private var lack: String? {
        let (ready, wanted) = (self.status.readyReplicas, self.builder.desiredReplicas)
        guard ready != wanted || self.status.members.count != wanted else { return nil }
        var groups: [(message: String, names: [String])] = []
        for member in self.status.members where member.state != .ready {
            let message = self.message(for: member)
            if let index = groups.firstIndex(where: { $0.message == message }) {
                groups[index].names.append(member.name)
            } else {
                groups.append((message, [member.name]))
            }
        }
        let others = groups.map { " \($0.names.joined(separator: ", ")): \($0.message)." }.joined()
        let count =
            ready > wanted
            ? "\(ready) members are ready, and the spec requires \(wanted)." : "\(ready) of \(wanted) members are ready."
        return count + others
    }

    /// Why a member is not ready.
    private func message(for member: MemberStatus) -> String {
        guard let view = self.view[member.name] else { return "unknown" }
        if let process = view.process, self.builder.awaitsPod(process) {
            return process.lastOutput.map { "its pod is not running yet: \($0)" } ?? "its pod is not running yet"
        }
        if let disruption = member.disruption { return disruption.rawValue.lowercased() }
        if view.isUnreachable { return self.builder.unreachable(view) }
        if self.builder.isStalled(view) { return DecisionBuilder.stalledFollower }
        if view.missesPromotion { return "promoted, but it has not heard of that from the leader" }
        if view.externalEndpoint != nil {
            return view.response == nil ? "unreachable" : view.isHealthy ? "a learner" : "without a leader"
        }
        if view.isAdopted {
            return view.isHealthy ? "of the adopted cluster, and leaving" : "of the adopted cluster, and unresponsive"
        }
        if member.state == .removing { return "leaving" }
        if view.process == nil { return "without a directory" }
        if view.isLost { return DecisionBuilder.lostData }
        if !view.isRunning { return "not running" }
        if let refusal = view.refusal { return refusal.message }
        if view.response == nil { return "running, but unresponsive" }
        if !view.isHealthy { return "without a leader" }
        return view.isLearner ? "catching up" : "starting"
    }

    func allMembersUpdated() -> Condition {
        let outdated = self.builder.outdated
        if outdated.isEmpty, let refusal = self.builder.quotaRefusal {
            if self.builder.isShrinkingRestoredData {
                return self.make(
                    .allMembersUpdated, .false, .notAllMembersUpdated,
                    "Members have a higher quota than the spec's until the restored database is defragmented.")
            }
            return self.make(.allMembersUpdated, .false, .quotaTooSmall, "\(refusal.reason), until \(refusal.until).")
        }
        if outdated.isEmpty, self.builder.inOtherStorageClass.isEmpty, let refusal = self.builder.sizeRefusal {
            return self.make(.allMembersUpdated, .false, .sizeRefused, "\(refusal.reason), until \(refusal.until).")
        }
        // Of members that do not run, or that no leader lists, nothing is known.
        guard self.view.membershipKnown else {
            return self.make(
                .allMembersUpdated, .unknown, "NoAnswer", "The member list is unknown, because no leader is reachable.")
        }
        if outdated.isEmpty, let condition = self.membersThatAreNotRestarted() { return condition }
        if outdated.isEmpty {
            return self.make(
                .allMembersUpdated, .true, "AllMembersUpdated",
                "Every running member has the engine and options of the spec.")
        }
        if case let misplaced = self.builder.misplaced.map(\.name), !misplaced.isEmpty {
            return self.make(
                .allMembersUpdated, .false, .notAllMembersUpdated,
                "\(misplaced.joined(separator: ", ")) must move to other nodes; they are replaced one at a time.")
        }
        let others = outdated.filter { self.builder.runsOtherEngine($0) }
        if !others.isEmpty, let refusal = self.builder.versionRefusal {
            let reason: ConditionReason = self.builder.goesBack ? .downgradeRefused : .upgradeRefused
            return self.make(.allMembersUpdated, .false, reason, refusal)
        }
        let what =
            others.isEmpty
            ? "with outdated options" : "an engine other than \(self.builder.engineDescription), or outdated options"
        let names = outdated.map(\.name).joined(separator: ", ")
        let message =
            outdated.count == 1
            ? "\(names) runs \(what); it is due for a restart." : "\(names) run \(what); they are restarted one at a time."
        return self.make(.allMembersUpdated, .false, .notAllMembersUpdated, message)
    }

    /// `AllMembersUpdated` for members that differ from the spec, and that a rolling restart does not change.
    private func membersThatAreNotRestarted() -> Condition? {
        func condition(_ members: [MemberView], _ reason: ConditionReason, _ message: String) -> Condition? {
            let names = members.map(\.name).joined(separator: ", ")
            return members.isEmpty ? nil : self.make(.allMembersUpdated, .false, reason, "\(names): \(message)")
        }
        let storageClass = self.builder.spec.runtime.kubernetes?.storage.storageClass ?? ""
        if let container = self.builder.input.observed.volumes?.pendingContainers.first {
            return self.make(.allMembersUpdated, .false, .notAllMembersUpdated, "Waiting for a pod: \(container.reason).")
        }
        if let failure = self.builder.input.observed.volumes?.metadataFailure {
            return self.make(.allMembersUpdated, .false, "MetadataRefused", "additionalMetadata is not applied: \(failure)")
        }
        let asFound = self.view.listed.filter { self.builder.differsFromSpecEngine($0) }
        return condition(self.view.listed.filter(\.isAdopted), .notAllMembersUpdated, "still a member of the adopted cluster.")
            ?? condition(
                asFound, "RestartRequired",
                "runs its original engine until you \(self.builder.cluster.howTo(.restart, "run: "))")
            ?? condition(
                self.builder.membersKeepingPeerCA, "AgentOutdated", "its agent cannot change the peer CA: upgrade the agent.")
            ?? condition(self.builder.onUnlistedHosts, .notAllMembersUpdated, "not on a host of spec.runtime.hosts.names.")
            ?? condition(
                self.builder.inOtherStorageClass, .notAllMembersUpdated, "not in the storage class \(storageClass) yet.")
            ?? self.builder.input.observed.volumes?.resizing.first.map {
                self.make(.allMembersUpdated, .false, .notAllMembersUpdated, "\($0.reason), until \($0.remedy).")
            }
    }
}

// MARK: Lost data

extension Conditions {
    /// There only while a member's data is gone.
    func dataLost() -> Condition? {
        self.builder.loss.map { self.make(.dataLost, .true, $0.reason, $0.message) }
    }

    /// `Progressing` for an operation that is past its deadline, with its last error. The controller keeps trying.
    func stall(of operation: OperationStatus) -> Condition? {
        let progress = self.builder.memory.progress
        let isRefused = operation.type == .scaleUp && progress.refusedTime >= OperationProgress.refusalDeadline
        guard isRefused || progress.idleTime >= progress.deadline else { return nil }
        let member = self.status.members.first { $0.name == operation.member }
        let memberError = member.flatMap { member in member.errors.last.map { "\(member.name): \($0)" } }
        let blocked = self.status.blocked.filter(Self.concernsMembers).first ?? self.status.blocked.first
        let cause = memberError ?? blocked.map { "\($0.action): \($0.reason)" } ?? self.obstacle ?? "No error was reported"
        let restart = self.builder.runtime.usesSecrets ? " If you correct a Secret, delete the member's pod." : ""
        let hint =
            isRefused && self.builder.isAdopting
            ? " Check that it has the old members' CA, password and JWT key.\(restart)" : ""
        let deadline = isRefused ? OperationProgress.refusalDeadline : progress.deadline
        return self.make(
            .progressing, .false, "ProgressDeadlineExceeded",
            "\(operation.intent) The step \(operation.step) has made no progress for over \(deadline.text). "
                + "\(cause)\(cause.hasSuffix(".") ? "" : ".")\(hint)")
    }
}

extension MembershipRules {
    /// Warns once of data that is gone; the condition stays for as long.
    mutating func reportLoss() {
        let isKnown = self.cluster.status.conditions[.dataLost] != nil
        guard !isKnown, let loss = self.loss else { return }
        self.event(ConditionKind.dataLost.rawValue, loss.message, .warning)
    }
}

extension RuleContext {
    /// What is to be said of members whose data is gone; nil where there are none.
    fileprivate var loss: (reason: ConditionReason, message: String)? {
        // The API server tells of a lost PVC, whether or not its pod responds.
        let lost = self.view.members.filter {
            $0.process?.data == .lost && (!$0.isUnreachable || self.runtime.usesVolumeClaims) && !$0.isFormer
        }
        guard !lost.isEmpty else { return nil }
        let places = lost.map { "\($0.name): \($0.process?.place.dataDirectory ?? "")" }.joined(separator: "; ")
        let gone = "A member's data directory is gone (\(places))."
        if self.hasCopy { return (.replaceable, "\(gone) Other members have the data.") }
        guard lost.contains(where: \.isHealthy) else {
            let left = self.view.voters.filter { $0.process?.data == .present && !$0.isUnreachable }.map(\.name)
            let others = "Data remains on \(left.joined(separator: ", ")), but may lack the last writes."
            return ("NoCopy", "\(gone) \(left.isEmpty ? "No reachable member has the data." : others)")
        }
        return (
            .lastCopy,
            "\(gone) The data is no longer on any disk, and will be lost when the processes that still serve it exit."
        )
    }
}
