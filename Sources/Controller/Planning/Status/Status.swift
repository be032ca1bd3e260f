internal import Backups
internal import ClusterState
internal import Domain
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension DecisionBuilder {
    /// The whole decision: the turn, and a status that describes what was seen and what is about to be done.
    mutating func decision(_ turn: RuleResult) -> Decision {
        self.reportArchive()
        self.reportSnapshots()
        self.reportPredecessors()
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
                    : "the controller is started with its previous --data-dir, or once with `quorate run "
                        + "--recover`; or, if the data is not needed, it is moved away")
        }
        self.reportCertificates()
        self.reportHosts()
        self.reportSpread()
        self.reportQuota()
        self.reportVolumes()
        self.reportLoss()
        self.reportProcesses()
        self.judgeTroubles()
        var status = self.status
        status.operation = self.operation?.status
        self.reportJobs(starting: turn.action, in: &status)
        let alarms = self.input.observed.alarms ?? []
        status.alarms = ClusterAlarm.allCases.filter { kind in
            alarms.contains { $0.alarm == (kind == .corrupt ? .corrupt : .noSpace) }
        }
        status.members = self.memberStatuses()
        self.reportRelease(status.members)
        status.leader = self.view.isQuorate ? self.view.leader : nil
        status.readyReplicas = status.members.count { $0.state == .ready }
        status.selector = self.spec.runtime.kubernetes == nil ? nil : self.cluster.podSelector

        status.blocked = self.blocked
        status.phase = self.phase(status)
        status.conditions = Conditions(builder: self, status: status, why: turn.why).all()
        status.observedGeneration = self.cluster.metadata.generation
        return Decision(
            status: status, action: turn.action, why: turn.why,
            requeueAfter: self.jobs.isEmpty ? turn.requeueAfter : min(turn.requeueAfter, Self.jobInterval), events: self.events,
            memory: self.memory, snapshots: self.snapshotWrites, restores: self.restoreWrites, cancelledJobs: self.cancelledJobs
        )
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
        let isLost = self.status.phase == .quorumLost && self.withheld == nil
        if status.clusterID == nil { return isLost ? .quorumLost : .creating }
        if !self.view.isServing { return isLost ? .quorumLost : .degraded }
        if self.input.observed.alarms?.contains(where: { $0.alarm == .noSpace }) ?? false { return .noSpace }
        if self.awaitsAuthentication { return self.cluster.status.phase == .creating ? .creating : .degraded }
        switch self.operation?.type {
        case .scaleUp, .scaleDown, .replace: return .scaling
        default: break
        }
        return status.readyReplicas == self.spec.replicas ? .running : .degraded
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
        } else if let peerURL = view.entry?.peerURLs.first {
            member.peerURL = peerURL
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
        member.isUnreachable = self.memory.reportedUnreachable[view.name] == true
        if member.isUnreachable { member.errors.append(self.unreachable(member.host)) }
        if view.process?.data == .lost { member.errors.append("its data directory is lost") }
        member.hasDifferentData = self.differing.contains { $0.name == view.name }
        if member.hasDifferentData { member.errors.append(Self.differingData) }
        // Where it is not known, as of a machine that does not answer, it is as it was.
        member.runsOldProgram = self.runsOldProgram(view) ?? member.runsOldProgram
        member.state = self.state(of: view)
        member.role = self.role(of: view)
        let healthy = member.state == .ready || ((member.state == .learner || view.isAdopted) && view.isHealthy)
        member.unhealthySince = healthy ? nil : (member.unhealthySince ?? self.now)
        return member
    }

    private func state(of view: MemberView) -> MemberState {
        if case .removeMember(view.name, _, _)? = self.operation?.change { return .removing }
        // One that was stopped tells no longer of which cluster it is.
        if self.view.isForeign(view) || view.isFormer { return .removing }
        if view.isLost { return .unhealthy }
        if view.isAdopted { return view.isHealthy ? .removing : .unhealthy }
        if view.isHealthy { return view.isLearner ? .learner : .ready }
        if view.isLearner { return .learner }
        let wasReady = view.previous?.state == .ready || view.previous?.state == .unhealthy
        return wasReady ? .unhealthy : .starting
    }

    private func role(of view: MemberView) -> String {
        guard view.isHealthy, view.response != nil else { return "" }
        if view.isLearner { return "Learner" }
        return view.name == self.view.leader ? "Leader" : "Follower"
    }
}

