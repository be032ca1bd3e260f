internal import Resources

/// What members' own metrics tell. The controller knows more: these fire only for clusters that no controller reports on.
extension Alert {
    package static let ofMembers: [Alert] = [
        // A member that was there within a day and does not answer has none either.
        Self.member(
            .quorate,
            "max by (\(Self.memberKey)) (etcd_server_has_leader{cluster!=''} "
                + "or 0 * last_over_time(etcd_server_has_leader{cluster!=''}[1d])) == 0", minutes: 1,
            "Members have no leader: nothing can be written."),
        // Without `last_over_time` it would be any target that has the label.
        Self.member(
            .degraded,
            "(up{cluster!=''} == 0 and last_over_time(etcd_server_has_leader{cluster!=''}[1d]) "
                + "or etcd_server_has_leader{cluster!=''} == 0)" + Self.without("QuorumLost"), minutes: 10,
            "{{ $labels.instance }} does not respond, or has no leader."),
        Self.member(
            .slowLog, Self.slowest("etcd_disk_wal_fsync_duration_seconds", "instance", over: "0.1"), minutes: 10,
            "WAL fsync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."),
        Self.member(
            .slowCommits,
            Self.slowest("etcd_disk_backend_commit_duration_seconds", "instance", over: "0.25") + Self.without("SlowLog"),
            minutes: 10,
            "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to commit its database."),
        Self.member(
            .slowNetwork, Self.slowest("etcd_network_peer_round_trip_time_seconds", "instance, To", over: "0.15"), minutes: 10,
            "The round trip from {{ $labels.instance }} to the member {{ $labels.To }} takes {{ $value | humanizeDuration }}."),
        Self.member(
            .leaderUnstable,
            "max by (\(Self.memberKey)) (increase(etcd_server_leader_changes_seen_total{cluster!=''}[15m])) >= 4"
                + Self.without("Slow.+"), minutes: 5,
            "The leader changed {{ $value | humanize }} times in 15 minutes."),
        Self.member(
            .overloaded,
            "rate(etcd_server_proposals_failed_total{cluster!=''}[15m]) > 5" + Self.without("QuorumLost|LeaderUnstable|Slow.+"),
            minutes: 15,
            "{{ $value | humanize }} proposals fail each second on {{ $labels.instance }}."),
        // Also where half of the quota was filled within four hours.
        Self.member(
            .largeDatabase,
            "(\(Self.quotaUsed) > 0.95 or \(Self.quotaUsed) "
                + "and delta(etcd_mvcc_db_total_size_in_bytes{cluster!=''}[4h]) > 0.5 * etcd_server_quota_backend_bytes)",
            minutes: 10,
            "The database of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota, and will "
                + "soon reach it."
        ),
    ]

    /// What only members know. It speaks while a controller acts, too.
    package static let ofRequests: [Alert] = [
        // By these answers it is not the client's fault.
        Alert(
            "EtcdRequestsFail",
            Self.requests(",grpc_code=~'Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss|Unknown'")
                + " / \(Self.requests("")) > 0.05"
                + Self.without(
                    "QuorumLost|ClusterMixed|Alarm|ControllerRefused|MemberDiffers|Slow.+|LeaderUnstable|Overloaded"),
            minutes: 10, .warning, "{{ $value | humanizePercentage }} of the clients' requests fail.",
            advice: "Check the members' logs for the failing requests and their errors.", part: "RequestsFail")
    ]

    private static let quotaUsed =
        "etcd_mvcc_db_total_size_in_bytes{cluster!=''} / etcd_server_quota_backend_bytes{cluster!=''}"

    /// How many requests are answered in a second, but for streams.
    private static func requests(_ more: String) -> String {
        "sum by (\(Self.memberKey)) (rate(grpc_server_handled_total{cluster!='',grpc_service=~'etcdserverpb.+',"
            + "grpc_type='unary'\(more)}[5m]))"
    }

    /// But for clusters that have one of these alerts already, or soon will: they tell of the cause.
    /// - Parameter names: Without `Etcd`, with `|` between them.
    private static func without(_ names: String) -> String {
        Self.except("ALERTS{alertname=~'Etcd(\(names))'}")
    }

    /// The labels that identify a member's cluster. Its namespace is its pod's, so no collector moves that aside.
    private static let memberKey = "namespace, cluster, exported_cluster"

    /// But for the members of the clusters that have one of these series, which may be a controller's. Members that lack
    /// `exported_cluster` where the controller has it cannot be told apart within their namespace.
    private static func except(_ query: String) -> String {
        let moved = "label_replace(\(query), 'namespace', '$1', 'exported_namespace', '(.+)')"
        return
            " unless on (\(Self.memberKey)) (group by (\(Self.memberKey)) (\(moved)) or group by (namespace, cluster) (\(moved)))"
    }

    /// It has the name and severity of the controller's alert for that condition.
    private static func member(_ kind: ConditionKind, _ expression: String, minutes: Int, _ summary: String) -> Alert {
        let condition = AlertedCondition.of(kind)
        // The members of a deleted cluster, or of a drill's copy, are meant to disappear.
        let covered = "quorate_cluster_quorate or \(Self.lastMonitored) == 0"
        var alert = Alert(
            condition.alert.name, expression + Self.except(covered), minutes: minutes,
            condition.severity, summary,
            advice: "Start a controller: it reports which member is the cause, and the fix.", part: kind)
        alert.isOfMembers = true
        return alert
    }

    /// The time that 99 of 100 do not exceed, in seconds, where it is longer than that.
    private static func slowest(_ histogram: String, _ labels: String, over limit: String) -> String {
        "histogram_quantile(0.99, sum by (\(Self.memberKey), \(labels), le) (rate(\(histogram)_bucket{cluster!=''}[5m]))) "
            + "> \(limit)"
    }
}
