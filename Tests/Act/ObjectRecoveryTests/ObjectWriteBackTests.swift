import EtcdWire
import KubernetesStorage
import Platform
import Recovery
import StateStore
import Testing

@testable import ObjectRecovery

@Suite("Undeleting and reverting Kubernetes objects")
struct ObjectWriteBackTests {
    private static let definition = "apiextensions.k8s.io/customresourcedefinitions/zones.example.com"

    /// Deletes at once what lacks an owner or its namespace, which is stricter than Kubernetes.
    private static func collectGarbage(_ store: EmbeddedStore) async throws {
        let all = try await store.range(RangeRequest(key: [0], rangeEnd: [0])).kvs.compactMap { ObjectSummary($0, KeyLayout()) }
        let live = Set(all.filter { !$0.isTerminating }.compactMap(\.metadata?.uid))
        for object in all {
            let namespace = object.key.namespace.isEmpty ? [] : ["namespaces/\(object.key.namespace)"]
            if live.isSuperset(of: namespace + (object.metadata?.owners.map(\.uid) ?? [])) { continue }
            _ = try await store.deleteRange(DeleteRangeRequest(key: object.key.bytes))
        }
    }

    @Test(
        "A namespace returns with any ownership graph, from any stage of its deletion", arguments: 1...6 as ClosedRange<UInt64>)
    func namespace(seed: UInt64) async throws {
        try await ObjectCluster.run { cluster in
            var random = SeededRandom(seed: seed)
            var paths: [String] = []
            var ownersByPath: [[String]] = []
            for path in ["namespaces/shop", "namespaces/other", "secrets/other/a", "secrets/shop/old"] {
                try await cluster.put(path)
            }
            for number in (0..<300).shuffled(using: &random) {
                let resource = ["configmaps", "deployments", "example.com/zones", "serviceaccounts"][number % 4]
                let owners = paths.shuffled(using: &random).prefix(Int.random(in: 0...2, using: &random))
                paths.append("\(resource)/shop/\(number)")
                ownersByPath.append(Array(owners))
                try await cluster.put(paths[paths.count - 1], owners: Array(owners))
            }
            try await cluster.put("secrets/shop/going", terminating: true)
            try await cluster.delete("secrets/shop/old")
            var expected = try await cluster.contents()
            try await cluster.put("namespaces/shop", terminating: true)
            try await cluster.delete("secrets/shop/going", "secrets/other/a")
            let isFinished = seed % 2 == 0
            for path in paths.dropFirst(isFinished ? 0 : 20) { try await cluster.delete(path) }
            if !isFinished { try await cluster.put(paths[19], owners: ownersByPath[19], terminating: true) }
            if seed % 3 == 0 { try cluster.compact() }
            if isFinished { try await cluster.delete("namespaces/shop") }
            try cluster.compact()

            let before = try await cluster.contents()
            let preview = try await cluster.recover(ObjectRequest(.undelete, "ns/shop") { $0.isApproved = false })
            #expect(try await cluster.contents() == before && preview.result == nil)
            let approval = ObjectRequest(.undelete, "ns/shop") { request in
                request.revision = preview.plan.revision
                request.plan = preview.plan.id
            }
            await #expect(throws: EtcdError.self) { try await cluster.recover(approval) { _, _ in throw CancellationError() } }
            let result = try await cluster.recover(approval) { store, _ in try await Self.collectGarbage(store) }.result
            #expect(result?.present == 301 && result?.repaired == 0 && result?.lost == [])
            expected["secrets/shop/going"] = nil
            expected["secrets/other/a"] = nil
            #expect(try await cluster.contents() == expected)
        }
    }

    @Test("What cannot come back is listed and not written")
    func conflicts() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/shop")
            try await cluster.put("statefulsets/shop/db")
            try await cluster.put("pods/shop/db-0", owners: ["statefulsets/shop/db"])
            try await cluster.put("services/specs/shop/ip", "spec: {clusterIPs: [10.0.0.7]}")
            try await cluster.put("services/specs/shop/port", "spec: {ports: [{nodePort: 30080}]}")
            try await cluster.put("services/specs/shop/headless", "spec: {clusterIPs: [None]}")
            for name in ["kept", "gone", "rebound"] {
                try await cluster.put("persistentvolumeclaims/shop/\(name)", "spec: {volumeName: \(name)}")
            }
            try await cluster.put("configmaps/shop/again")
            try await cluster.put("configmaps/shop/orphan", owners: ["configmaps/shop/again"])
            try await cluster.putEncrypted("secrets/shop/retired", key: "zero")
            try await cluster.putEncrypted("secrets/shop/secret")
            try await cluster.put("events/shop/noise")
            try await cluster.put("namespaces/shop", terminating: true)
            for path in try await cluster.contents().keys { try await cluster.delete(path) }
            try await cluster.put("namespaces/shop", uid: "new")
            try await cluster.put("configmaps/shop/again", uid: "new too", "data: {a: b}")
            try await cluster.put("services/specs/other/a", "spec: {clusterIPs: [10.0.0.7], healthCheckNodePort: 30080}")
            try await cluster.put("services/specs/other/b", "spec: {clusterIPs: [None]}")
            try await cluster.put("persistentvolumes/kept", "spec: {claimRef: {uid: persistentvolumeclaims/shop/kept}}")
            try await cluster.put("persistentvolumes/rebound", "spec: {claimRef: {uid: other}}")
            try await cluster.putEncrypted("secrets/other/a")
            let before = try await cluster.contents()

