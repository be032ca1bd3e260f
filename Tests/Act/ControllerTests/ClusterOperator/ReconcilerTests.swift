import EtcdWire
import Logging
import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable import Planning

/// A model cluster whose snapshots take as long as the test wants: they report the progress that it sends, until it finishes.
private final class SlowHands: ModelSupervisor {
    let clock = TestClock()
    let model = Mutex(ModelCluster(name: "orders"))
    let reports = AsyncStream.makeStream(of: ActionProgress.self)
    let reported = Atomic(0)
    let wasCancelled = Atomic(false)
    /// The failures of the next snapshots, the first one last.
    let failures = Mutex<[ActionError]>([])

    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        self.model.withLock { model in
            model.converge()
            return model.observe(cluster)
        }
    }

    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try await self.perform(action, on: cluster) { _ in }
    }

    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        if case .takeSnapshot = action {
            if let failure = self.failures.withLock({ $0.popLast() }) { throw failure }
            for await report in self.reports.stream {
                progress(report)
                self.reported.add(1, ordering: .sequentiallyConsistent)
            }
            self.wasCancelled.store(Task.isCancelled, ordering: .sequentiallyConsistent)
            try Task.checkCancellation()
        }
        return try self.model.withLock { try $0.perform(action, now: Timestamp(seconds: 1_800_000_000)) }
    }
}

@Suite("The reconciler", .timeLimit(.minutes(10)))
struct ReconcilerTests {
    private struct Bench {
        let store: EmbeddedStore
        let objects: ObjectStore
        let executor: SlowHands
        let reconciler: ClusterReconciler

        init() async throws {
            self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
            self.objects = ObjectStore(self.store)
            self.executor = SlowHands()
            self.reconciler = ClusterReconciler(
                objects: self.objects, supervisors: SupervisorTable(model: self.executor), clock: self.executor.clock,
                baseDirectory: "/",
                requests: ClusterReconciler.listedRequests(self.objects), zones: { _ in nil }, mayAct: { true },
                log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            var spec = EtcdClusterSpec()
            spec.replicas = 1
            _ = try await self.objects.create(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec))
        }

        func snapshot() async throws -> EtcdSnapshot? {
            try await self.objects.list(EtcdSnapshot.self).items.first
        }

        func turns(until isDone: (EtcdSnapshot?) -> Bool) async throws -> Bool {
            for _ in 0..<100 {
                if isDone(try await self.snapshot()) { return true }
                self.executor.clock.advance(by: .seconds(5))
                _ = try await self.reconciler.reconcile("default", "orders")
                await self.reconciler.waitForJobs()
            }
            return false
        }

        func cluster() async throws -> EtcdCluster { try #require(try await self.objects.list(EtcdCluster.self).items.first) }

        func turn(after time: Duration = .seconds(1)) async throws {
            self.executor.clock.advance(by: time)
            _ = try await self.reconciler.reconcile("default", "orders")
        }

        /// Requests a snapshot, and takes turns until its job is running.
        func startSnapshot() async throws {
            try await self.ask()
            for _ in 0..<100 where try await self.cluster().status.jobs.isEmpty { try await self.turn() }
            try #require(try await self.cluster().status.jobs.map(\.target) == ["s"])
        }

        func ask() async throws {
            let snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
            _ = try await self.objects.create(snapshot)
        }
    }

    @Test("While a snapshot is streamed, its object says how far it is and how long it will take")
    func progress() async throws {
        let bench = try await Bench()
        try await bench.startSnapshot()
        for part in 0...2 {
            bench.executor.reports.continuation.yield(
                ActionProgress(phase: "streaming", done: Int64(part) << 20, total: 4 << 20))
            try await waitUntil("it is reported") { bench.executor.reported.load(ordering: .sequentiallyConsistent) > part }
            try await bench.turn(after: .seconds(8))
        }
        let progress = "streaming: 50 % (2 MiB of 4 MiB), 128 KiB/s, about 16 s left"
        #expect(try await bench.snapshot()?.status.message == "\(progress), from orders-1")
        let job = try #require(try await bench.cluster().status.jobs.first)
        #expect(
            job.message == progress && job.doneBytes == 2 << 20 && job.totalBytes == 4 << 20 && job.bytesPerSecond == 128 << 10)
        bench.executor.reports.continuation.finish()
        #expect(try await bench.turns { $0?.status.phase == .succeeded })
        #expect(try await bench.snapshot()?.status.message == "")
        #expect(try await bench.cluster().status.jobs.isEmpty)
        try await bench.store.close()
    }

