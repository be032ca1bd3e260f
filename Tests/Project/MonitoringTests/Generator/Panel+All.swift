internal import Resources

extension Panel {
    /// A part of the dashboard.
    struct Section: Sendable {
        /// The line above; nil where the part goes on.
        var title: String?
        /// How many panels stand side by side.
        var columns: Int
        var panels: [Panel]

        init(_ title: String?, columns: Int, _ panels: [Panel]) {
            self.title = title
            self.columns = columns
            self.panels = panels
        }
    }

    /// What is wrong stands first, then where, then what may be the cause.
    static let sections = [
        Self.cluster, Self.troubles, Self.waits, Self.load, Self.space, Self.clients,
    ]

    /// The series of the chosen cluster, by name.
    private static func of(_ metric: String, _ more: String = "") -> String {
        "\(metric){namespace='$namespace',cluster='$cluster'\(more)}"
    }

    /// The time that 99 of 100 do not exceed.
    private static func slowest(_ histogram: String, by labels: String = "member") -> String {
        "histogram_quantile(0.99, sum by (\(labels), le) (rate(\(Self.of(histogram + "_bucket"))[$__rate_interval])))"
    }

    private static func rate(_ counter: String, _ more: String = "") -> String {
        "rate(\(Self.of(counter, more))[$__rate_interval])"
    }

    private static func aMinute(_ counter: String) -> String { "60 * \(Self.rate(counter))" }

    private static let cluster = Section(
        "Now", columns: 8,
        [
            Panel(
                "State", as: .stat, levels: Self.urgencies + [Level(3, "purple", "unknown")],
                "The severity of the cluster's most urgent problem.",
                [Query("max(\(Self.conditions.map(\.expression).joined(separator: " or "))) or vector(3)", "")]),
            Panel(
                "Quorum", as: .stat, levels: [Level(0, "red", "lost"), Level(1, "green", "yes")],
                "Whether the cluster has quorum, if a controller can tell. Without quorum, nothing can be written.",
                [Query("max(\(Self.of("quorate_cluster_quorate")) == 1 or 0 * (\(Self.quorumLost) == 1))", "")]),
            Panel(
                "Members missing", as: .stat, levels: [Level(0, "green", "none"), Level(1, "red")],
                "Compared with the desired number.",
                [
                    Query(
                        "clamp_min(\(Self.of("quorate_cluster_members_desired")) - ignoring (state) "
                            + "\(Self.of("quorate_cluster_members", ",state='Ready'")), 0)", "")
                ]),
            Panel(
                "Quota used", as: .stat, unit: "percentunit",
                levels: [Level(0, "green"), Level(0.8, "orange"), Level(0.95, "red")],
                "By the largest database. At the quota, the cluster refuses writes.",
                [
                    Query(
                        "max(\(Self.of("quorate_member_database_size_bytes")) / "
                            + "last_over_time(\(Self.of("quorate_member_quota_backend_bytes"))[1h]))", "")
                ]),
            Panel(
                "Volume used", as: .stat, unit: "percentunit",
                levels: [Level(0, "green"), Level(0.8, "orange"), Level(0.95, "red")],
                "Of the fullest data volume.",
                [
                    Query(
                        "max(1 - \(Self.of("quorate_member_volume_free_bytes")) / "
                            + "\(Self.of("quorate_member_volume_size_bytes")))", "")
                ]),
            Panel(
                "Last snapshot", as: .stat, unit: "s", none: "none", "The age of the last complete snapshot.",
                [Query("time() - \(Self.of("quorate_backup_last_success_timestamp_seconds"))", "")]),
            Panel(
                "Certificates expire in", as: .stat, unit: "s", none: "no TLS", "The time until the first certificate expires.",
                [Query("\(Self.of("quorate_cluster_certificate_expiry_timestamp_seconds")) - time()", "")]),
            Panel(
                "Controller", as: .stat, levels: [Level(0, "red", "no leader"), Level(1, "green", "acts")], none: "no leader",
                "Without a leading controller these metrics are unknown, no members are replaced, and no snapshots are taken.",
                [Query("max(quorate_leader)", "")]),
        ])

    private static let troubles = Section(
        nil, columns: 2,
        [
            Panel(
                "Troubles", as: .timeline, levels: Self.urgencies,
                "Current and past problems. docs/guides/troubleshooting.md has a section for each.", Self.conditions),
            Panel(
                "Members", as: .timeline,
                levels: [Level(0, "red", "silent"), Level(1, "green", "answers"), Level(2, "blue", "leads")],
                "Whether each member reports metrics, and which is the leader.",
                [
                    Query(
                        "max by (member) (2 * \(Self.of("quorate_member_is_leader")) > 0 "
                            + "or \(Self.of("quorate_member_quota_backend_bytes")) > bool 0 "
                            + "or 0 * \(Self.of("quorate_member_database_size_bytes")))")
                ]),
        ])

    private static let quorumLost = Self.of("quorate_cluster_condition", ",type='Quorate',status='false'")

    private static let urgencies = [Level(0, "green", "fine"), Level(1, "orange", "warning"), Level(2, "red", "critical")]

    /// The conditions that are troubles, as far as the cluster has them, by how urgent they are. One series is always there.
    private static let conditions: [Query] = {
        let severities = [Severity.critical, .warning]
        let quorate = "max(\(Self.quorumLost) or 0 * \(Self.of("quorate_cluster_quorate")))"
        let others = Condition.Status.allCases.flatMap { status in severities.compactMap { Self.holds(status, $0) } }
        return [Self.weighted(quorate, AlertedCondition.of(.quorate).severity, "Quorate")] + others
            + severities.map(Self.findings)
    }()

