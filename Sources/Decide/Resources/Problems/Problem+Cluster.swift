internal import Platform

// The problems of a cluster's service, members and spec. Of two entries for one value of a condition, the first that applies is
// the trouble.

extension Problem.Alerting {
    fileprivate static let alarm = Self(
        "EtcdAlarm", minutes: 1,
        summary: "A member raised an alarm: its database is full, or its data differs from the others'.",
        advice: "Raise the quota if the controller cannot free space. Replace a corrupt member.")
    fileprivate static let dataLost = Self(
        "EtcdDataLost", minutes: 1, summary: "A member's data directory is gone.",
        advice: "Do not stop any member. Take a snapshot of what they still serve.")
    fileprivate static let unobserved = Self(
        "EtcdUnobserved", minutes: 3,
        summary: "The controller cannot see the cluster, so it is unknown whether clients are served.",
        advice: "Try a client. If it is served, restore the controller's access to the members. If not, bring their hosts back."
    )
    fileprivate static let memberDown = Self(
        "EtcdMemberDown", minutes: 10,
        summary: "Fewer members are ready than the spec requires, so the next failure may stop the cluster.",
        advice: "Check what blocks the controller from replacing the member.")
}

extension EtcdCluster {
    /// What replaces a remedy that assumes that the controller runs the members; nil if it does, or if the remedy fits.
    fileprivate func externalRemedy(for kind: ConditionKind) -> Remedy? {
        guard let external = self.spec.external, let reason = self.status.conditions[kind]?.reason else { return nil }
        return switch reason {
        case .quorumLost:
            Remedy("If a majority is lost for good, restore a backup", command: "\(external.restoreProgram) --help")
        case .unreachable: Remedy("Check the endpoints and the credentials, and that etcd is running.")
        case .unhealthyMembers: Remedy("Check the member's host and etcd's log. If it has another URL, add that endpoint.")
        default: nil
        }
    }
}

// MARK: The service and its data

