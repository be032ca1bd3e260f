internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

/// The conditions of a cluster. What cannot be observed is Unknown. An old value is kept only where quorum is out of sight for
/// so short a time that it says nothing; see ``DecisionBuilder/isLossPassing``.
final class Conditions {
    let builder: DecisionBuilder
    let status: EtcdClusterStatus
    /// Why the turn does what it does. It describes progress; for the cause of a problem, see ``outageCause``.
    let why: String
    /// See ``RuleResult/obstacle``.
    let obstacle: String?
    /// See ``BackupVerdict``.
    let findings: [BackupFinding]
    let view: ClusterView
    let isBlind: Bool
    /// The conditions of the last status, by type.
    private let previousByType: [String: Condition]
    private let specGeneration: Int64

    init(builder: DecisionBuilder, status: EtcdClusterStatus, turn: RuleResult, findings: [BackupFinding]) {
        self.builder = builder
        self.status = status
        self.why = turn.why
        self.obstacle = turn.obstacle
        self.findings = findings
        self.view = builder.view
        self.isBlind = builder.input.observed.runtimeFailure != nil
        let previous: [(String, Condition)] = builder.cluster.status.conditions.map { ($0.type, $0) }
        self.previousByType = Dictionary(previous, uniquingKeysWith: { first, _ in first })
        self.specGeneration = builder.cluster.metadata.generation
    }

    func make(_ type: ConditionKind, _ value: Condition.Status, _ reason: ConditionReason, _ message: String) -> Condition {
        let before = self.previousByType[type.rawValue]
        let since = before?.status == value ? before?.lastTransitionTime : nil
        return Condition(
            type: type.rawValue, status: value, reason: reason, message: message,
            observedGeneration: self.specGeneration, lastTransitionTime: since ?? self.builder.now)
    }

    func available() -> Condition {
        if self.isBlind { return self.make(.available, .unknown, "RuntimeUnreadable", self.outageCause) }
        if self.view.isServing {
            let alarms = self.builder.input.observed.alarms ?? []
            if alarms.contains(where: { $0.alarm == .corrupt }) {
                return self.make(.available, .false, .corrupt, "Writes are refused, because the members' data differs.")
            }
            if alarms.contains(where: { $0.alarm == .noSpace }) {
                return self.make(.available, .false, .noSpace, "A database is full: writes are refused.")
            }
            if let removed = self.newMembersRemoved { return removed }
            if self.builder.awaitsAuthentication {
                return self.make(
                    .available, .false, "AuthenticationPending", "spec.auth is set, but authentication is not enabled yet.")
            }
            if let unready = self.unreadyPods, unready.isAll {
                return self.make(.available, .false, "PodsNotReady", unready.message)
            }
            return self.make(.available, .true, "QuorumAvailable", "The cluster serves reads and writes.")
        }
        if let notice = self.builder.emptyStartNotice { return self.make(.available, .false, notice.reason, notice.message) }
        if let notice = self.builder.staleDataNotice { return self.make(.available, .false, notice.reason, notice.message) }
        if let withheld = self.withheld(.available) { return withheld }
        if let kept = self.kept(.available) { return kept }
        if let member = self.builder.memberHoldingUpQuorum {
            return self.make(.available, .false, ConditionReason(member.disruption.rawValue), self.outageCause)
        }
        if let unknown = self.unobserved(.available) { return unknown }
        if let failure = self.failure {
            return self.make(.available, .false, ConditionReason(failure.reason.rawValue), failure.message)
        }
        if self.status.phase == .quorumLost { return self.make(.available, .false, .quorumLost, self.outageCause) }
        let reason: ConditionReason = self.status.clusterID == nil ? .creating : "NoLeader"
        return self.make(.available, .false, reason, self.outageCause)
    }

    /// What was said of the quorum, while a silence is too short to say anything else.
    func kept(_ type: ConditionKind) -> Condition? {
        guard self.builder.isLossPassing else { return nil }
        return self.builder.cluster.status.conditions.first { $0.type == type.rawValue && $0.status == .true }
    }

    /// What is said of a quorum that has been neither seen nor ruled out.
    private func unobserved(_ type: ConditionKind) -> Condition? {
        guard self.status.clusterID != nil, self.status.operation?.type != .restore, self.builder.quorum == .unknown else {
            return nil
        }
        return self.make(type, .unknown, .unreachable, self.outageCause)
    }

