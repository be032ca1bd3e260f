package import Platform

/// The controller's metrics. `/metrics`, the alerts and the manual know them from here.
extension Metric {
    package static let ofController: [Metric] = [
        .isLeader, .queueDepth, .reconcileDuration, .reconcileErrors, .drillFailed, .isMonitored,
    ]

    /// Made of a cluster's object.
    package static let ofClusters = EtcdCluster.metrics.map(\.metric) + [.backupHostTerm]

    /// Made of what members themselves measure. Names end as etcd's do, where it has the metric.
    package static let ofMembers: [Metric] = [
        .metricsTime, .logSyncs, .backendCommits, .roundTrips, .leaderChanges, .lateHeartbeats, .failedProposals,
        .pendingProposals, .slowApplies, .slowReads, .quota, .logSize, .volumeFree, .volumeSize, .cpuTime, .residentMemory,
    ]

    package static let all = Self.ofController + Self.ofClusters + Self.ofMembers

    private static let cluster = ["cluster", "namespace"]
    private static let member = Self.cluster + ["member"]

    // MARK: The controller

    package static let isLeader = Metric("quorate_leader", .gauge, "1 while this controller is the leader.")
    package static let queueDepth = Metric("quorate_workqueue_depth", .gauge, "Objects waiting in the work queue.")
    package static let reconcileDuration = Metric(
        "quorate_reconcile_duration_seconds", .histogram, labels: ["kind"], "Duration of one reconciliation.")
    package static let reconcileErrors = Metric(
        "quorate_reconcile_errors_total", .counter, labels: ["kind"] + Self.cluster, "Reconciliations that failed.")
    package static let drillFailed = Metric(
        "quorate_drill_failed", .gauge, labels: Self.cluster + ["drill"],
        "1 if the latest run of a scheduled drill failed or could not start.")
    /// The uid tells clusters of one name at different sites apart, and stays the same at a change of leader.
    package static let isMonitored = Metric(
        "quorate_cluster_monitored", .gauge, labels: Self.cluster + ["uid"],
        "1 for a cluster whose series must not disappear. 0 for a drill's copy, and for an hour after a deletion.")

    // MARK: Clusters

