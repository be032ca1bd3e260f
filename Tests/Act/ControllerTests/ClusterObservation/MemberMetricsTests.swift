import Platform
import Resources
import Testing

@testable import ClusterState
@testable internal import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("What members' metrics say")
struct MemberMetricsTests {
    private static let start = Timestamp(seconds: 1_800_000_000)

    private static func read(_ text: String) -> MemberMetrics { MemberMetrics(metrics: Array(text.utf8), at: Self.start) }

    /// Lines of a histogram, as etcd writes them.
    private static func histogram(_ name: String, _ counts: [(String, Int)], sum: Double, label: String = "") -> String {
        let buckets = counts.map { "\(name)_bucket{\(label)le=\"\($0.0)\"} \($0.1)\n" }.joined()
        let labels = label.isEmpty ? "" : "{\(label.dropLast())}"
        return buckets + "\(name)_sum\(labels) \(sum)\n\(name)_count\(labels) \(counts.last?.1 ?? 0)\n"
    }

    /// As a member has it, in short.
    private static let text =
        """
        # HELP etcd_server_leader_changes_seen_total Leaders.
        # TYPE etcd_server_leader_changes_seen_total counter
        etcd_server_leader_changes_seen_total 3
        etcd_server_heartbeat_send_failures_total 4
        etcd_server_proposals_failed_total 5
        etcd_server_proposals_pending 6
        etcd_server_slow_apply_total 7
        etcd_server_slow_read_indexes_total 8
        etcd_mvcc_db_total_size_in_bytes 20480
        etcd_mvcc_db_total_size_in_use_in_bytes 16384
        etcd_server_quota_backend_bytes 2.147483648e+09
        process_cpu_seconds_total 0.16
        process_resident_memory_bytes 2.902016e+07
        grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1

        """
        + Self.histogram("etcd_disk_wal_fsync_duration_seconds", [("0.001", 4), ("0.002", 8), ("+Inf", 10)], sum: 0.03)
        + Self.histogram("etcd_disk_backend_commit_duration_seconds", [("0.004", 1), ("+Inf", 1)], sum: 0.003)
        + Self.histogram(
            "etcd_network_peer_round_trip_time_seconds", [("0.0001", 0), ("+Inf", 2)], sum: 0.5, label: "To=\"79da\",")

