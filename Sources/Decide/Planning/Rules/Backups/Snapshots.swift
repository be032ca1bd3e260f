internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

extension BackupRules {
    /// Takes the first snapshot of a cluster that has none to restore from.
    mutating func takeFirstSnapshot() -> RuleResult? {
        self.lacksBase ? self.takeWantedSnapshots() : nil
    }

    mutating func takeSnapshots() -> RuleResult? {
        self.lacksBase ? nil : self.takeWantedSnapshots()
    }

    /// Takes snapshots from a member that reaches the quorum, while the controller itself does not.
    mutating func takeSnapshotsOutOfReach() -> RuleResult? {
        let isLasting = (self.memory.absences.majority ?? .zero) >= Absences.timeout
        return self.view.isServingOutOfReach && isLasting ? self.takeWantedSnapshots() : nil
    }

    /// Takes the snapshots that were asked for, and asks for those that are due.
    private mutating func takeWantedSnapshots() -> RuleResult? {
        if let result = self.takeFallbackSnapshot() { return result }
        guard self.ownsStore else { return nil }
        if let running = self.jobs[.snapshot]?.action {
            for request in self.openSnapshots where [request.metadata.name] != running.id.subjects {
                self.block(
                    "Snapshot \(request.metadata.name)", "\(running.description) is running", until: "it completes",
                    isTransient: true)
            }
            return nil
        }
        if let pending = self.openSnapshots.first { return self.takeSnapshot(pending, from: self.snapshotSource()) }
        guard let backup = self.spec.backup, backup.schedule != nil || self.needsSnapshot else { return nil }
        // `suspend` stops the schedule. The WAL archive goes on, and is of no use without its snapshots.
        guard !backup.suspend || self.needsSnapshot && (backup.archive != nil || self.awaitsAdoptionSnapshot) else {
            self.block(.snapshot, "spec.backup.suspend is true", until: "it is false")
            return nil
        }
        guard let rules = self.zone(backup.timeZone, of: "spec.backup", toDo: "Snapshot") else {
            self.state.backup.nextScheduledTime = nil
            // Only the schedule needs the zone. The WAL archive must not be left without its snapshot.
            return self.needsSnapshot ? self.requestDueSnapshot(nil, .utc) : nil
        }
        return self.requestDueSnapshot(backup.suspend ? nil : backup.schedule, rules)
    }

    /// Whether a snapshot is due whatever the schedule says.
    private var needsSnapshot: Bool {
        self.lacksBase || self.hasUnrecordedAcceptance || self.needsReadableSnapshot || self.isBehindCopy
            || self.needsSnapshotOfUsers || self.repeatsFailedSnapshot || self.needsWeeklySnapshot
            || self.awaitsAdoptionSnapshot && self.input.observed.snapshots != nil
    }

    /// Only another attempt shows whether the cause is gone, and the next scheduled one may be hours away. The retry policy
    /// spaces the attempts.
    private var repeatsFailedSnapshot: Bool {
        self.status.backup.lastFailure != nil && self.spec.backup?.schedule != nil && self.spec.backup?.suspend == false
    }

    /// Whether a week of writes has been archived without a snapshot. Retention removes WAL only as snapshots are added.
    private var needsWeeklySnapshot: Bool {
        guard self.spec.backup?.hasWeeklySnapshots == true, let newest = self.input.observed.snapshots?.snapshots.last else {
            return false
        }
        return self.now - newest.labels.takenAt >= BackupSpec.defaultWindow && self.view.revision > newest.contents.reached
    }

    var openSnapshots: [EtcdSnapshot] {
        self.input.requests.snapshots.filter { snapshot in
            let written = self.snapshotWrites.first { $0.metadata.name == snapshot.metadata.name } ?? snapshot
            return written.status.phase == .pending || written.status.phase == .inProgress
        }
    }

