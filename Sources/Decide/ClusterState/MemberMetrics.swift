package import Platform

/// One sample of a member's `/metrics` and of its disk. A value is nil if it is unknown: etcd has some metrics only in newer
/// versions, or only after an event.
package struct MemberMetrics: Sendable, Hashable {
    /// When the member was asked.
    package var time: Timestamp
    /// The ID of the member that served the metrics: `etcd_server_id`
    package var memberID: UInt64?
    /// Of the log: `etcd_disk_wal_fsync_duration_seconds`
    package var logSyncs: Distribution?
    /// Of the database: `etcd_disk_backend_commit_duration_seconds`
    package var backendCommits: Distribution?
    /// By the peer's id, hexadecimal: `etcd_network_peer_round_trip_time_seconds`
    package var roundTrips: [String: Distribution] = [:]
    /// `etcd_server_leader_changes_seen_total`
    package var leaderChanges: Double?
    /// `etcd_server_heartbeat_send_failures_total`: counted where the leader was too slow to send one in time.
    package var lateHeartbeats: Double?
    /// `etcd_server_proposals_failed_total`
    package var failedProposals: Double?
    /// `etcd_server_proposals_pending`, as many as wait now.
    package var pendingProposals: Double?
    /// `etcd_server_slow_apply_total`
    package var slowApplies: Double?
    /// `etcd_server_slow_read_indexes_total`
    package var slowReads: Double?
    /// `etcd_mvcc_db_total_size_in_bytes`
    package var databaseBytes: Double?
    /// `etcd_mvcc_db_total_size_in_use_in_bytes`
    package var databaseBytesInUse: Double?
    /// `etcd_server_quota_backend_bytes`
    package var quotaBytes: Double?
    /// Of the log's segments.
    package var logBytes: Double?
    /// Of the volume that its data is on: what etcd may still write there, and its whole size.
    package var diskFreeBytes: Double?
    package var diskBytes: Double?
    /// `process_cpu_seconds_total`
    package var cpuSeconds: Double?
    /// `process_resident_memory_bytes`
    package var residentBytes: Double?

    package init(time: Timestamp) {
        self.time = time
    }
}
