package import ClusterState
package import Platform

extension MemberMetrics {
    /// Of the text of a member's `/metrics`. What is missing there, or no sensible number, stays nil.
    package init(metrics: [UInt8], at time: Timestamp) {
        self.init(time: time)
        var (logSyncs, backendCommits) = (Histogram(), Histogram())
        var roundTrips: [String: Histogram] = [:]
        MetricSample.read(metrics, of: Self.names) { sample in
            // So large that no sum or conversion of a few overflows.
            guard sample.value >= 0, sample.value < 0x1p60 else { return }
            if let metric = Self.numbers[sample.name] {
                self[keyPath: metric] = sample.value
            } else if sample.name == Self.serverID {
                self.memberID = sample.labels["server_id"].flatMap { UInt64($0, radix: 16) }
            } else if sample.name.hasPrefix(Self.logSync) {
                logSyncs.add(sample, Self.logSync)
            } else if sample.name.hasPrefix(Self.backendCommit) {
                backendCommits.add(sample, Self.backendCommit)
            } else if let peer = sample.labels["To"], roundTrips[peer] != nil || roundTrips.count < Self.maxPeers {
                roundTrips[peer, default: Histogram()].add(sample, Self.roundTrip)
            }
        }
        self.logSyncs = logSyncs.distribution
        self.backendCommits = backendCommits.distribution
        self.roundTrips = roundTrips.compactMapValues(\.distribution)
    }

    private static let maxPeers = 64
    private static let serverID = "etcd_server_id"
    private static let logSync = "etcd_disk_wal_fsync_duration_seconds"
    private static let backendCommit = "etcd_disk_backend_commit_duration_seconds"
    private static let roundTrip = "etcd_network_peer_round_trip_time_seconds"

    private static let numbers: [String: any WritableKeyPath<MemberMetrics, Double?> & Sendable] = [
        "etcd_server_leader_changes_seen_total": \.leaderChanges,
        "etcd_server_heartbeat_send_failures_total": \.lateHeartbeats,
        "etcd_server_proposals_failed_total": \.failedProposals,
        "etcd_server_proposals_pending": \.pendingProposals,
        "etcd_server_slow_apply_total": \.slowApplies,
        "etcd_server_slow_read_indexes_total": \.slowReads,
        "etcd_mvcc_db_total_size_in_bytes": \.databaseBytes,
        "etcd_mvcc_db_total_size_in_use_in_bytes": \.databaseBytesInUse,
        "etcd_server_quota_backend_bytes": \.quotaBytes,
        "process_cpu_seconds_total": \.cpuSeconds,
        "process_resident_memory_bytes": \.residentBytes,
    ]

    private static let names = Set(Self.numbers.keys).union([Self.serverID]).union(
        [Self.logSync, Self.backendCommit, Self.roundTrip].flatMap { ["\($0)_bucket", "\($0)_sum", "\($0)_count"] })
}

/// A distribution of which not all lines are read.
private struct Histogram {
    private static let maxBuckets = 64
    private var buckets: [Double: Double] = [:]
    private var sum: Double?
    private var count: Double?

    mutating func add(_ sample: MetricSample, _ name: String) {
        switch sample.name.dropFirst(name.count) {
        case "_sum": self.sum = sample.value
        case "_count": self.count = sample.value
        default:
            guard let bound = sample.labels["le"].flatMap({ Double($0) }), bound > 0, self.buckets.count < Self.maxBuckets
            else { return }
            self.buckets[bound] = sample.value
        }
    }

    /// Nil where it is not whole, or its buckets contradict each other.
    var distribution: Distribution? {
        guard let sum = self.sum, let count = self.count, !self.buckets.isEmpty else { return nil }
        var buckets = self.buckets.sorted { $0.key < $1.key }.map { Distribution.Bucket(upperBound: $0.key, count: $0.value) }
        if buckets.last?.upperBound.isFinite == true { buckets.append(.init(upperBound: .infinity, count: count)) }
        guard buckets.last?.count == count, zip(buckets, buckets.dropFirst()).allSatisfy({ $0.count <= $1.count }) else {
            return nil
        }
        return Distribution(count: count, sum: sum, buckets: buckets)
    }
}
