internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension RestoreRules {
    // MARK: Beginning

    /// Begins the oldest restore that was approved. The others get a report of what they would do.
    ///
    /// This goes on while a restore is under way: one that is approved then replaces it, at whatever step it is.
    mutating func beginRestore() -> RuleResult? {
        let open = self.openRestores
        let askers = Set(open.map(\.metadata.name))
        self.state.attended.formIntersection(askers)
        self.state.resolved = self.memory.resolved.filter { askers.contains($0.key) || $0.key.isEmpty }
        for restore in open where !self.hasBegun(restore) && !restore.isAutomatic {
            if self.repeats(restore) {
                self.followRepeated(restore)
            } else if restore.isPlan, restore.status.basis != nil {
                // A person was shown what it would do. It stays as it was shown, and nothing waits for it.
                continue
            } else if let turn = self.attend(to: restore) {
                return turn
            }
        }
        return nil
    }

    /// Finds the data that a restore begins with, and begins it if it was approved; else it is shown.
    mutating func attend(to restore: EtcdRestore) -> RuleResult? {
        guard self.allowsPromotion(by: restore) else { return nil }
        let restore = self.recordQuorum(in: restore)
        if let hazard = self.splitBrainHazard(of: restore) { return self.withhold(restore, hazard) }
        if let change = self.quorumChange(since: restore) { return self.outdate(restore, change) }
        if self.awaitsSlowMembers(restore) || self.awaitsPods(restore) { return self.awaitBuild(of: restore) }
        if let difference = self.difference(since: restore) { return self.outdate(restore, difference) }
        // Whoever approves a plan has seen what it would do now.
        if restore.spec.approved, restore.status.basis == nil, !restore.isAutomatic {
            if self.awaitsRestoreHistory {
                let message =
                    "Waiting for the backup store, which records whether this request has already run. To restore without "
                    + "it, approve a plan: \(self.cluster.howTo(.planAgain(restore)))"
                if restore.status.message != message { self.write(restore, .pending, message) }
                return nil
            }
            if self.hasRun(restore.spec.source, named: restore.metadata.name), !planted(.restoreRunsAgain) {
                return self.outdate(
                    restore,
                    "this request has already run or failed, and would replace newer data. To run it again, create it again "
                        + "with another name or spec.requestID")
            }
        }
        if restore.spec.approved, let shown = restore.status.basis, shown.isQuorate != self.view.isQuorate { return nil }
        // The later rules start the members again, or find that quorum is lost.
        if self.meansNewestSnapshot(restore), !self.view.isQuorate, self.restoration == nil { return nil }
        if let message = self.ambiguity(of: restore) {
            self.refuse(restore, reason: Self.targetRequiredReason, message)
            return nil
        }
        if self.awaitsArchive(restore) {
            return restore.spec.approved ? self.wait("Waiting for the WAL archive to catch up with the cluster.") : nil
        }
        switch self.choice(resolving: self.effectiveSource(restore.spec.source), of: restore) {
        case .known(let choice):
            self.state.attended.remove(restore.metadata.name)
            guard restore.spec.approved else {
                self.preview(restore, choice)
                return nil
            }
            if let difference = self.difference(since: restore, to: choice) { return self.outdate(restore, difference) }
            if self.isWaking(restore), !self.reachesHibernation(choice.resolved) {
                return self.outdate(restore, "the backups no longer have every write from before the hibernation")
            }
            if self.awaitsRestartedMembers(restore) { return self.awaitBuild(of: restore) }
            return self.begin(restore, with: choice)
        case .ask where self.hasJustBuilt(restore) && self.mayHaveSlowMembers: return self.awaitBuild(of: restore)
        case .ask(let action, let why):
            self.state.attended.insert(restore.metadata.name)
            return self.build(restore, with: action, why: why)
        case .missing(let message)
        where restore.isAutomatic && !self.isWaking(restore) || self.awaitsStore(for: restore)
            || self.awaitsSnapshot(of: restore.spec.source):
            // No person would ask again: a store that is unmounted or away for a moment must not end it.
            if restore.status.message != message { self.write(restore, .pending, message) }
        case .missing(let message): self.write(restore, .failed, message)
        }
        return nil
    }

    /// How long members get to respond again after a build, before another one begins that assumes a loss of quorum.
    static var slowMemberGrace: Duration { .seconds(30) }

    private var mayHaveSlowMembers: Bool { self.restoration == nil && !self.view.isQuorate && self.mayRegainQuorum }

    /// Whether a request is left as it is although quorum is missing. Without quorum it restores other data, so its build would
    /// start over. But that build may be what keeps the members' disk too busy for them to respond.
    private func awaitsSlowMembers(_ restore: EtcdRestore) -> Bool {
        guard self.mayHaveSlowMembers else { return false }
        guard case .resolveTarget(let question)? = self.jobs[.restore]?.action, question.asker == restore.metadata.name else {
            return self.isLossPassing
        }
        return !question.includesLaterWrites
    }

    /// Whether a request that nobody saw a plan of waits for pods that have only just stopped. They are often back within
    /// seconds, and their data would be left out.
    private func awaitsPods(_ restore: EtcdRestore) -> Bool {
        guard self.runtime.reschedulesMembers, restore.spec.approved, restore.status.basis == nil, self.bringsBackAll(restore)
        else { return false }
        return self.unreadSurvivors.contains { self.memory.absences.unreachable[$0.name] ?? .zero < Self.slowMemberGrace }
    }

    /// Whether a build has just ended whose result was not shown yet.
    private func hasJustBuilt(_ restore: EtcdRestore) -> Bool {
        guard restore.status.basis == nil, let result = self.memory.resolved[restore.metadata.name] else { return false }
        return (.zero..<Self.slowMemberGrace).contains(self.now - result.time)
    }

    /// Starts the job that builds the data of a restore, or waits for it.
    ///
    /// A preview holds nothing up. While the data of an approved restore is built, members that exit are started again, and
    /// nothing else is changed: the data would no longer be that of the cluster it replaces.
    private mutating func build(_ restore: EtcdRestore, with action: Action, why: String) -> RuleResult? {
        // A preview would read the old members' data while a restore moves it aside, which normally takes seconds.
        if !restore.spec.approved, self.restoration != nil, self.holdsOldMembers, let since = self.operation?.startedAt,
            self.now - since < .seconds(30)
        {
            return nil
        }
        return self.act(action, why: why, yielding: true) ?? self.awaitBuild(of: restore)
    }

    private mutating func awaitBuild(of restore: EtcdRestore) -> RuleResult? {
        guard restore.spec.approved, !restore.isAutomatic else { return nil }
        let waiting = self.wait("The data of the restore \(restore.metadata.name) is being built.", for: Self.jobInterval)
        if self.restoration != nil { return self.jobs[.restore] == nil ? nil : waiting }
        return (self.status.clusterID == nil ? nil : self.startMembers()) ?? waiting
    }

    /// - Parameter kept: Members that a deleted cluster of this name left. The spec asks for other data, so theirs is moved
    ///   aside.
    mutating func beginBootstrapRestore(from source: RestoreSource, insteadOf kept: [String]) -> RuleResult? {
        switch self.choice(resolving: source, of: nil) {
        case .known(let choice):
            let instead =
                kept.isEmpty
                ? ""
                : " as spec.bootstrap.restore requires. Data left by a deleted cluster of this name is moved "
                    + "aside first: "
                    + kept.joined(separator: ", ")
            self.event(
                "RecoveryPlanned",
                "The cluster is created from \(choice.origin), at revision \(choice.resolved.revision)\(instead).")
            self.beginOperation(choice, for: nil, fingerprint: self.fingerprint(of: source, named: ""))
            return self.takeRestoreStep()
        case .ask(let action, let why):
            return self.act(action, why: why)
        case .missing(let message):
            let without = kept.isEmpty ? "the cluster starts empty" : "the cluster starts with the retained data"
            self.block(
                .bootstrap, "spec.bootstrap.restore is not possible: \(message)",
                until: "the snapshot is available; or spec.bootstrap.restore is removed, and \(without)")
            return self.wait(message, for: .seconds(1))
        }
    }

    /// Restores an earlier cluster of this name from its snapshots and WAL archive, for `spec.bootstrap.mode`.
    mutating func beginBootstrapRestore(fromLatestOf snapshots: [SnapshotManifest]) -> RuleResult? {
        var question = TargetQuery(asker: "", snapshots: snapshots, clusterID: "")
        question.stagesData = true
        question.includesLaterWrites = true
        switch self.answer(to: question, of: nil) {
        case .known(let choice):
            self.event(
                "RecoveryPlanned",
                "The cluster is created from the latest point in its backup store, revision \(choice.resolved.revision)."
                    + self.copiesNote(on: choice))
            self.beginOperation(choice, for: nil, fingerprint: RestoreHistory.automatic)
            return self.takeRestoreStep()
        case .ask(let action, let why):
            return self.act(action, why: why)
        case .missing(let message):
            self.block(
                .bootstrap, "the backups of an earlier \(self.name) cannot be restored: \(message)",
                until: "they can; or you \(self.cluster.howTo(.restore(from: self.storePath), "choose the data with "))")
            return self.wait(message, for: .seconds(1))
        }
    }

    private mutating func begin(_ restore: EtcdRestore, with choice: RestoreChoice) -> RuleResult? {
        let name = restore.metadata.name
        // A plan for the latest point stores no description of its target.
        var point = choice.resolved.meaning.isEmpty ? "revision \(choice.resolved.revision)" : choice.resolved.meaning
        if choice.question.keepsAllWrites { point = "the last write before the members stop" }
        self.event(
            "RecoveryApproved",
            "Restore \(name) starts from \(choice.origin), up to \(point)." + self.copiesNote(on: choice),
            .warning)
        if let replaced = self.openRestores.first(where: { $0.metadata.name == self.restoration?.request }) {
            self.refuse(replaced, .outdated, "It was replaced by the restore \(name) before it had finished.")
        }
        let fingerprint = restore.isAutomatic ? nil : self.fingerprint(of: restore.spec.source, named: name)
        self.beginOperation(choice, for: restore, fingerprint: fingerprint)
        // The object says no more than "stopping" before the operation is stored: a crash in between begins it again.
        self.report(.stopping, source: choice.resolved)
        return self.wait("The restore \(name) is starting.", for: .milliseconds(10))
    }

    private mutating func beginOperation(_ choice: RestoreChoice, for restore: EtcdRestore?, fingerprint: String?) {
        var restoration = self.restoration(of: choice, for: restore)
        restoration.fingerprint = fingerprint
        restoration.oldVoters = restore.map(self.votersToStop) ?? []
        if fingerprint == RestoreHistory.automatic { restoration.predecessorUID = choice.resolved.snapshot?.labels.uid }
        let restored = choice.resolved.snapshot?.labels.completedRestores ?? []
        self.state.completedRestores = RestoreHistory(restored, self.restoreHistory.fingerprints).fingerprints
        // Its name must be free on machines that do not answer, too.
        let unreachable = self.view.members.filter(\.isUnreachable).map(\.name) + self.view.abandoned
        let name = self.name
        let free = (1...9).map { "\(name)-\($0)" }.first { !unreachable.contains($0) } ?? "\(name)-1"
        restoration.member = self.runtime.needsFreshNames ? self.takeNames(1)[0] : free
        if case let unstopped = self.view.members.filter(\.mayRunUnobserved).map(\.name) + self.view.abandoned,
            !unstopped.isEmpty
        {
            self.event(
                "MachinesMissing",
                "\(unstopped.joined(separator: ", ")) could not be stopped, because their \(self.whereabouts) do "
                    + "not respond. Anything that clients still write there is lost. They will be stopped when their "
                    + "\(self.whereabouts) are back.",
                .warning)
        }
        self.state.running = RestoreState.Running(
            restoration: restoration, step: .stop, startedAt: self.now,
            intent: "Restore revision \(restoration.revision) from \(choice.origin).")
        // A preview of the cluster that is now replaced is built again later.
        self.cancelRestoreJob()
        self.state.movedAside = []
        self.state.resolved[choice.question.asker] = nil
        self.forgetUnrestorableFailures()
        self.enterRecovery()
    }

    /// Removes data that was built for a restore which then did not begin, or was cancelled.
    mutating func discardStagedData() -> RuleResult? {
        guard self.memory.hasStagedData, self.operation == nil, !self.openRestores.contains(where: \.spec.approved),
            self.status.clusterID != nil
        else { return nil }
        return self.act(.discardStagedData, why: "No restore needs the staged data.", yielding: true)
    }

    /// Removes staged files that nothing refers to: those of a plan that has ended, or of an earlier run of the controller.
    mutating func discardAbandonedData() -> RuleResult? {
        let files = self.input.observed.stagedFiles
        guard !files.isEmpty, self.jobs[.restore] == nil, self.input.observed.strangers.isEmpty,
            self.restoration == nil || self.restoration?.failure != nil
        else { return nil }
        let isNeeded = (self.openRestores.map(\.metadata.name) + [""]).contains { asker in
            guard case .restorable(let resolved)? = self.memory.resolved[asker]?.resolution else { return false }
            return (resolved.staged ?? resolved.kept?.name).map { files.contains($0) } ?? false
        }
        return isNeeded ? nil : self.act(.discardStagedData, why: "No plan or restore needs the staged data.", yielding: true)
    }

    // MARK: The steps

    /// How long the old members get to exit before they are killed. A graceful shutdown waits to hand over leadership and for
    /// open watches, which takes seconds and is of no use here. Every acknowledged write is in their WALs.
    private static var stopGrace: Duration { .milliseconds(200) }

    /// Stop all, move all aside, write the data of one member, start it. Each step looks at the machine first, so that it can
    /// be taken again after any crash. Nothing is deleted.
    mutating func continueRestore() -> RuleResult? {
        guard let operation = self.operation, case .restore(var restoration) = operation.change else { return nil }
        // The result of a move is lost with a restart or a connection, but the runtime records its label and its time, in whole
        // seconds. A host that was cut off lists it only at a later step.
        let (label, start, confirmed) = (restoration.label, operation.startedAt.seconds, self.memory.movedAside)
        let moved = (self.input.observed.removed?.data ?? []).filter {
            $0.label == label && ($0.movedAt.seconds >= start || confirmed.contains($0.path))
        }
        let listed = moved.filter { self.view[$0.member]?.process == nil }.map(\.path)
        for path in (self.holdsOldMembers ? confirmed : []) + listed where !restoration.movedAside.contains(path) {
            restoration.movedAside.append(path)
        }
        self.state.movedAside = []
        // The members are looked at once more before they are stopped.
        if operation.step == .stop, restoration.request != nil {
            restoration.lastSeen = max(restoration.lastSeen, self.status.revision)
        }
        self.state.running?.restoration = restoration
        return self.cancelRestore(restoration) ?? self.beginRestore() ?? self.takeRestoreStep()
    }

    private mutating func takeRestoreStep() -> RuleResult? {
        guard let restoration = self.restoration else { return nil }
        if let failure = restoration.failure { return self.awaitReplacement(because: failure) }
        switch self.operation?.step {
        case .stop: return self.stopMembers(restoration)
        case .moveAside: return self.moveDataAside(restoration)
        case .restore: return self.restoreData(restoration)
        default: return self.startRestored(restoration)
        }
    }

    /// Ends a restore that cannot go on. The operation stays, or an empty cluster would take the place of the old one.
    mutating func fail(_ restoration: Restoration, because failure: String) -> RuleResult {
        var failed = restoration
        failed.failure = failure
        self.state.running?.restoration = failed
        self.state.running?.intent = "The restore failed: \(failure)"
        self.event("RecoveryFailed", "\(restoration.label): \(failure)", .warning)
        return self.awaitReplacement(because: failure)
    }

    private mutating func awaitReplacement(because failure: String) -> RuleResult {
        if self.status.standby != nil, let restoration = self.restoration {
            return self.resumeStandby(after: restoration, because: failure)
        }
        let undo =
            self.undoSources.isEmpty ? "" : "; \(self.cluster.howTo(.undoRestore, "", " brings back the old members' data"))"
        let remedy = "\(self.cluster.howTo(.planRestore, "", " plans another restore"))\(undo)"
        if var request = self.openRestores.first(where: { $0.metadata.name == self.restoration?.request }) {
            request.status.reason = ActionError.Reason.unrestorable.rawValue
            self.write(request, .failed, "\(failure). No member is running: \(remedy).")
        }
        self.block("Restore", failure, until: remedy)
        return self.wait("The restore failed, and no member is running.", for: .seconds(1))
    }

    private mutating func stopMembers(_ restoration: Restoration) -> RuleResult? {
        self.report(.stopping)
        if let result = self.awaitOldVoters(restoration) { return result }
        let running = self.view.members.filter(\.isRunning).map(\.name)
        if !running.isEmpty {
            return self.act(.stop(members: running, grace: Self.stopGrace), why: "The old cluster's members are stopped first.")
        }
        self.state.running?.restoration.oldVoters = []
        self.state.running?.step = .moveAside
        return self.moveDataAside(restoration)
    }

    private mutating func moveDataAside(_ restoration: Restoration) -> RuleResult? {
        self.report(.movingAside)
        if self.view.members.contains(where: \.isRunning) {
            self.state.running?.step = .stop
            return self.stopMembers(restoration)
        }
        if let next = self.view.members.first(where: { $0.process != nil }) {
            return self.act(
                .retire(member: next.name, label: restoration.discardsMembers ? "broken-restore" : restoration.label),
                why: "The old data is moved aside, never deleted.")
        }
        if let result = self.avoidOldData(of: restoration.member) { return result }
        // This step is stored before a new place is made. So from here on the first member's place holds no old data.
        self.state.running?.step = .restore
        self.forgetReplacedCluster(newToken: restoration.token)
        return self.wait("No old data is in the way of the restore.", for: .milliseconds(10))
    }

    private mutating func restoreData(_ restoration: Restoration) -> RuleResult? {
        self.report(.restoring)
        let member = restoration.member
        if self.isTaken(member) {
            var renamed = restoration
            renamed.member = self.takeNames(1)[0]
            self.state.running?.restoration = renamed
            return self.wait("The name \(member) is already in use.", for: .milliseconds(10))
        }
        if self.view[member]?.process?.data != .present, let result = self.moveReturnedAside(restoration) { return result }
        guard let process = self.view[member]?.process, !self.awaitsPod(member) else {
            return self.provision([member], why: "The first member needs a directory and ports.")
        }
        switch process.data {
        case .present:
            self.state.running?.step = .start
            return self.startRestored(restoration)
        case .lost:
            return self.act(.retire(member: member, label: "broken-restore"), why: "The restored data has disappeared.")
        case .empty:
            let action = Action.restore(restoration)
            if let failure = self.memory.failures[action.retryID], let name = restoration.request {
                // Other failures may pass, so they end only a restore whose request was deleted.
                let isWanted = self.input.requests.restores.contains { $0.metadata.name == name && $0.isWanted }
                if failure.reason == .unrestorable || !isWanted && failure.isFinal(at: self.now) {
                    return self.fail(restoration, because: failure.message)
                }
                // They were readable before the members stopped, so their hosts or disks may be back soon.
                if failure.reason == .lastWritesUnreadable {
                    let plan = self.cluster.howTo(.planRestore, "", " plans a restore of what remains")
                    self.block("Start \(member)", failure.message, until: "they can; or \(plan)", since: failure.first)
                }
            }
            return self.act(action, why: "The restored data becomes the data of the first member.")
        }
    }

    private mutating func stopReturned(besides name: String) -> RuleResult? {
        let returned = self.view.members.filter { $0.name != name && $0.isRunning && !$0.isUnreachable }.map(\.name)
        guard !returned.isEmpty else { return nil }
        return self.act(.stop(members: returned, grace: Self.stopGrace), why: "Old members are back with their hosts.")
    }

    /// Moves aside the data of old members whose hosts were unreachable at that step. It may have the last writes.
    private mutating func moveReturnedAside(_ restoration: Restoration) -> RuleResult? {
        if let result = self.stopReturned(besides: restoration.member) { return result }
        for member in self.view.members where member.name != restoration.member {
            guard member.process?.hasOldData(afterUnfinished: restoration.inheritedLabel != nil) == true else { continue }
            let action = Action.retire(member: member.name, label: restoration.label)
            if let result = self.act(action, why: "\(member.name) is back with old data.", yielding: true) { return result }
        }
        return nil
    }

    private mutating func startRestored(_ restoration: Restoration) -> RuleResult? {
        self.report(.starting)
        let name = restoration.member
        if let result = self.awaitRestoredMember(name) { return result }
        if let result = self.stopReturned(besides: name) { return result }
        guard let member = self.view[name], let process = member.process, process.data == .present else {
            self.state.running?.step = .restore
            return self.restoreData(restoration)
        }
        if !member.isRunning {
            if let turn = self.issueCertificates() { return turn }
            guard self.mayStart(name) else { return self.wait("Waiting to start \(name) again.") }
            if let result = self.awaitAcceptance(beforeStarting: restoration) { return result }
            let only = [InitialMember(name: name, peerURL: process.place.peerURL)]
            let options = self.startOptions(.existing, cluster: only, security: self.wantedSecurity(of: name))
            return self.act(
                .start(members: [self.memberStart(name, options)]),
                why: "The restored member is started.")
        }
        guard self.view.isQuorate, self.view.leader == name, let clusterID = self.view.clusterID else {
            let patience = Self.slowMemberGrace + DatabaseAllowance(bytes: restoration.sizeBytes).start
            if let refusal = self.userRefusal {
                self.block("Restore", "\(name) refuses the controller: \(refusal)", until: self.userRemedy)
            } else if self.memory.progress.idleTime >= patience {
                self.block(
                    "Start \(name)", "\(name) runs with the restored data, but the controller cannot confirm that it serves",
                    until: "it responds as the leader at \(process.place.clientURL)")
            }
            return self.wait("Waiting for the restored member to become the leader.")
        }
        self.beginTimeline(of: clusterID)
        self.leaveBehind(self.view.abandoned + self.view.members.map(\.name).filter { $0 != name }, label: restoration.label)
        // The member's place records what was restored.
        let restored = process.origin
        let skipped = restoration.skippedBackups(restored: restored?.revision ?? restoration.revision)
        let earlier = self.status.lastRestore?.skippedBackups ?? []
        self.state.lastRestore = LastRestore(
            name: restoration.request ?? "", startRevision: restored?.startRevision ?? self.view.revision)
        self.state.lastRestore?.movedAsideAs = restoration.inheritedLabel
        self.state.lastRestore?.predecessorUID = restoration.predecessorUID
        self.state.lastRestore?.skippedBackups = earlier + [skipped].compactMap(\.self)
        if restoration.skippedStore != nil { self.state.lastRestore?.sourceClusterID = restoration.replacedClusterID }
        if let fingerprint = restoration.fingerprint { self.recordRestore(fingerprint) }
        if let source = restoration.snapshot?.clusterID, !source.isEmpty { self.state.lastRestore?.sourceClusterID = source }
        self.report(.growing, restored)
        let loss = restoration.summary(restored: restored?.revision ?? restoration.revision)
        // No restore's report names it where the spec asked.
        let aside = restoration.request == nil ? restoration.movedAside : []
        let kept = aside.isEmpty ? "" : " The previous data is in \(aside.joined(separator: ", "))."
        self.event(Event.recoverySucceeded, "Cluster \(String(clusterID, radix: 16)): \(loss)\(kept)")
        self.state.running = nil
        return self.wait(
            "The restored member is the leader. The cluster now scales up to \(self.spec.replicas).", for: .milliseconds(10))
    }
}

