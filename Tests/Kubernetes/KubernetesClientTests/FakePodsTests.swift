internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Synchronization
internal import TestSupport
internal import Testing

/// Notes what its node does with pods.
private final class NotedPods: PodHost {
    let notes = Mutex<[String]>([])

    func start(_ pod: Node) async -> PodState {
        self.notes.withLock { $0.append("start \(pod["metadata"]?["name"]?.string ?? "")") }
        return .running(isReady: true)
    }

    func stop(_ pod: Node) async {
        self.notes.withLock { $0.append("stop \(pod["metadata"]?["name"]?.string ?? "")") }
    }
}

/// Pods that end only when they are told to.
private final class SlowPods: PodHost {
    let isSlow = true
    let isOver = Mutex(false)

    func start(_ pod: Node) async -> PodState { .running(isReady: true) }

    func stop(_ pod: Node) async {
        try? await waitUntil("the pod may end") { self.isOver.withLock(\.self) }
    }
}

@Suite("The API server of tests: pods, claims and nodes")
struct FakePodsTests {
    let clock = TestClock()
    private let host = NotedPods()
    let server: FakeKubernetes

    init() { self.server = FakeKubernetes(clock: self.clock, pods: self.host) }

    private func node(_ pod: String) -> String? { self.server.object(.pod, "default", pod)?["spec"]?["nodeName"]?.string }

    @Test("Pods are spread, bind their claims, run, and end")
    func life() async {
        for name in ["a", "b", "c"] { self.server.createMember(name) }
        await self.server.settle()
        #expect(Set(["a", "b", "c"].map { self.node($0) }) == ["node-1", "node-2", "node-3"])
        #expect(self.server.phase("a") == "Running")
        #expect(self.server.object(.claim, "default", "data-a")?["status"]?["phase"] == "Bound")
        // A claim in use stays until its pod has ended.
        self.server.delete(.claim, "default", "data-a")
        #expect(self.server.object(.claim, "default", "data-a")?["metadata"]?["deletionTimestamp"] != nil)
        self.server.delete(.pod, "default", "a")
        #expect(self.server.object(.pod, "default", "a")?["metadata"]?["deletionTimestamp"] != nil)
        await self.server.settle()
        #expect(self.server.object(.pod, "default", "a") == nil)
        #expect(self.server.object(.claim, "default", "data-a") == nil)
        #expect(self.host.notes.withLock { $0.last } == "stop a")
    }

    @Test("No request waits for pods that take their time", .timeLimit(.minutes(5)))
    func slow() async throws {
        let host = SlowPods()
        let server = FakeKubernetes(clock: self.clock, pods: host)
        server.createMember("a")
        await server.settle()
        try await waitUntil("the pod runs") { server.phase("a") == "Running" }
        server.delete(.pod, "default", "a")
        await server.settle()
        #expect(server.object(.pod, "default", "a") != nil)
        host.isOver.withLock { $0 = true }
        try await waitUntil("the pod is gone") { server.object(.pod, "default", "a") == nil }
    }

    @Test("A lost node's pod is to end after five minutes, and stays until the node is heard")
    func lostNode() async {
        self.server.createMember("a")
        await self.server.settle()
        self.server.silence("node-1")
        self.clock.advance(by: .seconds(339))
        await self.server.settle()
        #expect(self.server.object(.pod, "default", "a")?["metadata"]?["deletionTimestamp"] == nil)
        self.clock.advance(by: .seconds(1))
        await self.server.settle()
        #expect(self.server.object(.pod, "default", "a")?["metadata"]?["deletionTimestamp"] != nil)
        #expect(self.host.notes.withLock { $0 } == ["start a"])
        await self.server.hear("node-1")
        #expect(self.server.object(.pod, "default", "a") == nil)
        #expect(self.host.notes.withLock { $0 } == ["start a", "stop a"])
    }

    @Test("A container that ends starts again, the first time at once, then after a pause")
    func restarts() async {
        self.server.createMember("a")
        await self.server.settle()
        await self.server.report("default", "a", .ended(code: 1))
        #expect(self.host.notes.withLock { $0.count } == 2)
        await self.server.report("default", "a", .ended(code: 1))
        #expect(self.host.notes.withLock { $0.count } == 2)
        self.clock.advance(by: .seconds(10))
        await self.server.settle()
        #expect(self.host.notes.withLock { $0.count } == 3)
        #expect(self.server.object(.pod, "default", "a")?["status"]?["containerStatuses"]?[0]?["restartCount"] == 2)
    }

    @Test("Nobody replaces the pods of a node that was shut down")
    func shutdown() async {
        self.server.createMember("a")
        await self.server.settle()
        await self.server.shutDown("node-1")
        #expect(self.server.phase("a") == "Succeeded")
        self.server.delete(.pod, "default", "a")
        #expect(self.server.object(.pod, "default", "a") == nil)
        self.server.createMember("a")
        await self.server.settle()
        #expect(self.node("a") == "node-2")
        #expect(self.server.phase("a") == "Running")
    }

    @Test("A budget lets one go at a time")
    func evictions() async {
        for name in ["a", "b", "c"] { self.server.createMember(name, labels: ["role": "voter"]) }
        await self.server.settle()
        let selector: Node = .mapping(["matchLabels": .mapping(["role": "voter"])])
        self.server.create(
            .disruptionBudget,
            .mapping([
                "metadata": .mapping(["name": "orders", "namespace": "default"]),
                "spec": .mapping(["minAvailable": 2, "selector": selector]),
            ]))
        #expect(await self.server.evict("default", "a"))
        #expect(await !self.server.evict("default", "b"))
        self.server.createMember("a", labels: ["role": "voter"])
        await self.server.settle()
        #expect(await self.server.evict("default", "b"))
    }

    @Test("A pod waits for its claim, and for a class of storage")
    func pending() async {
        self.server.delete(.storageClass, nil, "standard")
        self.server.createMember("a")
        await self.server.settle()
        #expect(self.server.phase("a") == "Pending")
        #expect(self.server.object(.claim, "default", "data-a")?["status"]?["phase"] == "Pending")
        self.server.addStorageClass("standard")
        await self.server.settle()
        #expect(self.server.phase("a") == "Running")
    }
}
