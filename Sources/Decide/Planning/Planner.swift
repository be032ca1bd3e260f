internal import Backups
package import ClusterState
internal import Platform
package import Resources
internal import Runtimes

/// Runs `decide` on a model of the cluster in which no fault occurs, and lists the steps.
package enum Planner {
    /// The most steps in a plan.
    package static let limit = 200

    package static func plan(_ start: DecisionInput) -> Plan {
        let recorded = start.recordingRetentionRequests
        let (before, after) = (DecisionBuilder(start), DecisionBuilder(recorded))
        var removals: [PendingRemovalReport] = []
        var sentences: [String] = []
        let requested = after.removals(requestedSince: before)
        if RetentionPause(start.cluster, start.cluster.status, start.observed) == nil {
            removals = requested
            if !requested.isEmpty { sentences.append("Backups will be removed at once, as requested.") }
        } else if !requested.isEmpty {
            sentences.append("Retention is paused. When it resumes, backups will be removed at once, as requested.")
        }
        let deferred = after.pendingRemovals
        if !deferred.isEmpty {
            sentences.append("\(requested.isEmpty ? "Backups" : "Others") will be removed after a grace period.")
        }
        var plan = self.simulate(recorded, removesBackups: !sentences.isEmpty)
        plan.pendingRemovals = removals + deferred
        if let ignored = decide(start.forPlan).status.conditions[.requestIgnored] { sentences.append(ignored.message) }
        plan.summary = ([plan.summary] + sentences).joined(separator: " ")
        return plan
    }

    private static func simulate(_ start: DecisionInput, removesBackups: Bool) -> Plan {
        var input = start.forPlan
        var model = ModelCluster(name: start.cluster.metadata.name, observed: start.observed, status: start.cluster.status)
        model.trustsSources = true
        if start.cluster.spec.runtime.hosts != nil { model.hosts = start.observed.hosts }
        var unmodelled = start.observed
        var steps: [PlanStep] = []
        var blocked: [BlockedAction] = []
        var idle = 0
        model.extraNames = start.cluster.spec.tls?.extraNames ?? []
        var synced: Condition?
        var warning: String?
        var incomplete: String? = "it has more than \(self.limit) steps"
        while steps.count < self.limit, idle < 20 {
            let decision = decide(input)
            blocked = decision.blocked
            synced = synced ?? decision.status.conditions[.synced]
            input.memory = decision.memory
            let changesDefaults = decision.status.defaults != input.cluster.status.defaults
            input.cluster.status = decision.status
            if changesDefaults { input.cluster = input.cluster.declared.effective }
            input.requests.apply(decision)
            input.now = input.now + max(decision.requeueAfter, .milliseconds(10))
            guard let action = decision.action else {
                let isOver = decision.status.operation == nil && decision.requeueAfter >= DecisionBuilder.steadyInterval
                idle = isOver ? 20 : idle + 1
                // A blocked action is reported by itself.
                if idle == 20 { incomplete = isOver || !blocked.isEmpty ? nil : "the controller then waits: \(decision.why)" }
                continue
            }
            idle = 0
            let view = ClusterView(input)
            let before = view.tolerance
            guard start.cluster.mode.runsMembers else {
                let tolerance = max(before, -1)
                steps = [
                    PlanStep(
                        action: action.description, why: decision.why, risk: action.risk, toleranceBefore: tolerance,
                        toleranceAfter: tolerance)
                ]
                incomplete = "only the next step of an external cluster is planned"
                break
            }
            // A predecessor's snapshots enter the model only to be removed.
            let predecessors = unmodelled.snapshots?.others.filter(action.removedSnapshots.contains) ?? []
            model.snapshots += predecessors
            unmodelled.snapshots?.others.removeAll(where: predecessors.contains)
            do throws(ActionError) {
                var outcome = try model.perform(action, now: input.now)
                // The model has no WAL archive, which a hibernation has completed.
                if let index = decision.status.hibernation?.raftIndex, case .resolved(.restorable(var resolved)) = outcome {
                    resolved.lastEntry = index
                    resolved.revision = max(resolved.revision, decision.status.revision)
                    outcome = .resolved(.restorable(resolved))
                }
                input.memory.record(outcome, of: action, at: input.now)
            } catch {
                incomplete = "\(action.description) is expected to fail: \(error.message)"
                break
            }
            input.observed = model.observe(input.cluster)
            input.observed.keepUnmodelled(of: unmodelled)
            // The model has no other cluster's backups, and a new cluster's data may depend on them.
            if decision.status.token == nil, decision.status.clusterID == nil, decision.status.operation == nil {
                input.observed.snapshots = start.observed.snapshots
            }
            steps.append(
                PlanStep(
                    action: action.description, why: decision.why, risk: action.risk(in: view),
                    toleranceBefore: max(before, -1),
                    toleranceAfter: max(ClusterView(input).tolerance, -1)))
            if action.startsMembers, let refusal = start.observed.engineRefusal {
                warning = warning ?? " \(action.description) is expected to fail: \(refusal)."
            }
            if action == .forget {
                incomplete = nil
                break
            }
        }
        var summary = self.summary(steps, blocked, incomplete, isAsFile: synced?.status != .false) + (warning ?? "")
        if steps.isEmpty, blocked.isEmpty, incomplete == nil, synced?.status != .false {
            summary = self.pending(input.cluster.status.conditions) ?? (removesBackups ? "No step is due now." : summary)
        }
        if start.cluster.status.activeAdoption == nil, start.cluster.adoptee != nil, !steps.isEmpty,
            start.observed.adopted?.members.isEmpty == false, start.cluster.metadata.deletionTimestamp == nil
        {
            summary += DecisionBuilder(start).adoptionOutlook
        }
        let isRestored = input.cluster.status.lastRestore != nil || input.cluster.status.operation?.type == .restore
        if start.cluster.status.clusterID == nil, isRestored { summary += self.assumption(DecisionBuilder(start)) }
        if !start.cluster.spec.hibernated, DecisionBuilder(start).wakesByRestore {
            summary += " The plan assumes that the backups still have the last write before the hibernation."
        }
        guard let synced, synced.status == .false else { return Plan(steps: steps, blocked: blocked, summary: summary) }
        var plan = Plan(steps: steps, blocked: blocked, summary: "\(summary) \(self.doubt(synced.reason))")
        plan.notes = [synced.message] + input.cluster.status.conditions.filter { $0.kind == .fieldsDeferred }.map(\.message)
        return plan
    }

    /// Says which source of a new cluster's data the model trusts without reading it, to follow a sentence.
    private static func assumption(_ start: DecisionBuilder) -> String {
        func assumes(_ source: String) -> String {
            " The plan assumes that \(source) can be restored; to check, run: quorate verify \(shellQuoted(source))"
        }
        guard start.operation == nil else { return "" }
        switch start.initialData {
        case .restore(let source): return source.from.map(assumes) ?? ""
        case .latestBackup:
            let ignored =
                start.spec.bootstrap?.restore == nil ? "" : " spec.bootstrap.restore has already run, so it is ignored."
            return ignored + assumes(start.storePath)
        case .local, .undecided: return ""
        }
    }

    /// Why a cluster without a step to take still does not match its spec; nil if it does.
    private static func pending(_ conditions: [Condition]) -> String? {
        if let ready = conditions.first(where: { $0.kind == .ready && $0.status != .true }) {
            return "No step is due now, but the cluster is not ready. \(ready.message)"
        }
        let messages = conditions.filter { [.quorumAtRisk, .fieldsDeferred].contains($0.kind) }.map(\.message)
        return messages.isEmpty ? nil : "No step is due now. \(messages.joined(separator: " "))"
    }

    /// What is to be known of a plan whose spec is not what the cluster's file says.
    /// - Parameter reason: Of the condition `Synced`.
    private static func doubt(_ reason: ConditionReason) -> String {
        switch reason {
        case .specRejected: "Its spec file was rejected, so this plan does not include the file's changes."
        case .notRead, .beingWritten: "Its spec file has changed, and has not been read yet."
        case .duplicate: "The cluster is defined in more than one spec file."
        default: "Its spec file differs from its current spec."
        }
    }

    /// - Parameter incomplete: Why the steps do not reach the spec; nil if they do, or end at a blocked action.
    private static func summary(
        _ steps: [PlanStep], _ blocked: [BlockedAction], _ incomplete: String?, isAsFile: Bool
    ) -> String {
        if let incomplete {
            let known = steps.isEmpty ? "" : self.summary(steps, blocked, nil, isAsFile: isAsFile) + " "
            return "\(known)The plan is incomplete, because \(incomplete)\(incomplete.hasSuffix(".") ? "" : ".")"
        }
        if steps.isEmpty {
            return blocked.isEmpty
                ? isAsFile
                    ? Plan.nothingToDo : "Nothing to do for the cluster's current spec."
                : "Nothing can be done now: \(blocked[0].action) is blocked (\(blocked[0].reason))."
        }
        let worst = steps.map(\.risk).max { $0.rank < $1.rank } ?? .none
        return "\(steps.count) step\(steps.count == 1 ? "" : "s"); the highest risk is \(worst.rawValue)."
    }
}

