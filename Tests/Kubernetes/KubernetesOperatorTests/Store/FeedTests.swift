import ClusterState
import ControllerTestSupport
import FakeKubernetes
import KubernetesClient
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// What is in Kubernetes comes into the controller's store.
@Suite struct FeedTests {
    @Test func whatPeopleApplyIsThere() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3, deletionPolicy: Retain")
        let cluster = try #require(try await desk.cluster())
        #expect(cluster.spec.replicas == 3)
        #expect(cluster.spec.runtime.kubernetes != nil, "where it runs was left out")
        #expect(cluster.metadata.uid == desk.known()?.uid)
        #expect(cluster.metadata.generation == 1)
        #expect(cluster.metadata.finalizers == [membersFinalizer])
        // Data that is kept needs nobody's time, so nothing must wait in Kubernetes.
        #expect(desk.finalizers().isEmpty)
    }

    @Test func aFinalizerStandsWhereDeletionIsWork() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3, deletionPolicy: Delete")
        #expect(desk.finalizers() == [membersFinalizer])
        try desk.edit("spec: {deletionPolicy: Retain}")
        await desk.hear()
        #expect(desk.finalizers().isEmpty)
    }

    @Test("With Retain, the finalizer is there from before an adoption until it ends", arguments: [false, true])
    func finalizerDuringAdoption(isWithdrawn: Bool) async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("deletionPolicy: Retain, bootstrap: {adopt: {endpoints: ['http://old:2379']}}")
        #expect(desk.finalizers() == [membersFinalizer])
        try await desk.change { cluster in
            cluster.status.adoption = cluster.adoptee.map { AdoptionStatus(source: $0) }
            cluster.status.clusterID = "abc"
        }
        // An earlier version of the operator set none.
        try desk.edit(isWithdrawn ? "{metadata: {finalizers: null}, spec: {bootstrap: null}}" : "metadata: {finalizers: null}")
        try await desk.restart()
        #expect(desk.finalizers() == [membersFinalizer])
        let now = desk.clock.now()
        try await desk.change {
            if isWithdrawn { $0.status.adoption?.withdrawnAt = now } else { $0.status.adoption?.completedAt = now }
        }
        #expect(desk.finalizers().isEmpty)
    }

    @Test func whatWasHeardAgainCostsNothing() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        try await desk.change { $0.status.clusterID = "abc" }
        await desk.hear()
        desk.server.forgetRequests()
        await desk.hear()
        await desk.pushed.receive(.listed(desk.server.objects(KubernetesDesk.cluster)), of: EtcdCluster.self)
        await desk.pushed.mend()
        #expect(desk.server.requests.isEmpty)
    }

    @Test func aRefusedChangeLeavesWhatRuns() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        try desk.edit(#"spec: {replicas: 5, maintenance: {defragmentation: {schedule: "61 * * * *"}}}"#)
        await desk.hear()
        for isAnew in [false, true] {
            if isAnew { try await desk.restart() }
            let cluster = try #require(try await desk.cluster())
            #expect(cluster.spec.replicas == 3)
            let refusal = try #require(cluster.metadata.annotations[SpecRefusal.annotation])
            #expect(refusal.contains("spec.maintenance.defragmentation.schedule"))
            #expect(refusal.hasSuffix("The running cluster is unchanged until the spec is fixed."))
        }
        await desk.pushed.mend()
        let event = try #require(desk.server.objects(.event, "default").first)
        #expect(event["reason"]?.string == "SpecRefused")
        #expect(event["involvedObject"]?["uid"]?.string == desk.known()?.uid)

        try desk.edit("spec: {maintenance: null}")
        await desk.hear()
        let cluster = try #require(try await desk.cluster())
        #expect(cluster.spec.replicas == 5)
        #expect(cluster.metadata.annotations[SpecRefusal.annotation] == nil)
    }

    @Test func aRefusedClusterSaysWhy() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply(#"deletionPolicy: Delete, maintenance: {defragmentation: {schedule: "61 * * * *"}}"#)
        #expect(try await desk.cluster() == nil)
        #expect(desk.finalizers().isEmpty)
        let condition = desk.known()?["status"]?["conditions"]?[0]
        #expect(condition?["type"]?.string == "Synced")
        #expect(condition?["status"]?.string == "False")
        #expect(condition?["reason"]?.string == "SpecRefused")
        try desk.edit("spec: {maintenance: null}")
        await desk.hear()
        #expect(try await desk.cluster() != nil)
    }

    @Test func aDeletedClusterStaysUntilItsWorkIsDone() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        let uid = try #require(desk.known()?.uid)
        try await desk.delete()
        #expect(desk.known() == nil)
        try await desk.restart()
        let ended = try #require(try await desk.cluster())
        #expect(ended.metadata.uid == uid)
        #expect(ended.metadata.deletionTimestamp != nil)

        // The next of its name waits for it.
        try await desk.apply("replicas: 5")
        #expect(try await desk.cluster()?.metadata.uid == uid)
        #expect(try await desk.objects.finish(ended, at: desk.clock.now()))
        #expect(try await desk.cluster() == nil)
        await desk.pushed.mend()
        let next = try #require(try await desk.cluster())
        #expect(next.spec.replicas == 5)
        #expect(next.metadata.deletionTimestamp == nil)
    }

    @Test func whatMustWaitGoesWhenItsWorkIsDone() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("deletionPolicy: Delete")
        try await desk.delete()
        #expect(desk.known() != nil)
        let cluster = try #require(try await desk.cluster())
        #expect(cluster.metadata.deletionTimestamp != nil)
        #expect(try await desk.objects.finish(cluster, at: desk.clock.now()))
        #expect(desk.known() == nil)
        #expect(try await desk.cluster() == nil)
    }

    @Test func aRefusalLeavesWhatIsKnownOfACluster() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("deletionPolicy: Delete")
        try await desk.change { $0.status.clusterID = "abc" }
        // Somebody removes the note of what was accepted, and breaks the spec.
        try desk.edit(
            #"{metadata: {annotations: null}, spec: {maintenance: {defragmentation: {schedule: "61 * * * *"}}}}"#)
        try await desk.restart()
        #expect(try await desk.cluster() == nil)
        #expect(desk.known()?["status"]?["clusterID"]?.string == "abc")
        #expect(desk.finalizers() == [membersFinalizer])
        try desk.edit("spec: {maintenance: null}")
        await desk.hear()
        #expect(try await desk.cluster()?.status.clusterID == "abc")
    }

    @Test func rightsInOneNamespaceAreEnough() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3", namespace: "quorate-system")
        try await desk.apply("replicas: 3", name: "elsewhere")
        let role = """
            kind: Role
            metadata: {name: quorate, namespace: quorate-system}
            rules: [{apiGroups: ["*"], resources: ["*"], verbs: ["*"]}]
            """
        desk.server.allowOnly([try #require(Node.read(yaml: Array(role.utf8)).first?.root)])
        try await desk.restart()
        #expect(try await desk.cluster("orders", "quorate-system") != nil)
        #expect(try await desk.cluster("elsewhere") == nil)
    }

    @Test func whatAnotherControllerEndedIsNotEndedAgain() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        desk.server.delete(KubernetesDesk.cluster, "default", "orders")
        try await desk.pushed.load()
        #expect(try await desk.cluster() == nil)
        try await desk.apply("replicas: 5")
        #expect(try await desk.cluster()?.spec.replicas == 5)
    }

    @Test func anEmptyListDeletesNothing() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        await desk.pushed.receive(.listed([]), of: EtcdCluster.self)
        #expect(try await desk.cluster()?.metadata.deletionTimestamp == nil)
        #expect(try await desk.cluster() != nil)
    }

    @Test func anotherKubernetesIsNotTakenForAnEmptyOne() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        let other = FakeKubernetes(clock: desk.clock)
        other.install(Manifests.definitions())
        let pushed = KubernetesBackedStore(
            desk.store, to: KubernetesClient(other, clock: desk.clock), namespace: "quorate-system", clock: desk.clock,
            log: desk.log.logger)
        await #expect(throws: KubernetesBackedStoreError.self) { try await pushed.load() }
        #expect(try await desk.cluster() != nil)
    }

    @Test func theWatchTellsWhatPeopleDo() async throws {
        let desk = try await KubernetesDesk()
        let pushed = desk.pushed
        let following = Task { await pushed.follow() }
        let text = "metadata: {name: orders, namespace: default}\nspec: {replicas: 3}"
        desk.server.create(KubernetesDesk.cluster, try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        try await waitUntil("the cluster is stored") { try await desk.cluster() != nil }
        #expect(try await desk.cluster()?.spec.replicas == 3)
        following.cancel()
        await following.value
    }
}
