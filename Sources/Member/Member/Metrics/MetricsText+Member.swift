internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Store

extension MetricsText {
    /// All of a member's metrics, by etcd's own names.
    static func all(
        _ member: MemberStats, _ calls: CallCounts, _ disk: DiskMeter.Stats, _ peers: PeerMeter.Stats
    ) -> String {
        var text = MetricsText()
        text.addServer(member)
        if member.level >= .v36 { text.addLevel(member) }
        text.addHealth(member.health)
        text.addStore(member)
        text.addDisk(disk)
        text.addPeers(peers, of: member.memberID)
        text.addCalls(calls)
        text.addProcess(ProcessStats())
        return text.text
    }

    private mutating func addServer(_ member: MemberStats) {
        let counts = member.counts
        self.gauge("etcd_server_has_leader", "Whether there is a leader.", member.leader != 0 ? 1 : 0)
        self.gauge("etcd_server_is_leader", "Whether this member leads.", member.leader == member.memberID ? 1 : 0)
        self.gauge("etcd_server_is_learner", "Whether this member is a learner.", member.isLearner ? 1 : 0)
        self.counter("etcd_server_leader_changes_seen_total", "How often the leader changed.", counts.leaderChanges)
        self.gauge("etcd_server_proposals_committed_total", "Entries committed.", Double(member.committed))
        self.gauge("etcd_server_proposals_applied_total", "Entries applied.", Double(member.applied))
        self.gauge("etcd_server_proposals_pending", "Proposals in progress.", Double(member.pending))
        self.counter("etcd_server_proposals_failed_total", "Proposals that failed.", counts.failedProposals)
        self.counter("etcd_server_slow_apply_total", "Entries that took more than 100 ms to apply.", counts.slowApplies)
        self.counter("etcd_server_read_indexes_failed_total", "Linearizable reads that failed.", counts.failedReads)
        self.counter("etcd_server_slow_read_indexes_total", "Linearizable reads that were not in time.", counts.failedReads)
        self.counter("etcd_debugging_server_lease_expired_total", "Leases that expired.", counts.expiredLeases)
        self.gauge("etcd_server_quota_backend_bytes", "Bytes that the database may grow to.", Double(member.quotaBytes))
        let id = String(member.memberID, radix: 16)
        self.family("etcd_server_id", .gauge, "This member's id.", [([("server_id", id)], 1)])
        let version = [("server_version", member.level.server)]
        self.family("etcd_server_version", .gauge, "The release whose API this member serves.", [(version, 1)])
        if let version = member.clusterVersion {
            // Without the patch, which is always 0.
            let release = version.split(separator: ".").prefix(2).joined(separator: ".")
            self.family("etcd_cluster_version", .gauge, "The cluster's version.", [([("cluster_version", release)], 1)])
        }
        self.family(
            "etcd_debugging_server_alarms", .gauge, "Alarms that are raised.",
            member.alarms.map { alarm in
                let id = String(alarm.memberID, radix: 16)
                return ([("server_id", id), ("alarm_type", alarm.alarm.protobufName)], 1)
            })
    }

    /// What members tell since etcd 3.6.
    mutating func addLevel(_ member: MemberStats) {
        self.family(
            "etcd_server_feature_enabled", .gauge, "Whether a feature is on.",
            member.features.map { ([("name", $0.name), ("stage", "ALPHA")], $0.isOn ? 1 : 0) })
        let local = ("Local", String(member.memberID, radix: 16))
        func samples(_ members: [UInt64], _ value: Double) -> Samples {
            members.sorted().map { ([local, ("Remote", String($0, radix: 16))], value) }
        }
        self.family(
            "etcd_network_known_peers", .gauge, "Whether a member is one of the cluster.",
            samples(member.members, 1) + samples(member.removedMembers, 0))
    }

    private mutating func addHealth(_ health: HealthProbes) {
        self.counter("etcd_server_health_success", "How often /health said true.", health.healthy)
        self.counter("etcd_server_health_failures", "How often /health said false.", health.unhealthy)
        self.family(
            "etcd_server_healthcheck", .gauge, "The latest result of each check.",
            health.tallies.map { ([("name", $0.check.rawValue), ("type", $0.type)], $0.isWell ? 1 : 0) })
        var totals: Samples = []
        for tally in health.tallies {
            for (status, count) in [("error", tally.failed), ("success", tally.succeeded)] where count > 0 {
                let labels = [("name", tally.check.rawValue), ("status", status), ("type", tally.type)]
                totals.append((labels, Double(count)))
            }
        }
        self.family("etcd_server_healthchecks_total", .counter, "How often each check was made.", totals)
    }

