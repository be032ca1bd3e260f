package import Platform

/// Something about a cluster that a person should act on. `get ec`, `describe`, the API's table and the dashboard take it from
/// here alone, so that they agree.
package struct Trouble: Sendable, Hashable {
    /// In a few words: `Backups fail`.
    package var what: String
    /// What is known of it.
    package var message: String
    /// What to do; empty where the message says it. A command stands last, after `: `.
    package var remedy: String
    /// Its place in the ranking; 0 is the most urgent.
    package var urgency: Int
    /// Whether data or service is at risk. Else nothing is lost, and clients are served.
    package var isGrave: Bool
    /// From when on it counts. Much is mended by itself before that; nil for what counts at once.
    package var begins: Timestamp?
    /// For a blocked action: what ends the wait.
    package var unblockedWhen: String?

    package init(
        what: String, message: String, remedy: String, urgency: Int, isGrave: Bool, begins: Timestamp? = nil
    ) {
        self.what = what
        self.message = message
        self.remedy = remedy
        self.urgency = urgency
        self.isGrave = isGrave
        self.begins = begins
    }

    /// The remedy's text and its command. A blocked action has no command to copy, because its text can come from a spec.
    package var remedyParts: (advice: String, command: String?) {
        guard self.urgency <= Alarm.all.count, let start = self.remedy.ranges(of: ": ").last?.upperBound,
            ["quorate ", "etcdctl ", "kubectl "].contains(where: self.remedy[start...].hasPrefix)
        else { return (self.remedy, nil) }
        return (String(self.remedy[..<start]), String(self.remedy[start...]))
    }
}

extension EtcdCluster {
    /// What a person should act on, the most urgent first.
    package func troubles(at now: Timestamp) -> [Trouble] {
        self.troubles.filter { $0.begins.map { $0 <= now } ?? true }
    }

    /// The most urgent trouble in a few words; empty where all is well.
    package func trouble(at now: Timestamp) -> String { self.troubles(at: now).first?.what ?? "" }

    /// The same as ``troubles(at:)`` with what does not count yet.
    package var troubles: [Trouble] {
        var troubles: [Trouble] = []
        // Members of a cluster that is deleted go, as they should.
        if self.metadata.deletionTimestamp == nil {
            for (index, alarm) in Alarm.all.enumerated() {
                guard let condition = self.latest(alarm.type), alarm.rings(for: self, condition) else { continue }
                // A cluster that waits to be created has no logs to read, and the message says what it waits for.
                let isUncreated =
                    alarm.type == .available && alarm.status == .false && self.isNew && self.status.members.isEmpty
                let remedy =
                    isUncreated ? "" : self.externalRemedy(for: condition) ?? alarm.remedy(self.metadata.name, condition)
                troubles.append(
                    Trouble(
                        what: alarm.what, message: condition.message, remedy: remedy,
                        urgency: index + 1, isGrave: index < Alarm.grave.count, begins: alarm.begins(self, condition)))
            }
        }
        for blocked in self.status.blocked where !self.expects(blocked) {
            if troubles.contains(where: { $0.begins == nil && blocked.isRepeated(in: $0.message) }) { continue }
            troubles.append(
                Trouble(
                    what: "Blocked: \(blocked.action)", message: blocked.reason,
                    remedy: blocked.unblockedWhen.isEmpty ? "" : "Continues when: \(blocked.unblockedWhen)",
                    urgency: Alarm.all.count + 1, isGrave: false,
                    // A step may have to wait for the one before.
                    begins: self.isChanging ? blocked.since + .seconds(60) : nil))
            if !blocked.unblockedWhen.isEmpty { troubles[troubles.count - 1].unblockedWhen = blocked.unblockedWhen }
        }
        if self.metadata.deletionTimestamp == nil { troubles += self.unrankedFindings }
        // Several conditions may say the same.
        var said: Set<String> = []
        return troubles.filter { $0.message.isEmpty || said.insert($0.message).inserted }
    }

    /// The findings about backups that have no title and remedy of their own here.
    private var unrankedFindings: [Trouble] {
        self.status.backup.findings.compactMap { finding in
            guard [.critical, .warning].contains(finding.severity),
                !Alarm.all.contains(where: { $0.type == finding.conditionKind })
            else { return nil }
            return Trouble(
                what: "Backups: \(finding.reason)", message: finding.text, remedy: "", urgency: Alarm.all.count + 1,
                isGrave: false)
        }
    }