            let (plan, result) = try await cluster.recover(ObjectRequest(.undelete, "namespace/shop"))
            #expect(plan.names(.restore) == ["kept", "headless", "db", "secret"] && plan.names(.skip) == ["shop", "db-0"])
            #expect(plan.names(.blocked).sorted() == ["again", "gone", "ip", "orphan", "port", "rebound", "retired"])
            let after = try await cluster.contents()
            #expect(result?.present == 4 && after.count == before.count + 4 && before.allSatisfy { after[$0] == $1 })
            #expect(result?.lost.count == 7)

            try await cluster.delete("configmaps/shop/again")
            let outdated = ObjectRequest(.undelete, "namespace/shop") { $0.plan = plan.id }
            await #expect(throws: RecoveryError.self) { try await cluster.recover(outdated) }
        }
    }

    @Test("A CRD brings its resources and their dependents, and encrypted objects only on request")
    func definition() async throws {
        try await ObjectCluster.run { cluster in
            let zone = "example.com/zones/shop/main"
            try await cluster.put(
                Self.definition, "spec: {scope: Namespaced, names: {shortNames: [zo]}, versions: [{name: v1}]}")
            try await cluster.put(zone)
            try await cluster.put("configmaps/shop/owned", owners: [zone])
            try await cluster.put("configmaps/shop/unrelated")
            try await cluster.putEncrypted("secrets/shop/hidden")
            try await cluster.putEncrypted("secrets/shop/revoked")
            try await cluster.put(Self.definition, terminating: true, "spec: {scope: Namespaced, names: {shortNames: [zo]}}")
            try await cluster.delete(
                zone, "configmaps/shop/owned", "configmaps/shop/unrelated", "secrets/shop/hidden", Self.definition)

            let alone = try await cluster.recover(ObjectRequest(.undelete, "zo/main"))
            #expect(alone.plan.names(.blocked) == ["main", "owned"] && alone.result == nil)
            let plan = try await cluster.recover(ObjectRequest(.undelete, "crd/zones.example.com")).plan
            #expect(
                plan.names(.restore) == ["zones.example.com", "main", "owned"] && plan.names(.skip) == ["hidden", "unrelated"])
            var wider = ObjectRequest(.undelete, "crd/zones.example.com") { $0.includesEncrypted = true }
            wider.plan = plan.id
            await #expect(throws: RecoveryError.self) { try await cluster.recover(wider) }
            wider.plan = nil
            let (restored, _) = try await cluster.recover(wider) { store, count in
                #expect(count == 1)
                _ = try await store.deleteRange(DeleteRangeRequest(key: ObjectCluster.key("secrets/shop/revoked")))
            }
            #expect(restored.names(.restore) == ["hidden"])
        }
    }

    @Test("Objects that vanish are written again, and those that do not stay are reported")
    func repair() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["namespaces/shop", "configmaps/shop/once", "configmaps/shop/always"]
            for path in paths { try await cluster.put(path) }
            for path in paths { try await cluster.delete(path) }
            let result = try await cluster.recover(ObjectRequest(.undelete, "ns/shop")) { store, count in
                #expect(count <= ObjectWriteBack.maxAttempts)
                for path in paths.suffix(count == 1 ? 2 : 1) {
                    _ = try await store.deleteRange(DeleteRangeRequest(key: ObjectCluster.key(path)))
                }
            }.result
            #expect(result?.present == 2 && result?.repaired == 1 && result?.lost.map(\.object.name) == ["always"])
        }
    }

    @Test("A lost volume, a Job that ran again and a changed encrypted object are reported, and not written again")
    func lostAfterWrite() async throws {
        try await ObjectCluster.run { cluster in
            for path in ["namespaces/shop", "persistentvolumes/v", "jobs/shop/running"] { try await cluster.put(path) }
            try await cluster.put("persistentvolumeclaims/shop/data", "spec: {volumeName: v}")
            try await cluster.put(
                "jobs/shop/done", "spec: {ttlSecondsAfterFinished: 0}, status: {conditions: [{type: Complete, status: 'True'}]}"
            )
            try await cluster.putEncrypted("secrets/shop/held")
            try await cluster.put("namespaces/shop", terminating: true)
            try await cluster.putEncrypted("secrets/shop/held")
            try await cluster.delete("jobs/shop/running", "jobs/shop/done", "persistentvolumeclaims/shop/data")
            let (plan, result) = try await cluster.recover(ObjectRequest(.undelete, "ns/shop")) { store, count in
                #expect(count == 1)
                for path in ["persistentvolumes/v", "jobs/shop/running"] {
                    _ = try await store.deleteRange(DeleteRangeRequest(key: ObjectCluster.key(path)))
                }
            }
            #expect(plan.names(.skip) == ["done"] && result?.lost.map(\.object.name) == ["held", "data", "running"])
        }
    }

    @Test("Nothing is written after an object whose guard failed")
    func failedGuard() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/b")
            let items = ["a", "b", "c"].map { UndeleteWriter.Item(key: ObjectCluster.key("namespaces/\($0)"), value: [1]) }
            let writer = UndeleteWriter(client: cluster.store, clock: SystemClock())
            #expect(try await writer.write(items, stopsAtFailure: true) == [.back, .changedMeanwhile])
            #expect(try await cluster.contents().keys.sorted() == ["namespaces/a", "namespaces/b"])
        }
    }

    @Test("A Service brings its Endpoints, and a namespace what it owns elsewhere")
    func indirectDependents() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["services/specs/shop/db", "services/endpoints/shop/db", "services/endpoints/shop/web", "namespaces/a"]
            for path in paths { try await cluster.put(path) }
            try await cluster.put("configmaps/b/copy", owners: ["namespaces/a"])
            for path in paths + ["configmaps/b/copy"] { try await cluster.delete(path) }
            #expect(try await cluster.recover(ObjectRequest(.undelete, "svc/db")).plan.names(.restore) == ["db", "db"])
            #expect(try await cluster.recover(ObjectRequest(.undelete, "ns/a")).plan.names(.restore) == ["a", "copy"])
        }
    }

    @Test("A revert does not bring back an earlier owner or volume binding")
    func unsafeRevert() async throws {
        try await ObjectCluster.run { cluster in
            for name in ["old", "new"] {
                try await cluster.put("configmaps/shop/x", owners: ["deployments/shop/\(name)"])
                try await cluster.put("persistentvolumes/x", "spec: {claimRef: {uid: \(name)}}")
            }
            for object in ["cm/x", "pv/x"] {
                #expect(
                    try await cluster.recover(ObjectRequest(.revert, object) { $0.revision = 3 }).plan.names(.blocked) == ["x"])
            }
        }
    }

    @Test("A revert writes only what was approved, and reports if it is undone")
    func revert() async throws {
        try await ObjectCluster.run { cluster in
            let path = "deployments/shop/web"
            try await cluster.put(path, "spec: {replicas: 1}")
            var request = ObjectRequest(.revert, "deploy/web") { $0.revision = cluster.revision }
            try await cluster.put(path, "spec: {replicas: 2}")
            request.isApproved = false
            let plan = try await cluster.recover(request).plan
            #expect(plan.differences == ["spec.replicas: 2 -> 1"])
            request.isApproved = true
            request.plan = plan.id
            try await cluster.put(path, "spec: {replicas: 3}")
            await #expect(throws: RecoveryError.self) { try await cluster.recover(request) }

            try await cluster.put(path, "spec: {replicas: 2}, status: {ready: 2}")
            let synced = PutRequest(key: ObjectCluster.key(path), value: try await cluster.contents()[path] ?? [])
            #expect(try await cluster.recover(request) { store, _ in _ = try await store.put(synced) }.result?.lost.count == 1)
            #expect(try await cluster.recover(request).result?.present == 1)
            let object = try await cluster.object(path)
            #expect(object["spec"]?["replicas"] == .int(1) && object["status"]?["ready"] == .int(2))
            #expect(try await cluster.recover(request).result?.reverted == 0)
            try await cluster.put(path, uid: "new")
            #expect(try await cluster.recover(request).plan.names(.blocked) == ["web"])
        }
    }
}