extension Problem {
    static let ofService: [Problem] = [
        Problem(
            Display(.clusterIDMismatch, .true, "Members of another cluster"), .critical,
            meaning: "Members of another cluster respond at its addresses.",
            alert: Alerting(
                "EtcdClusterMixed", minutes: 1, advice: "Stop writing until you know which cluster these members belong to."),
            remedy: { cluster in
                guard cluster.spec.external == nil else { return Remedy() }
                return Remedy(
                    "Stop writing until you know which cluster these members belong to: check their data directories and ports."
                )
            }),
        Problem(
            Display(
                .alarmsActive, .true, "Data differs between members",
                when: { cluster, _ in cluster.status.hasAlarm(.corrupt) }),
            .critical, meaning: "A member raised the alarm `CORRUPT`, so the cluster refuses reads and writes.", alert: .alarm,
            remedy: { cluster in
                Remedy(
                    "Replace the named member with quorate replace \(cluster.metadata.name) --member NAME, then run",
                    command: "etcdctl alarm disarm")
            }),
        Problem(
            Display(.memberDiffers, .true, "Data differs between members"), .critical,
            meaning: "A member's data differs from the others' at the same revision.",
            alert: Alerting(
                "EtcdMemberDiffers", minutes: 0,
                advice: "Quorate replaces a member that differs from the majority. Without a majority, you decide which member "
                    + "is correct: quorate restore shows what can be restored.")),
        Problem(
            Display(.dataLost, .true, "Data on no disk", when: { cluster, _ in !cluster.isRestoring }), reasons: [.lastCopy],
            .critical, meaning: "The data is on no disk, and will be lost when the processes that still serve it exit.",
            alert: .dataLost,
            remedy: { cluster in
                switch cluster.spec.engine.kind {
                case .native: cluster.remedy("Do not stop any member. Save what they still serve", quorate: "snapshot")
                // etcd reopens its database for a snapshot, and exits when it next looks for old files.
                case .etcd:
                    Remedy("etcd will exit within 30 seconds. Save important keys now", command: "etcdctl get --prefix \"\"")
                }
            }),
        Problem(
            Display(.quorate, .false, "No quorum", when: { cluster, _ in !cluster.isRestoring }), reasons: [.quorumLost],
            .critical, meaning: "A majority of the members is down or has no leader, so nothing can be written.",
            alert: Alerting(
                "EtcdQuorumLost", minutes: 1, advice: "Bring the missing members' hosts back, or restore the cluster."),
            remedy: { cluster in
                if let remedy = cluster.externalRemedy(for: .quorate) { return remedy }
                if cluster.spec.paused {
                    return cluster.remedy("Let the controller start the members that it can", quorate: "resume")
                }
                if cluster.status.backup.findings.contains(where: { $0.reason == Problem.splitBrain.reason }) {
                    return Remedy("Do not start or restore its members while the other site may be active.")
                }
                return cluster.remedy("Bring the missing members' hosts back, or see what can be restored", quorate: "restore")
            }),
        Problem(
            Display(
                .available, .false, "Not available",
                when: { cluster, condition in
                    // A full database and one that differs are reported by their alarms.
                    let expected: [ConditionReason] = [.creating, .noSpace, .corrupt, .hibernated, .standby]
                    guard !expected.contains(condition.reason), !cluster.isRestoring else { return false }
                    return MemberDisruption(rawValue: condition.reason.rawValue) == nil
                        || cluster.status.members.contains { $0.state == .unhealthy && $0.disruption == nil }
                }),
            .critical, meaning: "The cluster does not serve reads and writes. The condition's reason says why.", alert: nil,
            remedy: { cluster in
                // A cluster that waits to be created has no logs to read, and the message says what it waits for.
                if cluster.isNew, cluster.status.members.isEmpty { return Remedy() }
                return cluster.externalRemedy(for: .available) ?? cluster.remedy("Check the members' logs", quorate: "logs")
            }),
        Problem(
            Display(.alarmsActive, .true, "Database full", when: { cluster, _ in !cluster.status.hasAlarm(.corrupt) }),
            .critical,
            meaning: "A member raised [the alarm `NOSPACE`](maintenance.md#the-nospace-alarm), so the cluster refuses writes.",
            alert: .alarm,
            remedy: { cluster in
                cluster.spec.external == nil
                    ? Remedy("Writes are refused until the controller has freed space. If it cannot, raise spec.storage.quota.")
                    : Remedy(
                        "Writes are refused. Compact, defragment one member at a time, and run", command: "etcdctl alarm disarm"
                    )
            }),
        Problem(
            Display(.available, .unknown, "Status is stale"), reasons: [.statusStale], .warning,
            meaning: "An observation of the members hangs, so the status may be out of date.", alert: .unobserved,
            remedy: Self.advise("Check the controller's log, and the disk or hosts that have the members' data.")),
        Problem(
            Display(.available, .unknown, "Cannot be observed", when: { cluster, _ in !cluster.isNew }), .critical,
            meaning: "The members or their hosts are unreachable, or refuse the controller. They may be down, or still serve.",
            alert: .unobserved,
            remedy: { cluster in
                cluster.externalRemedy(for: .available)
                    ?? Remedy("Check that the members' hosts are up, and that the controller can reach the members.")
            }),
    ]
}

// MARK: Members, and the controller