extension RuleContext {
    /// Whether the surviving logs and the archive are restored with the snapshot: when the cluster has no quorum, and the
    /// request names no source.
    func bringsBackAll(_ restore: EtcdRestore) -> Bool {
        self.effectiveSource(restore.spec.source).from == nil && !restore.spec.source.isUndo && !self.view.isQuorate
    }

    /// Whether it is the restore that wakes a cluster whose volumes are gone.
    func isWaking(_ restore: EtcdRestore) -> Bool { restore.isAutomatic && self.status.hibernation != nil }

    /// What a restore of this data does, without the name of its first member.
    /// - Parameter restore: Nil for a cluster that is created from a backup.
    func restoration(of choice: RestoreChoice, for restore: EtcdRestore?) -> Restoration {
        let (question, resolved) = (choice.question, choice.resolved)
        var restoration = Restoration(
            member: "", request: restore?.metadata.name, token: self.newToken(), plan: resolved.plan,
            lastSeen: restore == nil ? 0 : self.status.revision)
        restoration.target = restore?.spec.source.target ?? question.target
        // If the staged database is lost, the archive must not be replayed further than the first time.
        if question.replaysArchive, !question.keepsAllWrites { restoration.target = .revision(max(1, resolved.revision)) }
        restoration.keepsAllWrites = question.keepsAllWrites
        restoration.from = question.from
        if restore?.spec.source.isFenced == false { restoration.sourceEnd = self.sourceEnd }
        restoration.isLossless = self.isLossless(choice, for: restore)
        restoration.recovery = question.options.withoutTimeline
        if question.includesLaterWrites, !restoration.isLossless, case let unread = self.unreadSurvivors.map(\.name),
            !unread.isEmpty
        {
            restoration.omitted.append(
                "the data of \(unread.joined(separator: ", ")) cannot be read, so any writes that reached neither the backups "
                    + "nor another member are left out")
        }
        restoration.replacedClusterID = self.replacedClusterID
        restoration.undone = question.aside
        self.addSourceRevisions(to: &restoration)
        restoration.inheritedLabel = self.restoration?.label ?? self.failedPromotionLabel
        if question.aside.isEmpty || restoration.inheritedLabel == nil { restoration.since = self.startRevision }
        // The members' logs do not continue the backups of an earlier cluster. Without an id, all that is left is restored.
        if question.includesLaterWrites || question.keepsAllWrites,
            question.clusterID.isEmpty || ["", question.clusterID].contains(resolved.clusterID)
        {
            restoration.lostCluster = question.clusterID
        }
        if let replaced = self.restoration {
            restoration.movedAside = replaced.movedAside
            restoration.discardsMembers = !self.holdsOldMembers
        }
        return restoration
    }

    /// Whether the members that have places are still those of the cluster that the restore under way replaces.
    var holdsOldMembers: Bool {
        (self.operation?.step == .stop || self.operation?.step == .moveAside) && self.restoration?.discardsMembers == false
    }
}

extension MemberProcess {
    /// Whether it is reachable and has data, other than what a restore wrote for a member that then never started.
    /// - Parameter afterUnfinished: Whether the restore replaced an unfinished one, whose member may have started too.
    func hasOldData(afterUnfinished: Bool) -> Bool {
        !self.isUnreachable && self.data == .present && (self.origin == nil || self.lastTuning != nil && !afterUnfinished)
    }
}

extension EtcdRestore {
    /// Whether it is approved, and nobody has deleted it.
    var isWanted: Bool { self.spec.approved && self.metadata.deletionTimestamp == nil }
}
