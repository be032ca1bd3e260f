import EtcdWire
import KubernetesStorage
@testable import ObjectRecovery
import Platform
import Recovery
import StateStore
import Testing

@Suite("Undoing a period of changes to Kubernetes objects")
struct ObjectUndoTests {
    private struct UnexpectedEvent: Error {}

    private static let record = "secrets/shop/sh.helm.release.v1.shop.v2"
    private static let installed =
        "metadata: {annotations: {meta.helm.sh/release-name: shop, meta.helm.sh/release-namespace: shop}}"

    static func undo(since revision: Int64, _ change: (inout ObjectRequest) -> Void = { _ in }) -> ObjectRequest {
        var request = ObjectRequest(.undo)
        request.firstRevision = revision
        request.isApproved = true
        request.settleSeconds = 1
        change(&request)
        return request
    }

    @Test("Deleted and edited objects return, and what controllers maintain or others wrote later stays")
    func period() async throws {
        try await ObjectCluster.run { cluster in
            let scaled =
                "metadata: {managedFields: [{manager: k3s, operation: Update, subresource: scale, "
                + "fieldsV1: {'f:spec': {'f:replicas': {}}}}]}, spec: {replicas: 9}"
            for path in ["namespaces/shop", "clusterroles/reader", "deployments/shop/gone"] { try await cluster.put(path) }
            for name in ["edited", "status", "scaled", "again"] {
                try await cluster.put("deployments/shop/\(name)", "spec: {replicas: 1}")
            }
            try await cluster.put("horizontalpodautoscalers/shop/a", "spec: {scaleTargetRef: {kind: Deployment, name: scaled}}")
            try await cluster.put("replicasets/shop/gone-1", owners: ["deployments/shop/gone"])
            try await cluster.put("replicasets/shop/pruned", owners: ["deployments/shop/status"])
            try await cluster.put("pods/shop/gone-1-a", owners: ["replicasets/shop/gone-1"])
            try await cluster.put("example.com/zones/shop/of-pod", owners: ["pods/shop/gone-1-a"])
            let (before, first) = (try await cluster.contents(), cluster.revision + 1)

            try await cluster.delete("replicasets/shop/pruned", "pods/shop/gone-1-a", "example.com/zones/shop/of-pod")
            try await cluster.delete("clusterroles/reader", "deployments/shop/gone")
            for name in ["edited", "again"] { try await cluster.put("deployments/shop/\(name)", "spec: {replicas: 2}") }
            try await cluster.put("deployments/shop/status", "spec: {replicas: 1}, status: {ready: 1}")
            try await cluster.put("deployments/shop/scaled", scaled)
            for path in ["configmaps/shop/new", "leases/shop/noise"] { try await cluster.put(path) }
            let last = cluster.revision
            try await cluster.delete("replicasets/shop/gone-1")
            try await cluster.put("deployments/shop/again", "spec: {replicas: 3}")
            try cluster.compact()
            var expected = try await cluster.contents()

            var request = Self.undo(since: first) { ($0.lastRevision, $0.isApproved) = (last, false) }
            let preview = try await cluster.recover(request).plan
            #expect(try await cluster.contents() == expected)
            #expect(preview.names(.restore) == ["reader", "gone", "gone-1"] && preview.names(.revert) == ["edited"])
            #expect(preview.names(.skip) == ["scaled", "new"] && preview.names(.blocked) == ["again"])
            #expect(preview.objects.compactMap(\.differences) == [["spec.replicas: 2 -> 1"]])

            // A status update does not outdate the plan, and neither does an interrupted run.
            try await cluster.put("deployments/shop/edited", "spec: {replicas: 2}, status: {ready: 2}")
            (request.isApproved, request.plan) = (true, preview.id)
            await #expect(throws: EtcdError.self) { try await cluster.recover(request) { _, _ in throw CancellationError() } }
            let result = try await cluster.recover(request).result
            #expect(result?.present == 4 && result?.reverted == 1 && result?.lost.map(\.object.name) == ["again"])
            for path in ["clusterroles/reader", "deployments/shop/gone", "replicasets/shop/gone-1"] {
                expected[path] = before[path]
            }
            let edited = try await cluster.object("deployments/shop/edited")
            #expect(edited["spec"]?["replicas"] == .int(1) && edited["status"]?["ready"] == .int(2))
            expected["deployments/shop/edited"] = try await cluster.contents()["deployments/shop/edited"]
            #expect(try await cluster.contents() == expected)
        }
    }

