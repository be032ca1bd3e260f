import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import Workers

@Suite("The job queue")
struct JobQueueTests {
    /// Launches nothing by itself: the test runs each job's work.
    private final class ManualExecutor: JobExecutor, JobHandle {
        let launched = Mutex<[@Sendable () async -> Void]>([])
        var count: Int { self.launched.withLock(\.count) }

        func launch(_ action: Action, _ work: @escaping @Sendable () async -> Void) -> any JobHandle {
            self.launched.withLock { $0.append(work) }
            return self
        }

        func run(_ index: Int) async { await self.launched.withLock { $0[index] }() }
        func cancel() {}
        func wait() async {}
    }

    private let executor = ManualExecutor()
    private let clock = TestClock()

    private static func cluster(_ number: Int, uid: String = "u") -> EtcdCluster {
        var metadata = ObjectMeta(name: "c\(number)")
        metadata.uid = uid
        return EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())
    }

    private func runner(starting count: Int, _ kind: JobKind) -> JobQueue {
        let runner = JobQueue(executor: self.executor, clock: self.clock) { _ in }
        for number in 0..<count {
            runner.start(.discardStagedData, as: kind, on: Self.cluster(number)) { _ in .success(.done) }
        }
        return runner
    }

    @Test("Verifications run one at a time, and waiting in the queue is no stall")
    func queue() async {
        let runner = self.runner(starting: 3, .verification)
        self.clock.advance(by: .seconds(9))
        let queued = runner.poll(Self.cluster(1)).running[.verification]
        #expect(self.executor.count == 1 && queued?.isQueued == true && queued?.idleTime == .zero)
        await self.executor.run(0)
        #expect(self.executor.count == 2)
        #expect(runner.poll(Self.cluster(0)).completed.map(\.result) == [.success(.done)])
        #expect(runner.poll(Self.cluster(0)).completed.isEmpty)
        // A cancelled job frees its place even if it never ends.
        runner.cancel([.verification], of: Self.cluster(1).storeKey)
        #expect(self.executor.count == 3)
    }

    @Test("Snapshots that hang do not hold up those of other clusters")
    func hungSnapshots() {
        let runner = self.runner(starting: 9, .snapshot)
        #expect(self.executor.count == 8)
        self.clock.advance(by: .seconds(10))
        #expect(runner.poll(Self.cluster(8)).running[.snapshot]?.isQueued == false)
    }

    @Test("Twenty hung stores delay a healthy cluster's job by seconds", arguments: [JobKind.snapshot, .verification])
    func hungStores(kind: JobKind) async throws {
        let runner = self.runner(starting: 0, kind)
        for number in 0...20 {
            let probe: StoreProbe = { [clock] in if number < 20 { try? await clock.sleep(for: .seconds(3600)) } }
            runner.start(.discardStagedData, as: kind, on: Self.cluster(number), probe: probe) { _ in .success(.done) }
        }
        let limit = self.executor.count
        self.clock.advance(by: JobSlots.probeTimeout)
        #expect(runner.poll(Self.cluster(20)).running[kind]?.isQueued == true)
        self.clock.advance(by: JobSlots.probeTimeout)
        try await waitUntil("the healthy job runs") { runner.poll(Self.cluster(20)).running[kind]?.isQueued == false }
        #expect(self.executor.count == limit + 1)
        try await self.clock.waitForSleepers(20)
        self.clock.advance(by: .seconds(3600))
    }

    @Test("Stalled jobs do not pile up", arguments: [(JobKind.snapshot, 32), (.verification, 4)])
    func stalledJobs(kind: JobKind, limit: Int) {
        let runner = self.runner(starting: 40, kind)
        for _ in 0..<10 {
            self.clock.advance(by: .seconds(10))
            _ = runner.poll(Self.cluster(39))
        }
        #expect(self.executor.count == limit)
    }

    @Test("Namespaces take turns")
    func namespaces() async {
        let runner = self.runner(starting: 5, .verification)
        var other = Self.cluster(0)
        other.metadata.namespace = "other"
        runner.start(.discardStagedData, as: .verification, on: other) { _ in .success(.done) }
        await self.executor.run(0)
        #expect(runner.poll(other).running[.verification]?.isQueued == false)
    }

    @Test("The result of a cancelled job, or of an earlier cluster of the same name, is dropped")
    func lateResults() async {
        let runner = self.runner(starting: 2, .restore)
        runner.cancel([.restore], of: Self.cluster(0).storeKey)
        await self.executor.run(0)
        await self.executor.run(1)
        #expect(runner.poll(Self.cluster(0)).completed.isEmpty)
        #expect(runner.poll(Self.cluster(1, uid: "new")).completed.isEmpty)
    }
}