    /// - Parameter expression: Its series have the value 1, and get that of the severity in ``urgencies``.
    private static func weighted(_ expression: String, _ severity: Severity, _ legend: String) -> Query {
        Query(severity.isFailure ? "2 * \(expression)" : expression, legend)
    }

    /// A series for each kind of finding about backups whose alert has this severity.
    private static func findings(_ severity: Severity) -> Query {
        let series = Self.of("quorate_backup_findings", ",\(severity.findingsMatcher)")
        return Self.weighted("max by (reason) (\(series) > bool 0)", severity, "Backups: {{reason}}")
    }

    /// A series for each condition that has this status, and an alert of this severity for it; nil if none can.
    private static func holds(_ status: Condition.Status, _ severity: Severity) -> Query? {
        let conditions = AlertedCondition.all.filter { $0.kind != .quorate && $0.status == status && $0.severity == severity }
        guard !conditions.isEmpty else { return nil }
        let types = conditions.map(\.kind.rawValue).joined(separator: "|")
        let series = Self.of("quorate_cluster_condition", ",status='\(status.rawValue.lowercased())',type=~'\(types)'")
        return Self.weighted("max by (type) (\(series) == 1)", severity, "{{type}}")
    }

    /// What every write waits for.
    private static let waits = Section(
        "Disks and network", columns: 3,
        [
            Panel(
                "WAL fsync, p99", unit: "s", limit: 0.1,
                "WAL fsync latency at the 99th percentile. Every write waits for it.",
                [Query(Self.slowest("quorate_member_wal_fsync_duration_seconds"))]),
            Panel(
                "Database commits, p99", unit: "s", limit: 0.25,
                "Database commit latency at the 99th percentile.",
                [Query(Self.slowest("quorate_member_backend_commit_duration_seconds"))]),
            Panel(
                "Round trips, p99", unit: "s", limit: 0.15,
                "Peer round-trip time at the 99th percentile, averaged over a member's peers. A member with a slow "
                    + "network is above the others; two members with a slow link between them are high together.",
                [
                    // Without those of former peers, to whom nothing is sent.
                    Query(
                        "avg by (member) ("
                            + Self.slowest("quorate_member_peer_round_trip_time_seconds", by: "member, peer") + " >= 0)")
                ]),
        ])

    private static let load = Section(
        "Load", columns: 4,
        [
            Panel(
                "Leader changes in 15 minutes", limit: 4, "As seen by each member. No writes are accepted during an election.",
                [Query("increase(\(Self.of("quorate_member_leader_changes_seen_total"))[15m])")]),
            Panel(
                "Late heartbeats a minute", limit: 60, "Sent too late by the leader: its disk or its CPU is busy.",
                [Query(Self.aMinute("quorate_member_heartbeat_send_failures_total"))]),
            Panel(
                "Failed writes a minute", limit: 300, "Proposals that failed, for example during an election.",
                [Query(Self.aMinute("quorate_member_proposals_failed_total"))]),
            Panel(
                "Slow applies a minute", limit: 30, "Requests that took longer than 100 ms to apply.",
                [Query(Self.aMinute("quorate_member_slow_apply_total"))]),
            Panel(
                "Slow reads a minute", "Linearizable reads that waited long for the leader's confirmation.",
                [Query(Self.aMinute("quorate_member_slow_read_indexes_total"))]),
            Panel(
                "Pending writes", limit: 1000, "Proposals that a majority has not stored yet.",
                [Query(Self.of("quorate_member_proposals_pending"))]),
            Panel(
                "CPU", unit: "percentunit", "As a share of one core.", [Query(Self.rate("quorate_member_cpu_seconds_total"))]),
            Panel(
                "Memory", unit: "bytes", "Resident memory of the members.",
                [Query(Self.of("quorate_member_resident_memory_bytes"))]),
        ])

    private static let space = Section(
        "Space", columns: 4,
        [
            Panel(
                "Database", unit: "bytes", "Size of its file.", [Query(Self.of("quorate_member_database_size_bytes"))]),
            Panel(
                "Free pages", unit: "percentunit", limit: 0.5, "The share of the database's file that defragmentation frees.",
                [
                    Query(
                        "1 - \(Self.of("quorate_member_database_in_use_bytes")) / "
                            + "\(Self.of("quorate_member_database_size_bytes"))")
                ]),
            Panel(
                "Log", unit: "bytes", limit: 1_073_741_824, "Size of its segments.",
                [Query(Self.of("quorate_member_log_size_bytes"))]),
            Panel(
                "Free space", unit: "bytes", "Of the members' data volumes.",
                [Query(Self.of("quorate_member_volume_free_bytes"))]),
        ])

    /// Of members' own metrics.
    private static let clients = Section(
        "Clients (requires that Prometheus scrapes the members)", columns: 3,
        [
            Panel(
                "Requests", unit: "reqps", "By etcd API method.",
                [Query("sum by (grpc_method) (\(Self.rate("grpc_server_handled_total"))) > 0", "{{grpc_method}}")]),
            Panel(
                "Requests that failed", unit: "reqps", "In total, and by status code.",
                [
                    Query("sum(\(Self.rate("grpc_server_handled_total", ",grpc_code!='OK'")))", "all"),
                    Query(
                        "sum by (grpc_code) (\(Self.rate("grpc_server_handled_total", ",grpc_code!='OK'"))) > 0",
                        "{{grpc_code}}"),
                ]),
            Panel(
                "Sent to clients", unit: "Bps", "By member.",
                [Query(Self.rate("etcd_network_client_grpc_sent_bytes_total"), "{{instance}}")]),
        ])
}