    @Test("Each figure is read by etcd's name for it")
    func reads() throws {
        let metrics = Self.read(Self.text)
        #expect(metrics.time == Self.start)
        #expect(
            [
                metrics.leaderChanges, metrics.lateHeartbeats, metrics.failedProposals, metrics.pendingProposals,
                metrics.slowApplies, metrics.slowReads,
            ] == [3, 4, 5, 6, 7, 8])
        #expect([metrics.databaseBytes, metrics.databaseBytesInUse, metrics.quotaBytes] == [20_480, 16_384, 2_147_483_648])
        #expect(metrics.cpuSeconds == 0.16 && metrics.residentBytes == 29_020_160)
        #expect(metrics.logBytes == nil && metrics.diskBytes == nil && metrics.diskFreeBytes == nil)
        let syncs = try #require(metrics.logSyncs)
        #expect(syncs.count == 10 && syncs.sum == 0.03 && syncs.buckets.map(\.count) == [4, 8, 10])
        #expect(syncs.buckets.map(\.upperBound) == [0.001, 0.002, .infinity])
        #expect(metrics.backendCommits?.count == 1)
        #expect(metrics.roundTrips.mapValues(\.mean) == ["79da": 0.25])
    }

    @Test(
        "What is damaged or senseless stays unknown",
        arguments: [
            "NaN", "-1", "+Inf", "1e300", "", "many", "{ 3", "{} ", "{a} 3", "{a=\"1\" 3", "{a=\"1\"b=\"2\"} 3",
            "{a=\"1\",a=\"2\"} 3", "{a=\"\\", "{\(String(repeating: "a", count: 5000))=\"1\"} 3",
        ])
    func damaged(value: String) {
        #expect(Self.read("etcd_server_slow_apply_total\(value.hasPrefix("{") ? "" : " ")\(value)\n") == Self.read(""))
    }

    @Test("Labels may have quotation marks, spaces and a last comma; a time may follow")
    func labels() {
        var samples: [MetricSample] = []
        MetricSample.read(Array(" a{ x = \"1\\\"}\\n\\\\\" , y=\"\",}\t2 1700000000\r\n\nb 1\na 3".utf8), of: ["a"]) {
            samples.append($0)
        }
        #expect(samples.map(\.labels) == [["x": "1\"}\n\\", "y": ""], [:]] && samples.map(\.value) == [2, 3])
    }

    @Test("Buckets that contradict each other are no distribution")
    func contradictions() {
        let name = "etcd_disk_wal_fsync_duration_seconds"
        #expect(Self.read(Self.histogram(name, [("1", 4), ("2", 3), ("+Inf", 5)], sum: 1)).logSyncs == nil)
        #expect(Self.read("\(name)_bucket{le=\"1\"} 1\n\(name)_count 0\n\(name)_sum 1\n").logSyncs == nil)
        #expect(Self.read("\(name)_bucket{le=\"1\"} 1\n\(name)_sum 1\n").logSyncs == nil)
        // Some leave the last one out: it is the count.
        #expect(Self.read("\(name)_bucket{le=\"1\"} 1\n\(name)_count 2\n\(name)_sum 1\n").logSyncs?.buckets.count == 2)
    }

    @Test("Whatever a stranger answers, figures are numbers that can be counted with", arguments: 0..<40 as Range<UInt64>)
    func hostile(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var bytes = Array(Self.text.utf8)
        for _ in 0..<40 {
            let index = Int.random(in: bytes.indices, using: &random)
            switch Int.random(in: 0..<3, using: &random) {
            case 0: bytes[index] = UInt8.random(in: 0...255, using: &random)
            case 1: bytes.remove(at: index)
            default: bytes.insert(contentsOf: bytes[index...].prefix(30), at: index)
            }
        }
        let metrics = MemberMetrics(metrics: bytes, at: Self.start)
        for value in [metrics.databaseBytes, metrics.quotaBytes, metrics.slowApplies].compactMap(\.self) {
            #expect(value >= 0 && Int64(value) >= 0, "seed \(seed)")
        }
        for distribution in [metrics.logSyncs, metrics.backendCommits].compactMap(\.self) + metrics.roundTrips.values {
            #expect(distribution.quantile(0.99).map { $0.isFinite && $0 >= 0 } ?? true, "seed \(seed)")
        }
    }

    // MARK: Distributions

    private static func distribution(_ counts: [Double], sum: Double = 1) -> Distribution {
        let bounds = [1, 2, 4, Double.infinity]
        return Distribution(
            count: counts.last ?? 0, sum: sum, buckets: zip(bounds, counts).map { .init(upperBound: $0, count: $1) })
    }

    @Test("Quantiles are what Prometheus says")
    func quantiles() throws {
        let some = Self.distribution([10, 30, 40, 50])
        #expect(some.quantile(0.1) == 0.5)
        #expect(some.quantile(0.4) == 1.5)
        #expect(some.quantile(0.8) == 4)
        // Beyond the last bound nothing is known.
        #expect(some.quantile(0.99) == 4 && some.quantile(1) == 4)
        #expect(Self.distribution([0, 0, 0, 0]).quantile(0.5) == nil && Self.distribution([0, 0, 0, 0]).mean == nil)
        #expect(Self.distribution([0, 0, 4, 4]).quantile(0) == 2)
    }

    @Test("What was counted between two looks; after a restart that is not known")
    func since() {
        let (before, now) = (Self.distribution([1, 2, 3, 4], sum: 1), Self.distribution([1, 4, 6, 9], sum: 3))
        #expect(now.since(before) == Self.distribution([0, 2, 3, 5], sum: 2))
        #expect(before.since(now) == nil)
        var other = before
        other.buckets.removeFirst()
        #expect(now.since(other) == nil)
    }

    // MARK: History

    private static func history(every seconds: Double, for hours: Double, seed: UInt64) -> MetricsHistory {
        var (history, random, time) = (MetricsHistory(), SeededRandom(seed: seed), 0.0)
        while time < hours * 3600 {
            time += seconds + Double.random(in: 0...2, using: &random)
            var metrics = MemberMetrics(time: Self.start + .milliseconds(Int64(time * 1000)))
            (metrics.databaseBytes, metrics.logSyncs) = (time, Self.distribution([time, time, time, time]))
            history.add(metrics)
        }
        return history
    }

    @Test("A day is covered, and the last minutes are dense", arguments: 1...4 as ClosedRange<UInt64>)
    func thinned(seed: UInt64) throws {
        let history = Self.history(every: 15, for: 50, seed: seed)
        let latest = try #require(history.latest)
        let ages = history.samples.map { (latest.time - $0.time).inSeconds }
        #expect(ages.count == MetricsHistory.capacity && ages.first ?? 0 >= 24 * 3600)
        #expect(ages == ages.sorted(by: >) && Set(ages).count == ages.count)
        #expect(ages.count { $0 <= 300 } >= 17)
        for (older, younger) in zip(ages, ages.dropFirst()) {
            #expect(older - younger <= max(18, 0.4 * older), "a gap from \(older) to \(younger) s ago, seed \(seed)")
        }
        // Only the newest have distributions: they take the most room.
        #expect(zip(ages, history.samples).allSatisfy { ($1.logSyncs != nil) == ($0 <= 600) })
    }

    @Test("The same figures in several turns are one sample")
    func repeated() {
        var history = MetricsHistory()
        for nanoseconds in 0..<5 { history.add(MemberMetrics(time: Self.start + .nanoseconds(nanoseconds))) }
        history.add(MemberMetrics(time: Self.start - .seconds(60)))
        #expect(history.samples.map(\.time) == [Self.start])
    }

    @Test("What rose in a time, where one look found nothing; not after a restart")
    func increase() {
        func history(_ values: [Double?]) -> MetricsHistory {
            MetricsHistory(
                values.enumerated().map { index, value in
                    var metrics = MemberMetrics(time: Self.start + .seconds(15 * index))
                    metrics.slowApplies = value
                    metrics.logSyncs = value.map { Self.distribution([0, 0, $0, $0], sum: $0) }
                    return metrics
                })
        }
        let some = history([1, 2, nil, 4, 7, nil])
        #expect(some.increase(\.slowApplies, over: .seconds(15)) == 3)
        #expect(some.increase(\.slowApplies, over: .seconds(30)) == 5)
        #expect(some.distribution(\.logSyncs, over: .seconds(60))?.count == 6)
        #expect(some.increase(\.slowApplies, over: .seconds(61)) == nil)
        #expect(some.increase(\.slowReads, over: .zero) == nil)
        #expect(history([5, 1]).increase(\.slowApplies, over: .seconds(15)) == nil)
    }

    @Test("Turns remember figures while members have places, and follow a clock that is set")
    func remembered() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.status.members.count == 3 })
        var input = play.input
        for member in ["orders-1", "gone"] { input.observed.metrics[member] = MemberMetrics(time: play.now) }
        let first = decide(input)
        #expect(first.memory.metrics.mapValues { $0.samples.map(\.time) } == ["orders-1": [play.now]])
        input.memory = first.memory
        input.memory.follow(now: play.now + .seconds(3600), uptime: play.now - Timestamp(seconds: 0))
        #expect(input.memory.metrics["orders-1"]?.latest?.time == play.now + .seconds(3600))
        input.observed = ObservedCluster()
        input.observed.runtimeFailure = "the machine does not answer"
        #expect(decide(input).memory.metrics.count == 1)
        input.observed.runtimeFailure = nil
        #expect(decide(input).memory.metrics.isEmpty)
    }
}
