import Backups
import Logging
import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller

/// Records the calls that it gets. Its cluster has no members, so the first decision has an action.
private final class RecordingSupervisor: ClusterSupervisor {
    /// The call during which the leadership is lost.
    let deposedIn: String?
    let losesElection: Bool
    let clock = TestClock()
    let leads = Atomic(true)
    private let calls = Mutex<[String]>([])

    init(deposedIn: String? = nil, losesElection: Bool = false) {
        self.deposedIn = deposedIn
        self.losesElection = losesElection
    }

    func note(_ call: String) {
        self.calls.withLock { $0.append(call) }
        if call == self.deposedIn { self.leads.store(false, ordering: .sequentiallyConsistent) }
    }

    func take() -> [String] { self.calls.withLock { exchange(&$0, with: []) } }

    func claim(_ cluster: EtcdCluster) async -> ClusterClaims {
        self.note("claim")
        return ClusterClaims()
    }

    func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster {
        self.note("observe")
        return ModelCluster(name: "orders").observe(cluster)
    }

    func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster {
        self.note("catch up")
        return observed
    }

    func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool {
        self.note("supervise")
        return !self.losesElection
    }

    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        self.note("act")
        return .done
    }

    func end(_ ending: WorkEnding) async { self.note("\(ending)") }

    func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus? { nil }
    func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration? { nil }
    func storeProbe(for job: Action, on cluster: EtcdCluster) -> (@Sendable () async -> Void)? { nil }
    func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws {}
    func invalidateListings(of store: BackupLocation) {}
}

@Suite("The steps of a turn", .timeLimit(.minutes(5)))
struct TurnTests {
    private static let decided = ["claim", "observe", "catch up", "decide"]

    private func run(
        _ supervisor: RecordingSupervisor, _ body: (ClusterReconciler, ObjectStore) async throws -> Void
    ) async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let objects = ObjectStore(store)
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        _ = try await objects.create(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec))
        let reconciler = ClusterReconciler(
            objects: objects, supervisors: SupervisorTable { _, _ in supervisor }, clock: supervisor.clock, baseDirectory: "/",
            requests: ClusterReconciler.listedRequests(objects), zones: { _ in nil },
            mayAct: { supervisor.leads.load(ordering: .sequentiallyConsistent) },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        try await body(reconciler, objects)
        try await store.close()
    }

    private func calls(inTurnOf reconciler: ClusterReconciler, _ supervisor: RecordingSupervisor) async throws -> [String] {
        supervisor.clock.advance(by: .seconds(5))
        _ = try await reconciler.reconcile("default", "orders") { _, _ in supervisor.note("decide") }
        return supervisor.take()
    }

    @Test("They come in order, and the action is the last")
    func order() async throws {
        let supervisor = RecordingSupervisor()
        try await self.run(supervisor) { reconciler, _ in
            var calls: [String] = []
            for _ in 0..<10 where !calls.contains("act") { calls = try await self.calls(inTurnOf: reconciler, supervisor) }
            #expect(calls == Self.decided + ["supervise", "act"])
        }
    }

    @Test("A controller that is deposed while it observes neither supervises nor acts, and takes no further turn")
    func deposed() async throws {
        let supervisor = RecordingSupervisor(deposedIn: "observe")
        try await self.run(supervisor) { reconciler, _ in
            let first = try await self.calls(inTurnOf: reconciler, supervisor)
            let second = try await self.calls(inTurnOf: reconciler, supervisor)
            #expect(first == Self.decided && second.isEmpty)
        }
    }

    @Test("A decision is not acted on if the election has had another result")
    func lostElection() async throws {
        let supervisor = RecordingSupervisor(losesElection: true)
        try await self.run(supervisor) { reconciler, _ in
            for _ in 0..<10 {
                let calls = try await self.calls(inTurnOf: reconciler, supervisor)
                #expect(calls == Self.decided + ["supervise"])
            }
        }
    }

    @Test("An earlier cluster of the same name hands over before the first claim, and a shutdown ends a supervisor once")
    func endings() async throws {
        let supervisor = RecordingSupervisor()
        try await self.run(supervisor) { reconciler, objects in
            _ = try await self.calls(inTurnOf: reconciler, supervisor)
            var cluster = try #require(try await objects.list(EtcdCluster.self).items.first)
            cluster.metadata.uid = "another"
            _ = try await objects.update(cluster)
            let calls = try await self.calls(inTurnOf: reconciler, supervisor)
            #expect(calls.starts(with: ["handOver", "claim"]))
            for _ in 0..<2 { await reconciler.shutDown(.stop) }
            #expect(supervisor.take() == ["stop"])
        }
    }
}
