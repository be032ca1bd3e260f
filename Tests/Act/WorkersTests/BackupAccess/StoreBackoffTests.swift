import Backups
import Platform
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import WALArchive
@testable internal import Workers

@Suite("Requests to a backup store that keep failing")
struct StoreBackoffTests {
    @Test("Listings back off to one in 30 s")
    func listings() async {
        let clock = TestClock()
        let count = Mutex(0)
        let listings = RemoteListings(WorkerGroup(Scheduler(clock: clock)))
        let owner = SnapshotOwner(uid: "u1", key: "default/orders", clusterID: nil)
        for _ in 0..<600 {
            _ = await listings.listing(of: .s3(S3Location(bucket: "etcd")), for: owner) { () throws(BackupError) in
                count.withLock { $0 += 1 }
                throw BackupError(.denied, "AccessDenied")
            }
            clock.advance(by: .seconds(1))
        }
        let requests = count.withLock { $0 }
        #expect(requests == 22)
    }

    @Test("Uploads that are refused wait longer than those that get no response")
    func uploads() {
        for (code, cap) in [(BackupError.Code.unavailable, 16), (.denied, 120), (.full, 120)] {
            var state = SentArchiveState(bucket: "s3://etcd", spool: "/spool")
            for _ in 0..<10 { state.receive(ArchiveError(wrapping: BackupError(code, "no")), at: Timestamp(seconds: 0)) }
            #expect(state.retryDelay == .seconds(cap))
            state.receive(ArchiveSender.Delivery(), at: Timestamp(seconds: 1))
            #expect(state.retryDelay == .zero)
        }
    }
}
