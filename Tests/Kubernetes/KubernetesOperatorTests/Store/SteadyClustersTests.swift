import ClusterState
import Controller
import ControllerTestSupport
import FakeKubernetes
import Planning
import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// What clusters cost the API server while nothing happens.
@Suite struct SteadyClustersTests {
    @Test func anHourOfTwentyClustersCostsNothing() async throws {
        let desk = try await KubernetesDesk()
        let reconciler = ClusterReconciler(
            objects: desk.objects, supervisors: SupervisorTable(model: ModelHands(desk.clock)), clock: desk.clock,
            baseDirectory: "/data",
            requests: ClusterReconciler.listedRequests(desk.objects), zones: { _ in nil }, mayAct: { true },
            log: desk.log.logger)
        let names = (1...20).map { "orders\($0)" }
        func pass(_ time: Duration, times: Int) async throws {
            for _ in 0..<times {
                desk.clock.advance(by: time)
                for name in names { _ = try await reconciler.reconcile("default", name) }
                await desk.pushed.mend()
            }
        }
        for name in names { try await desk.apply("replicas: 3", name: name) }
        try await pass(.seconds(2), times: 15)
        for name in names { #expect(try await desk.cluster(name)?.status.phase == .running) }
        // Figures and wording are written a little later.
        try await pass(.seconds(301), times: 3)
        desk.server.forgetRequests()
        try await pass(.seconds(300), times: 12)
        #expect(desk.server.requests.isEmpty, "\(desk.server.counts)")
    }
}

/// Clusters that are models, by name.
private final class ModelHands: ModelSupervisor {
    private let models = Mutex<[String: ModelCluster]>([:])
    private let clock: TestClock

    init(_ clock: TestClock) { self.clock = clock }

    private func change<T: Sendable>(_ name: String, _ body: (inout ModelCluster) throws -> T) rethrows -> T {
        try self.models.withLock { models in
            var model = models[name] ?? ModelCluster(name: name)
            defer { models[name] = model }
            return try body(&model)
        }
    }

    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        self.change(cluster.metadata.name) { model in
            model.converge()
            return model.observe(cluster)
        }
    }

    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        let now = self.clock.now()
        return try self.change(cluster.metadata.name) { try $0.perform(action, now: now) }
    }
}
