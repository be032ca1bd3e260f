import ControllerTestSupport
import Logging
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

@Suite("A plan is of what the spec files say now")
struct PlanFilesTests {
    private static func identity(_ name: String) -> ResourceIdentity {
        ResourceIdentity(kind: EtcdCluster.kind, namespace: "default", name: name)
    }

    /// Whole at once, as editors save: it is read meanwhile.
    private static func save(_ text: String, as name: String, _ desk: SpecDesk) throws {
        try desk.put(Array(text.utf8), to: "/\(name)")
        try desk.disk.rename("/\(name)", to: "/specs/\(name).yaml")
    }

    @Test("Who asks for a plan waits until the files are read that were saved a moment ago", .timeLimit(.minutes(5)))
    func catchUp() async throws {
        let desk = try await SpecDesk()
        try await desk.clock.endingSleeps(upTo: .seconds(60)) { try await Self.catchUp(desk) }
    }

    private static func catchUp(_ desk: SpecDesk) async throws {
        let files = desk.files
        // One that does not lead reads no files, and keeps nobody waiting.
        try Self.save(spec("orders", "replicas: 3"), as: "orders", desk)
        await files.catchUp()
        #expect(try await desk.cluster() == nil)

        let objects = desk.objects
        let following = Task { await files.follow(objects) }
        try await waitUntil("the file is read") { try await desk.cluster() != nil }
        for replicas in [5, 1, 3] {
            try Self.save(spec("orders", "replicas: \(replicas)"), as: "orders", desk)
            await files.catchUp()
            #expect(try await desk.cluster()?.spec.replicas == replicas)
        }
        try Self.save(spec("orders", "replicas: 12"), as: "orders", desk)
        try Self.save(spec("new", "replicas: 12"), as: "new", desk)
        await files.catchUp()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.note()?.problem?.message.hasPrefix("/specs/orders.yaml:4:18: spec.replicas: 12") == true)
        // There is no object that could say so.
        #expect(await files.refusal(of: Self.identity("new"))?.hasPrefix("/specs/new.yaml:4:18: spec.replicas: 12") == true)
        #expect(await files.refusal(of: Self.identity("other")) == nil)
        try Self.save("a: [", as: "new", desk)
        await files.catchUp()
        #expect(await files.refusal(of: Self.identity("other"))?.contains("/specs/new.yaml:") == true)
        following.cancel()
        await following.value
        try await desk.store.close()
    }

    @Test("What changed since the last look is found by looking alone")
    func unread() async throws {
        let desk = try await SpecDesk()
        var folder = SpecFolder(["/specs"], isRecursive: false, writers: FakeWriters(), disk: desk.disk, log: desk.log.logger)
        for text in [spec("orders", "replicas: 3"), spec("orders", "replicas: 5"), "a: ["] {
            #expect(folder.unread().isEmpty)
            try Self.save(text, as: "orders", desk)
            #expect(folder.unread() == ["/specs/orders.yaml"])
            let hasChanged = folder.look(now: desk.clock.now(), uptime: .zero)
            #expect(hasChanged)
        }
        try desk.disk.remove("/specs/orders.yaml")
        #expect(folder.unread() == ["/specs/orders.yaml"])
        // It may come back under the same name.
        let looks = [folder.look(now: desk.clock.now(), uptime: .zero), folder.look(now: desk.clock.now(), uptime: .zero)]
        #expect(looks == [false, true] && folder.unread().isEmpty)
        try await desk.store.close()
    }

    @Test("Where a spec file is the reason, it is said why there is no such cluster to plan for")
    func missing() async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let api = API(
            store: store, clock: SystemClock(), metrics: MetricsRegistry(), planner: RefusingPlanner(), readiness: { [] },
            version: "0", logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        for path in ["/plan", ""] {
            let request = try APIRequest(method: "GET", target: "\(Server.clusters)/orders\(path)")
            guard case .json(404, let document, _) = await api.respond(to: request) else {
                Issue.record("\(path) is answered")
                continue
            }
            #expect(document["message"]?.string?.hasSuffix("not found: orders.yaml:7: wrong") == true, "\(document)")
        }
        try await store.close()
    }
}

/// Knows a spec file that is refused.
private struct RefusingPlanner: PlanProvider {
    func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec?) async throws -> Plan {
        Plan(steps: [], blocked: [], summary: "")
    }

    func refusal(of cluster: ResourceIdentity) async -> String? { "\(cluster.name).yaml:7: wrong" }
}
