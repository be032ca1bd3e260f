import Backups
import Runtimes
import Testing

@testable internal import BackupJobs

@Suite("Clusters' records in backup stores")
struct SentRecordTests {
    @Test("One is written at a time, again a while after a failure, and not once it is there")
    func written() {
        func sent(_ object: String) -> SentRecords.Sent {
            let record = ClusterRecord(cluster: "default/orders", uid: "u1", term: 0, object: object, authorities: nil)
            return SentRecords.Sent(record: record, place: .directory("/backups"))
        }
        let records = SentRecords()
        let (first, second) = (sent("1"), sent("2"))
        #expect(records.begin(first, now: .zero))
        #expect(!records.begin(second, now: .seconds(60)))
        records.end(first, isKept: false, now: .seconds(60))
        #expect(!records.begin(first, now: .seconds(64)))
        #expect(records.begin(first, now: .seconds(65)))
        records.end(first, isKept: true, now: .seconds(66))
        #expect(!records.begin(first, now: .seconds(99)))
        #expect(records.begin(second, now: .seconds(66)))
    }
}