// MARK: Backups

extension DecisionBuilder {
    /// Tells how old the oldest snapshot is, and when one was last verified. While their store cannot be read, what was told
    /// before still holds.
    private mutating func reportSnapshots() {
        guard self.input.observed.snapshots != nil else { return }
        let snapshots = self.catalog.usableSnapshots
        self.status.backup.lastSnapshot = snapshots.last?.artifact ?? self.status.backup.lastSnapshot
        self.status.backup.oldestSnapshot = snapshots.first?.labels.takenAt
        // A restore may have read another cluster's.
        let last = self.memory.verification.flatMap { last in snapshots.contains { $0.uri == last.uri } ? last.time : nil }
        // A snapshot that is listed was verified after it was begun, whichever controller did it.
        let proven = self.status.backup.verification?.lastGood?.time
        let times = [self.status.backup.lastVerified, last, snapshots.last?.labels.takenAt, proven]
        self.status.backup.lastVerified = times.compactMap(\.self).max()
    }

    /// Tells of the archive's troubles, each once.
    mutating func reportArchive() {
        self.measureArchive()
        let before = self.cluster.status.conditions.first { $0.type == "BackupReady" }?.reason
        let problem = self.archiveProblem
        if let problem, problem.reason != before, problem.reason != self.memory.archiveProblemReason {
            self.event(problem.reason, problem.message, .warning)
        }
        self.memory.archiveProblemReason = problem?.reason
    }

    /// Finds how far the archive is, and which times can be restored. The stored status is up to a minute older: in a quiet
    /// cluster nothing else changes it.
    mutating func measureArchive() {
        guard self.spec.backup?.archive != nil else {
            self.status.backup.archiveLag = nil
            self.status.backup.recoveryWindow = nil
            return
        }
        guard let archive = self.input.observed.archive else {
            // The old lag may be wrong by now. What could be restored then still can be, and the store may have more.
            self.status.backup.archiveLag = nil
            self.status.backup.recoveryWindow = self.window ?? self.status.backup.recoveryWindow
            return
        }
        // After a restore the archive is of the old cluster until it follows the new one's log.
        let isCurrent = archive.clusterID == self.status.clusterID
        self.status.backup.archiveLag = isCurrent ? self.lag(of: archive) : nil
        if isCurrent { self.status.backup.recoveryWindow = self.window }
    }

    /// The times that can be restored now: what a bucket still lacks is read from this machine.
    var restorableWindow: RecoveryWindow? {
        guard var window = self.status.backup.recoveryWindow else { return nil }
        if let spool = self.input.observed.archive?.spool, spool.clusterID == self.status.clusterID {
            window.latest = max(window.latest, spool.completeUntil ?? window.latest)
        }
        return window
    }

    /// Whether the backup store does not answer, and may soon do so again.
    var awaitsStore: Bool {
        guard let trouble = self.input.observed.storeTrouble, trouble.error.code == .unavailable else { return false }
        return trouble.since.map { self.now - $0 < .seconds(600) } ?? false
    }

    /// Why the backup store cannot be read, as a condition's reason and message. One that does not answer comes back by itself,
    /// as a rule: that is told after a minute.
    var storeProblem: (reason: String, message: String)? {
        let observed = self.input.observed
        guard let trouble = observed.storeTrouble else { return observed.backupFailure.map { ("StoreUnreadable", $0) } }
        let (error, isAway) = (trouble.error, trouble.error.code == .unavailable)
        if isAway, !error.isLasting, let since = trouble.since, self.now - since < .seconds(60) { return nil }
        var message = error.message
        if isAway { message += ". This is retried automatically" }
        if error.code == .conflict { message += ". Something else writes to it, which no other cluster or program may do" }
        if let time = trouble.listedAt { message += ". Until it can be read, the listing from \(time) is used" }
        let isPlain = [.unavailable, .denied, .full, .conflict].contains(error.code)
        return (isPlain ? error.reason : "StoreUnreadable", message)
    }

