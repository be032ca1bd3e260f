import Backups
import Dispatch
import FakeBackupStore
import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing
import WALArchive
import Workers

@testable import ClusterState
@testable import Controller
@testable import ExecutorFixtures

@Suite("Work that does not wait for a bucket", .timeLimit(.minutes(1)))
struct BucketWaitTests {
    @Test("A new controller starts the archiver before it lists the archive, and decides on that listing")
    func archiverFirst() async throws {
        let site = try await SupervisedWorld(.managed, isInline: true)
        let wasArchiving = Mutex<Bool?>(nil)
        site.world.bucket.fail { [archives = site.archives, key = site.cluster.storeKey] operation, name in
            guard operation == .list, name.hasPrefix("archive/") else { return nil }
            wasArchiving.withLock { $0 = $0 ?? archives.isFollowing(key) }
            return nil
        }
        site.archives.begin()
        let observed = await site.executor.beginTurn(site.cluster)
        await site.archives.end()
        #expect(wasArchiving.withLock { $0 } == true)
        #expect(observed.archives.isCurrent && !observed.archives.segments.isEmpty)
    }

    @Test("A member is added while the cluster's record is uploaded")
    func recordDuringAddition() async throws {
        var site = try await SupervisedWorld(.managed, isInline: false)
        site.cluster.status.operation = OperationStatus(
            type: .scaleUp, step: "Provision", startedAt: site.world.clock.now(), intent: "Add a member.")
        let gate = DispatchSemaphore(value: 0)
        let isStored = Mutex(false)
        site.world.bucket.fail { operation, name in
            guard operation == .put, name.hasPrefix(".cluster") else { return nil }
            gate.wait()
            gate.signal()
            isStored.withLock { $0 = true }
            return nil
        }
        // The clock stands still, so a wait would not end.
        await site.executor.supervisor(of: site.cluster).records.run(
            .membersAndStore, for: site.cluster, ClusterPaths(site.cluster))
        gate.signal()
        try await waitUntil("the record is uploaded") { isStored.withLock { $0 } }
    }
}
