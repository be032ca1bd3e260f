import Platform
import Testing

@testable import Backups
@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import Resources

/// A cluster whose status has a certain finding about its backups, or is healthy. `docs/reference/conditions.md` takes the
/// alerts of each finding from its scenarios.
struct Scenario {
    let name: String
    /// Of the finding; nil for a healthy cluster.
    let reason: ConditionReason?
    /// The name of an alert that must fire; nil if none may.
    let alert: String?
    private(set) var input: DecisionInput

    private static let failed = "EtcdBackupFailed"
    private static let other = "EtcdBackupFinding"
    private static let day = Duration.seconds(86_400)

    static func all() -> [Scenario] {
        let base = self.healthy()
        return self.played() + self.ofFirstStore(base) + self.ofVerification(base) + self.ofCopiesAndRetention(base)
            + self.ofExternalClusters(base) + self.ofStandbys() + self.namedByRules(base)
    }

    static func healthy() -> DecisionInput { self.play().input }

    private static func play(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "0 3 * * *"
            spec.backup?.heartbeat = HeartbeatSpec()
            change(&spec)
        }
        play.sites = ModelSites()
        play.step(for: .seconds(20))
        return play
    }

    /// The controller has run for a while after the change.
    private init(
        _ name: String, _ reason: ConditionReason?, _ alert: String?, _ play: Play, _ change: (inout Play) -> Void = { _ in }
    ) {
        var play = play
        change(&play)
        play.step(for: .seconds(20))
        (self.name, self.reason, self.alert, self.input) = (name, reason, alert, play.input)
    }

    /// Only the findings follow the change, because a turn would repair or measure again what it sets.
    private init(_ reason: ConditionReason, _ alert: String?, _ base: DecisionInput, _ change: (inout DecisionInput) -> Void) {
        var input = base
        change(&input)
        input.cluster.status.backup.findings = DecisionBuilder(input).backupFindings(input.cluster.status)
        (self.name, self.reason, self.alert, self.input) = (reason.rawValue, reason, alert, input)
    }

    /// A problem that one of the controller's rules has found, and whose own tests produce it.
    private static func found(
        _ reason: ConditionReason, _ alert: String, _ base: DecisionInput, _ change: (inout BackupWriterState) -> Void
    ) -> Scenario {
        var writer = BackupWriterState(base.cluster, base.cluster.status, base.observed, now: base.now)
        change(&writer)
        var scenario = Scenario(reason, alert, base) { _ in }
        scenario.input.cluster.status.backup.findings = BackupVerdict.findings(in: [], writer: writer)
        return scenario
    }

    /// The findings that the controller's rules choose, not `BackupHealth`.
    private static func namedByRules(_ base: DecisionInput) -> [Scenario] {
        func found(_ problems: [Problem], in field: WritableKeyPath<BackupWriterState, BackupFinding?>) -> [Scenario] {
            problems.map { problem in
                self.found(problem.reason, Self.failed, base) { $0[keyPath: field] = BackupFinding(problem, "") }
            }
        }
        let ownership = found(
            [.encryptionRequired, .storeMissing, .storeOwnershipLost, .storeOwnerUnknown, .existingBackups, .storeNotSearched],
            in: \.ownershipProblem)
        let store = found([.storeDenied, .storeFull, .storeChanged], in: \.storeProblem)
        let snapshot = found([.storeUnavailableForSnapshot, .snapshotStalled], in: \.snapshotProblem)
        let archive = found(
            [
                .archiveDamaged, .archiveDisagrees, .archiveFailed, .archiveIncomplete, .archiveInterrupted,
                .archiveSourceUnreachable, .inColdStorage, .sourceDiffers, .spoolFull,
            ], in: \.archiveProblem)
        let reasons: [ConditionReason] = [
            "ArchiveDamaged", "CopyFailed", "DamagedSnapshot", "InColdStorage", "NoSnapshot", "StoreMissing", "StoreNotOwned",
        ]
        let copies = reasons.map { reason in
            Scenario(reason, "EtcdBackupCopyBehind", base) { self.addCopy(&$0, .false, reason) }
        }
        return ownership + store + snapshot + archive + copies
    }

    private static func addCopy(_ input: inout DecisionInput, _ ready: Condition.Status, _ reason: ConditionReason) {
        var copy = BackupCopyStatus(name: "offsite", store: "/offsite")
        (copy.ready, copy.reason) = (ready, reason)
        input.cluster.status.backup.copies = [copy]
    }

    private static func played() -> [Scenario] {
        let healthy = self.play()
        func write(_ play: inout Play, after time: Duration) {
            play.model.commit(0) { $0.revision += 1 }
            play.now = play.now + time
        }
        func hibernate(_ play: inout Play) {
            play.cluster.spec.hibernated = true
            play.step(for: .seconds(20))
        }
        return [
            Scenario("healthy", nil, nil, healthy),
            Scenario("paused", nil, nil, healthy) { $0.cluster.spec.paused = true },
            Scenario("weekly", nil, nil, self.play { $0.backup?.schedule = "0 3 * * 4" }) { write(&$0, after: Self.day * 3) },
            Scenario("idle", nil, nil, healthy) {
                $0.cluster.spec.backup?.schedule = nil
                $0.now = $0.now + Self.day * 3
            },
            Scenario("hibernated", nil, nil, healthy) {
                hibernate(&$0)
                $0.now = $0.now + Self.day * 30
            },
            Scenario("unscheduled", "NoSnapshot", Self.failed, self.play { $0.backup?.schedule = nil }),
            Scenario("uncreated", "NoSnapshot", Self.failed, self.play { $0.hibernated = true }),
            Scenario("hibernated-empty", "NoSnapshot", Self.failed, healthy) {
                hibernate(&$0)
                $0.model.snapshots = []
            },
            Scenario("on-request", "BackupTooOld", Self.failed, healthy) {
                $0.cluster.spec.backup?.schedule = nil
                write(&$0, after: Self.day * 2)
            },
            Scenario("suspended", "Suspended", Self.failed, healthy) { $0.cluster.spec.backup?.suspend = true },
            Scenario("zone", "UnknownTimeZone", Self.other, healthy) { $0.cluster.spec.backup?.timeZone = "Nowhere/Town" },
            Scenario("removed", "BackupsRemoved", Self.failed, healthy) { $0.cluster.spec.backup = nil },
            Scenario("refused", "SpecRefused", "EtcdSpecRefused", healthy) {
                let note = SpecFileNote(file: "c.yaml", line: 1, problem: .init(reason: "SpecRejected", message: "a typo"))
                $0.cluster.metadata.annotations[SpecFileNote.annotation] = note.text
            },
            Scenario("refused-object", "SpecRefused", "EtcdSpecRefused", healthy) {
                $0.cluster.metadata.annotations[SpecRefusal.annotation] = "not allowed"
            },
        ]
    }

    private static func ofFirstStore(_ base: DecisionInput) -> [Scenario] {
        func archived(_ input: inout DecisionInput, lag: Int64?) {
            input.cluster.spec.backup?.archive = ArchiveSpec()
            input.cluster.status.backup.archiveLag = lag.map { ArchiveLag(revisions: 1, seconds: $0) }
        }
        var behind = base
        archived(&behind, lag: 60)
        return [
            Scenario("StoreUnavailable", Self.failed, base) { input in
                input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "timeout"))
                input.observed.storeTrouble?.since = input.now
            },
            Scenario("StoreUnreadable", Self.failed, base) { $0.observed.backupFailure = "I/O error" },
            self.found("StoreNotOwned", Self.failed, base) { $0.ownershipProblem = BackupFinding(.storeNotOwned, "") },
            self.found("EphemeralStore", Self.failed, base) { $0.ephemeralStore = "it is lost with its pod" },
            self.found("DamagedSnapshot", Self.failed, base) { $0.recentDamage = "truncated" },
            self.found("ArchiveBehind", "EtcdArchiveBehind", behind) { $0.archiveProblem = BackupFinding(.archiveBehind, "") },
            Scenario("ArchiveLagUnknown", "EtcdArchiveBehind", base) { archived(&$0, lag: nil) },
            Scenario("IdentityMismatch", Self.failed, base) { $0.observed.hasIdentityMismatch = true },
            Scenario("IdentityMissing", Self.failed, base) {
                $0.observed.snapshots?.snapshots[0].stored = StoredForm(sizeBytes: 1, sha256: "", recipientIDs: ["lost"])
                $0.observed.identityIDs = ["new"]
            },
            Scenario("SnapshotFailed", Self.failed, base) { $0.cluster.status.backup.lastFailure = "disk full" },
            Scenario("SnapshotOverdue", Self.failed, base) { $0.cluster.status.backup.nextScheduledTime = $0.now - Self.day },
            Scenario("PinnedSnapshotUnusable", Self.failed, base) { $0.observed.snapshots?.brokenPins = ["audit"] },
            Scenario("Suspended", Self.other, base) {
                archived(&$0, lag: 0)
                $0.cluster.spec.backup?.suspend = true
            },
            Scenario("LastWriteNotArchived", Self.failed, base) {
                $0.cluster.status.hibernation = HibernationStatus(.archiving, since: $0.now)
                $0.cluster.status.blocked = [BlockedAction(action: "Hibernate", reason: "", since: $0.now, unblockedWhen: "")]
            },
            Scenario("ExistingBackups", Self.other, self.play { $0.hibernated = true }.input) {
                $0.observed.snapshots?.conflict = .otherCluster(uid: "lost")
            },
            Scenario("RequestFailed", Self.other, base) { $0.observed.heartbeatFailure = "timeout" },
        ]
    }

    private static func verification(_ results: [SnapshotVerification.Result], at time: Timestamp) -> VerificationStatus {
        var known = VerificationStatus()
        known.proofs = results.enumerated().map { index, result in
            SnapshotVerification(
                snapshot: "s\(index)", number: Int64(index), takenAt: time + .seconds(index), revision: 1, result: result,
                time: time)
        }
        return known
    }

    private static func ofVerification(_ base: DecisionInput) -> [Scenario] {
        func verified(
            _ reason: ConditionReason, _ alert: String?, _ results: SnapshotVerification.Result..., age: Int = 0
        ) -> Scenario {
            Scenario(reason, alert, base) { input in
                input.cluster.spec.backup?.verification = VerificationSpec(schedule: "0 5 * * *")
                input.cluster.status.backup.verification = self.verification(results, at: input.now - Self.day * age)
                if reason == "VerificationDisabled" { input.cluster.status.backup.verification?.disabledAt = input.now }
            }
        }
        var started = base
        started.cluster.status.backup.verification = VerificationStatus()
        let gap = Timeline.Gap(cause: .damagedArchive, after: 1, message: "a segment is truncated")
        return [
            verified("NoProof", nil),
            verified("NotProven", "EtcdBackupUnverified", .unknown),
            verified("VerificationOverdue", "EtcdBackupUnverified", .compared, age: 9),
            verified("SnapshotDamaged", "EtcdBackupDamaged", .damaged),
            verified("VerificationDisabled", "EtcdBackupDamaged", .damaged),
            verified("OlderSnapshotDamaged", "EtcdOldBackupDamaged", .damaged, .compared),
            self.found("ArchiveDamaged", "EtcdBackupDamaged", started) { $0.archiveDamage = gap },
            Scenario("ReplicaFailed", Self.other, base) { $0.cluster.status.backup.replica = ReplicaStatus(.failed) },
            Scenario("ReplayMismatch", Self.other, base) {
                $0.cluster.status.backup.replica = ReplicaStatus(.following)
                $0.cluster.status.backup.replica?.lastMismatch = .init(revision: 0, time: $0.now - .seconds(3600))
            },
            Scenario("ReplayMismatch", Self.failed, base) {
                $0.cluster.status.backup.replica = ReplicaStatus(.following)
                $0.cluster.status.backup.replica?.lastMismatch = .init(revision: 1000, time: $0.now)
            },
        ]
    }

    private static func ofCopiesAndRetention(_ base: DecisionInput) -> [Scenario] {
        [
            Scenario("Behind", "EtcdBackupCopyBehind", base) { self.addCopy(&$0, .false, "Behind") },
            Scenario("CatchingUp", "EtcdBackupCopyBehind", base) { self.addCopy(&$0, .unknown, "CatchingUp") },
            Scenario("CopyFailed", Self.failed, base) {
                self.addCopy(&$0, .true, "UpToDate")
                $0.observed.copies = [CopyObservation(name: "offsite")]
                $0.observed.copies[0].failure = BackupStoreProblem(BackupError(.unavailable, "timeout"))
            },
            Scenario("PolicyChanged", "EtcdBackupRemovalPending", base) {
                $0.cluster.status.backup.pendingRemovals = [PendingRemoval(copy: nil, cause: "keepLast is lower")]
            },
            Scenario("RetentionPaused", Self.other, base) {
                $0.cluster.metadata.annotations[PinRequest.pinAnnotation] = "typo"
            },
            Scenario("OlderFilesDamaged", Self.other, base) {
                $0.observed.snapshots?.damaged["old.manifest.json"] = "truncated"
                $0.memory.snapshotAtDamage["old.manifest.json"] = "an earlier one"
            },
        ]
    }

    private static func ofExternalClusters(_ managed: DecisionInput) -> [Scenario] {
        var base = managed
        base.observed.external = ExternalObservation()
        let writer = BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: false)
        var passive = base
        passive.cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: true)
        func elect(_ input: inout DecisionInput, _ change: (inout ElectionObservation.Lease) -> Void) {
            var lease = ElectionObservation.Lease(writer)
            change(&lease)
            input.observed.external?.election = .elected(lease)
        }
        func sharePolicy(_ input: inout DecisionInput) {
            input.cluster.spec.external = ExternalSpec()
            input.cluster.status.backup.policy = BackupPolicyStatus()
        }
        let policyProblems = BackupPolicyStatus.Problem.allCases.map { problem in
            Scenario(ConditionReason(problem.rawValue), Self.other, base) {
                sharePolicy(&$0)
                $0.cluster.status.backup.policy?.problem = problem
            }
        }
        return policyProblems + [
            self.found("NotAccepted", "EtcdRolledBack", base) { $0.rollbackNotice = "It was restored." },
            self.found("UsersChanged", Self.failed, base) { $0.hasUnsavedUsers = true },
            Scenario("UsersUnknown", Self.failed, base) { $0.observed.external?.usersFailure = "permission denied" },
            Scenario("HostFilesFailed", Self.failed, base) { $0.observed.external?.hostFiles = .failed("unreadable") },
            Scenario("HostFilesPending", Self.failed, base) { $0.observed.external?.hostFiles = .pending },
            Scenario("NotBackedUp", Self.other, base) { $0.observed.external?.missingEncryptionKeys = "No backup has key1." },
            Scenario("HeldByKMS", nil, base) { $0.observed.external?.kmsAdvice = "Keep the key." },
            Scenario("RestoreNotJoined", Self.other, base) {
                elect(&$0) { $0.missedRestores = [.init(advice: "Join it", isOwn: false, awaitsHost: true)] }
            },
            Scenario("RestoreNotJoined", Self.failed, base) {
                elect(&$0) { $0.missedRestores = [.init(advice: "Join it", isOwn: true, awaitsHost: true)] }
            },
            Scenario("LeaseUnavailable", Self.failed, passive) { $0.observed.external?.electionFailure = "access denied" },
            Scenario("LeaseRenewalFailed", Self.other, base) {
                $0.cluster.status.backup.writer = writer
                $0.observed.external?.electionFailure = "access denied"
            },
            Scenario("StandbyStopped", "QuorateHostDown", base) {
                elect(&$0) { $0.writer.stoppedHosts = ["cp-2"] }
                $0.cluster.status.backup.writer = $0.observed.external?.election?.lease?.writer
            },
            Scenario("HostsNotRestored", "EtcdRestoreIncomplete", base) { elect(&$0) { $0.incompleteRestore = "Go on." } },
            Scenario("TwoClustersServe", "EtcdTwoClusters", base) { elect(&$0) { $0.secondCluster = "Stop cp-2." } },
            Scenario("Standby", nil, passive) { _ in },
            Scenario("WriterLost", Self.failed, passive) { elect(&$0) { $0.liveness = .expired } },
            Scenario("FilesMissing", Self.other, base) {
                sharePolicy(&$0)
                $0.cluster.status.backup.policy?.missingFiles = ["/etc/key"]
            },
            Scenario("SpecOverridden", Self.other, base) {
                sharePolicy(&$0)
                $0.cluster.declaredSpec = $0.cluster.spec
                $0.cluster.spec.backup?.retention.yearly = 5
            },
            Scenario("ShorterThanWriter", Self.other, passive) {
                var longer = BackupSpec.onRequest
                longer.retention.yearly = 100
                let record = RetentionRecord(policy: RetentionPolicy(longer, $0.cluster.status, copy: nil))
                $0.observed.snapshots?.retentionRecords = [managed.cluster.metadata.uid: .readable(record)]
            },
        ]
    }

    private static func ofStandbys() -> [Scenario] {
        let standby = self.play {
            $0.standby = StandbySpec()
            $0.standby?.store.directory = DirectoryStoreSpec(path: "/other")
        }
        func changed(_ reason: ConditionReason, _ change: (inout DecisionInput) -> Void) -> Scenario {
            var input = standby.input
            change(&input)
            input.cluster.status = decide(input).status
            return Scenario(reason, Self.other, input) { _ in }
        }
        let (now, snapshots) = (standby.now, self.play().model.snapshots)
        return [
            Scenario("standby", nil, nil, standby),
            changed("NoSource") { $0.cluster.spec.standby = nil },
            changed("SourceUnknown") { $0.observed.site?.source = nil },
            changed("SourceUnreadable") { $0.observed.site?.source?.failure = "timeout" },
            changed("StoreUnavailable") {
                let path = $0.observed.site?.stored?.paths.first ?? ""
                $0.observed.site?.stored?.failures[path] = "timeout"
            },
            changed("RestoreRefused") { $0.observed.site?.source?.refusal = "it has no snapshot" },
            changed("SourceBehind") { $0.observed.site?.source?.time = now - Self.day },
            changed("UnknownMember") { $0.observed.strangers = ["/data/orders-1 belongs to another cluster"] },
            changed("SourceIsStandby") {
                $0.observed.site?.source?.site = SiteRecord()
                $0.observed.site?.source?.site?.role = .standby
                $0.observed.site?.source?.snapshots = snapshots
            },
            changed("ReplicaBehind") {
                $0.observed.site?.source?.time = now
                $0.observed.replica = ReplicaStatus(.following)
                $0.observed.replica?.sourceTime = now - Self.day
            },
            changed("ReplicaBuilding") {
                $0.observed.site?.source?.time = now
                $0.observed.replica = ReplicaStatus(.building)
            },
            changed("ReplicaFailed") {
                $0.observed.site?.source?.time = now
                $0.observed.replica = ReplicaStatus(.failed)
            },
            changed("IdentityMissing") { $0.observed.site?.source?.missingIdentities = ["lost"] },
            self.found("SplitBrain", Self.other, self.play().input) {
                $0.splitBrain = [BlockedAction(action: "Standby", reason: "both are active", since: now, unblockedWhen: "")]
            },
        ]
    }
}
