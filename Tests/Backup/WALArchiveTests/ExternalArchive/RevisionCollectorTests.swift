import EtcdWire
import Testing

@testable import WALArchive

@Suite struct RevisionCollectorTests {
    private func response(_ revisions: Int64..., isFragment: Bool = false, clusterID: UInt64 = 7) -> WatchResponse {
        WatchResponse(
            header: ResponseHeader(clusterID: clusterID), fragment: isFragment,
            events: revisions.map { WatchEvent(kv: KeyValue(key: [1], modRevision: $0)) })
    }

    @Test("The size limit never splits a revision")
    func fragments() {
        var collector = RevisionCollector(after: 1, through: 9, of: 7, maxBytes: 1)
        collector.receive(self.response(2, 2, isFragment: true))
        #expect(!collector.isDone && collector.records == [])
        collector.receive(self.response(2, 3, isFragment: true))
        #expect(collector.isDone && collector.records.map(\.events.count) == [3])
    }

    @Test("Only the revisions before a skipped one are kept")
    func skipped() {
        var collector = RevisionCollector(after: 1, through: 9, of: 7)
        collector.receive(self.response(2, 3, 5, 6))
        #expect(collector.failure == .skipped && collector.records.map(\.revision) == [2, 3])
    }

    @Test("Another cluster's events are not kept")
    func otherCluster() {
        var collector = RevisionCollector(after: 1, through: 9, of: 7)
        collector.receive(self.response(2, clusterID: 8))
        #expect(collector.failure == .otherCluster && collector.records == [])
    }
}