    /// Replaces the remedies that assume that the controller runs the members.
    private func externalRemedy(for condition: Condition) -> String? {
        guard let external = self.spec.external else { return nil }
        switch (condition.kind, condition.reason) {
        case (.clusterIDMismatch, _), (_, "ArchiveFailed"): return ""
        case (_, "NoSnapshot") where self.spec.paused:
            return "Let the controller take one: quorate resume \(self.metadata.name)"
        case (_, "QuorumLost"): return "If a majority is lost for good, restore a backup: \(external.restoreProgram) --help"
        case (_, "Unreachable"): return "Check the endpoints and the credentials, and that etcd is running."
        case (_, "UnhealthyMembers"): return "Check the member's host and etcd's log. If it has another URL, add that endpoint."
        case (.alarmsActive, _) where !self.status.hasAlarm(.corrupt):
            return "Writes are refused. Compact, defragment one member at a time, and run: etcdctl alarm disarm"
        default: return nil
        }
    }

    /// A condition of the status. What the note on the spec file says is newer than what the controller made of it.
    private func latest(_ type: ConditionKind) -> Condition? {
        let condition = self.status.conditions[type]
        guard type == .synced, let note = SpecFileNote(self.metadata.annotations[SpecFileNote.annotation]) else {
            return condition
        }
        return note.problem.map { problem in
            Condition(
                type: type.rawValue, status: .false, reason: problem.reason, message: problem.message,
                observedGeneration: self.metadata.generation,
                lastTransitionTime: condition?.lastTransitionTime ?? Timestamp(seconds: 0))
        }
    }

    fileprivate var isNew: Bool { self.spec.external == nil && [.pending, .creating].contains(self.status.phase) }
    fileprivate var isChanging: Bool { self.status.operation != nil || self.isNew }
    fileprivate var hasRivalSite: Bool { self.status.backup.findings.contains { $0.reason == "SplitBrain" } }
    fileprivate var isRestoring: Bool { self.status.operation?.type == .restore }

    /// Blocked actions that go on by themselves, and those that somebody has asked to wait.
    private func expects(_ blocked: BlockedAction) -> Bool {
        blocked.goesOnByItself || self.spec.paused && blocked.action == "Everything"
            || self.spec.backup?.suspend == true && blocked.action == "Snapshot"
    }
}

extension BlockedAction {
    /// Whether a message gives both the reason for this wait and what ends it, so that a reader needs only one of the two.
    package func isRepeated(in message: String) -> Bool {
        !self.unblockedWhen.isEmpty && message.contains(self.reason) && message.contains(self.unblockedWhen)
    }
}

/// A value of a condition that a person should act on. What is not among them is no trouble, so that a condition that is added
/// later alarms nobody.
private struct Alarm: Sendable {
    typealias Text = @Sendable (_ cluster: String, Condition) -> String

    var type: ConditionKind
    var status: Condition.Status
    /// The only ones that count; empty for all.
    var reasons: Set<String>
    var what: String
    var applies: @Sendable (EtcdCluster, Condition) -> Bool
    var begins: @Sendable (EtcdCluster, Condition) -> Timestamp?
    var remedy: Text

    init(
        _ type: ConditionKind, _ status: Condition.Status, reasons: Set<String> = [], _ what: String,
        when applies: @escaping @Sendable (EtcdCluster, Condition) -> Bool = { _, _ in true },
        from begins: @escaping @Sendable (EtcdCluster, Condition) -> Timestamp? = { _, _ in nil },
        remedy: @escaping Text = { _, _ in "" }
    ) {
        self.type = type
        self.status = status
        self.reasons = reasons
        self.what = what
        self.applies = applies
        self.begins = begins
        self.remedy = remedy
    }

    func rings(for cluster: EtcdCluster, _ condition: Condition) -> Bool {
        condition.status == self.status && (self.reasons.isEmpty || self.reasons.contains(condition.reason))
            && self.applies(cluster, condition)
    }

    /// The most urgent first.
    static let all = Self.grave + Self.mild