    @Test("An undo is narrowed by type, namespace, label and exclusion, and to deletions")
    func narrowing() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["configmaps/a/one", "configmaps/b/two", "roles/a/three", "configmaps/a/plain"]
            for path in paths { try await cluster.put(path, path == paths[3] ? "" : "metadata: {labels: {team: pay}}") }
            try await cluster.putEncrypted("secrets/b/hidden")
            try await cluster.put("configmaps/a/edited", "data: {a: old}")
            let first = cluster.revision + 1
            for path in paths + ["secrets/b/hidden"] { try await cluster.delete(path) }
            try await cluster.put("configmaps/a/edited", "data: {a: new}")
            func written(_ change: (inout ObjectRequest) -> Void) async throws -> [String] {
                var request = Self.undo(since: first, change)
                request.isApproved = false
                let plan = try await cluster.recover(request).plan
                return (plan.names(.restore) + plan.names(.revert)).sorted()
            }
            #expect(try await written { $0.resource = "roles,secrets" } == ["hidden", "three"])
            #expect(try await written { $0.namespace = "a" } == ["edited", "one", "plain", "three"])
            #expect(try await written { $0.selector = "team in (pay, x),!canary" } == ["one", "three", "two"])
            #expect(try await written { ($0.selector, $0.includesEncrypted) = ("team=pay", true) }.contains("hidden"))
            #expect(try await written { ($0.excluded, $0.isDeletedOnly) = (["ns/b", "a/cm/one", "role"], true) } == ["plain"])
            #expect(Self.undo(since: first) { $0.selector = "team in pay" }.problem != nil)
            // A member's WAL has no times.
            await #expect(throws: RecoveryError.self) {
                try await written { ($0.firstRevision, $0.since) = (nil, Timestamp(seconds: 1)) }
            }
        }
    }

    @Test("A change without a time is in a period if changes with a time enclose it")
    func undatedChanges() {
        let open = HistoryPeriod(start: Timestamp(seconds: 1))
        let closed = HistoryPeriod(start: Timestamp(seconds: 1), end: Timestamp(seconds: 9))
        let undated: [ClosedRange<Int64>] = [5...15, 12...15, 15...25]
        #expect(undated.map { open.uncertainRevision(among: $0, dated: 10...20) } == [5, nil, nil])
        #expect(undated.map { closed.uncertainRevision(among: $0, dated: 10...20) } == [5, nil, 25])
        #expect(open.uncertainRevision(among: 12...15, dated: nil) == 12)
    }

    @Test("The command that `changes` prints undoes a Helm uninstall, with the mark before it", arguments: [false, true])
    func helm(keepsHistory: Bool) async throws {
        try await ObjectCluster.run { cluster in
            let (objects, older) = (
                ["priorityclasses/critical", "deployments/shop/web"], "secrets/shop/sh.helm.release.v1.shop.v1"
            )
            try await cluster.put("namespaces/shop")
            for path in objects { try await cluster.put(path, Self.installed) }
            try await cluster.put(older, "metadata: {labels: {status: superseded}}")
            try await cluster.put(Self.record, "metadata: {labels: {status: deployed}}")
            var expected = try await cluster.contents()
            for step in ["hook", "delete"] {
                try await cluster.put(Self.record, "metadata: {labels: {status: uninstalling, step: \(step)}}")
            }
            try await cluster.delete(objects[0])
            try await cluster.put("namespaces/shop", "metadata: {labels: {unrelated: write}}")
            expected["namespaces/shop"] = try await cluster.contents()["namespaces/shop"]
            try await cluster.delete(objects[1])
            for _ in 0..<101 { try await cluster.put("leases/shop/noise") }
            try await cluster.delete("leases/shop/noise")
            if keepsHistory {
                try await cluster.put(Self.record, "metadata: {labels: {status: uninstalled}}")
            } else {
                try await cluster.delete(older, Self.record)
            }
            try cluster.compact()

            guard case .changes(let changes)? = try cluster.read(ObjectRequest(.changes)).last else { throw UnexpectedEvent() }
            let period = try #require(changes.bursts?.first { $0.resources.contains("deployments.apps") }).period
            var request = Self.undo(since: period.firstRevision) {
                ($0.lastRevision, $0.isDeletedOnly) = (period.lastRevision, true)
            }
            let (plan, result) = try await cluster.recover(request)
            #expect(try await ObjectCluster.fields(of: cluster.contents()) == ObjectCluster.fields(of: expected))
            #expect(result?.lost == [])
            request.plan = plan.id
            #expect(try await cluster.recover(request).plan.writeCount == 0)
        }
    }

    @Test(
        "Encrypted objects: a kept Helm record is reverted, other namespaces are left alone, and the rest is counted as missing"
    )
    func encryptedRelease() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("deployments/shop/web", Self.installed)
            for path in [Self.record, "secrets/shop/db", "secrets/other/db"] { try await cluster.putEncrypted(path) }
            var (expected, request) = (
                try await cluster.contents(), Self.undo(since: cluster.revision + 1) { $0.release = "shop" }
            )
            for path in [Self.record, "secrets/other/db"] { try await cluster.putEncrypted(path) }
            try await cluster.delete("deployments/shop/web", "secrets/shop/db")
            request.lastRevision = cluster.revision
            try await cluster.putEncrypted(Self.record)
            expected["secrets/other/db"] = try await cluster.contents()["secrets/other/db"]
            let result = try await cluster.recover(request).result
            #expect(result?.reverted == 1 && result?.lost.map(\.object.name) == ["db"])
            request.includesEncrypted = true
            #expect(try await cluster.recover(request).result?.lost == [])
            #expect(try await cluster.contents() == expected)
        }
    }

    @Test("An uninstall hook does not run again, and a release that was installed again keeps its records")
    func helmHazards() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("jobs/shop/uninstall", "metadata: {annotations: {helm.sh/hook: pre-delete}}")
            try await cluster.put(Self.record, "metadata: {labels: {status: deployed}}")
            let first = cluster.revision + 1
            try await cluster.delete("jobs/shop/uninstall", Self.record)
            let last = cluster.revision
            try await cluster.put("secrets/shop/sh.helm.release.v1.shop.v1")
            let plan = try await cluster.recover(Self.undo(since: first) { $0.lastRevision = last }).plan
            #expect(plan.writeCount == 0 && plan.names(.skip) == ["uninstall"] && plan.names(.blocked).count == 1)
        }
    }

    @Test("The contents of a namespace belong to its burst, however late they go")
    func slowNamespace() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["configmaps/shop/a", "roles/shop/b", "namespaces/shop"]
            for path in paths { try await cluster.put(path) }
            let before = try await cluster.contents()
            try await cluster.put(paths[2], terminating: true)
            for _ in 0..<101 { try await cluster.put("leases/shop/noise") }
            for path in paths + ["leases/shop/noise"] { try await cluster.delete(path) }
            guard case .changes(let changes)? = try cluster.read(ObjectRequest(.changes)).last else { throw UnexpectedEvent() }
            try #require(changes.bursts?.map(\.deleted) == [3])
            let period = try #require(changes.bursts?.first).period
            try await cluster.recover(Self.undo(since: period.firstRevision) { $0.lastRevision = period.lastRevision })
            #expect(try await cluster.contents() == before)
        }
    }

    @Test("An undelete takes several names, and lists what was deleted along with them")
    func undelete() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["secrets/shop/password", "configmaps/shop/a", "roles/shop/b"]
            for path in paths { try await cluster.put(path) }
            for path in paths { try await cluster.delete(path) }
            let request = ObjectRequest(.undelete, "role/b") { $0.moreObjects = [.init(resource: "cm", name: "a")] }
            let (plan, result) = try await cluster.recover(request)
            #expect(plan.names(.restore) == ["a", "b"] && plan.names(.skip) == ["password"] && result?.stillMissing == 1)
        }
    }

    @Test("The contents return into a namespace that was re-created, and a revert that writes nothing says so")
    func recreatedNamespace() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["namespaces/shop", "serviceaccounts/shop/default", "configmaps/shop/settings"]
            for path in paths { try await cluster.put(path) }
            for path in paths { try await cluster.delete(path) }
            try await cluster.put(paths[0], uid: "new", "metadata: {labels: {synced: again}}")
            try await cluster.put(paths[1], uid: "new too")
            for _ in 0..<2 {
                let (plan, result) = try await cluster.recover(ObjectRequest(.undelete, "ns/shop"))
                #expect(result?.present == 1 && result?.lost == [] && plan.warnings == [])
            }
            let (plan, result) = try await cluster.recover(ObjectRequest(.revert, "ns/shop") { $0.revision = cluster.revision })
            #expect(result?.reverted == 0 && plan.warnings.contains { $0.contains("objects undo -n shop") })
        }
    }
}
