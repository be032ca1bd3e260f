import FakeKubernetes
import KubernetesClient
import Platform
import Resources
import Runtimes
import StateStore
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// What Helm, Flux and `kubectl wait` see of a request.
@Suite struct RequestConditionTests {
    /// The condition that is True, with its reason. Like kstatus, it takes an object that says nothing for ready.
    private func verdict(_ desk: KubernetesDesk) -> String {
        let object = desk.server.object(KubernetesDesk.snapshot, "default", "gate")
        if let observed = object?["status"]?["observedGeneration"]?.int, observed != object?["metadata"]?["generation"]?.int {
            return "Unobserved"
        }
        let condition = object?["status"]?["conditions"]?.sequence?.first { $0["status"] == "True" }
        return "\(condition?["type"]?.string ?? "Ready") \(condition?["reason"]?.string ?? "")"
    }

    private func observe(_ desk: KubernetesDesk) async throws {
        let object = try #require(desk.server.object(KubernetesDesk.snapshot, "default", "gate"))
        await desk.pushed.receive(.changed(object), of: EtcdSnapshot.self)
        await desk.pushed.refreshConditions()
    }

    @Test(arguments: [(SnapshotPhase.failed, "Stalled Failed"), (.succeeded, "Ready Succeeded")])
    func aSnapshotIsReadyOnlyOnceItIsTaken(phase: SnapshotPhase, result: String) async throws {
        let desk = try await KubernetesDesk()
        let text = "metadata: {name: gate, namespace: default}\nspec: {clusterRef: orders}"
        desk.server.create(KubernetesDesk.snapshot, try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        try await self.observe(desk)
        #expect(self.verdict(desk) == "Reconciling ClusterNotFound")
        try await desk.apply("replicas: 1")
        try await self.observe(desk)
        #expect(self.verdict(desk) == "Reconciling Pending")

        var snapshot = try #require(try await desk.objects.list(EtcdSnapshot.self).items.first)
        snapshot.status.phase = phase
        if phase == .succeeded {
            snapshot.status.artifact = SnapshotArtifact(
                uri: "s3://etcd/gate.snapshot", sizeBytes: 1, sha256: String(repeating: "a", count: 64), revision: 1,
                raftIndex: 1, raftTerm: 1, clusterID: "a1", takenAt: desk.clock.now(), member: "orders-1")
        }
        _ = try await desk.objects.update(snapshot)
        #expect(self.verdict(desk) == result)

        // The controller never writes a finished request again.
        desk.server.merge(
            KubernetesDesk.snapshot, "default", "gate", .mapping(["spec": .mapping(["expires": "2030-01-01T00:00:00Z"])]))
        #expect(self.verdict(desk) == "Unobserved")
        try await self.observe(desk)
        #expect(self.verdict(desk) == result)

        try await desk.restart()
        desk.server.forgetRequests()
        try await self.observe(desk)
        #expect(desk.writes == 0)
    }

    @Test(arguments: [
        ("file:///data/a.snapshot", "Stalled EphemeralStore"), ("file:///backups/a.snapshot", "Ready Succeeded"),
        ("s3://etcd/a.snapshot", "Ready Succeeded"),
    ])
    func aSnapshotIsReadyOnlyInADurableStore(uri: String, result: String) async throws {
        let desk = try await KubernetesDesk()
        try await desk.restart(mounts: Mounts(["/data": false, "/backups": true]))
        try await desk.apply("replicas: 1")
        let text = "metadata: {name: gate, namespace: default}\nspec: {clusterRef: orders}"
        desk.server.create(KubernetesDesk.snapshot, try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        try await self.observe(desk)
        var snapshot = try #require(try await desk.objects.list(EtcdSnapshot.self).items.first)
        snapshot.status.phase = .succeeded
        snapshot.status.artifact = SnapshotArtifact(
            uri: uri, sizeBytes: 1, sha256: String(repeating: "a", count: 64), revision: 1, raftIndex: 1, raftTerm: 1,
            clusterID: "a1", takenAt: desk.clock.now(), member: "orders-1")
        _ = try await desk.objects.update(snapshot)
        #expect(self.verdict(desk) == result)

        try await desk.restart(mounts: Mounts(["/data": true, "/backups": true]))
        try await self.observe(desk)
        #expect(self.verdict(desk) == result)
        #expect(try await desk.objects.list(EtcdSnapshot.self).items.first?.status.phase == .succeeded)
    }
}