extension Problem {
    static let ofMembers: [Problem] = [
        Problem(
            Display(.authenticationRequired, .true, "Controller refused"), .warning,
            meaning: "The members refuse the controller: it takes no snapshots and changes no members.",
            alert: Alerting("EtcdControllerRefused", minutes: 5, advice: "Give the controller the root password.")),
        Problem(
            Display(.statusStored, .false, "Status may be stale"), .warning,
            meaning: "The controller's state store refuses writes, so the controller changes nothing.", alert: nil,
            remedy: Self.advise(
                "Fix the disk or the etcd cluster that holds the controller's state. Until then it changes nothing.")),
        Problem(
            // The controller replaces such a member within seconds, where it may.
            Display(
                .dataLost, .true, "Data directory gone", when: { cluster, _ in !cluster.isChanging },
                from: Self.after(seconds: 15)),
            reasons: [.replaceable], .critical,
            meaning: "A member has lost its data, and has not been replaced. Other members have the data.", alert: .dataLost,
            remedy: Self.advise("See why the member is not replaced", quorate: "plan")),
        Problem(
            Display(
                .degraded, .true, "Member down",
                when: { cluster, _ in !cluster.isRestoring && !cluster.status.isDisruptionPlanned },
                // The controller needs so long to restart one.
                from: { cluster, _ in
                    let unhealthy = cluster.status.members.filter { $0.state == .unhealthy && $0.disruption == nil }
                    return unhealthy.compactMap(\.unhealthySince).min().map { $0 + .seconds(15) }
                }),
            reasons: [.unhealthyMembers], .warning,
            meaning: "A member is unhealthy or its pod is not ready, and no [planned work](#planned-work) explains it.",
            alert: .memberDown,
            remedy: { $0.externalRemedy(for: .degraded) ?? $0.remedy("Check its host and its log", quorate: "logs") }),
        Problem(
            Display(
                .degraded, .true, "Members missing",
                when: { cluster, _ in !cluster.isChanging && !cluster.status.isDisruptionPlanned }),
            reasons: [.tooFewMembers], .warning,
            meaning: "The cluster has fewer members than its spec requires, and none is being added.", alert: .memberDown,
            remedy: Self.advise("See what blocks them", quorate: "plan")),
        Problem(
            Display(.degraded, .true, "Controller error"), .warning,
            meaning: "A step of the controller keeps failing. The condition has its error.", alert: .memberDown,
            remedy: { cluster in
                let advice = "Fix the error in the controller's log. It retries automatically; to see its next steps"
                return cluster.externalRemedy(for: .degraded) ?? cluster.remedy(advice, quorate: "plan")
            }),
        Problem(
            Display(.quorumAtRisk, .true, "Members not spread", when: { cluster, _ in !cluster.isChanging }), .warning,
            meaning: "The loss of one zone or node would lose quorum.",
            alert: Alerting(
                "EtcdQuorumAtRisk", minutes: 15,
                advice: "Make a host or node available elsewhere, so that the controller can move a member.")),
    ]
}

// MARK: The spec

extension Problem {
    static let ofSpecs: [Problem] = [
        Problem(
            Display(.certificateExpiry, .true, "Certificates expiring"), .warning,
            meaning: "A certificate expires soon, or has expired.",
            alert: Alerting(
                "EtcdCertificateExpiry", minutes: 5,
                advice: "Renew the client certificate or replace the file that the condition names, or check what blocks the "
                    + "controller from issuing one.")),
        Self.ofSpecFile(
            .specRejected, "Spec file refused", meaning: "The spec file is invalid, or asks for a change that is refused.",
            advice: "Correct the file and save it. It is read again at once."),
        .specRefused,
        Self.ofSpecFile(
            .beingWritten, "Spec file still open", meaning: "The writer of the spec file has not closed it.",
            advice: "Let its writer finish."),
        Self.ofSpecFile(
            .duplicate, "Several specs of this name", meaning: "The cluster is defined in more than one spec file.",
            advice: "Keep one of them."),
        Problem(
            Display(.allMembersUpdated, .false, "Change refused"),
            reasons: [.quotaTooSmall, .sizeRefused, .downgradeRefused, .upgradeRefused], .warning,
            meaning: "The members [cannot be given](#members-that-are-not-updated) the spec's version, quota or volume size.",
            alert: nil),
    ]

    /// It is a finding too, because the refused change may be to the backups. A refused spec file has the same finding.
    package static let specRefused = Problem(
        finding: .specRefused, .warning, in: Display(.synced, .false, "Spec refused"),
        meaning: """
            The controller has refused the cluster's spec file, or its object on Kubernetes. The last accepted spec stays in \
            effect.
            """,
        remedy: { Remedy("Correct the spec", command: "kubectl edit etcdcluster \($0.metadata.name)") })