    /// Completes the requests whose snapshot the store lists: such a snapshot is whole.
    mutating func completeSnapshots() {
        guard let listing = self.input.observed.snapshots else { return }
        let running = self.jobs[.snapshot]?.action.id.subjects
        for var snapshot in self.input.requests.snapshots where [snapshot.metadata.name] != running {
            guard let manifest = listing.snapshots.first(where: { $0.name == snapshot.metadata.name }) else { continue }
            let isEarlier = snapshot.wasCreated(after: manifest)
            if isEarlier, !self.wasRecreatedWithCluster(snapshot, after: manifest) {
                self.refuse(
                    snapshot, reason: "AlreadyExists",
                    "No snapshot was taken, because the backup store has one of this name from \(manifest.labels.takenAt): "
                        + "\(manifest.uri). Create an EtcdSnapshot with another name.")
                continue
            }
            snapshot.status.phase = .succeeded
            snapshot.status.artifact = manifest.artifact
            snapshot.status.reason = ""
            snapshot.status.message =
                isEarlier ? "It was taken at \(manifest.labels.takenAt), before the cluster was re-created." : ""
            snapshot.status.completedAt = snapshot.status.completedAt ?? self.now
            self.write(snapshot)
            self.state.backup.lastFailure = nil
            self.event(
                "SnapshotSucceeded", "\(manifest.name): revision \(manifest.contents.revision), \(manifest.sizeBytes) bytes.")
        }
    }

    mutating func takeSnapshot(_ pending: EtcdSnapshot, from source: MemberView?) -> RuleResult? {
        var pending = pending
        guard let source, let endpoint = source.endpoint else {
            self.block(
                "Snapshot \(pending.metadata.name)", "no healthy member", until: "a member is healthy", isTransient: true)
            return nil
        }
        let trouble = self.input.observed.storeTrouble
        guard self.input.observed.snapshots != nil, trouble == nil else {
            let why = self.input.observed.backupFailure ?? trouble?.error.message ?? "the backup store is not known"
            self.block("Snapshot \(pending.metadata.name)", why, until: "the backup store can be read")
            // What the store said before this was asked for may have been put right.
            let isNews = (trouble?.askedAt ?? self.now) >= pending.metadata.creationTimestamp ?? self.now
            let isRefused = trouble?.error.needsPerson == true && isNews
            let reason = isRefused ? EtcdSnapshotStatus.refusedByStore : ""
            if pending.status.message != why || pending.status.reason != reason {
                pending.status.message = why
                pending.status.reason = reason
                self.write(pending)
            }
            return nil
        }
        if self.awaitsArchive(since: pending.metadata.creationTimestamp) {
            self.explainWait(of: pending, "waiting for the WAL archive to catch up")
            return self.wait("Waiting for the archive to catch up.", for: .milliseconds(250))
        }
        var labels = self.snapshotLabels(member: source.name)
        labels.isCheckpoint = pending.isCheckpoint
        // Snapshots that the spec does not ask for must not push the others out of retention.
        let isUnasked = self.spec.backup.map { $0.hasDefaultSchedule || $0.suspend || $0.hasWeeklySnapshots } ?? false
        labels.isByDefaultSchedule = pending.isScheduled && !pending.isCheckpoint && isUnasked
        if pending.isScheduled, !pending.isCheckpoint, self.needsSnapshotForDefaults { labels.isByDefaultSchedule = true }
        let action = Action.takeSnapshot(name: pending.metadata.name, labels: labels, endpoint: endpoint)
        if let failure = self.memory.failures[action.retryID], failure.isFinal(at: self.now) {
            pending.status.phase = .failed
            pending.status.reason = ""
            pending.status.message = failure.message
            pending.status.completedAt = self.now
            self.write(pending)
            self.state.backup.lastFailure = "\(pending.metadata.name): \(failure.message)"
            self.state.backup.failedSnapshots &+= 1
            self.forgetFailure(of: action)
            self.event("SnapshotFailed", "\(pending.metadata.name): \(failure.message)", .warning)
            return self.wait("Snapshot \(pending.metadata.name) failed.")
        }
        let failure = self.memory.failures[action.retryID].map { "\($0.message); it will be retried" }
        let isNews = pending.status.phase != .inProgress || !pending.status.reason.isEmpty
        if isNews || failure.map({ $0 != pending.status.message }) ?? false {
            pending.status.phase = .inProgress
            pending.status.reason = ""
            pending.status.message = failure ?? "streaming from \(source.name)"
            self.write(pending)
        }
        return self.act(
            action,
            why: "Snapshot \(pending.metadata.name) was requested; \(source.name) is the cheapest member to read it from.",
            yielding: true)
    }

