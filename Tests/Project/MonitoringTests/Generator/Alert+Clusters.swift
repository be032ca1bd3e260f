internal import Resources

/// What the controller that acts tells of its clusters.
extension Alert {
    package static let ofClusters: [Alert] =
        Self.ofControllers + Self.ofHosts + Self.ofConditions + Self.ofBackups + [Self.ofDrills]

    /// A series for each controller that reports this status of a condition. One host's loss of sight or of quorum does not
    /// count while another host sees the cluster serve.
    static func reports(_ type: ConditionKind, _ status: Condition.Status) -> String {
        let series = "quorate_cluster_condition{type='\(type)',status='\(status.rawValue.lowercased())'} == 1"
        return [.quorate, .available].contains(type)
            ? "\(series) unless \(Self.sameController) \(Self.hostsWithQuorum)" : series
    }

    /// A series for each cluster whose condition has this status. It stays the same one when another controller takes over.
    private static func holds(_ type: ConditionKind, _ status: Condition.Status) -> String {
        // Each host has its own credentials.
        [.authenticationRequired, .certificateExpiry].contains(type)
            ? Self.perHost(Self.reports(type, status)) : "max by (\(Self.key)) (\(Self.reports(type, status)))"
    }

    // One trouble brings several conditions about. People are told of the first alone.

    /// But for clusters without a majority that answers, or of which that is not known: those have alerts of their own.
    /// A standby of the same name never has a majority, and must not suppress the alerts of the active site.
    private static let whileQuorate =
        " unless \(Self.sameCluster) (max by (\(Self.key)) (quorate_cluster_quorate) == 0)"

    /// Excludes clusters whose members are down or missing only because of what the controller is doing.
    private static let unlessPlanned = " unless \(Self.sameCluster) (quorate_cluster_planned_disruption == 1)"

    /// But for clusters where one of these conditions is True, or was within some minutes: what it leaves behind ends later.
    private static func unless(_ types: ConditionKind..., minutes: Int = 0) -> String {
        let cause = "quorate_cluster_condition{type=~'\(types.map(\.rawValue).joined(separator: "|"))',status='true'}"
        return " unless \(Self.sameCluster) (\(minutes == 0 ? cause : "max_over_time(\(cause)[\(minutes)m])") == 1)"
    }

    /// Only clusters that have served clients before, or had a quarter of an hour to begin, with the alert's own minute.
    /// A restore may leave no member to tell of it, so a recent quorum counts too, unless it may be a deleted namesake's.
    private static let onceMade =
        " and \(Self.sameCluster) (quorate_member_database_size_bytes > 0 "
        + "or quorate_cluster_quorate offset 14m == 0 or max_over_time(quorate_cluster_quorate[15m]) == 1 "
        + "unless \(Self.sameCluster) min_over_time(quorate_cluster_monitored[15m]) == 0)"

    /// The last value that each controller exported for each cluster within a day. It is 0 for a deleted one.
    static let lastMonitored = "last_over_time(quorate_cluster_monitored[1d])"

    /// The controllers that no longer export a cluster, unless one reported it as deleted. A new leader exports the same uid. A
    /// controller that has lost its state and created the cluster again exports another uid from the same instance.
    static let absentControllers =
        "(\(Self.lastMonitored) == 1 unless \(Self.sameController) quorate_cluster_monitored "
        + "unless on (\(Self.key), uid) (quorate_cluster_monitored or \(Self.lastMonitored) == 0))"

    /// The clusters that no controller exports any more. The hosts of an external cluster count together, under their store's uid.
    private static let absentClusters =
        "max by (\(Self.key), uid) (\(Self.absentControllers) unless \(Self.sameController) \(Self.knownHosts) "
        + "or \(Self.knownHosts) and \(Self.sameController) \(Self.absentControllers) "
        + "unless \(Self.sameController) \(Self.representedHosts))"

    /// A template that lists the controllers that exported the cluster.
    private static let formerControllers =
        #"{{ range printf "group by (instance) (last_over_time(quorate_cluster_monitored{uid='%[1]s'}[1d]) "#
        + #"or last_over_time(quorate_backup_host_term{uid='%[1]s'}[1d]))" $labels.uid | query | sortByLabel "instance" }} "#
        + "{{ .Labels.instance }}{{ end }}"

    /// What no status can say, because no controller writes it.
    private static let ofControllers: [Alert] = [
        Alert(
            "QuorateNotActing", "absent(quorate_leader == 1)", minutes: 5, .warning,
            "No controller is the leader, so no members are replaced and no snapshots are taken.",
            advice: "Start one, or check its log for why it is not the leader. Members keep running without it.",
            part: "NotActing"),
        Alert(
            "QuorateClusterAbsent", Self.absentClusters, minutes: 5, .critical,
            "No controller reports on the cluster any more, so its backups and repairs may have stopped.",
            advice:
                "Start or recover its controller, and check that Prometheus reaches it. It was at\(Self.formerControllers).",
            part: "ClusterAbsent"),
    ]

    /// One for each value of a condition that the catalogue of problems has an alert for.
    private static let ofConditions: [Alert] = AlertedCondition.all.map { condition in
        Alert(
            condition.alert.name, Self.holds(condition.kind, condition.status) + (Self.exceptions[condition.kind] ?? ""),
            minutes: condition.alert.minutes, condition.severity, condition.summary, advice: condition.alert.advice,
            part: condition.kind)
    }

    /// When a condition raises no alert, because it is expected, or because its cause has one.
    private static let exceptions: [ConditionKind: String] = [
        .dataLost: Self.whileQuorate,
        .available: Self.onceMade + Self.unless(.authenticationRequired)
            + " unless \(Self.sameCluster) ALERTS{alertname='EtcdQuorumLost'}",
        .clusterIDMismatch: Self.unless(.restoreIncomplete),
        .degraded: Self.whileQuorate + Self.unlessPlanned + Self.unless(.dataLost, .clusterIDMismatch, .authenticationRequired)
            + " unless \(Self.sameCluster) (\(Self.holds(.available, .unknown)))",
        .quorate: Self.onceMade + Self.unless(.clusterIDMismatch) + Self.unlessPlanned,
        .alarmsActive: Self.unless(.memberDiffers),
        .quorumAtRisk: Self.whileQuorate + Self.unlessPlanned,
        .slowCommits: Self.unless(.slowLog, minutes: 15),
        .slowNetwork: Self.whileQuorate,
        .leaderUnstable: Self.unless(.slowLog, .slowCommits, .slowNetwork, .overloaded, minutes: 15),
        // Without a majority every write fails.
        .overloaded: " unless \(Self.sameCluster) "
            + "(max by (\(Self.key)) (min_over_time(quorate_cluster_quorate[15m])) == 0)",
        .largeDatabase: Self.unless(.alarmsActive),
        .fragmented: Self.unless(.alarmsActive, .largeDatabase),
    ]

    private static let ofDrills = Alert(
        "EtcdDrillFailed", "max by (\(Self.key), drill) (quorate_drill_failed) == 1", minutes: 0, .warning,
        "A scheduled drill missed its objectives, or could not start.",
        advice: "Read the cause with quorate describe ed {{ $labels.drill }} -n \(Self.namespace).", part: "DrillFailed")
}
