import ControllerTestSupport
import EtcdWire
import FakeKubernetes
import KubernetesClient
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// What is written to the controller's store goes to Kubernetes first.
@Suite struct PushTests {
    @Test func aStatusIsThereAfterTheStoreIsLost() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        desk.server.forgetRequests()
        try await desk.change { $0.status.clusterID = "abc" }
        #expect(desk.writes == 1)
        #expect(desk.known()?["status"]?["clusterID"]?.string == "abc")
        try await desk.restart()
        #expect(try await desk.cluster()?.status.clusterID == "abc")
    }

    @Test func whoWritesAfterAnEditDecidesAnew() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        try desk.edit("spec: {replicas: 5}")
        let error = await #expect(throws: ObjectStoreError.self) { try await desk.change { $0.status.clusterID = "abc" } }
        #expect(error?.code == .conflict)
        #expect(desk.known()?["status"]?["clusterID"] == nil)
        let cluster = try #require(try await desk.cluster())
        #expect(cluster.spec.replicas == 5)
        #expect(cluster.metadata.generation == 2)
        try await desk.change { $0.status.clusterID = "abc" }
        #expect(desk.known()?["status"]?["clusterID"]?.string == "abc")
    }

    @Test func figuresWaitForCompany() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        try await desk.change { $0.status.clusterID = "abc" }
        desk.server.forgetRequests()
        try await desk.change { $0.status.revision = 7 }
        #expect(desk.server.requests.isEmpty)
        #expect(try await desk.cluster()?.status.revision == 7)
        desk.clock.advance(by: .seconds(300))
        try await desk.change { $0.status.revision = 8 }
        #expect(desk.known()?["status"]?["revision"]?.int == 8)
    }

    @Test func theConsoleChangesSpecsInKubernetes() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3", metadata: ", labels: {team: shop}")
        try await desk.change { cluster in
            cluster.spec.replicas = 5
            cluster.metadata.labels = ["team": "stock"]
        }
        #expect(desk.known()?["spec"]?["replicas"]?.int == 5)
        #expect(desk.known()?["metadata"]?["labels"]?["team"]?.string == "stock")
        let cluster = try #require(try await desk.cluster())
        #expect(cluster.metadata.generation == 2)
    }

    @Test func whatTheControllerMakesHasItsNameInKubernetes() async throws {
        let desk = try await KubernetesDesk()
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "nightly"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.metadata.uid = "its-own"
        let made = try await desk.objects.create(snapshot)
        let known = try #require(desk.server.object(KubernetesDesk.snapshot, "default", "nightly"))
        #expect(made.metadata.uid == known.uid)
        let error = await #expect(throws: ObjectStoreError.self) { _ = try await desk.objects.create(snapshot) }
        #expect(error?.code == .alreadyExists)
        try await desk.objects.delete(made)
        #expect(desk.server.object(KubernetesDesk.snapshot, "default", "nightly") == nil)
    }

    @Test func aDeletionThatNothingHoldsIsStillCarriedOut() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        let now = desk.clock.now()
        try await desk.change { $0.metadata.deletionTimestamp = now }
        #expect(desk.known() == nil)
        try await desk.restart()
        #expect(try await desk.cluster()?.metadata.deletionTimestamp != nil)
    }

    @Test(arguments: [FaultyStore.Fault.request, .reply])
    func theStoreFollowsWhereItFailedAfterKubernetes(_ fault: FaultyStore.Fault) async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        desk.client.failNext(fault)
        _ = try? await desk.change { $0.status.clusterID = "abc" }
        #expect(desk.known()?["status"]?["clusterID"]?.string == "abc")
        await desk.pushed.mend()
        #expect(try await desk.cluster()?.status.clusterID == "abc")
    }

    @Test func nothingIsStoredThatKubernetesDoesNotHave() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        desk.server.disturb { _, request in request.method == "GET" ? nil : .unreachable }
        await #expect(throws: ObjectStoreError.self) { try await desk.change { $0.status.clusterID = "abc" } }
        #expect(try await desk.cluster()?.status.clusterID == nil)
        desk.server.disturb(nil)
        try await desk.change { $0.status.clusterID = "abc" }
        #expect(try await desk.cluster()?.status.clusterID == "abc")
    }

    @Test(arguments: [
        ("{a: 1, b: {c: 2}}", "{b: {c: 2}, a: 1}", nil), ("{a: [{b: 1, c: 2}]}", "{a: [{c: 2, b: 1}]}", nil),
        ("{a: 1, b: 2}", "{b: 3}", #"{"a":null,"b":3}"#), ("{a: {b: 1}}", "{a: {b: 1, c: {}}}", #"{"a":{"c":{}}}"#),
        ("{a: [1]}", "{a: [1, 2]}", #"{"a":[1,2]}"#),
    ])
    func patchesHaveWhatDiffers(_ old: String, _ new: String, _ wanted: String?) throws {
        let (old, new) = (Node.read(yaml: Array(old.utf8)).first?.root, Node.read(yaml: Array(new.utf8)).first?.root)
        let patch = try #require(old).mergePatch(to: try #require(new))
        #expect(patch.map { String(decoding: $0.json(), as: UTF8.self) } == wanted)
    }

    // MARK: Records and events

    @Test func recordsOutliveTheStore() async throws {
        let desk = try await KubernetesDesk()
        let record = try await desk.objects.create(TestRecord("default/orders", Array("first".utf8)))
        var changed = TestRecord("default/orders", Array("second".utf8))
        changed.modRevision = record.modRevision
        _ = try await desk.objects.update(changed)
        try await desk.restart()
        let kept = try await desk.objects.get(TestRecord.self, key: record.storeKey)
        #expect(kept?.bytes == Array("second".utf8))
    }

    @Test func manyRecordsNeedManySecrets() async throws {
        let desk = try await KubernetesDesk()
        let large = [UInt8](repeating: 7, count: 600_000)
        for name in ["a", "b", "c"] { _ = try await desk.objects.create(TestRecord(name, large)) }
        #expect(desk.server.objects(.secret, "quorate-system").count == 3)
        try await desk.restart()
        #expect(try await desk.objects.list(TestRecord.self).items.count == 3)

        let error = await #expect(throws: ObjectStoreError.self) {
            _ = try await desk.objects.create(TestRecord("d", [UInt8](repeating: 7, count: 1_100_000)))
        }
        #expect(error?.code == .refused)
        #expect(error?.message.contains("has 1100000 bytes: a Secret takes 1000000") == true)
    }

    @Test(arguments: ["/quorate.dev/said/etcdclusters/default/orders", "/quorate.dev/places/a.b/Default.x_y", "/"])
    func namesOfRecordsComeBack(_ key: String) {
        let name = SecretRecords.dataKey(key)
        #expect(name.utf8.allSatisfy { Set("abcdefghijklmnopqrstuvwxyz0123456789-._X".utf8).contains($0) })
        #expect(SecretRecords.key(name) == key)
    }

    @Test func repeatedEventsAreOne() async throws {
        let desk = try await KubernetesDesk()
        try await desk.apply("replicas: 3")
        let recorder = EventRecorder(objects: desk.objects)
        for _ in 0..<3 {
            let event = Event(
                regarding: "EtcdCluster/orders", type: .warning, reason: "SnapshotFailed", message: "The disk is full.",
                time: desk.clock.now())
            await recorder.record(event, namespace: "default")
            await desk.pushed.mend()
        }
        let events = desk.server.objects(.event, "default")
        #expect(events.count == 1)
        #expect(events.first?["count"]?.int == 3)
        #expect(events.first?["involvedObject"]?["uid"]?.string == desk.known()?.uid)
    }
}