    /// Data or service is at risk.
    static let grave: [Alarm] = [
        Alarm(
            .clusterIDMismatch, .true, "Members of another cluster",
            remedy: { _, _ in
                "Stop writing until you know which cluster these members belong to: check their data directories "
                    + "and ports."
            }),
        Alarm(
            .alarmsActive, .true, "Data differs between members", when: { cluster, _ in cluster.status.hasAlarm(.corrupt) },
            remedy: { name, _ in
                "Replace the named member with quorate replace \(name) --member NAME, then run: etcdctl alarm disarm"
            }),
        Alarm(.memberDiffers, .true, "Data differs between members"),
        Alarm(
            .dataLost, .true, reasons: ["LastCopy"], "Data on no disk",
            when: { cluster, _ in !cluster.isRestoring && cluster.spec.engine.kind == .native },
            remedy: { name, _ in "Do not stop any member. Save what they still serve: quorate snapshot \(name)" }),
        // etcd opens its database anew for a snapshot, and ends when it next looks for old files.
        Alarm(
            .dataLost, .true, reasons: ["LastCopy"], "Data on no disk",
            when: { cluster, _ in !cluster.isRestoring && cluster.spec.engine.kind == .etcd },
            remedy: { _, _ in "etcd will exit within 30 seconds. Save important keys now: etcdctl get --prefix \"\"" }),
        Alarm(
            .quorate, .false, reasons: ["QuorumLost"], "No quorum",
            when: { cluster, _ in !cluster.isRestoring && cluster.spec.paused },
            remedy: { name, _ in "Let the controller start the members that it can: quorate resume \(name)" }),
        Alarm(
            .quorate, .false, reasons: ["QuorumLost"], "No quorum",
            when: { cluster, _ in !cluster.isRestoring && !cluster.spec.paused && cluster.hasRivalSite },
            remedy: { _, _ in "Do not start or restore its members while the other site may be active." }),
        Alarm(
            .quorate, .false, reasons: ["QuorumLost"], "No quorum",
            when: { cluster, _ in !cluster.isRestoring && !cluster.spec.paused && !cluster.hasRivalSite },
            remedy: { name, _ in
                "Bring the missing members' hosts back, or see what can be restored: quorate restore \(name)"
            }),
        Alarm(
            .available, .false, "Not available",
            when: { cluster, condition in
                // A full database and one that differs are told of by their alarms.
                !["Creating", "NoSpace", "Corrupt", "Hibernated", "Standby"].contains(condition.reason) && !cluster.isRestoring
                    && (MemberDisruption(rawValue: condition.reason) == nil
                        || cluster.status.members.contains { $0.state == .unhealthy && $0.disruption == nil })
            },
            remedy: { name, _ in "Check the members' logs: quorate logs \(name)" }),
        Alarm(
            .alarmsActive, .true, "Database full", when: { cluster, _ in !cluster.status.hasAlarm(.corrupt) },
            remedy: { _, _ in
                "Writes are refused until the controller has freed space. If it cannot, raise spec.storage.quota."
            }),
        Alarm(
            .available, .unknown, reasons: ["StatusStale"], "Status is stale",
            remedy: { _, _ in "Check the controller's log, and the disk or hosts that have the members' data." }),
        Alarm(
            .available, .unknown, "Cannot be observed", when: { cluster, _ in !cluster.isNew },
            remedy: { _, _ in "Restore the controller's access to the members. Until then it changes nothing." }),
        Alarm(.rollbackDetected, .true, "Rolled back"),
    ]

    /// Nothing is lost, and clients are served.
    static let mild: [Alarm] = Self.ofMembers + Self.ofBackups + Self.ofSpecs + Self.ofFigures + Self.untitled

    /// A problem of members that has no title here is displayed by its name.
    private static let untitled = ConditionKind.memberProblems.compactMap { kind in
        (Self.grave + Self.ofFigures).contains { $0.type == kind } ? nil : Alarm(kind, .true, kind.rawValue)
    }