extension DecisionInput {
    fileprivate var forPlan: DecisionInput {
        var input = self
        input.isPlan = true
        for member in self.cluster.status.members where member.state == .unhealthy && self.cluster.status.phase != .paused {
            if let since = member.unhealthySince { input.memory.absences.assume(member.name, unhealthyFor: self.now - since) }
        }
        return input
    }
}

extension ObservedCluster {
    /// Carries over what the model does not simulate from the observation that the plan started with.
    fileprivate mutating func keepUnmodelled(of start: ObservedCluster) {
        self.engineRefusal = start.engineRefusal
        self.hosts = start.hosts
        self.copies = start.copies
        self.orphanSearch = start.orphanSearch
        self.archives = start.archives
        self.snapshots?.others = start.snapshots?.others ?? []
        self.snapshots?.pinned = start.snapshots?.pinned ?? []
        self.snapshots?.retentionRecords = start.snapshots?.retentionRecords
        self.volumes = start.volumes
        if self.found.isEmpty { self.found = start.found.filter { $0.pod != nil } }
        for (index, process) in self.processes.enumerated() {
            let same = start.processes.first { $0.place.name == process.place.name && $0.pid == process.pid }
            self.processes[index].isPodOutdated = same?.isPodOutdated
        }
    }
}

extension PlanStep.Risk {
    var rank: Int {
        Self.allCases.firstIndex(of: self) ?? 0
    }
}

extension Action {
    fileprivate var startsMembers: Bool { self.id.kind == .start || self.id.kind == .restart }

    fileprivate func risk(in view: ClusterView) -> PlanStep.Risk {
        guard case .removeMember(let name, _, _) = self, view[name]?.isAdopted == true else { return self.risk }
        return .memberRemoval
    }

    /// What carrying it out may cost.
    var risk: PlanStep.Risk { self.traits.risk }
}

extension Requests {
    /// The requests after a decision was written down.
    package mutating func apply(_ decision: Decision) {
        for snapshot in decision.snapshots {
            self.snapshots.removeAll { $0.metadata.name == snapshot.metadata.name }
            if snapshot.status.phase == .pending || snapshot.status.phase == .inProgress { self.snapshots.append(snapshot) }
        }
        for restore in decision.restores {
            self.restores.removeAll { $0.metadata.name == restore.metadata.name }
            if restore.status.phase != .succeeded, restore.status.phase != .failed { self.restores.append(restore) }
        }
    }
}