    @Test("While a snapshot hangs, a member that dies is started again; then the snapshot is cancelled")
    func hungSnapshot() async throws {
        let bench = try await Bench()
        try await bench.startSnapshot()
        bench.executor.reports.continuation.yield(ActionProgress(phase: "streaming", done: 512, total: nil))
        try await waitUntil("it is reported") { bench.executor.reported.load(ordering: .sequentiallyConsistent) == 1 }
        bench.executor.model.withLock { $0.change("orders-1") { $0.pid = nil } }
        try await bench.turn()
        #expect(bench.executor.model.withLock { $0.nodes[0].pid != nil })
        try await bench.turn(after: .seconds(60))
        #expect(try await bench.cluster().status.blocked.map(\.action) == ["TakeSnapshot s"])
        #expect(try await bench.cluster().status.jobs.map(\.message) == ["streaming: 512 B"])
        try await bench.turn(after: .seconds(60))
        try await waitUntil("the job is cancelled") { bench.executor.wasCancelled.load(ordering: .sequentiallyConsistent) }
        #expect(try await bench.cluster().status.conditions.first { $0.type == "BackupReady" }?.reason == "Stalled")
        try await bench.store.close()
    }

    @Test("A status that is not refreshed stops claiming health, until the next turn")
    func staleStatus() async throws {
        let bench = try await Bench()
        for _ in 0..<20 { try await bench.turn() }
        let (watchdog, key) = (StatusWatchdog(), try await bench.cluster().storeKey)
        func marked(inChecks count: Int) async -> Int {
            var marked = 0
            for _ in 0..<count { marked += await watchdog.check(bench.objects, now: bench.executor.clock.now()).count }
            return marked
        }
        watchdog.watch(key)
        #expect(await marked(inChecks: 6) == 0)
        watchdog.refreshed(key)
        #expect(await marked(inChecks: 6) == 0)
        #expect(await marked(inChecks: 6) == 1)
        let stale = try await bench.cluster()
        #expect(stale.status.phase == .degraded && stale.trouble(at: bench.executor.clock.now()) == "Status is stale")
        #expect(stale.status.conditions.first { $0.type == "Available" }?.reason == "StatusStale")
        #expect(!stale.status.conditions.contains { ["Available", "Quorate"].contains($0.type) && $0.status != .unknown })
        try await bench.turn()
        #expect(try await bench.cluster().status.phase == .running)
        #expect(try await bench.cluster().trouble(at: bench.executor.clock.now()) == "")
        try await bench.store.close()
    }

