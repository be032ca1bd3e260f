import EtcdWire
import FakeKubernetes
import KubernetesClient
import Planning
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// The pod is lost after any single request, with its store. Another one goes on, and comes to the same end.
@Suite struct KilledControllerTests {
    private static let record = TestRecord("default/orders", Array("keys".utf8))

    /// What a controller does with a cluster, step by step. Each step finds out by itself whether it is done.
    private static func live(_ desk: KubernetesDesk) async throws {
        if try await desk.objects.get(TestRecord.self, key: self.record.storeKey) == nil {
            _ = try await desk.objects.create(self.record)
        }
        if try await desk.cluster()?.status.clusterID == nil { try await desk.change { $0.status.clusterID = "abc" } }
        if try await desk.cluster()?.spec.replicas == 3 { try await desk.change { $0.spec.replicas = 5 } }
        let key = ObjectKey.key(plural: EtcdSnapshot.plural, namespace: "default", name: "nightly")
        var snapshot = try await desk.objects.get(EtcdSnapshot.self, key: key)
        if snapshot == nil {
            var wanted = EtcdSnapshot(metadata: ObjectMeta(name: "nightly"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
            wanted.metadata.annotations[clusterUIDAnnotation] = try await desk.cluster()?.metadata.uid
            snapshot = try await desk.objects.create(wanted)
        }
        if var snapshot, snapshot.status.phase != .succeeded {
            snapshot.status.phase = .succeeded
            snapshot.status.completedAt = Timestamp(seconds: 1)
            _ = try await desk.objects.update(snapshot)
        }
    }

    private static func end(_ desk: KubernetesDesk) async throws {
        if let cluster = try await desk.cluster() {
            if cluster.metadata.deletionTimestamp == nil {
                let now = desk.clock.now()
                try await desk.change { $0.metadata.deletionTimestamp = now }
            }
            if let cluster = try await desk.cluster() { _ = try await desk.objects.finish(cluster, at: desk.clock.now()) }
        }
        if let record = try await desk.objects.get(TestRecord.self, key: self.record.storeKey) {
            var record = record
            record.storeKey = self.record.storeKey
            try await desk.objects.delete(record)
        }
    }

    /// All that is left, without what is another each time.
    private static func state(_ desk: KubernetesDesk) async throws -> [String] {
        var lines: [String] = []
        for kind in [KubernetesDesk.cluster, KubernetesDesk.snapshot] {
            for object in desk.server.objects(kind) {
                let parts = [object["metadata"]?["name"], object["spec"], object["status"]].map { ($0 ?? .null).json() }
                lines += parts.map { String(decoding: $0, as: UTF8.self) } + object.finalizers
            }
        }
        for secret in desk.server.objects(.secret, "quorate-system") { lines += secret["data"]?.mapping?.keys.sorted() ?? [] }
        lines += try await desk.pushed.rows(ObjectKey.root).filter { $0.lease == 0 }
            .map { String(decoding: $0.key, as: UTF8.self) }
        return lines
    }

    @Test(arguments: ["Retain", "Delete"], [false, true])
    func theEndIsTheSame(_ policy: String, isEnded: Bool) async throws {
        func run(killedAfter number: Int?) async throws -> (state: [String], wasKilled: Bool) {
            let desk = try await KubernetesDesk()
            try await desk.apply("replicas: 3, deletionPolicy: \(policy)")
            if isEnded { try await Self.live(desk) }
            desk.server.forgetRequests()
            let count = Counter()
            desk.server.disturb { _, _ in count.next() == number ? .last : nil }
            let work = isEnded ? Self.end : Self.live
            do { try await work(desk) } catch { try #require(number != nil, "\(error)") }
            let wasKilled = number.map { count.value > $0 } ?? false
            try await desk.restart()
            try await work(desk)
            await desk.pushed.mend()
            return (try await Self.state(desk), wasKilled)
        }
        let wanted = try await run(killedAfter: nil).state
        var number = 0
        while true {
            let (state, wasKilled) = try await run(killedAfter: number)
            #expect(state == wanted, "killed after request \(number)")
            if !wasKilled { break }
            number += 1
        }
        #expect(number >= 3)
    }
}

/// Counts from 0.
private final class Counter: Sendable {
    private let count = Mutable(0)

    var value: Int { self.count.value }

    func next() -> Int {
        defer { self.count.value += 1 }
        return self.count.value
    }
}
