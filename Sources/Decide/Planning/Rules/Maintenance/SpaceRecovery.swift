internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

// Recovery from a NOSPACE alarm. Each turn takes the least destructive step that can still help:
//
// 1. Defragment the members, which loses nothing.
// 2. If a member is still full after its defragmentation, compact all history, and go back to step 1.
// 3. Disarm the alarm once every member has room.
//
// If a member is still full after both, nothing is repeated until keys are deleted or the quota is raised.

extension MaintenanceRules {
    private static let disarming = "Disarm NOSPACE"

    mutating func handleSpaceAlarm() -> RuleResult? {
        guard let alarms = self.input.observed.alarms else { return nil }
        let raised = alarms.filter { $0.alarm == .noSpace }.map(\.memberID)
        guard !raised.isEmpty else {
            guard self.operation?.type == .defragment else { return nil }
            self.event("AlarmDisarmed", "The NOSPACE alarm is cleared.")
            self.state.spaceRecovery = nil
            return self.wait("The NOSPACE alarm was disarmed.", for: .milliseconds(10))
        }
        guard self.view.isQuorate else { return nil }
        if !self.cluster.status.hasAlarm(.noSpace), self.operation?.type != .defragment {
            self.event("AlarmRaised", "NOSPACE: a member's database reached its quota.", .warning)
        }
        guard self.operation == nil || self.operation?.type == .defragment else { return nil }
        if let member = self.jobs.defragmentingMember {
            return self.wait("\(member) is being defragmented.", for: Self.jobInterval)
        }
        let unknown = self.view.listed.filter { self.runningQuota(of: $0) == nil }.map(\.name)
        guard unknown.isEmpty else {
            return self.stopRecovery(
                "the quota of \(unknown.joined(separator: ", ")) is unknown",
                until: "spec.external.metricsURLs names etcd's --listen-metrics-urls, or spec.external.quota is set")
        }
        if self.operation?.step == .compact, !self.areCompactedRowsGone() {
            return self.wait("Waiting for the members to finish the compaction.", for: .milliseconds(500))
        }
        self.mergeCompaction()
        self.mergeDefragmented()
        return self.freeSpace(then: .disarmNoSpace(members: raised, via: self.view.endpoints))
    }

    private mutating func freeSpace(then disarm: Action) -> RuleResult? {
        // An alarm that keeps returning shows that a tenth of the quota is too little room, as for very large requests.
        let isReturning = self.isSuspended(disarm)
        let share = isReturning ? 0.5 : MemberView.fullShare
        let full = self.view.listed.filter { $0.fills(share, of: self.runningQuota(of: $0) ?? .max) }
        let reason = "\(full.map(\.name).joined(separator: ", ")) still above \(Int(share * 100)) % of the quota"
        // A member raises the alarm by the quota that it runs with, which is the spec's only after a restart.
        if self.mode.allows(.restart), !full.isEmpty, !full.contains(where: { $0.fills(share, of: self.quota) }) {
            self.enterStep(.disarm)
            self.block(Self.disarming, reason, until: "the members have been restarted with the new quota", isTransient: true)
            return nil
        }
        let staysFull = !full.filter { self.isDefragmented($0) }.isEmpty
        let next = self.followersFirst.first { member in
            // One that is not full yet would soon raise the next alarm. It gets one attempt.
            full.contains(member) || self.isWorthDefragmenting(member)
        }
        // The disk may have room for a defragmented copy only once the history is gone.
        let keepsFailing = full.contains { member in
            self.memory.history[member.defragmentation].map { $0.failure != nil && $0.attempts >= 3 } ?? false
        }
        if keepsFailing, self.memory.compaction.map({ $0.time < self.alarmSince }) ?? true { return self.compactEverything() }
        if !staysFull, let next, let endpoint = next.endpoint {
            self.enterStep(.defragment)
            return self.defragment(
                next, endpoint, why: "\(next.name) is defragmented to release its free pages.", yielding: true)
        }
        if staysFull, self.isCompactionDue { return self.compactEverything() }
        guard full.isEmpty || isReturning else {
            return self.stopRecovery(reason, until: "keys are deleted, or \(self.spec.quotaSetting) is raised")
        }
        if isReturning { self.state.spaceRecovery = nil } else { self.enterStep(.disarm) }
        return self.act(disarm, why: "Every member is below 90 % of its quota.", yielding: true)
    }

