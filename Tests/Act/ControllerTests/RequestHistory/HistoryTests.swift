import Logging
import Platform
import Resources
internal import StateStore
import TestSupport
import Testing

@testable internal import Controller

@Suite("Objects that are over go", .timeLimit(.minutes(10)))
struct HistoryTests {
    private static let start = Timestamp(seconds: 1_800_000_000)
    private static let ordersKey = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: "orders")

    private static func restore(
        _ name: String, _ phase: RestorePhase, at end: Timestamp, movedAside: [String] = []
    ) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = end
        (restore.status.phase, restore.status.completedAt) = (phase, end)
        restore.status.report = RestoreResult(
            artifact: nil, lastSeenRevision: 0, possiblyLost: nil, summary: "", movedAside: movedAside)
        return restore
    }

    private static func snapshot(_ name: String, _ phase: SnapshotPhase, at end: Timestamp) -> EtcdSnapshot {
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.metadata.creationTimestamp = end
        if phase == .failed || phase == .succeeded { snapshot.status.completedAt = end }
        snapshot.status.phase = phase
        return snapshot
    }

    /// The objects after all that is due was done.
    private static func settle(
        _ objects: [any HistoryObject], _ clusters: [String: History.Cluster], at now: Timestamp
    ) -> [any HistoryObject] {
        var left = Dictionary(uniqueKeysWithValues: objects.map { ($0.storeKey, $0) })
        for step in History(clusters: clusters, now: now).steps(for: objects) {
            switch step {
            case .remove(let object): left[object.storeKey] = nil
            case .end(let object), .mark(let object): left[object.storeKey] = object
            }
        }
        return left.sorted { $0.key < $1.key }.map(\.value)
    }

    @Test("A year of daily orders leaves the stated number, the newest report of moved data, and every snapshot")
    func year() {
        let clusters = [Self.ordersKey: History.Cluster(uid: "1")]
        var objects: [any HistoryObject] = [Self.restore("moved", .succeeded, at: Self.start, movedAside: ["/data/removed/a"])]
        for day in 1...365 {
            let now = Self.start + .seconds(86_400 * day)
            objects.append(Self.restore("good-\(day)", .succeeded, at: now))
            objects.append(Self.restore("plan-\(day)", .failed, at: now))
            objects.append(Self.snapshot("bad-\(day)", .failed, at: now))
            if day <= 30 { objects.append(Self.snapshot("kept-\(day)", .succeeded, at: now)) }
            var drill = EtcdDrill(
                metadata: ObjectMeta(name: "drill-\(day)"), spec: EtcdDrillSpec(clusterRef: "orders", steps: [.restore]))
            drill.status.completedAt = now
            objects.append(drill)
            objects = Self.settle(objects, clusters, at: now + .seconds(7200))
            #expect(objects.count <= 1 + 3 * HistoryLimits.orders + HistoryLimits.drills + 30)
        }
        let names = Set(objects.map(\.metadata.name))
        #expect(names.count == 1 + 3 * HistoryLimits.orders + HistoryLimits.drills + 30)
        #expect(names.isSuperset(of: ["moved", "good-365", "good-356", "plan-356", "bad-356", "drill-346", "kept-1"]))
    }

    @Test("The restore that began by itself stays while quorum is lost: it would else begin again")
    func automatic() {
        let old = Self.restore("auto", .failed, at: Self.start)
        let newer = (1...20).map { Self.restore("r-\($0)", .failed, at: Self.start + .seconds($0)) }
        let now = Self.start + .seconds(7200)
        for (automatic, stays) in [("auto", true), (nil, false)] as [(String?, Bool)] {
            let clusters = [Self.ordersKey: History.Cluster(uid: "1", automaticRestore: automatic)]
            #expect(Self.settle([old] + newer, clusters, at: now).contains { $0.metadata.name == "auto" } == stays)
        }
    }

    @Test("What is left of a deleted cluster goes after a month, and the report of moved data after a year")
    func deleted() {
        var objects: [any HistoryObject] = [
            Self.restore("moved", .succeeded, at: Self.start, movedAside: ["/data/removed/a"]),
            Self.restore("plain", .succeeded, at: Self.start), Self.snapshot("s", .succeeded, at: Self.start),
        ]
        func names(_ day: Int, _ clusters: [String: History.Cluster] = [:]) -> [String] {
            objects = Self.settle(objects, clusters, at: Self.start + .seconds(86_400 * day))
            return objects.map(\.metadata.name)
        }
        #expect(names(100).count == 3, "they are old, and the cluster is gone only now")
        #expect(names(110, [Self.ordersKey: History.Cluster(uid: "2")]).count == 3)
        #expect(objects.allSatisfy { $0.metadata.annotations[clusterGoneAnnotation] == nil }, "it is back")
        #expect(names(120).count == 3)
        #expect(names(149).count == 3)
        #expect(names(150) == ["moved"])
        #expect(names(484) == ["moved"])
        #expect(names(485).isEmpty)
    }

    @Test("The keeper ends an order whose cluster never came, and removes what is too much, unless it changed since")
    func keeper() async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let (objects, clock) = (ObjectStore(store), SystemClock())
        let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let keeper = HistoryKeeper(objects: objects, clock: clock, log: log)
        let now = clock.now()
        _ = try await objects.create(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec()))
        for index in 10..<30 {
            _ = try await objects.create(Self.snapshot("bad-\(index)", .failed, at: now - .seconds(10_000 - index)))
        }
        var typo = Self.snapshot("typo", .pending, at: now - .seconds(700))
        typo.spec.clusterRef = "ordres"
        _ = try await objects.create(typo)

        func copy<Object: StoredObject>(_ type: Object.Type) async throws -> InformerSnapshot<Object> {
            let list = try await objects.list(type)
            var copy = InformerSnapshot<Object>()
            copy.objects = Dictionary(uniqueKeysWithValues: zip(list.keys, list.items))
            copy.isFilled = true
            return copy
        }
        let (clusters, seen) = (try await copy(EtcdCluster.self), try await copy(EtcdSnapshot.self))
        let (restores, drills) = (try await copy(EtcdRestore.self), try await copy(EtcdDrill.self))
        await keeper.look(InformerSnapshot(), seen, restores, drills)
        #expect(try await objects.list(EtcdSnapshot.self).items.count == 21, "an empty cache removes nothing")

        var changed = try #require(seen.objects.min { $0.key < $1.key }?.value)
        changed.metadata.labels["note"] = "keep"
        _ = try await objects.update(changed)
        await keeper.look(clusters, seen, restores, drills)
        let left = try await objects.list(EtcdSnapshot.self).items
        #expect(left.map(\.metadata.name) == ["bad-10"] + (20..<30).map { "bad-\($0)" } + ["typo"])
        let ended = try #require(left.last)
        #expect(ended.status.phase == .failed && ended.status.reason == "ClusterNotFound")
        #expect(ended.status.message.contains("Did you mean orders?"))
        #expect(try await objects.list(StoredEvent.self).items.map(\.event.reason) == ["SnapshotRefused"])
        try await store.close()
    }
}
