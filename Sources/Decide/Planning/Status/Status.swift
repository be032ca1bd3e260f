internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension DecisionBuilder {
    /// The whole decision: the turn, and a status that describes what was seen and what is about to be done.
    mutating func decision(_ turn: RuleResult) -> Decision {
        self.backups {
            $0.reportArchive()
            $0.reportSnapshots()
            $0.reportCopies()
            $0.rememberExistingBackups()
            $0.reportRetention()
            $0.reportPredecessors()
            $0.explainPendingSnapshots()
        }
        self.blockFailures()
        if turn.action == nil { self.forgetSeenSuccesses() }
        // Snapshots with another cluster's mark do not concern this one.
        let unknown = (self.input.observed.snapshots?.others ?? []).filter {
            $0.labels.uid.isEmpty && $0.labels.cluster == self.name
        }
        if let first = unknown.first {
            self.block(
                "Retention", "\(unknown.count) snapshots have no owner and a different cluster ID, starting with \(first.name)",
                until: "they are moved away; until then, each can be restored by name, and none is removed")
        }
        for stranger in self.input.observed.strangers {
            self.block(
                "Adopt", stranger,
                until: self.runtime.usesVolumeClaims
                    ? "a new cluster reuses it, or, if its data is not needed, the PVC is deleted"
                    : Self.takeoverRemedy)
        }
        if self.status.isDormant { self.membership { $0.reportLoss() } } else { self.reportMembers() }
        var status = self.status
        status.operation = self.operation?.status
        self.reportJobs(starting: turn.action, in: &status)
        let alarms = self.input.observed.alarms ?? []
        status.alarms = ClusterAlarm.allCases.filter { kind in
            alarms.contains { $0.alarm == (kind == .corrupt ? .corrupt : .noSpace) }
        }
        status.members = self.memberStatuses()
        if !status.isDormant { self.membership { $0.reportRelease(status.members) } }
        status.leader = self.view.isQuorate ? self.view.leader : nil
        status.readyReplicas = status.members.count { $0.state == .ready }
        status.selector = self.spec.runtime.kubernetes != nil && self.mode.runsMembers ? self.cluster.podSelector : nil

        self.reportRequests(in: &status)
        status.blocked = self.blocked
        status.phase = self.phase(status)
        let findings = self.backupFindings(status)
        status.backup.findings = BackupVerdict.status(
            findings, of: self.cluster, hasSnapshot: status.backup.lastSnapshot != nil)
        status.conditions = Conditions(builder: self, status: status, turn: turn, findings: findings).all()
        status.observedGeneration = self.cluster.metadata.generation
        var pause = self.jobs.isEmpty ? turn.requeueAfter : min(turn.requeueAfter, Self.jobInterval)
        if self.previewAwaitsArchive { pause = min(pause, Self.busyInterval) }
        return self.decision(turn, status: status, requeueAfter: pause)
    }

    private mutating func reportMembers() {
        self.security { $0.reportCertificates() }
        self.membership {
            $0.reportHosts()
            $0.reportSpread()
        }
        self.maintenance { $0.reportQuota() }
        self.membership {
            $0.reportVolumes()
            $0.reportLoss()
            $0.reportProcesses()
        }
        self.health { $0.judgeTroubles() }
    }

    /// Lists the running jobs, and the one that this turn starts: its intent is stored before it runs.
    private func reportJobs(starting action: Action?, in status: inout EtcdClusterStatus) {
        var jobs = self.jobs
        if let action, let kind = action.jobKind { jobs[kind] = Job(action, startedAt: self.now) }
        status.jobs = JobKind.allCases.compactMap { jobs[$0]?.status(as: $0) }
        switch self.operation?.type {
        case .restore: status.operation?.details[progressDetail] = jobs[.restore]?.sample?.text
        case .delete: status.operation?.details[progressDetail] = jobs[.snapshot]?.sample?.text
        default: break
        }
    }

    private func phase(_ status: EtcdClusterStatus) -> ClusterPhase {
        switch self.status.phase {
        case .deleting, .paused: return self.status.phase
        default: break
        }
        if self.operation?.type == .restore { return .recovering }
        if let step = status.hibernation?.step { return step == .stopping || step == .archiving ? .hibernating : .hibernated }
        if status.standby != nil { return .standby }
        let isLost =
            self.status.phase == .quorumLost && self.withheld == nil && (!self.mode.runsMembers || self.quorum == .absent)
        if status.clusterID == nil { return isLost ? .quorumLost : self.mode.runsMembers ? .creating : .pending }
        if !self.view.isServing { return isLost ? .quorumLost : .degraded }
        if self.input.observed.alarms?.contains(where: { $0.alarm == .noSpace }) ?? false { return .noSpace }
        if self.awaitsAuthentication { return self.cluster.status.phase == .creating ? .creating : .degraded }
        switch self.operation?.type {
        case .scaleUp, .scaleDown, .replace: return .scaling
        default: break
        }
        return status.readyReplicas + status.members.count { $0.state == .unknown } == self.desiredReplicas
            ? .running : .degraded
    }

    private func memberStatuses() -> [MemberStatus] {
        if self.operation?.type == .restore, self.status.members.isEmpty,
            !self.view.members.contains(where: { $0.process != nil })
        {
            return []
        }
        return self.view.members.map(self.memberStatus)
    }

    private func memberStatus(_ view: MemberView) -> MemberStatus {
        var member = view.previous ?? MemberStatus(name: view.name)
        if let id = view.id, id != 0 { member.id = String(id, radix: 16) }
        if let place = view.process?.place {
            member.endpoint = place.clientURL
            member.peerURL = place.peerURL
            member.dataDirectory = place.dataDirectory
            member.host = place.host ?? ""
            member.zone = self.location(of: place.host, in: .zone)
        } else if let entry = view.entry {
            member.peerURL = entry.peerURLs.first ?? member.peerURL
            if let endpoint = view.endpoint { member.endpoint = endpoint }
        }
        member.pid = view.process?.pid
        if let engine = view.process?.engine { member.engine = engine.rawValue }
        member.errors = []
        if let response = view.response {
            member.version = response.version
            member.dbSize = response.dbSize
            member.dbSizeInUse = response.dbSizeInUse
            member.raftIndex = response.raftIndex
            member.raftTerm = response.raftTerm
            member.errors = response.errors
        } else if let failure = view.refusal?.message ?? view.adopted?.failure
            ?? self.input.observed.probes.first(where: { $0.name == view.name })?.failure
        {
            member.errors = [failure]
        } else if let message = view.process?.lastOutput, view.process?.pid == nil {
            member.errors = [message]
        }
        if view.response == nil, view.name == self.jobs.defragmentingMember { member.errors.append("it is being defragmented") }
        if self.isStalled(view) { member.errors.append(Self.stalledFollower) }
        member.isUnreachable = self.memory.reportedUnreachable[view.name] == true
        if member.isUnreachable { member.errors.append(self.unreachable(view)) }
        if view.process?.data == .lost { member.errors.append("its data directory is lost") }
        if view.process == nil, view.isLost, !view.isHealthy, !view.isFormer, self.input.observed.runtimeFailure == nil {
            member.errors.append("its directory was not found")
        }
        member.hasDifferentData = self.differing.contains { $0.name == view.name }
        if member.hasDifferentData { member.errors.append(Self.differingData) }
        // Where it is not known, as of a machine that does not answer, it is as it was.
        member.runsOldProgram = self.runsOldProgram(view) ?? member.runsOldProgram
        member.state = self.state(of: view)
        member.disruption = self.disruption(of: view)
        member.role = self.role(of: view)
        let healthy =
            member.state == .ready || member.state == .unknown || member.state == .stopped
            || ((member.state == .learner || view.isAdopted) && view.isHealthy)
        member.unhealthySince = healthy ? nil : (member.unhealthySince ?? self.now)
        return member
    }

    private func state(of view: MemberView) -> MemberState {
        if case .removeMember(view.name, _, _)? = self.operation?.change { return .removing }
        // One that was stopped tells no longer of which cluster it is.
        if self.view.isForeign(view) || view.isFormer { return .removing }
        // The list shows that a restore has left it behind. Unmarked, it would count as a voter whenever no member responds.
        if self.view.isQuorate, view.entry == nil, view.id == nil, view.isUnreachable, view.process?.data == .present {
            return .removing
        }
        if view.isLost { return .unhealthy }
        if view.isAdopted { return view.isHealthy ? .removing : .unhealthy }
        if self.isStalled(view) { return .unhealthy }
        if view.isHealthy { return view.isLearner ? .learner : .ready }
        // Without a quorum, most of the hidden members must be down.
        if let id = view.id, self.input.observed.external?.hiddenMembers.contains(id) == true, !view.isLearner,
            self.view.isQuorate
        {
            return .unknown
        }
        if view.isLearner { return .learner }
        if self.status.isDormant, !view.isRunning { return .stopped }
        let wasReady = view.previous?.state == .ready || view.previous?.state == .unhealthy || view.previous?.state == .stopped
        return wasReady || view.isUnmanaged ? .unhealthy : .starting
    }

    static let stalledFollower = "its log does not advance, and linearizable reads through it time out"

    func isStalled(_ view: MemberView) -> Bool {
        view.isHealthy && self.input.observed.probes.contains { $0.isStalled && $0.name == view.name }
    }

    private func role(of view: MemberView) -> String {
        guard view.isHealthy, view.response != nil else { return "" }
        if view.isLearner { return "Learner" }
        return view.name == self.view.leader ? "Leader" : "Follower"
    }
}