    /// As kube-state-metrics has conditions: of the three series of each type, with `status` `true`, `false` and `unknown`, one
    /// is 1.
    package static let condition = Metric(
        "quorate_cluster_condition", .gauge, labels: Self.cluster + ["type", "status"],
        "1 for the condition's current status (true, false or unknown), and 0 for the other two.")
    package static let isQuorate = Metric(
        "quorate_cluster_quorate", .gauge, labels: Self.cluster, "1 while the cluster has quorum.")
    static let plannedDisruption = Metric(
        "quorate_cluster_planned_disruption", .gauge, labels: Self.cluster,
        "1 while members are down or missing only because of what the controller is doing.")
    static let desiredMembers = Metric(
        "quorate_cluster_members_desired", .gauge, labels: Self.cluster, "Desired number of members.")
    package static let members = Metric(
        "quorate_cluster_members", .gauge, labels: Self.cluster + ["state"], "Members of the cluster, by state.")
    static let isMemberLeader = Metric(
        "quorate_member_is_leader", .gauge, labels: Self.member, "1 for the member that is the leader.")
    static let databaseSize = Metric(
        "quorate_member_database_size_bytes", .gauge, labels: Self.member, "Size of the member's database file.")
    static let databaseInUse = Metric(
        "quorate_member_database_in_use_bytes", .gauge, labels: Self.member,
        "How much of the member's database file is in use; defragmentation frees the rest.")
    package static let certificateExpiry = Metric(
        "quorate_cluster_certificate_expiry_timestamp_seconds", .gauge, labels: Self.cluster,
        "When the cluster's first certificate expires.")
    static let lastBackupSuccess = Metric(
        "quorate_backup_last_success_timestamp_seconds", .gauge, labels: Self.cluster,
        "When the last complete snapshot was taken.")
    static let lastBackupVerified = Metric(
        "quorate_backup_last_verified_timestamp_seconds", .gauge, labels: Self.cluster,
        "When a snapshot was last verified successfully.")
    static let restoreDuration = Metric(
        "quorate_backup_restore_duration_seconds", .gauge, labels: Self.cluster,
        "Duration of the last trial restore of a snapshot.")
    static let recoveryWindowStart = Metric(
        "quorate_backup_recovery_window_start_timestamp_seconds", .gauge, labels: Self.cluster,
        "The start of the recovery window. Without a WAL archive, when the oldest intact snapshot was taken.")
    static let recoveryWindowEnd = Metric(
        "quorate_backup_recovery_window_end_timestamp_seconds", .gauge, labels: Self.cluster,
        "The end of the recovery window. It is updated at least every five minutes.")
    static let revisionWindowStart = Metric(
        "quorate_backup_revision_window_start_timestamp_seconds", .gauge, labels: Self.cluster,
        "Since when every revision can be restored. Before the recovery window, some cannot be selected by time.")
    package static let archiveLag = Metric(
        "quorate_backup_archive_lag_seconds", .gauge, labels: Self.cluster,
        "Age of the oldest committed write that is not known to be in the backup store. Absent while that is unknown.")
    static let archiveMaxLag = Metric(
        "quorate_backup_archive_max_lag_seconds", .gauge, labels: Self.cluster, "The WAL archive's maxLag in the spec.")
    static let standbyLag = Metric(
        "quorate_standby_lag_seconds", .gauge, labels: Self.cluster,
        "Age of the latest point in a standby's source store. 0 while the source is hibernated.")
    static let copyReady = Metric(
        "quorate_backup_copy_ready", .gauge, labels: Self.cluster + ["copy"], "1 while the copy is known to be up to date.")
    static let copyLag = Metric(
        "quorate_backup_copy_lag_seconds", .gauge, labels: Self.cluster + ["copy"],
        "Age of the oldest write, or without a WAL archive the oldest snapshot, that the copy may lack.")
    static let copyWindowStart = Metric(
        "quorate_backup_copy_recovery_window_start_timestamp_seconds", .gauge, labels: Self.cluster + ["copy"],
        "The start of the copy's recovery window.")
    static let copyWindowEnd = Metric(
        "quorate_backup_copy_recovery_window_end_timestamp_seconds", .gauge, labels: Self.cluster + ["copy"],
        "The newest point in time that can be restored from the copy.")
    package static let backupFindings = Metric(
        "quorate_backup_findings", .gauge, labels: Self.cluster + ["severity", "reason", "condition"],
        "Number of findings about the backups. Absent while there are none.")
    /// The uid is the same on all hosts of one external cluster, and tells it from others of its name.
    package static let backupHostTerm = Metric(
        "quorate_backup_host_term", .gauge, labels: Self.cluster + ["uid", "backup_host", "role"],
        "The term of an external cluster's writer, as this host last saw it. Its own role is writer, standby or excluded.")
    static let backupHostReady = Metric(
        "quorate_backup_host_ready", .gauge, labels: Self.cluster + ["backup_host"],
        "For each host that the backup store lists: 1 if it writes an external cluster's backups, or could take over.")
    static let damagedBackups = Metric(
        "quorate_backup_damaged", .gauge, labels: Self.cluster, "Stored snapshots that were found damaged.")
    static let backupFailures = Metric(
        "quorate_backup_failures_total", .counter, labels: Self.cluster, "Snapshots that could not be taken.")

    // MARK: Members' own figures

