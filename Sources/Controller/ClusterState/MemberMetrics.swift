public import Platform

/// One sample of a member's `/metrics` and of its disk. A value is nil if it is unknown: etcd has some metrics only in newer
/// versions, or only after an event.
public struct MemberMetrics: Sendable, Hashable {
    /// When the member was asked.
    public var time: Timestamp
    /// The ID of the member that served the metrics: `etcd_server_id`
    package var memberID: UInt64?
    /// Of the log: `etcd_disk_wal_fsync_duration_seconds`
    public var logSyncs: Distribution?
    /// Of the database: `etcd_disk_backend_commit_duration_seconds`
    public var backendCommits: Distribution?
    /// By the peer's id, hexadecimal: `etcd_network_peer_round_trip_time_seconds`
    public var roundTrips: [String: Distribution] = [:]
    /// `etcd_server_leader_changes_seen_total`
    public var leaderChanges: Double?
    /// `etcd_server_heartbeat_send_failures_total`: counted where the leader was too slow to send one in time.
    public var lateHeartbeats: Double?
    /// `etcd_server_proposals_failed_total`
    public var failedProposals: Double?
    /// `etcd_server_proposals_pending`, as many as wait now.
    public var pendingProposals: Double?
    /// `etcd_server_slow_apply_total`
    public var slowApplies: Double?
    /// `etcd_server_slow_read_indexes_total`
    public var slowReads: Double?
    /// `etcd_mvcc_db_total_size_in_bytes`
    public var databaseBytes: Double?
    /// `etcd_mvcc_db_total_size_in_use_in_bytes`
    public var databaseBytesInUse: Double?
    /// `etcd_server_quota_backend_bytes`
    public var quotaBytes: Double?
    /// Of the log's segments.
    public var logBytes: Double?
    /// Of the volume that its data is on: what etcd may still write there, and its whole size.
    public var diskFreeBytes: Double?
    public var diskBytes: Double?
    /// `process_cpu_seconds_total`
    public var cpuSeconds: Double?
    /// `process_resident_memory_bytes`
    public var residentBytes: Double?

    public init(time: Timestamp) {
        self.time = time
    }
}
