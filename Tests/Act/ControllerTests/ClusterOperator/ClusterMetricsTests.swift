import Backups
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("What the metrics tell of a cluster")
struct ClusterMetricsTests {
    private let registry = MetricsRegistry()
    private let metrics = ClusterMetricsSource(clock: TestClock(now: Timestamp(seconds: 1000)), host: "cp-2")

    init() {
        _ = ControllerMetrics(self.registry)
        self.registry.add { [metrics] in metrics.read() }
    }

    private var lines: [String] { self.registry.render().split(separator: "\n").map(String.init) }

    /// The metrics that are declared, and those of them that have a value.
    private var declared: Set<String> {
        Set(self.lines.filter { $0.hasPrefix("# TYPE ") }.map { String($0.split(separator: " ")[2]) })
    }

    private var valued: Set<String> {
        Set(self.lines.filter { !$0.hasPrefix("#") }.map { String($0.prefix { $0 != " " && $0 != "{" }) })
    }

    @Test("The last turn's status is known for that cluster alone, and only while the controller leads")
    func latestStatus() {
        let stored = self.cluster()
        #expect(self.metrics.latestStatus(of: stored) == nil)
        var measured = stored
        measured.status.backup.copies[0].recoveryWindow?.latest = Timestamp(seconds: 999)
        self.metrics.show(measured)
        #expect(self.metrics.latestStatus(of: stored) == measured.status)
        var successor = stored
        successor.metadata.uid = "successor"
        #expect(self.metrics.latestStatus(of: successor) == nil)
        self.metrics.forgetAll()
        #expect(self.metrics.latestStatus(of: stored) == nil)
    }

