import Backups
import Platform
import Testing

@Suite struct HibernationRecordTests {
    private let record = HibernationRecord(clusterID: "a1", raftIndex: 42, since: Timestamp(seconds: 1_800_000_000))

    @Test func aStoredRecordIsReadUntilItIsWithdrawn() throws {
        let sample = """
            {
              "apiVersion": "quorate.dev/v1alpha1",
              "kind": "HibernationRecord",
              "clusterID": "a1",
              "raftIndex": "42",
              "since": "2027-01-15T08:00:00Z",
              "checksum": "02cb1824ba6e53181914a87c6d4db8f0d59e8d7b9cec1e10c60413c6277dd61a"
            }

            """
        let files = DirectoryFiles(path: "/backups", disk: SimulatedDisk(seed: 1)) { _ in nil }
        try files.put(".hibernation.orders.json", Array(sample.utf8), if: .always)
        #expect(try HibernationRecord.read(of: "orders", in: files) == self.record)
        #expect(try HibernationRecord.remove(of: "orders", from: files))
        #expect(try HibernationRecord.read(of: "orders", in: files) == nil)
        try self.record.write(of: "orders", to: files)
        #expect(try HibernationRecord.read(of: "orders", in: files) == self.record)
    }

    @Test(arguments: ["a1", "b2"], [41, 42, 43] as [UInt64]) func itCountsOnlyAtItsEntry(timeline: String, last: UInt64) {
        var path = RecoveryPath(clusterID: timeline)
        path.segments = [SegmentSummary(directory: "", name: "", clusterID: timeline, after: 0, last: last)]
        #expect(self.record.matches(path) == (timeline == "a1" && last == 42))
    }
}