    /// It comes with the finding ``specRefused``, which raises the alert.
    private static func ofSpecFile(_ reason: ConditionReason, _ title: String, meaning: String, advice: String) -> Problem {
        Problem(
            Display(.synced, .false, title), reasons: [reason], Self.specRefused.severity, meaning: meaning, alert: nil,
            remedy: Self.advise(advice))
    }
}

// MARK: What the detectors measure

extension Problem {
    /// Their messages say what to do. An alert waits five minutes if another problem suppresses it: the cause may be known a
    /// moment later, and one pause of a member is no slow network.
    static let ofMeasurements: [Problem] = [
        Problem(
            Display(.diskFilling, .true, "Volume filling"), .warning,
            meaning: "A member's data volume is filling up. A member that runs out of space exits.",
            alert: Alerting(
                "EtcdDiskFilling", minutes: 0,
                advice: "Remove other files from the volume, or expand it.")),
        Problem(
            Display(.largeDatabase, .true, "Database filling"), .warning,
            meaning: "The database is close to its quota. At the quota, the cluster refuses writes.",
            alert: Alerting(
                "EtcdLargeDatabase", minutes: 5,
                advice: "Delete unused keys, compact and defragment, or raise the quota.")),
        Problem(
            Display(.leaderUnstable, .true, "Frequent elections"), .warning,
            meaning: "The cluster has frequent leader elections, and accepts no writes during each.",
            alert: Alerting(
                "EtcdLeaderUnstable", minutes: 5,
                advice: "If SlowLog, SlowNetwork or Overloaded is True, fix that first. Otherwise check the members' logs "
                    + "for why they lose their leader.")),
        Problem(
            Display(.slowLog, .true, "Slow disk"), .warning,
            meaning: "WAL fsync is slow on a member's disk, and every write waits for it.",
            alert: Alerting(
                "EtcdSlowLog", minutes: 0,
                advice: "Give the members dedicated disks, preferably SSDs, and check what else writes to that member's "
                    + "disk.")),
        Problem(
            Display(.slowCommits, .true, "Slow disk"), .warning,
            meaning: "Database commits are slow on a member's disk.",
            alert: Alerting(
                "EtcdSlowCommits", minutes: 5,
                advice: "Check what else uses that member's disk. Smaller transactions and values also help.")),
        Problem(
            Display(.slowNetwork, .true, "Slow network"), .warning,
            meaning: "Network latency between members is high, and every write waits for a majority of them.",
            alert: Alerting(
                "EtcdSlowNetwork", minutes: 5,
                advice: "Check for packet loss and saturated links between those members. Distant members need a longer "
                    + "heartbeat interval and election timeout.")),
        Problem(
            Display(.overloaded, .true, "Overloaded"), .warning,
            meaning: "Members cannot keep up with client requests.",
            alert: Alerting(
                "EtcdOverloaded", minutes: 5,
                advice: "Give the members more CPU, or reduce the load: smaller ranges, fewer writes, fewer watches on "
                    + "the same keys.")),
        Problem(
            Display(.logGrowing, .true, "WAL growing"), .warning,
            meaning: "A member's WAL is much larger than usual, which slows restarts and fills the volume.",
            alert: Alerting(
                "EtcdLogGrowing", minutes: 0,
                advice: "If values are large, lower the snapshot count. Otherwise check the member's log for why old "
                    + "segments are not purged.")),
        Problem(
            Display(.fragmented, .true, "Database fragmented"), .warning,
            meaning: "More than half of a member's database is free pages, which etcd counts towards its quota.",
            alert: Alerting(
                "EtcdFragmented", minutes: 5,
                advice: "Defragment the members one at a time, for example with a schedule in spec.maintenance.")),
    ]
}