    /// When the alarm was first seen.
    private var alarmSince: Timestamp {
        let condition = self.cluster.status.conditions.first { $0.kind == .alarmsActive && $0.status == .true }
        return min(condition?.lastTransitionTime ?? self.now, self.now)
    }

    /// Whether another defragmentation of a member would free nothing. Its free pages alone do not show that, because a
    /// defragmentation also merges partly filled pages.
    private mutating func isDefragmented(_ member: MemberView) -> Bool {
        if self.mayHideFreePages(member) {
            self.forgetSuccessfulAttempts(at: member.defragmentation)
            return false
        }
        if self.isSuspended(member.defragmentation) { return true }
        // The status survives a restart of the controller.
        guard let last = self.status.maintenance.lastDefragmentation[member.name] else { return false }
        return last > self.alarmSince && member.freeShare <= Circumstances.sizeTolerance
    }

    /// Whether a member was neither written to nor defragmented since the last compaction. etcd's `dbSizeInUse` includes the
    /// freed pages until a later commit, and a cluster that refuses writes makes none.
    private func mayHideFreePages(_ member: MemberView) -> Bool {
        let status = self.status.maintenance
        guard let compactedAt = status.lastCompactionTime, status.lastCompactedRevision == self.view.revision else {
            return false
        }
        return status.lastDefragmentation[member.name].map { $0 <= compactedAt } ?? true
    }

    private func isWorthDefragmenting(_ member: MemberView) -> Bool {
        member.freeShare >= 0.1 && member.response?.dbSize ?? 0 >= 1 << 20 && self.memory.history[member.defragmentation] == nil
    }

    /// Keys can be deleted during the alarm, and only a compaction frees their space. While some are deleted all the time, as
    /// by expiring leases, the delay between compactions doubles up to ten minutes.
    private var isCompactionDue: Bool {
        guard self.status.maintenance.lastCompactedRevision != self.view.revision else { return false }
        guard let last = self.memory.compaction else { return true }
        let since = self.alarmSince
        return last.time < since || self.now - last.time >= min(max(last.time - since, .seconds(10)), .seconds(600))
    }

    private mutating func compactEverything() -> RuleResult? {
        self.enterStep(.compact)
        guard let revision = self.recoveryCompactionTarget else {
            self.block(
                Self.disarming, "the WAL archive lacks revisions that must be compacted",
                until: "it has caught up or has failed, or spec.backup.disable lists archive", isTransient: true)
            return self.wait("Waiting for the archive to have the revisions that will be compacted.", for: .milliseconds(500))
        }
        return self.act(
            .compact(revision: revision, via: self.view.endpoints),
            why: "Defragmentation did not free enough space, so the history is compacted.", yielding: true)
    }

    /// Nil while an external cluster's archive is catching up. Leases expire during the alarm too, so the archive may never have
    /// the very last revision.
    private var recoveryCompactionTarget: Int64? {
        let (limit, revision) = (self.compactionLimit, self.view.revision)
        guard limit < revision else { return revision }
        guard let archived = self.archivedRevisions else {
            let cannotStart = self.input.observed.storeTrouble != nil || self.status.backup.lastFailure != nil
            return cannotStart ? revision : nil
        }
        let hasCaughtUp = archived.completeUntil.map { $0 >= self.operation?.startedAt ?? self.now } ?? false
        return hasCaughtUp && limit > self.status.maintenance.lastCompactedRevision ? limit : nil
    }

    private mutating func enterStep(_ step: Operation.Step) {
        self.state.spaceRecovery = (step, self.operation?.startedAt ?? self.now)
    }

    /// Ends the operation, so that other changes need not wait for a person.
    private mutating func stopRecovery(_ reason: String, until remedy: String) -> RuleResult? {
        self.state.spaceRecovery = nil
        self.block(Self.disarming, reason, until: remedy)
        return nil
    }
}