    package static let metricsTime = Metric(
        "quorate_member_figures_timestamp_seconds", .gauge, labels: Self.member, "When the member's metrics were last read.")
    package static let logSyncs = Metric(
        "quorate_member_wal_fsync_duration_seconds", .histogram, labels: Self.member,
        "Latency of the member's WAL fsync.")
    package static let backendCommits = Metric(
        "quorate_member_backend_commit_duration_seconds", .histogram, labels: Self.member,
        "Latency of the member's database commits.")
    /// `peer` is the other member's name, or its id where no member of the cluster has it.
    package static let roundTrips = Metric(
        "quorate_member_peer_round_trip_time_seconds", .histogram, labels: Self.member + ["peer"],
        "Round-trip time from the member to a peer.")
    package static let leaderChanges = Metric(
        "quorate_member_leader_changes_seen_total", .counter, labels: Self.member, "Leader changes that the member has seen.")
    package static let lateHeartbeats = Metric(
        "quorate_member_heartbeat_send_failures_total", .counter, labels: Self.member,
        "Heartbeats that the member sent late as the leader.")
    package static let failedProposals = Metric(
        "quorate_member_proposals_failed_total", .counter, labels: Self.member, "The member's failed proposals.")
    package static let pendingProposals = Metric(
        "quorate_member_proposals_pending", .gauge, labels: Self.member, "The member's pending proposals.")
    package static let slowApplies = Metric(
        "quorate_member_slow_apply_total", .counter, labels: Self.member, "Entries that the member was slow to apply.")
    package static let slowReads = Metric(
        "quorate_member_slow_read_indexes_total", .counter, labels: Self.member,
        "Linearizable reads that waited long for the leader's confirmation.")
    package static let quota = Metric(
        "quorate_member_quota_backend_bytes", .gauge, labels: Self.member,
        "The size of the database at which the member refuses writes.")
    package static let logSize = Metric(
        "quorate_member_log_size_bytes", .gauge, labels: Self.member, "Size of the member's WAL segments.")
    package static let volumeFree = Metric(
        "quorate_member_volume_free_bytes", .gauge, labels: Self.member,
        "Free space on the member's data volume.")
    package static let volumeSize = Metric(
        "quorate_member_volume_size_bytes", .gauge, labels: Self.member, "Size of the member's data volume.")
    package static let cpuTime = Metric(
        "quorate_member_cpu_seconds_total", .counter, labels: Self.member, "CPU time used by the member.")
    package static let residentMemory = Metric(
        "quorate_member_resident_memory_bytes", .gauge, labels: Self.member, "Resident memory of the member.")
}