    @Test("An action that fails is an event at once, and not again for the same words")
    func failureEvents() async throws {
        let bench = try await Bench()
        let message = ["no answer within 7 seconds", "no answer within 7 seconds", "disk full"]
        bench.executor.failures.withLock { failures in
            failures = message.map { ActionError(action: "TakeSnapshot", reason: .unreachable, message: $0) }.reversed()
        }
        try await bench.ask()
        #expect(try await bench.turns { $0?.status.phase == .failed })
        #expect(try await bench.snapshot()?.status.message == "disk full")
        let clusters = try await bench.objects.list(EtcdCluster.self).items
        #expect(clusters.map(\.status.backup.failedSnapshots) == [1])
        let events = try await bench.objects.list(StoredEvent.self).items.map(\.event)
            .filter { $0.reason == "TakeSnapshotFailed" }
        #expect(
            Set(events.map(\.message)) == [
                "TakeSnapshot s from orders-1: no answer within 7 seconds", "TakeSnapshot s from orders-1: disk full",
            ])
        #expect(events.allSatisfy { $0.count == 1 && $0.type == .warning })
        try await bench.store.close()
    }

    @Test("What was asked of a cluster that was deleted is ended, and not done to the next of its name")
    func earlierRequests() async throws {
        let bench = try await Bench()
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: "orders")
        var first = try #require(try await bench.objects.get(EtcdCluster.self, key: key))
        (first.metadata.uid, first.metadata.deletionTimestamp) = ("u1", Timestamp(seconds: 1_800_000_000))
        _ = try await bench.objects.update(first)
        try await bench.ask()
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.status.phase = .awaitingApproval
        _ = try await bench.objects.create(restore)
        while try await bench.reconciler.reconcile("default", "orders") != nil {}
        let ended = try #require(try await bench.objects.list(EtcdRestore.self).items.first)
        #expect(ended.status.phase == .failed && ended.status.message.contains("was deleted"))
        #expect(try await bench.snapshot()?.status.phase == .failed)

        // One that the first cluster had taken up, and a controller of an earlier version left as it was.
        var second = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: first.spec)
        second.metadata.uid = "u2"
        _ = try await bench.objects.create(second)
        var late = restore
        (late.metadata.name, late.metadata.annotations[clusterUIDAnnotation], late.spec.approved) = ("late", "u1", true)
        _ = try await bench.objects.create(late)
        for _ in 0..<20 { _ = try await bench.reconciler.reconcile("default", "orders") }
        let other = try #require(try await bench.objects.get(EtcdRestore.self, key: late.storeKey))
        #expect(other.status.phase == .failed && other.status.message.contains("earlier cluster"), "\(other.status)")
        let events = try await bench.objects.list(StoredEvent.self).items.map(\.event)
        #expect(!events.isEmpty && events.allSatisfy { $0.uid == "u1" || $0.uid == "u2" })
        try await bench.store.close()
    }

    @Test("Finalizers of others keep the object of a deleted cluster, and none of its members")
    func heldObject() async throws {
        let bench = try await Bench()
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: "orders")
        _ = try await bench.turns { _ in bench.executor.model.withLock { $0.nodes.contains { $0.pid != nil } } }
        var cluster = try #require(try await bench.objects.get(EtcdCluster.self, key: key))
        cluster.metadata.deletionTimestamp = Timestamp(seconds: 1_800_000_000)
        cluster.metadata.finalizers = ["quorate.dev/members", "example.com/hold"]
        _ = try await bench.objects.update(cluster)
        while try await bench.reconciler.reconcile("default", "orders") != nil {}
        let held = try #require(try await bench.objects.get(EtcdCluster.self, key: key))
        #expect(held.metadata.finalizers == ["example.com/hold"])
        #expect(bench.executor.model.withLock { $0.nodes.allSatisfy { $0.pid == nil } })
        // There is nothing left to do for the controller.
        #expect(try await bench.reconciler.reconcile("default", "orders") == nil)
        #expect(try await bench.objects.get(EtcdCluster.self, key: key) == held)
        try await bench.store.close()
    }

    @Test("While the store is full, a member that ended is started again on its own data, and nothing else is done")
    func fullStore() async throws {
        let bench = try await Bench()
        _ = try await bench.turns { _ in
            bench.executor.model.withLock { $0.nodes.count == 1 && $0.nodes[0].pid != nil && !$0.agreements.isEmpty }
        }
        for _ in 0..<20 { _ = try await bench.reconciler.reconcile("default", "orders") }
        let full = ObjectStore(FullStore(store: bench.store))
        let reconciler = ClusterReconciler(
            objects: full, supervisors: SupervisorTable(model: bench.executor), clock: bench.executor.clock, baseDirectory: "/",
            requests: ClusterReconciler.listedRequests(full), zones: { _ in nil }, mayAct: { true },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        bench.executor.model.withLock { $0.change("orders-1") { $0.pid = nil } }
        await #expect(throws: ObjectStoreError.self) { _ = try await reconciler.reconcile("default", "orders") }
        #expect(bench.executor.model.withLock { $0.nodes.count == 1 && $0.nodes[0].pid != nil })

        // Who asks for the cluster is told.
        let kept = CompactingStore(
            FullStore(store: bench.store), prefix: ObjectKey.root, clock: bench.executor.clock,
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let told = ObjectReader(StalenessReportingStore(kept))
        let before = try #require(try await told.list(EtcdCluster.self).items.first)
        #expect(!before.status.conditions.contains { $0.type == "StatusStored" })
        await #expect(throws: EtcdError.self) { _ = try await kept.put(PutRequest(key: [1], value: [1])) }
        let after = try #require(try await told.list(EtcdCluster.self).items.first)
        #expect(after.status.conditions.contains { $0.type == "StatusStored" && $0.status == .false && $0.reason == "NoSpace" })
        #expect(after.status.phase != .running)
        try await bench.store.close()
    }
}

/// A store that has reached its quota.
private struct FullStore: KeyValueClient, WatchClient, LeaseClient {
    let store: EmbeddedStore

    private static let refusal = EtcdError(.resourceExhausted, "etcdserver: mvcc: database space exceeded")

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.store.range(request) }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { throw Self.refusal }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.store.deleteRange(request)
    }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { throw Self.refusal }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.store.compact(request)
    }
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) { try await self.store.watch(request, onResponse: onResponse) }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse { throw Self.refusal }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.store.leaseRevoke(request)
    }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.store.leaseKeepAlive(request)
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.store.leaseTimeToLive(request)
    }
}