    /// An external cluster's archive must begin before a snapshot, and it shows whether the snapshot belongs to the current
    /// timeline. The wait is limited, because a snapshot matters even more if the archive has failed.
    func awaitsArchive(since created: Timestamp?) -> Bool {
        guard self.mode.archivesFromWatch, self.spec.backup?.archive != nil, !self.input.isPlan, self.view.isQuorate,
            let created
        else { return false }
        // The cluster may have been restored while it, or this controller, was down.
        let quorate = self.cluster.status.conditions.first { $0.kind == .quorate && $0.status == .true }
        let since = max(created, self.memory.troublesSince ?? created, quorate?.lastTransitionTime ?? self.now)
        return (.zero ..< .seconds(30)).contains(self.now - since)
            && self.archivedRevisions?.completeUntil.map { $0 < since } ?? true
    }

    /// The member that costs least: a follower in step with the leader, the furthest along first; else the leader. One whose
    /// data directory is gone is asked only where all are such.
    func snapshotSource() -> MemberView? {
        // No member has served the read that decides whether the snapshot must be encrypted.
        guard self.input.observed.holdsKubernetesData != nil else { return nil }
        let all = self.view.voters.filter { $0.isHealthy && $0.name != self.jobs.defragmentingMember }
        let differing = self.differing
        let serving = all.filter { !differing.contains($0) }
        let healthy = self.hasCopy ? serving.filter { !$0.isLost } : serving
        let leader = healthy.first { $0.name == self.view.leader }
        let head = leader?.response?.raftIndex ?? 0
        let followers = healthy.filter { $0.name != leader?.name && ($0.response?.raftAppliedIndex ?? 0) + 1_000 >= head }
        return followers.max { ($0.response?.raftAppliedIndex ?? 0) < ($1.response?.raftAppliedIndex ?? 0) } ?? leader
    }

    /// Creates the object of a snapshot that is due. The next turn takes it.
    private mutating func requestDueSnapshot(_ schedule: String?, _ rules: ZoneRules) -> RuleResult? {
        // A schedule that was just edited has runs in the past that were never due.
        let isEdited =
            self.cluster.status.observedGeneration < self.cluster.metadata.generation
            && self.status.backup.nextScheduledTime.map { $0 > self.now } == true
        guard var due = self.dueRun(schedule, rules, after: self.status.backup.lastScheduledTime) else { return nil }
        if isEdited { due.missed = 0 }
        guard self.view.isServing else { return nil }
        self.state.backup.missedRuns += due.missed
        self.state.backup.lastScheduledTime = due.time
        var snapshot = EtcdSnapshot(
            metadata: ObjectMeta(name: self.scheduledName(due.time)),
            spec: EtcdSnapshotSpec(clusterRef: self.name))
        snapshot.metadata.namespace = self.cluster.metadata.namespace
        snapshot.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        // A store that keeps losing files must not push the intact older snapshots out of retention.
        if self.needsNewChain { snapshot.metadata.labels[CheckpointPolicy.label] = "true" }
        self.write(snapshot)
        let missed = due.missed > 0 ? " (\(due.missed) earlier runs were missed)" : ""
        return self.wait("The snapshot scheduled for \(due.time) is due\(missed).", for: .milliseconds(10))
    }

    /// Always the same for one run, so that a crash does not take it twice. When the clock was set back, a run of the same
    /// time is another one: its snapshot is there already, and others came after it.
    private func scheduledName(_ time: Timestamp) -> String {
        let name = DerivedName.name(self.name, "scheduled-\(time.namePart)")
        let snapshots = self.input.observed.snapshots?.snapshots ?? []
        guard let last = snapshots.last, snapshots.dropLast().contains(where: { $0.name == name }) else { return name }
        return DerivedName.name(self.name, "scheduled-\(time.namePart)-\(UInt64(clamping: last.number))")
    }