    /// The failure that stands in the way now, if any. One that occurred once or twice is an event and a blocked action, but no
    /// condition yet.
    private var failure: ClusterMemory.Failure? {
        self.builder.memory.sortedFailures.last { failure in
            failure.reason == .engineMissing || failure.count >= 3 && !failure.isTooEarly(at: self.builder.now)
        }
    }

    func degraded() -> Condition {
        if self.isBlind { return self.make(.degraded, .unknown, "RuntimeUnreadable", self.outageCause) }
        let sick = self.status.members.filter { $0.state == .unhealthy }
        if !sick.isEmpty {
            // The last is what the controller itself found.
            let names = sick.map { member in
                let message = self.startProblem(of: member.name) ?? member.errors.last
                return message.map { "\(member.name) (\($0))" } ?? member.name
            }
            return self.make(.degraded, .true, .unhealthyMembers, names.joined(separator: "; "))
        }
        if let failure = self.failure {
            return self.make(.degraded, .true, ConditionReason(failure.reason.rawValue), failure.message)
        }
        if self.status.readyReplicas < self.builder.desiredReplicas {
            return self.make(
                .degraded, .true, .tooFewMembers,
                "\(self.status.readyReplicas) of \(self.builder.desiredReplicas) members are ready.")
        }
        if let unready = self.unreadyPods { return self.make(.degraded, .true, .unhealthyMembers, unready.message) }
        return self.make(.degraded, .false, "Healthy", "Every member is healthy.")
    }

    /// Why a member that ended is not started: that says more than how it ended.
    private func startProblem(of name: String) -> String? {
        guard !self.builder.exitedMembers.contains(name) else { return nil }
        return self.status.blocked.first { $0.action == "Start \(name)" }?.reason
    }

    func quorate() -> Condition {
        if self.isBlind { return self.make(.quorate, .unknown, "RuntimeUnreadable", self.outageCause) }
        if self.view.isServingOutOfReach {
            return self.make(
                .quorate, .true, "Quorate", "A linearizable read succeeded, but the controller lacks the leader or a majority.")
        }
        if self.view.isServing {
            let following = self.view.voters.count(where: \.isHealthy)
            return self.make(.quorate, .true, "Quorate", "\(following) of \(self.view.voters.count) voters follow the leader.")
        }
        if let withheld = self.withheld(.quorate) { return withheld }
        if self.status.operation?.type == .restore { return self.make(.quorate, .false, "Restoring", self.outageCause) }
        if let kept = self.kept(.quorate) { return kept }
        if let member = self.builder.memberHoldingUpQuorum {
            return self.make(.quorate, .unknown, ConditionReason(member.disruption.rawValue), self.outageCause)
        }
        if self.status.clusterID == nil, self.status.phase != .quorumLost {
            return self.make(.quorate, .false, .creating, "The cluster is being created.")
        }
        return self.unobserved(.quorate) ?? self.make(.quorate, .false, .quorumLost, self.outageCause)
    }

    /// The most severe of the findings that belong to a condition; nil if it has none.
    func displayFinding(as type: ConditionKind) -> Condition? {
        self.findings.first { $0.conditionKind == type }.map { self.make(type, $0.conditionStatus, $0.reason, $0.text) }
    }

    /// A standby has it only while it could not take over, or has a critical finding.
    func backupReady() -> Condition? {
        if let failure = self.displayFinding(as: .backupReady) { return failure }
        guard !self.status.isPassive, let last = self.status.backup.lastSnapshot else { return nil }
        let end = self.builder.spec.backup?.suspend == true ? " None is scheduled: spec.backup.suspend is true." : ""
        let window = self.status.backup.recoveryWindow?.summary ?? ""
        let hasDamage = self.builder.input.observed.snapshots?.damaged.isEmpty == false
        let damage = hasDamage ? " Older files are damaged: \(self.builder.cluster.howTo(.readBackups, "see "))." : ""
        return self.make(
            .backupReady, .true, "SnapshotSucceeded", "The last one holds revision \(last.revision).\(window)\(damage)\(end)")
    }

    func certificateExpiry() -> Condition {
        guard self.builder.spec.tls != nil || self.status.tls != nil else {
            return self.make(.certificateExpiry, .false, "NoCertificates", "The cluster uses plaintext.")
        }
        let problems = [self.builder.certificateProblem, self.builder.clientCertificateProblem].compactMap { $0 }
        if let worst = problems.first(where: { $0.reason == .expired }) ?? problems.first {
            return self.make(.certificateExpiry, .true, worst.reason, problems.map(\.message).joined(separator: " "))
        }
        guard self.builder.clientCertificates != nil else {
            return self.make(.certificateExpiry, .unknown, "Unreadable", "The record of client certificates cannot be read.")
        }
        guard let end = self.status.tls?.certificateExpiry else {
            return self.make(.certificateExpiry, .unknown, "NoCertificates", "There are no certificates yet.")
        }
        return self.make(.certificateExpiry, .false, "Valid", "The first certificate expires at \(end).")
    }