extension EtcdCluster {
    /// What `/metrics` has of a cluster: names and numbers alone, since strangers may read it.
    package static let metrics: [MetricRow<EtcdCluster>] = [
        MetricRow(.condition) { cluster in
            cluster.status.conditions.flatMap { condition in
                Condition.Status.allCases.map { status in
                    cluster.sample(condition.status == status ? 1 : 0, condition.type, status.rawValue.lowercased())
                }
            }
        },
        MetricRow(.isQuorate) { cluster in
            [cluster.sample(cluster.status.conditions.has(.quorate, .true) ? 1 : 0)]
        },
        MetricRow(.plannedDisruption) { [$0.sample($0.status.isDisruptionPlanned ? 1 : 0)] },
        MetricRow(.desiredMembers) { [$0.sample(Double($0.desiredReplicas))] },
        MetricRow(.members) { cluster in
            MemberState.allCases.filter { $0 != .stopped || cluster.status.members.contains { $0.state == .stopped } }.map {
                state in
                cluster.sample(Double(cluster.status.members.count { $0.state == state }), state.rawValue)
            }
        },
        MetricRow(.isMemberLeader) { cluster in
            cluster.status.members.map { cluster.sample($0.name == cluster.status.leader ? 1 : 0, $0.name) }
        },
        MetricRow(.databaseSize) { cluster in
            cluster.status.members.map { cluster.sample(Double($0.dbSize), $0.name) }
        },
        MetricRow(.databaseInUse) { cluster in
            cluster.status.members.map { cluster.sample(Double($0.dbSizeInUse), $0.name) }
        },
        MetricRow(.certificateExpiry) { $0.sample(at: $0.status.tls?.certificateExpiry) },
        MetricRow(.lastBackupSuccess) { $0.sample(at: $0.status.backup.lastSnapshot?.takenAt) },
        MetricRow(.lastBackupVerified) { $0.sample(at: $0.status.backup.lastVerified) },
        MetricRow(.restoreDuration) { cluster in
            let milliseconds = cluster.status.backup.verification?.lastRestore?.restoreMilliseconds
            return milliseconds.map { [cluster.sample(Double($0) / 1000)] } ?? []
        },
        MetricRow(.recoveryWindowStart) { cluster in
            let backup = cluster.status.backup
            return cluster.sample(
                at: cluster.spec.backup?.archive == nil ? backup.oldestSnapshot : backup.recoveryWindow?.earliest)
        },
        MetricRow(.recoveryWindowEnd) { $0.sample(at: $0.status.backup.recoveryWindow?.latest) },
        MetricRow(.revisionWindowStart) { cluster in
            cluster.sample(at: cluster.status.backup.recoveryWindow.map { $0.byRevision?.time ?? $0.earliest })
        },
        MetricRow(.archiveLag) { cluster in cluster.status.backup.archiveLag.map { [cluster.sample(Double($0.seconds))] } ?? []
        },
        MetricRow(.archiveMaxLag) { cluster in
            cluster.spec.backup?.archive.map { [cluster.sample($0.maxLag / .seconds(1))] } ?? []
        },
        MetricRow(.standbyLag) { cluster in cluster.status.standby?.lagSeconds.map { [cluster.sample(Double($0))] } ?? [] },
        MetricRow(.copyReady) { $0.copySamples { $0.ready == .true ? 1 : 0 } },
        MetricRow(.copyLag) { $0.copySamples(\.lagSeconds) },
        MetricRow(.copyWindowStart) { $0.copySamples(\.recoveryWindow?.earliest.seconds) },
        MetricRow(.copyWindowEnd) { $0.copySamples(\.latest?.seconds) },
        MetricRow(.backupFindings) { $0.findingSamples },
        MetricRow(.backupHostReady) { cluster in
            guard let writer = cluster.status.backup.writer, !cluster.status.isWriterUnconfirmed else { return [] }
            let ready = ([writer.host] + writer.standbyHosts).filter { !$0.isEmpty }
            return ready.map { cluster.sample(1, $0) } + writer.stoppedHosts.map { cluster.sample(0, $0) }
        },
        MetricRow(.damagedBackups) { cluster in
            cluster.status.backup.verification.map { verification in
                [cluster.sample(Double(verification.proofs.count { $0.result == .damaged }))]
            } ?? []
        },
        MetricRow(.backupFailures) { [$0.sample(Double($0.status.backup.failedSnapshots))] },
    ]

    /// The sample of ``Metric/backupHostTerm``; nil unless this controller takes part in the election of a writer.
    /// - Parameter host: The name of its host.
    package func termSample(on host: String) -> Metric.Sample? {
        guard let writer = self.status.backup.writer else { return nil }
        let role = self.status.isExcluded ? "excluded" : writer.isPassive ? "standby" : "writer"
        return self.sample(Double(writer.term), writer.uid, host, role)
    }

    /// - Parameter labels: What follows the cluster's name and namespace.
    private func sample(_ value: Double, _ labels: String...) -> Metric.Sample {
        Metric.Sample([self.metadata.name, self.metadata.namespace] + labels, .number(value))
    }

    private var findingSamples: [Metric.Sample] {
        let all = self.status.backup.findings.map {
            [$0.severity.rawValue.lowercased(), $0.reason.rawValue, $0.condition ?? ""]
        }
        return Set(all).sorted { $0.lexicographicallyPrecedes($1) }.map { labels in
            self.sample(Double(all.count { $0 == labels }), labels[0], labels[1], labels[2])
        }
    }

    /// None for a standby, which writes no backups.
    private func copySamples(_ value: (BackupCopyStatus) -> Int64?) -> [Metric.Sample] {
        guard self.status.standby == nil else { return [] }
        return self.status.backup.copies.compactMap { copy in value(copy).map { self.sample(Double($0), copy.name) } }
    }

    /// In seconds since 1970; none for a time that is not known.
    private func sample(at time: Timestamp?) -> [Metric.Sample] {
        time.map { [self.sample(Double($0.seconds))] } ?? []
    }
}
