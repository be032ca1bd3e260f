internal import ClusterState
internal import Resources

/// What the controller that acts tells of its clusters.
extension Alert {
    package static let ofClusters: [Alert] = Self.ofService + Self.ofTroubles + Self.ofBackups + [Self.ofDrills]

    /// A series for each cluster whose condition has this status. It stays the same one when another controller takes over.
    /// - Parameter status: `true`, `false` or `unknown`.
    private static func holds(_ type: ConditionKind, _ status: String) -> String {
        "max by (namespace, cluster) (quorate_cluster_condition{type='\(type)',status='\(status)'}) == 1"
    }

    // One trouble brings several conditions about. People are told of the first alone.

    /// But for clusters without a majority that answers, or of which that is not known: those have alerts of their own.
    /// A standby of the same name never has a majority, and must not suppress the alerts of the active site.
    private static let whileQuorate =
        " unless on (namespace, cluster) (max by (namespace, cluster) (quorate_cluster_quorate) == 0)"

    /// Excludes clusters whose members are down or missing only because of what the controller is doing.
    private static let unlessPlanned = " unless on (namespace, cluster) (quorate_cluster_planned_disruption == 1)"

    /// But for clusters where one of these conditions is True, or was within some minutes: what it leaves behind ends later.
    private static func unless(_ types: ConditionKind..., minutes: Int = 0) -> String {
        let cause = "quorate_cluster_condition{type=~'\(types.map(\.rawValue).joined(separator: "|"))',status='true'}"
        return " unless on (namespace, cluster) (\(minutes == 0 ? cause : "max_over_time(\(cause)[\(minutes)m])") == 1)"
    }

    /// Only clusters that have served clients before, or had a quarter of an hour to begin, with the alert's own minute.
    private static let onceMade =
        " and on (namespace, cluster) (quorate_member_database_size_bytes > 0 "
        + "or quorate_cluster_quorate offset 14m == 0)"

    /// The last value that each controller exported for each cluster within a day. It is 0 for a deleted one.
    static let lastMonitored = "last_over_time(quorate_cluster_monitored[1d])"

    /// The clusters that no controller exports any more, and that none reported as deleted. A new leader exports the same uid. A
    /// controller that has lost its state and created the cluster again exports another uid from the same instance.
    private static let absentClusters =
        "max by (namespace, cluster, uid) (\(Self.lastMonitored) == 1 "
        + "unless on (namespace, cluster, instance) quorate_cluster_monitored) "
        + "unless on (namespace, cluster, uid) (quorate_cluster_monitored or \(Self.lastMonitored) == 0)"

    /// A template that lists the controllers that exported the cluster.
    private static let formerControllers =
        #"{{ range printf "last_over_time(quorate_cluster_monitored{uid='%s'}[1d])" $labels.uid | query }} "#
        + "{{ .Labels.instance }}{{ end }}"

    /// Whether clients are served, and will be.
    private static let ofService: [Alert] = [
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
        Alert(
            "EtcdQuorumLost",
            Self.holds(.quorate, "false") + Self.onceMade + Self.unless(.clusterIDMismatch) + Self.unlessPlanned,
            minutes: 1, .critical,
            "A majority of the members is unreachable, so nothing can be written.",
            advice: "Bring the missing members' hosts back, or restore the cluster.", part: ConditionKind.quorate),
        Alert(
            "EtcdDataLost", Self.holds(.dataLost, "true") + Self.whileQuorate, minutes: 1, .critical,
            "A member's data directory is gone.",
            advice: "Do not stop any member. Take a snapshot of what they still serve.", part: ConditionKind.dataLost),
        Alert(
            "EtcdClusterMixed", Self.holds(.clusterIDMismatch, "true"), minutes: 1, .critical,
            "Members of another cluster respond at its addresses.",
            advice: "Stop writing until you know which cluster these members belong to.",
            part: ConditionKind.clusterIDMismatch),
        Alert(
            "EtcdAlarm", Self.holds(.alarmsActive, "true") + Self.unless(.memberDiffers), minutes: 1, .critical,
            "A member raised an alarm: its database is full, or its data differs from the others'.",
            advice: "Raise the quota if the controller cannot free space. Replace a corrupt member.",
            part: ConditionKind.alarmsActive),
        Alert(
            "EtcdMemberDown",
            Self.holds(.degraded, "true") + Self.whileQuorate + Self.unlessPlanned
                + Self.unless(.dataLost, .clusterIDMismatch, .authenticationRequired)
                + " unless on (namespace, cluster) (\(Self.holds(.available, "unknown")))", minutes: 10, .warning,
            "Fewer members are ready than the spec requires, so the next failure may stop the cluster.",
            advice: "Check what blocks the controller from replacing the member.", part: ConditionKind.degraded),
        Alert(
            "EtcdQuorumAtRisk", Self.holds(.quorumAtRisk, "true") + Self.whileQuorate + Self.unlessPlanned, minutes: 15,
            .warning,
            "The loss of one zone or node would lose quorum.",
            advice: "Make a host or node available elsewhere, so that the controller can move a member.",
            part: ConditionKind.quorumAtRisk),
        Alert(
            "EtcdUnobserved", Self.holds(.available, "unknown") + Self.unless(.authenticationRequired), minutes: 10, .warning,
            "The controller cannot observe the members, and changes nothing.",
            advice: "Restore the controller's access to the members' hosts and addresses.", part: ConditionKind.available),
        Alert(
            "EtcdControllerRefused", Self.holds(.authenticationRequired, "true"), minutes: 5, .warning,
            "The members refuse the controller: it takes no snapshots and changes no members.",
            advice: "Give the controller the root password.", part: ConditionKind.authenticationRequired),
        Alert(
            "EtcdCertificateExpiry", Self.holds(.certificateExpiry, "true"), minutes: 5, .warning,
            "A certificate expires soon, or has expired.",
            advice: "Renew the client certificate or replace the file that the condition names, or check what blocks the "
                + "controller from issuing one.",
            part: ConditionKind.certificateExpiry),
    ]

    /// One for each kind of trouble.
    private static let ofTroubles: [Alert] = TroubleKind.all.map { kind in
        let causes = Self.causes[kind.kind] ?? ""
        return Alert(
            "Etcd\(kind.type)", Self.holds(kind.kind, "true") + causes, minutes: causes == "" ? 0 : 5,
            kind.kind == .memberDiffers ? .critical : .warning, kind.summary, advice: kind.advice, part: kind.type)
    }

    /// What troubles come from, by their type. They have to last: the cause may be known a moment later, and one pause of a
    /// member is no slow network.
    private static let causes: [ConditionKind: String] = [
        .slowCommits: Self.unless(.slowLog, minutes: 15),
        .slowNetwork: Self.whileQuorate,
        .leaderUnstable: Self.unless(.slowLog, .slowCommits, .slowNetwork, .overloaded, minutes: 15),
        // Without a majority every write fails.
        .overloaded: " unless on (namespace, cluster) "
            + "(max by (namespace, cluster) (min_over_time(quorate_cluster_quorate[15m])) == 0)",
        .largeDatabase: Self.unless(.alarmsActive),
        .fragmented: Self.unless(.alarmsActive, .largeDatabase),
    ]

    private static let ofDrills = Alert(
        "EtcdDrillFailed", "max by (namespace, cluster, drill) (quorate_drill_failed) == 1", minutes: 0, .warning,
        "A scheduled drill missed its objectives, or could not start.",
        advice: "Read the cause with quorate describe ed {{ $labels.drill }} -n {{ $labels.namespace }}.", part: "DrillFailed")
}