    private mutating func addStore(_ member: MemberStats) {
        let counts = member.store
        self.gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes of the database.", Double(member.databaseBytes))
        let inUse = Double(member.databaseBytesInUse)
        self.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes of the database that are in use.", inUse)
        self.counter("etcd_mvcc_range_total", "Ranges asked for.", member.counts.ranges)
        self.counter("etcd_mvcc_put_total", "Keys put.", counts.puts)
        self.counter("etcd_mvcc_delete_total", "Deletions.", counts.deletions)
        self.counter("etcd_mvcc_txn_total", "Transactions of several operations.", counts.txns)
        let debugging = "etcd_debugging_mvcc_"
        // The same under its older name, which Zabbix's template asks for.
        self.counter(debugging + "range_total", "Ranges asked for.", member.counts.ranges)
        self.gauge(debugging + "current_revision", "The store's revision.", Double(member.revision))
        self.gauge(debugging + "compact_revision", "The revision of the last compaction.", Double(member.compactRevision))
        self.gauge(debugging + "keys_total", "Keys that are there.", Double(counts.keys))
        self.gauge(debugging + "total_put_size_in_bytes", "Bytes of keys and values put.", Double(counts.putBytes))
        self.counter(debugging + "db_compaction_keys_total", "Rows that compactions removed.", counts.rowsCompacted)
        self.counter(debugging + "events_total", "Events sent to watches.", counts.events)
        self.gauge(debugging + "pending_events_total", "Watches with events to be sent.", Double(member.waitingWatches))
        self.gauge(debugging + "watch_stream_total", "Open watch streams.", Double(member.watchStreams))
        self.gauge(debugging + "watcher_total", "Open watches.", Double(member.watches))
        self.gauge(debugging + "slow_watcher_total", "Watches that read history.", Double(member.slowWatches))
        self.counter("etcd_debugging_lease_granted_total", "Leases granted.", counts.leasesGranted)
        self.counter("etcd_debugging_lease_revoked_total", "Leases revoked.", counts.leasesRevoked)
        self.counter("etcd_debugging_lease_renewed_total", "Leases renewed.", counts.leasesRenewed)
    }

    private mutating func addDisk(_ disk: DiskMeter.Stats) {
        self.histogram("etcd_disk_wal_fsync_duration_seconds", "How long the log's syncs took.", disk.logSync)
        let commits = disk.databaseCommit
        self.histogram("etcd_disk_backend_commit_duration_seconds", "How long the database's commits took.", commits)
        self.gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log.", Double(disk.logBytes))
    }

    mutating func addPeers(_ stats: PeerMeter.Stats, of member: UInt64) {
        let peers = stats.peers.sorted { $0.key < $1.key }.map { (id: String($0.key, radix: 16), peer: $0.value) }
        func samples(_ label: String, _ value: (PeerMeter.Peer) -> UInt64) -> Samples {
            peers.map { ([(label, $0.id)], Double(value($0.peer))) }
        }
        let network = "etcd_network_"
        let (sent, received) = (samples("To") { $0.sentBytes }, samples("From") { $0.receivedBytes })
        self.family(network + "peer_sent_bytes_total", .counter, "Bytes sent to peers.", sent)
        self.family(network + "peer_received_bytes_total", .counter, "Bytes that came from peers.", received)
        let failures = samples("To") { $0.failures }
        self.family(network + "peer_sent_failures_total", .counter, "Messages that did not reach a peer.", failures)
        self.histograms(
            network + "peer_round_trip_time_seconds", "How long peers took to answer a probe.",
            peers.map { ([("To", $0.id)], $0.peer.roundTrip) })
        let local = String(member, radix: 16)
        self.family(
            network + "active_peers", .gauge, "Whether there is a connection to a peer.",
            peers.map { ([("Local", local), ("Remote", $0.id)], $0.peer.streams > 0 ? 1 : 0) })
        self.family(
            network + "disconnected_peers_total", .counter, "How often the last connection to a peer was lost.",
            peers.map { ([("Local", local), ("Remote", $0.id)], Double($0.peer.disconnections)) })
        let late = stats.lateHeartbeats
        self.counter("etcd_server_heartbeat_send_failures_total", "Heartbeats that this leader sent too late.", late)
        let snapshots = stats.snapshots
        self.histogram("etcd_disk_backend_snapshot_duration_seconds", "How long the database was read to be sent.", snapshots)
    }

    private mutating func addProcess(_ process: ProcessStats) {
        func add(_ name: String, _ help: String, _ value: Double?, _ kind: Kind = .gauge) {
            if let value { self.family(name, kind, help, [([], value)]) }
        }
        add("process_cpu_seconds_total", "Processor time used.", process.cpuSeconds, .counter)
        add("process_start_time_seconds", "When the process began, since 1970.", process.startSeconds)
        add("process_virtual_memory_bytes", "Address space in use.", process.virtualBytes)
        add("process_virtual_memory_max_bytes", "Address space that may be used.", process.maximumVirtualBytes)
        add("process_resident_memory_bytes", "Memory in use.", process.residentBytes)
        add("process_open_fds", "Open file descriptors.", process.openFiles)
        add("process_max_fds", "File descriptors that may be open.", process.maximumFiles)
        add("os_fd_used", "Open file descriptors.", process.openFiles)
        add("os_fd_limit", "File descriptors that may be open.", process.maximumFiles)
    }
}