    func schedulesReady() -> Condition {
        let unknown = self.builder.unknownZones
        guard !unknown.isEmpty else { return self.make(.schedulesReady, .true, "SchedulesReady", "") }
        return self.make(
            .schedulesReady, .false, Problem.unknownTimeZone.reason,
            "This host does not have \(unknown.joined(separator: " and ")), so that schedule does not run.")
    }

    func alarmsActive() -> Condition {
        guard let alarms = self.builder.input.observed.alarms else {
            return self.make(.alarmsActive, .unknown, "AlarmsUnknown", "The members' alarms could not be read.")
        }
        let message = alarms.map { alarm in
            let name = self.view.members.first { $0.id == alarm.memberID }?.name
            // 0 where members do not agree, and none of them is known to be wrong.
            let member = alarm.memberID == 0 ? "the cluster" : name ?? String(alarm.memberID, radix: 16)
            return "\(alarm.alarm == .corrupt ? "CORRUPT" : "NOSPACE") of \(member)"
        }
        return alarms.isEmpty
            ? self.make(.alarmsActive, .false, "NoAlarm", "")
            : self.make(.alarmsActive, .true, "AlarmRaised", message.joined(separator: "; "))
    }

    func clusterIDMismatch() -> Condition {
        guard let expected = self.status.clusterID else { return self.make(.clusterIDMismatch, .unknown, "NoClusterID", "") }
        guard self.builder.input.observed.probes.contains(where: { $0.status != nil }) else {
            return self.make(.clusterIDMismatch, .unknown, "NoAnswer", "No member reports its cluster ID.")
        }
        let others = self.builder.input.observed.probes.filter { probe in
            guard let id = probe.status?.header.clusterID, id != 0 else { return false }
            return String(id, radix: 16) != expected
        }
        return others.isEmpty
            ? self.make(.clusterIDMismatch, .false, "OneCluster", "Every reachable member belongs to cluster \(expected).")
            : self.make(
                .clusterIDMismatch, .true, "AnotherCluster",
                "\(others.map(\.name).joined(separator: ", ")) \(others.count == 1 ? "answers" : "answer") as a "
                    + "member of a cluster other than \(expected)."
            )
    }

    func recovering() -> Condition {
        if let operation = self.status.operation, operation.type == .restore {
            return self.make(.recovering, .true, ConditionReason(operation.step), operation.intent)
        }
        if self.status.phase == .quorumLost {
            let mode = self.builder.spec.recovery.quorumLossMode
            let message =
                mode == .approve
                ? self.builder.cluster.sentence(
                    for: .planRestore, " shows what can be restored, and the command that approves it") + "."
                : "recovery.quorumLoss.mode is \(mode.rawValue)."
            return self.make(
                .recovering, .false, mode == .approve ? "AwaitingApproval" : ConditionReason(mode.rawValue), message)
        }
        return self.make(.recovering, .false, "NotNeeded", "")
    }

    func paused() -> Condition {
        self.builder.spec.paused
            ? self.make(.paused, .true, "SpecPaused", "To continue, \(self.builder.cluster.howTo(.resume, "run: "))")
            : self.make(.paused, .false, "NotPaused", "")
    }

    /// Whether the cluster is as its file has it; nil for one that no file has.
    func synced() -> Condition? {
        let cluster = self.builder.cluster
        if let refusal = cluster.metadata.annotations[SpecRefusal.annotation] {
            return self.make(.synced, .false, .specRefused, refusal)
        }
        guard let note = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation]) else { return nil }
        if let problem = note.problem { return self.make(.synced, .false, problem.reason, problem.message) }
        let differences = note.differences(from: cluster)
        guard !differences.isEmpty else {
            return self.make(.synced, .true, "AsFile", "The cluster matches \(note.file).")
        }
        let shown = differences.prefix(4).joined(separator: "; ")
        let more = differences.count > 4 ? "; and \(differences.count - 4) more" : ""
        return self.make(
            .synced, .false, .differs,
            "\(shown)\(more). This lasts until that part of the file changes, or you run: quorate apply -f \(shellQuoted(note.file))"
        )
    }
}