    /// Why not every point in time can be restored, as a condition's reason and message.
    var archiveProblem: (reason: String, message: String)? {
        guard let spec = self.spec.backup?.archive else { return nil }
        if let gap = self.archiveDamage, self.input.observed.archive?.loss == nil {
            return ("ArchiveDamaged", "Later writes cannot be restored from the backup store: \(gap.message). Take a snapshot.")
        }
        guard let archive = self.input.observed.archive else { return nil }
        let isCovered = self.catalog.usableSnapshots.contains {
            $0.labels.clusterID == self.status.clusterID && $0.contents.revision >= archive.disagreementRevision
        }
        if let disagreement = archive.disagreement, !isCovered {
            return (
                "ArchiveDisagrees", "The WAL archive lacks entries that the cluster reported: \(disagreement). Take a snapshot."
            )
        }
        // A restore moves the WAL aside that the old cluster's archiver was reading.
        let isSuperseded = self.operation?.type == .restore && !["", self.status.clusterID].contains(archive.clusterID)
        if let failure = archive.failure, !isSuperseded { return ("ArchiveFailed", failure) }
        if let lag = self.status.backup.archiveLag, .seconds(lag.seconds) > spec.maxLag {
            return (
                "ArchiveBehind", "The WAL archive is \(lag.revisions) entries and \(lag.seconds) s behind."
            )
        }
        let window = self.status.backup.recoveryWindow
        // Nothing brings it back: who was told for an hour, and can restore what came after it, need not be told for longer.
        if let loss = archive.loss, window == nil || self.now - loss.foundAt < .seconds(3600) {
            let rest = window.map { "Point-in-time recovery is possible from \($0.earliest) on." }
            return (
                "ArchiveIncomplete",
                "\(loss.message). \(rest ?? "Take a snapshot: point-in-time recovery is possible from then on.")"
            )
        }
        if let began = archive.began, self.status.backup.recoveryWindow == nil {
            return ("ArchiveInterrupted", "\(began). Point-in-time recovery resumes with the next snapshot.")
        }
        return nil
    }

    private func lag(of archive: ArchiveObservation) -> ArchiveLag? {
        // Where no member tells how far it is, the archive may be behind or not.
        guard let commit = self.input.observed.probes.compactMap({ $0.status?.raftIndex }).max() else { return nil }
        guard commit > archive.position.index else { return ArchiveLag(revisions: 0, seconds: 0) }
        let age = self.now - (archive.lacksSince ?? archive.completeUntil ?? archive.openedAt)
        return ArchiveLag(revisions: Int64(clamping: commit - archive.position.index), seconds: max(0, age.components.seconds))
    }

    /// The times that can be restored without a gap, up to the last one. It starts at a usable snapshot.
    private var window: RecoveryWindow? {
        guard let timeline = self.catalog[self.status.clusterID],
            let range = timeline.ranges.last(where: { !$0.snapshots.isEmpty })
        else { return nil }
        guard let base = range.snapshots.first,
            let lastMark = range.windows.last?.upperBound ?? range.segments.last?.times?.upperBound
        else { return nil }
        // After an interruption nothing can be restored from the newest archive until a snapshot is taken.
        guard timeline.gaps.last(where: { $0.after >= range.last })?.cause != .notArchived else { return nil }
        let earliest = max(timeline.time(of: base), range.windows.last?.lowerBound ?? timeline.time(of: base))
        let latest = self.completelyStored(until: lastMark)
        return RecoveryWindow(earliest: min(earliest, latest), latest: latest)
    }

    /// Limits a time mark to when the store is known to have every committed write. A mark dates the entries before it, but
    /// later ones may have been committed by then too.
    func completelyStored(until mark: Timestamp) -> Timestamp {
        guard let archive = self.input.observed.archive, archive.clusterID == self.status.clusterID else { return mark }
        return min(mark, archive.completeUntil ?? mark)
    }
}
