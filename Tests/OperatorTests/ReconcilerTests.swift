import ClusterAPI
import EmbeddedStore
import EtcdAPI
import EtcdWire
import Logging
import Platform
import Reconcile
import Synchronization
import TestSupport
import Testing

@testable import Operator

/// A model cluster whose snapshots take a while: each part goes on only once the one before it is shown.
private final class SlowHands: Hands {
    let clock = TestClock()
    let model = Mutex(ModelCluster(name: "orders"))
    /// What the snapshot's object said while it was taken, and the failures that are still to come.
    let seen = Mutex<[String]>([])
    let failures = Mutex<[ActionError]>([])
    let objects: ObjectStore

    init(_ objects: ObjectStore) {
        self.objects = objects
    }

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
        if case .takeSnapshot(let name, _, _) = action {
            if let failure = self.failures.withLock({ $0.popLast() }) { throw failure }
            for part in 1...4 {
                self.clock.advance(by: .seconds(1))
                progress(ActionProgress(phase: "streaming", done: Int64(part) << 20, total: 4 << 20))
                let text = "streaming: \(25 * part) %"
                try await waitUntil("the progress is shown") { try await self.message(of: name).hasPrefix(text) }
                let message = try await self.message(of: name)
                self.seen.withLock { $0.append(message) }
            }
        }
        return try self.model.withLock { try $0.perform(action, now: Timestamp(seconds: 1_800_000_000)) }
    }

    func message(of name: String) async throws -> String {
        let key = ObjectKey.key(plural: EtcdSnapshot.plural, namespace: "default", name: name)
        return try await self.objects.get(EtcdSnapshot.self, key: key)?.status.message ?? ""
    }
}

@Suite("The reconciler", .timeLimit(.minutes(10)))
struct ReconcilerTests {
    private struct Bench {
        let store: EmbeddedStore
        let objects: ObjectStore
        let hands: SlowHands
        let reconciler: ClusterReconciler

        init() async throws {
            self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
            self.objects = ObjectStore(self.store)
            self.hands = SlowHands(self.objects)
            self.reconciler = ClusterReconciler(
                objects: self.objects, hands: self.hands, clock: self.hands.clock, baseDirectory: "/",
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
                self.hands.clock.advance(by: .seconds(5))
                _ = try await self.reconciler.reconcile("default", "orders")
            }
            return false
        }

        func ask() async throws {
            let snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
            _ = try await self.objects.create(snapshot)
        }
    }

    @Test("While a snapshot is streamed, its object says how far it is and how long it will take")
    func progress() async throws {
        let bench = try await Bench()
        try await bench.ask()
        #expect(try await bench.turns { $0?.status.phase == .succeeded })
        let seen = bench.hands.seen.withLock { $0 }
        #expect(seen.count == 4)
        #expect(
            seen.dropFirst().dropLast().allSatisfy {
                $0.contains("MiB of 4.0 MiB), about ") && $0.contains(" s left, from orders-1")
            }, "\(seen)")
        #expect(try await bench.snapshot()?.status.message == "")
        try await bench.store.close()
    }

    @Test("An action that fails is an event at once, and not again for the same words")
    func failureEvents() async throws {
        let bench = try await Bench()
        let words = ["no answer within 7 seconds", "no answer within 7 seconds", "disk full"]
        bench.hands.failures.withLock { failures in
            failures = words.map { ActionError(action: "TakeSnapshot", reason: "Unreachable", message: $0) }.reversed()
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
        _ = try await bench.turns { _ in bench.hands.model.withLock { $0.nodes.contains { $0.pid != nil } } }
        var cluster = try #require(try await bench.objects.get(EtcdCluster.self, key: key))
        cluster.metadata.deletionTimestamp = Timestamp(seconds: 1_800_000_000)
        cluster.metadata.finalizers = ["quorate.dev/members", "example.com/hold"]
        _ = try await bench.objects.update(cluster)
        while try await bench.reconciler.reconcile("default", "orders") != nil {}
        let held = try #require(try await bench.objects.get(EtcdCluster.self, key: key))
        #expect(held.metadata.finalizers == ["example.com/hold"])
        #expect(bench.hands.model.withLock { $0.nodes.allSatisfy { $0.pid == nil } })
        // There is nothing left to do for the controller.
        #expect(try await bench.reconciler.reconcile("default", "orders") == nil)
        #expect(try await bench.objects.get(EtcdCluster.self, key: key) == held)
        try await bench.store.close()
    }

    @Test("While the store is full, a member that ended is started again on its own data, and nothing else is done")
    func fullStore() async throws {
        let bench = try await Bench()
        _ = try await bench.turns { _ in
            bench.hands.model.withLock { $0.nodes.count == 1 && $0.nodes[0].pid != nil && !$0.agreements.isEmpty }
        }
        for _ in 0..<20 { _ = try await bench.reconciler.reconcile("default", "orders") }
        let full = ObjectStore(FullStore(store: bench.store))
        let reconciler = ClusterReconciler(
            objects: full, hands: bench.hands, clock: bench.hands.clock, baseDirectory: "/",
            requests: ClusterReconciler.listedRequests(full), zones: { _ in nil }, mayAct: { true },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        bench.hands.model.withLock { $0.change("orders-1") { $0.pid = nil } }
        await #expect(throws: ObjectStoreError.self) { _ = try await reconciler.reconcile("default", "orders") }
        #expect(bench.hands.model.withLock { $0.nodes.count == 1 && $0.nodes[0].pid != nil })

        // Who asks for the cluster is told.
        let kept = KeptStore(
            FullStore(store: bench.store), prefix: ObjectKey.root, clock: bench.hands.clock,
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let told = ObjectReader(ToldStore(kept))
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