    private static let ofMembers: [Alarm] = [
        Alarm(.authenticationRequired, .true, "Controller refused"),
        Alarm(
            .statusStored, .false, "Status may be stale",
            remedy: { _, _ in
                "Fix the disk or the etcd cluster that holds the controller's state. Until then it changes nothing."
            }),
        // The controller replaces such a member within seconds, where it may.
        Alarm(
            .dataLost, .true, reasons: ["Replaceable"], "Data directory gone",
            when: { cluster, _ in !cluster.isChanging }, from: { _, condition in condition.lastTransitionTime + .seconds(15) },
            remedy: { name, _ in "See why the member is not replaced: quorate plan \(name)" }),
        Alarm(
            .degraded, .true, reasons: ["UnhealthyMembers"], "Member down",
            when: { cluster, _ in !cluster.isRestoring && !cluster.status.isDisruptionPlanned },
            // So long the controller takes to start one again.
            from: { cluster, _ in
                let unhealthy = cluster.status.members.filter { $0.state == .unhealthy && $0.disruption == nil }
                return unhealthy.compactMap(\.unhealthySince).min().map { $0 + .seconds(15) }
            },
            remedy: { name, _ in "Check its host and its log: quorate logs \(name)" }),
        Alarm(
            .degraded, .true, reasons: ["TooFewMembers"], "Members missing",
            when: { cluster, _ in !cluster.isChanging && !cluster.status.isDisruptionPlanned },
            remedy: { name, _ in "See what blocks them: quorate plan \(name)" }),
        Alarm(
            .degraded, .true, "Controller error",
            when: { _, condition in !["UnhealthyMembers", "TooFewMembers"].contains(condition.reason) },
            remedy: { name, _ in
                "Fix the error in the controller's log. It retries automatically; to see its next steps: quorate "
                    + "plan \(name)"
            }),
        Alarm(.quorumAtRisk, .true, "Members not spread", when: { cluster, _ in !cluster.isChanging }),
    ]

    private static let ofBackups: [Alarm] = [
        Alarm(
            .backupReady, .unknown, reasons: ["ArchiveLagUnknown"], "WAL archive lag unknown",
            when: { cluster, _ in
                !cluster.isChanging && cluster.status.conditions.has(.quorate, .true)
            },
            // A controller that has just started needs a moment to find the end of the archive.
            from: { _, condition in condition.lastTransitionTime + .seconds(15) },
            remedy: { _, _ in "Check whether the backup store is slow, and see the controller's log." }),
        Alarm(
            .backupReady, .unknown, reasons: ["HostFilesPending"], "Host files not stored",
            from: { _, condition in condition.lastTransitionTime + .seconds(60) },
            remedy: { _, _ in "Check whether the backup store is slow, and see the controller's log." }),
        Alarm(
            .backupReady, .unknown, reasons: [BackupWriter.unavailableReason], "No failover to this controller",
            remedy: { _, _ in "Let it write to the store. On a file server, its user needs the same UID on every host." }),
        Alarm(
            .backupReady, .unknown, "Backups cannot be read",
            when: { cluster, condition in
                cluster.spec.backup != nil
                    && !["ArchiveLagUnknown", "HostFilesPending", BackupWriter.unavailableReason].contains(condition.reason)
            },
            remedy: { name, condition in
                switch condition.reason {
                case "StoreUnavailable":
                    "Check that the backup store is running and reachable. The controller retries automatically."
                case "StoreDenied": "Allow the controller to list, read, write and delete there, and check its clock."
                case "StoreFull":
                    "Free space in the backup store, or shorten spec.backup.retention and run: quorate backups \(name) --apply-retention"
                case "StoreChanged":
                    "Check what else writes there, and give this cluster its own location in spec.backup.store."
                case "IdentityMissing": "Put the age identity where spec.backup.encryption names it."
                case "UsersUnknown": "Give the controller's etcd user the role root."
                default: "Fix the backup store, then take a snapshot: quorate snapshot \(name)"
                }
            }),
        Alarm(
            .backupReady, .false, reasons: ["NoSnapshot"], "No snapshot",
            when: { cluster, _ in
                !cluster.isChanging && cluster.spec.backup?.suspend == false
                    && !cluster.status.jobs.contains { $0.type == .snapshot }
            },
            // The controller starts one just after a restore.
            from: { cluster, _ in
                let recovering = cluster.status.conditions[.recovering]
                return cluster.status.lastRestore == nil ? nil : recovering.map { $0.lastTransitionTime + .seconds(15) }
            },
            remedy: { name, _ in "Take one: quorate snapshot \(name)" }),
        Alarm(
            .backupReady, .false, "Backups failing",
            when: { cluster, condition in cluster.spec.backup != nil && condition.reason != "NoSnapshot" },
            // A controller that has just begun needs a moment to catch up with the log.
            from: { _, condition in
                condition.reason == "ArchiveBehind" ? condition.lastTransitionTime + .seconds(15) : nil
            },
            remedy: { name, condition in
                switch condition.reason {
                case "ArchiveInterrupted", "ArchiveDisagrees", "ArchiveIncomplete", "UsersChanged":
                    "Take a snapshot: quorate snapshot \(name)"
                case "ExistingBackups", "StoreNotOwned", "StoreOwnershipLost", "ArchiveSourceUnreachable", "WriterLost": ""
                case "EncryptionRequired": ""
                case "HostFilesFailed":
                    "If the backup store failed, repair it. Otherwise correct the manifest or spec.external.hostFiles, or let the controller read the files."
                case "SourceDiffers": "See what the next snapshot is waiting for: quorate plan \(name)"
                case "DamagedSnapshot": "Take another: quorate snapshot \(name)"
                case "ArchiveBehind": "Check whether the backup store is full or slow."
                case "SnapshotOverdue": "See what it is waiting for: quorate plan \(name)"
                default: "Fix the cause, then take a snapshot: quorate snapshot \(name)"
                }
            }),
        Alarm(
            .backupVerified, .false, "Backup damaged",
            remedy: { name, _ in
                "Check the backup store's disk. Older snapshots are kept until a newer one is verified; take one: "
                    + "quorate snapshot \(name)"
            }),
        Alarm(
            .backupVerified, .unknown, reasons: ["NotProven"], "Backup not verified",
            remedy: { _, _ in "Fix the cause. The next verification runs on schedule." }),
        Alarm(.backupCopiesReady, .false, "Backup copy failing"),
        Alarm(.heartbeatSent, .false, "Heartbeat not sent"),
        Alarm(
            .encryptionKeysAtRisk, .true, reasons: ["NotBackedUp"], "Encryption keys not backed up",
            remedy: { _, _ in "Add kube-apiserver's --encryption-provider-config to spec.external.hostFiles." }),
        Alarm(
            .schedulesReady, .false, "Schedule without a time zone",
            remedy: { _, _ in "Correct timeZone in the spec, or install tzdata on the host." }),
    ]