    /// All that a status can have. No word of `secret` may show.
    private func cluster(_ name: String = "orders", namespace: String = "default", secret: String = "") -> EtcdCluster {
        var metadata = ObjectMeta(name: name)
        metadata.namespace = namespace
        var cluster = EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())
        cluster.spec.replicas = 3
        var member = MemberStatus(name: "\(name)-1")
        (member.state, member.dbSize, member.errors) = (.ready, 4096, [secret])
        (member.endpoint, member.dataDirectory) = (secret, secret)
        cluster.status.members = [member]
        cluster.status.conditions = [
            Condition(
                type: "Quorate", status: .true, reason: ConditionReason(secret), message: secret, observedGeneration: 1,
                lastTransitionTime: Timestamp(seconds: 1))
        ]
        cluster.status.backup.lastSnapshot = SnapshotArtifact(
            uri: secret, sizeBytes: 1, sha256: secret, revision: 1, raftIndex: 1, raftTerm: 1, clusterID: secret,
            takenAt: Timestamp(seconds: 400), member: secret)
        cluster.status.backup.lastVerified = Timestamp(seconds: 500)
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.archive = ArchiveSpec()
        cluster.status.backup.archiveLag = ArchiveLag(revisions: 40, seconds: 7)
        cluster.status.backup.oldestSnapshot = Timestamp(seconds: 100)
        cluster.status.backup.recoveryWindow = RecoveryWindow(
            earliest: Timestamp(seconds: 300), latest: Timestamp(seconds: 600))
        cluster.status.backup.recoveryWindow?.byRevision = RevisionWindow(revision: 1, time: Timestamp(seconds: 200))
        var copy = BackupCopyStatus(name: "offsite", store: secret)
        (copy.ready, copy.message, copy.lagSeconds) = (.true, secret, 9)
        copy.recoveryWindow = cluster.status.backup.recoveryWindow
        cluster.status.backup.copies = [copy]
        cluster.status.backup.findings = [BackupFinding(.warning, "RetentionPaused", secret)]
        cluster.status.backup.verification = VerificationStatus()
        cluster.status.backup.verification?.proofs = [
            SnapshotVerification(
                snapshot: secret, number: 1, takenAt: Timestamp(seconds: 400), revision: 1, result: .compared,
                time: Timestamp(seconds: 500), restoreMilliseconds: 2500, message: secret)
        ]
        (cluster.status.backup.failedSnapshots, cluster.status.backup.lastFailure) = (2, secret)
        cluster.status.tls = TLSStatus()
        cluster.status.tls?.certificateExpiry = Timestamp(seconds: 900)
        return cluster
    }

    /// All that a member can measure.
    private func measured(at seconds: Int64 = 990) -> [String: MetricsHistory] {
        var metrics = MemberMetrics(time: Timestamp(seconds: seconds))
        let times = Distribution(
            count: 5, sum: 0.75, buckets: [.init(upperBound: 0.5, count: 4), .init(upperBound: .infinity, count: 5)])
        (metrics.logSyncs, metrics.backendCommits, metrics.roundTrips) = (times, times, ["a2": times, "ff": times])
        (metrics.leaderChanges, metrics.lateHeartbeats, metrics.failedProposals, metrics.pendingProposals) = (1, 2, 3, 4)
        (metrics.slowApplies, metrics.slowReads, metrics.quotaBytes, metrics.logBytes) = (5, 6, 7, 8)
        (metrics.diskFreeBytes, metrics.diskBytes, metrics.cpuSeconds, metrics.residentBytes) = (9, 10, 11.5, 12)
        return ["orders-1": MetricsHistory([metrics])]
    }

    @Test("A failed drill has a series only while it is scheduled")
    func failedDrill() {
        let drills = DrillMetrics()
        var drill = EtcdDrill(metadata: ObjectMeta(name: "weekly"), spec: EtcdDrillSpec(clusterRef: "orders", steps: []))
        drill.status.phase = .failed
        drills.update([drill])
        #expect(drills.read().samples.isEmpty)
        drill.spec.schedule = "0 5 * * 1"
        drills.update([drill])
        #expect(drills.read().samples == [Metric.Sample(["orders", "default", "weekly"], .number(1))])
    }

    @Test("Every metric that is declared has a value, once a cluster with all of it was looked at")
    func all() {
        self.metrics.show(self.cluster(), self.measured())
        var standby = self.cluster("orders-west")
        standby.status.standby = StandbyStatus()
        standby.status.standby?.lagSeconds = 3
        self.metrics.show(standby, [:])
        var external = self.cluster("cp")
        external.status.backup.writer = BackupWriter(uid: "u", term: 4, host: "cp-1", isPassive: true)
        external.status.backup.writer?.stoppedHosts = ["cp-3"]
        self.metrics.show(external)
        #expect(!self.lines.contains { $0.hasPrefix("quorate_backup_copy_") && $0.contains("orders-west") })
        #expect(self.declared == Set(Metric.all.map(\.name)))
        // The controller's own turns and its drills fill these.
        let own: Set = ["quorate_reconcile_duration_seconds", "quorate_reconcile_errors_total", "quorate_drill_failed"]
        let silent = self.declared.filter { name in !self.valued.contains(name) && !self.valued.contains("\(name)_count") }
        #expect(silent == own)
        let labels = #"{cluster="orders",namespace="default"}"#
        for line in [
            "quorate_backup_last_success_timestamp_seconds\(labels) 400",
            "quorate_backup_last_verified_timestamp_seconds\(labels) 500",
            "quorate_backup_restore_duration_seconds\(labels) 2.5",
            "quorate_backup_recovery_window_start_timestamp_seconds\(labels) 300",
            "quorate_backup_recovery_window_end_timestamp_seconds\(labels) 600",
            "quorate_backup_revision_window_start_timestamp_seconds\(labels) 200",
            "quorate_backup_archive_lag_seconds\(labels) 7", "quorate_backup_archive_max_lag_seconds\(labels) 5",
            "quorate_backup_failures_total\(labels) 2", "quorate_cluster_certificate_expiry_timestamp_seconds\(labels) 900",
            #"quorate_member_database_size_bytes{cluster="orders",namespace="default",member="orders-1"} 4096"#,
            #"quorate_backup_host_term{cluster="cp",namespace="default",uid="u",backup_host="cp-2",role="standby"} 4"#,
            #"quorate_backup_host_ready{cluster="cp",namespace="default",backup_host="cp-1"} 1"#,
            #"quorate_backup_host_ready{cluster="cp",namespace="default",backup_host="cp-3"} 0"#,
        ] { #expect(self.lines.contains(line), "\(line)") }
    }

    @Test("A condition has a series for each status, of which one is 1")
    func conditions() {
        self.metrics.show(self.cluster())
        let name = #"quorate_cluster_condition{cluster="orders",namespace="default",type="Quorate",status="#
        #expect(
            self.lines.filter { $0.hasPrefix("quorate_cluster_condition{") } == [
                #"\#(name)"false"} 0"#, #"\#(name)"true"} 1"#, #"\#(name)"unknown"} 0"#,
            ])
    }

    @Test("What members measure is told by the member's name, and by the peer's, as long as it is news")
    func measures() {
        var cluster = self.cluster()
        var peer = MemberStatus(name: "orders-2")
        peer.id = "a2"
        cluster.status.members.append(peer)
        self.metrics.show(cluster, self.measured())
        let labels = #"cluster="orders",namespace="default",member="orders-1""#
        for line in [
            "quorate_member_wal_fsync_duration_seconds_bucket{\(labels),le=\"0.5\"} 4",
            "quorate_member_wal_fsync_duration_seconds_bucket{\(labels),le=\"+Inf\"} 5",
            "quorate_member_wal_fsync_duration_seconds_sum{\(labels)} 0.75",
            "quorate_member_peer_round_trip_time_seconds_count{\(labels),peer=\"orders-2\"} 5",
            "quorate_member_peer_round_trip_time_seconds_count{\(labels),peer=\"ff\"} 5",
            "quorate_member_slow_apply_total{\(labels)} 5", "quorate_member_cpu_seconds_total{\(labels)} 11.5",
        ] { #expect(self.lines.contains(line), "\(line)") }
        #expect(!self.lines.contains { $0.hasPrefix("quorate_member_figures") && $0.contains("orders-2") })
        self.metrics.show(cluster, self.measured(at: 800))
        #expect(!self.lines.contains { $0.hasPrefix("quorate_member_slow_apply_total{") })
        #expect(self.lines.contains { $0.hasPrefix("quorate_member_database_size_bytes{") })
    }

    @Test("Only names and figures are told")
    func discretion() {
        self.metrics.show(self.cluster(secret: "hunter2"))
        #expect(!self.registry.render().contains("hunter2"))
    }

    @Test("What is no longer known has no series: a member that left, a cluster that has no certificates any more")
    func gone() {
        var cluster = self.cluster()
        self.metrics.show(cluster)
        cluster.status.members = [MemberStatus(name: "orders-2")]
        cluster.status.tls = nil
        self.metrics.show(cluster)
        #expect(!self.lines.contains { $0.contains("orders-1") })
        #expect(self.lines.contains { $0.contains("orders-2") })
        #expect(!self.valued.contains("quorate_cluster_certificate_expiry_timestamp_seconds"))
    }

    @Test("Clusters of one name in two namespaces have series each, and go one by one")
    func namespaces() {
        self.metrics.show(self.cluster(namespace: "one"))
        self.metrics.show(self.cluster(namespace: "two"))
        self.metrics.failed("one", "orders")
        #expect(self.lines.count { $0.hasPrefix("quorate_cluster_quorate{") } == 2)
        self.metrics.forget("one", "orders")
        let remaining = [#"quorate_cluster_monitored{cluster="orders",namespace="one",uid=""} 0"#]
        #expect(self.lines.filter { $0.contains(#"namespace="one""#) } == remaining)
        #expect(self.lines.count { $0.hasPrefix("quorate_cluster_quorate{") } == 1)
        self.metrics.failed("three", "never-seen")
        self.metrics.forgetAll()
        #expect(self.lines.filter { $0.contains("cluster=") } == remaining)
    }

    @Test("A deleted or replaced cluster and a drill's copy are exported as unmonitored, for an hour")
    func unmonitored() {
        let clock = TestClock()
        let metrics = ClusterMetricsSource(clock: clock)
        func isMonitored(_ values: [String: Double]) -> Bool {
            let samples = metrics.read().filter { $0.metric.name == Metric.isMonitored.name }.flatMap(\.samples)
            return samples.count == values.count
                && values.allSatisfy { samples.contains(Metric.Sample(["orders", "default", $0.key], .number($0.value))) }
        }
        var cluster = self.cluster()
        for uid in ["replaced", "deleted"] {
            cluster.metadata.uid = uid
            metrics.show(cluster)
        }
        #expect(isMonitored(["replaced": 0, "deleted": 1]))
        metrics.forget("default", "orders")
        cluster.metadata.uid = "copy"
        cluster.metadata.annotations[EtcdCluster.drillCopyAnnotation] = "orders"
        metrics.show(cluster)
        #expect(isMonitored(["replaced": 0, "deleted": 0, "copy": 0]))
        clock.advance(by: .seconds(3600))
        #expect(isMonitored([:]))
    }

    @Test("Turns that failed are counted until the cluster is gone")
    func errors() {
        for _ in 0..<2 { self.metrics.failed("default", "orders") }
        let series = #"quorate_reconcile_errors_total{kind="EtcdCluster",cluster="orders",namespace="default"} "#
        #expect(self.lines.contains("\(series)2"))
        self.metrics.forget("default", "orders")
        #expect(!self.lines.contains { $0.hasPrefix(series) })
    }

    @Test("The controller's own metrics are declared once")
    func own() {
        ControllerMetrics(self.registry).queueDepth.set(3)
        ControllerMetrics(self.registry).queueDepth.add(1)
        #expect(self.lines.contains("quorate_workqueue_depth 4"))
    }

    @Test("A snapshot that is given up is counted once")
    func failures() {
        var play = Play(replicas: 1)
        #expect(play.run { $0.isSettled })
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        play.memory.failures[ActionID(.takeSnapshot, ["s"])] = ClusterMemory.Failure(
            reason: .refused, message: "disk full", first: play.now, last: play.now, count: 3)
        #expect(play.run { $0.requests.snapshots.isEmpty })
        for _ in 0..<3 { play.step() }
        #expect(play.status.backup.failedSnapshots == 1)
        #expect(play.status.backup.lastVerified == nil && play.status.backup.oldestSnapshot == nil)
    }

    @Test("The status tells how old the oldest snapshot is, and when one was last verified")
    func backups() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 2
        }
        func isQuiet(_ play: Play) -> Bool { play.requests.snapshots.isEmpty && play.model.snapshots.count == 2 }
        #expect(play.run { $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        let first = try #require(play.model.snapshots.first).labels.takenAt
        #expect(play.status.backup.oldestSnapshot == first)
        #expect(try #require(play.status.backup.lastVerified) >= first)
        #expect(play.status.backup.failedSnapshots == 0)

        // Until the first one is removed, which the next turn sees.
        #expect(play.run { isQuiet($0) && $0.model.snapshots.first?.labels.takenAt != first })
        play.step()
        #expect(play.status.backup.oldestSnapshot == play.model.snapshots.first?.labels.takenAt)

        // A controller that was just started remembers nothing, and tells the same.
        let before = play.status.backup
        play.memory = ClusterMemory()
        play.step()
        #expect(play.status.backup.lastVerified == before.lastVerified)
    }
}
