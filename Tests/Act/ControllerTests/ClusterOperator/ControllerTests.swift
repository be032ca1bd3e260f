import EtcdWire
import Logging
import Platform
import Resources
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable import Planning
@testable import StateStore

/// Acts on a model of the cluster.
private final class ModelHands: ModelSupervisor {
    private let model = Mutex(ModelCluster(name: "orders"))

    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        self.model.withLock { model in
            model.converge()
            return model.observe(cluster)
        }
    }

    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try self.model.withLock { try $0.perform(action, now: SystemClock().now()) }
    }
}

@Suite("The controller while it leads", .timeLimit(.minutes(10)))
struct ControllerTests {
    @Test("With a cluster go its figures: the next of its name begins anew")
    func metrics() async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let (objects, clock, registry) = (ObjectStore(store), SystemClock(), MetricsRegistry())
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        let made = try await objects.create(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec))
        let controller = ClusterController(
            client: store, supervisors: SupervisorTable(model: ModelHands()), clock: clock, baseDirectory: "/",
            zones: { _ in nil },
            metrics: ControllerMetrics(registry), log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let elected = try await store.put(PutRequest(key: Array(ObjectKey.election.utf8), value: [1])).header.revision
        let term = Leadership(
            fence: Fence(key: ObjectKey.election, createRevision: elected), deadline: clock.uptime() + .seconds(600))
        let leading = Task { await controller.lead(term) { _ in } }

        func waits(until isSo: (String) -> Bool) async throws {
            while !isSo(registry.render()) { try await clock.sleep(for: .milliseconds(5)) }
        }
        try await waits { $0.contains(#"quorate_cluster_quorate{cluster="orders",namespace="default"} 1"#) }
        #expect(controller.standing == .leads)
        #expect(registry.render().contains("quorate_reconcile_duration_seconds_count{kind=\"EtcdCluster\"} "))
        while let now = try await objects.get(EtcdCluster.self, key: made.storeKey), now.metadata.deletionTimestamp == nil {
            var deleted = now
            deleted.metadata.deletionTimestamp = clock.now()
            _ = try? await objects.update(deleted)
        }
        // One series outlasts a deletion, so that alerts can tell it from the loss of a controller.
        try await waits { text in
            text.split(separator: "\n").allSatisfy {
                !$0.contains(#"cluster="orders""#) || $0.hasPrefix("quorate_cluster_monitored")
            }
        }
        #expect(try await objects.get(EtcdCluster.self, key: made.storeKey) == nil)
        leading.cancel()
        await leading.value
        #expect(controller.standing == .waits)
        try await store.close()
    }
}