    /// Found in members' figures. Their messages say what to do.
    private static let ofFigures: [Alarm] = [
        Alarm(.diskFilling, .true, "Volume filling"), Alarm(.largeDatabase, .true, "Database filling"),
        Alarm(.leaderUnstable, .true, "Frequent elections"), Alarm(.slowLog, .true, "Slow disk"),
        Alarm(.slowCommits, .true, "Slow disk"), Alarm(.slowNetwork, .true, "Slow network"),
        Alarm(.overloaded, .true, "Overloaded"), Alarm(.logGrowing, .true, "WAL growing"),
        Alarm(.fragmented, .true, "Database fragmented"),
        Alarm(.backupRemovalPending, .true, "Backups will be removed"),
        Alarm(.retentionDiffers, .true, "Retention differs"),
        Alarm(.policyDiffers, .true, "Backup policy differs"),
    ]

    private static let ofSpecs: [Alarm] = [
        Alarm(.certificateExpiry, .true, "Certificates expiring"),
        Alarm(
            .synced, .false, reasons: ["SpecRejected"], "Spec file refused",
            remedy: { _, _ in "Correct the file and save it. It is read again at once." }),
        Alarm(
            .synced, .false, reasons: ["SpecRefused"], "Spec refused",
            remedy: { name, _ in "Correct the spec: kubectl edit etcdcluster \(name)" }),
        Alarm(
            .synced, .false, reasons: ["BeingWritten"], "Spec file still open", remedy: { _, _ in "Let its writer finish." }),
        Alarm(.synced, .false, reasons: ["Duplicate"], "Several specs of this name", remedy: { _, _ in "Keep one of them." }),
        Alarm(
            .allMembersUpdated, .false, reasons: ["QuotaTooSmall", "SizeRefused", "DowngradeRefused", "UpgradeRefused"],
            "Change refused"),
    ]
}

extension EtcdClusterStatus {
    package func hasAlarm(_ alarm: ClusterAlarm) -> Bool { self.alarms.contains(alarm) }
}
