import ClusterState
import Platform
import Resources
import Testing

@testable import Controller

@Suite("The last hour of a cluster")
struct TrendBufferTests {
    private var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
    private var buffer = TrendBuffer()

    @Test("It stays bounded, and keeps the highest lag between two samples")
    mutating func bounded() {
        self.cluster.status.leader = "orders-1"
        for second in stride(from: Int64(0), through: 36_000, by: 5) {
            self.cluster.status.revision = 10 * second
            self.cluster.status.backup.archiveLag = ArchiveLag(revisions: 0, seconds: second % 15)
            self.buffer.add(self.cluster, [:], at: Timestamp(seconds: second))
        }
        #expect(self.buffer.samples.count == 241)
        #expect(self.buffer.samples.allSatisfy { $0.revisionsPerMinute == 600 && $0.archiveLagSeconds == 10 })
        self.buffer.add(self.cluster, [:], at: Timestamp(seconds: 7))
        #expect(self.buffer.samples.map(\.revisionsPerMinute) == [nil])
    }

    @Test("Neither a restore nor a time without a leader has a write rate")
    mutating func unknownRate() {
        let steps: [(id: String, leader: String?)] = [("a", "m"), ("a", "m"), ("b", "m"), ("b", nil), ("b", "m"), ("b", "m")]
        for (index, step) in steps.enumerated() {
            self.cluster.status.clusterID = step.id
            self.cluster.status.leader = step.leader
            self.cluster.status.revision += 15
            self.buffer.add(self.cluster, [:], at: Timestamp(seconds: 15 * Int64(index)))
        }
        #expect(self.buffer.samples.map(\.revisionsPerMinute) == [nil, 60, nil, nil, nil, 60])
    }

    @Test("Sync latency comes from the syncs between two scrapes, and expires with them")
    mutating func syncLatency() {
        for (now, scraped, slow): (Int64, Int64, Double) in [(0, 0, 0), (15, 15, 100), (30, 15, 100), (90, 15, 100)] {
            var metrics = MemberMetrics(time: Timestamp(seconds: scraped))
            metrics.logSyncs = Distribution(
                count: 1e6 + slow, sum: 0,
                buckets: [.init(upperBound: 0.1, count: 1e6), .init(upperBound: 0.2, count: 1e6 + slow)])
            self.buffer.add(self.cluster, ["orders-1": metrics], at: Timestamp(seconds: now))
        }
        #expect(self.buffer.samples.map(\.syncMicroseconds) == [nil, 199_000, 199_000, nil])
    }
}