    /// The newest scheduled time up to now without a snapshot, and how many earlier ones were missed. The first snapshot of a
    /// cluster in its store is due at once, and again each minute until it is there.
    private mutating func dueRun(
        _ schedule: String?, _ rules: ZoneRules, after last: Timestamp?
    ) -> (time: Timestamp, missed: Int64)? {
        guard let anchor = last else { return (self.now, 0) }
        let hasSucceeded = self.status.backup.lastSnapshot.map {
            $0.takenAt >= anchor && $0.clusterID == self.status.currentTimeline
        }
        // Runs are named by their second.
        if self.needsSnapshot, self.now - anchor >= .seconds(hasSucceeded == true ? 1 : 60) { return (self.now, 0) }
        guard let schedule = self.input.schedule(schedule) else { return nil }
        let (cron, latest) = (schedule.cron, self.now - schedule.delay)
        var due: Timestamp?
        var missed: Int64 = -1
        var next = cron.next(after: anchor, in: rules)
        while let run = next, run <= latest {
            missed += 1
            // A dense schedule misses too many runs in months to count each.
            let isCounted = missed < 10_000
            let last = isCounted ? run : cron.previous(before: latest + .nanoseconds(1), in: rules) ?? run
            due = last
            next = cron.next(after: last, in: rules)
        }
        self.state.backup.nextScheduledTime = next.map { $0 + schedule.delay }
        return due.map { ($0, missed) }
    }
}

extension RuleContext {
    /// The names of the snapshots that nothing removes.
    var pins: Set<String> { self.input.observed.snapshots?.pins(of: self.cluster) ?? [] }

    /// Whether no snapshot is of this cluster, so that nothing written now could be restored. Each restore begins with a
    /// snapshot, whatever the archive holds.
    var lacksBase: Bool {
        guard let listing = self.input.observed.snapshots, let id = self.status.currentTimeline else { return false }
        if self.uncoveredInterruption != nil || !self.status.backup.divergences.isEmpty { return true }
        // An external cluster's archive cannot reach back to a snapshot from before it was enabled.
        let start = self.input.observed.archive.flatMap {
            self.mode.archivesFromWatch && $0.clusterID == id ? $0.base.index : nil
        }
        if listing.snapshots.contains(where: { $0.labels.clusterID == id && $0.lastEntry >= start ?? 0 }) { return false }
        return !listing.snapshots.isEmpty || self.spec.backup?.archive != nil || self.status.backup.lastSnapshot != nil
    }

    func snapshotLabels(member: String) -> SnapshotLabels {
        var labels = SnapshotLabels(
            cluster: self.name, uid: self.status.backup.writer?.uid ?? self.cluster.metadata.uid,
            clusterID: self.status.currentTimeline ?? "", member: member,
            takenAt: self.now)
        labels.ancestorClusterIDs = self.lineage.ancestorClusterIDs
        labels.completedRestores = self.status.completedRestores
        labels.defaults = (self.status.defaults ?? []).map(\.rawValue)
        labels.externalClusterID = self.mode.archivesFromWatch ? self.status.clusterID : nil
        // With a quorum, the job first waits until the member has applied all that was committed.
        if self.view.isQuorate { labels.users = self.input.observed.external?.users }
        self.addRollback(to: &labels)
        labels.divergences = self.divergences
        return labels
    }

    /// How far an external cluster's current timeline is archived on the controller's host.
    var archivedRevisions: SpooledLog? {
        guard self.mode.archivesFromWatch, let archive = self.input.observed.archive else { return nil }
        let local =
            archive.spool
            ?? SpooledLog(clusterID: archive.clusterID, position: archive.position, completeUntil: archive.completeUntil)
        return local.clusterID == self.status.currentTimeline ? local : nil
    }
}
