import EtcdWire
import KubernetesStorage
import Platform
import Recovery
import StateStore
import TestSupport
import Testing

@testable import ObjectRecovery

@Suite("Undoing edits, creations and earlier recoveries")
struct UndoFlowTests {
    private func undo(
        _ first: Int64, in cluster: ObjectCluster, _ change: (inout ObjectRequest) -> Void = { _ in }
    ) -> ObjectRequest {
        var request = ObjectUndoTests.undo(since: first, change)
        request.lastRevision = cluster.revision
        return request
    }

    private func undo(record id: String?) throws -> ObjectRequest {
        let id = try #require(id)
        return ObjectUndoTests.undo(since: 1) { ($0.firstRevision, $0.record) = (nil, id) }
    }

    @Test("An approval survives unrelated changes and a repetition, but not a conflict")
    func approval() async throws {
        try await ObjectCluster.run { cluster in
            let path = "example.com/zones/shop/a"
            try await cluster.put(path, "metadata: {generation: 1}, spec: {image: good, env: db, size: 1}")
            try await cluster.put(path, "metadata: {generation: 2}, spec: {image: bad, size: 1}")
            var request = self.undo(cluster.revision, in: cluster) { $0.isApproved = false }
            let plan = try await cluster.recover(request).plan
            #expect(plan.objects.first?.undone?.map(\.path).sorted() == ["spec.env", "spec.image"])
            try await cluster.put(path, "metadata: {generation: 3}, spec: {image: other, size: 1}")
            let conflicting = try await cluster.recover(request).plan
            #expect(conflicting.id != plan.id && conflicting.objects.first?.conflicts?.map(\.path) == ["spec.image"])

            try await cluster.put(
                path, "metadata: {generation: 4}, spec: {image: bad, size: 3}, status: {observedGeneration: 4}")
            (request.isApproved, request.plan) = (true, plan.id)
            #expect(try await cluster.recover(request).result?.reverted == 1)
            let repeated = try await cluster.recover(request).result
            #expect(repeated?.lost == [] && repeated?.record == nil)
            let object = try await cluster.object(path)
            #expect(object["spec"] == .mapping(["env": "db", "image": "good", "size": .int(3)]))
            #expect(object["metadata"]?["generation"] == .int(5) && object["status"]?["observedGeneration"] == .int(4))
        }
    }

    @Test("A deleted object returns from before its deletion began", arguments: [true, false])
    func lastVersion(isDeletedOnly: Bool) async throws {
        try await ObjectCluster.run { cluster in
            let path = "configmaps/shop/db"
            try await cluster.put("namespaces/shop")
            try await cluster.put(path, "data: {password: leaked}")
            let first = cluster.revision + 1
            try await cluster.put(path, "data: {password: rotated}")
            for name in ["lock", "new"] { try await cluster.put("configmaps/shop/\(name)") }
            try await cluster.delete("configmaps/shop/lock")
            try await cluster.put("namespaces/shop", terminating: true)
            try await cluster.put(path, "data: {password: wiped}")
            try await cluster.delete(path, "configmaps/shop/new", "namespaces/shop")
            try cluster.compact()
            let plan = try await cluster.recover(self.undo(first, in: cluster) { $0.isDeletedOnly = isDeletedOnly }).plan
            #expect(try await cluster.object(path)["data"]?["password"]?.string == (isDeletedOnly ? "rotated" : "leaked"))
            #expect(plan.names(.skip) == (isDeletedOnly ? ["lock"] : ["lock", "new"]))
            #expect(plan.objects.contains { $0.undone != nil } == !isDeletedOnly)
            #expect(plan.warnings.contains { $0.contains("The newer version is at revision") })
        }
    }

    @Test("An object that was replaced and then deleted returns as its replacement, and an owner's replacement stays")
    func replacements() async throws {
        try await ObjectCluster.run { cluster in
            let (path, owned, owner) = ("configmaps/shop/db", "configmaps/shop/owned", "example.com/zones/shop/a")
            for path in [path, owner] { try await cluster.put(path) }
            try await cluster.put(owned, owners: [owner])
            let first = cluster.revision + 1
            try await cluster.delete(path, owned)
            try await cluster.put(path, uid: "second")
            try await cluster.put(owned, owners: [owner], uid: "other", "data: {a: b}")
            try await cluster.delete(path)
            let (plan, result) = try await cluster.recover(self.undo(first, in: cluster) { $0.isDeletedOnly = true })
            #expect(try await cluster.object(path)["metadata"]?["uid"] == "second")
            #expect(plan.names(.skip) == ["owned"] && result?.lost == [])
        }
    }

    @Test("An undelete of several names refuses to bring back outdated contents")
    func severalNames() async throws {
        try await ObjectCluster.run { cluster in
            for path in ["namespaces/a", "namespaces/b", "configmaps/b/x"] { try await cluster.put(path) }
            try await cluster.delete("namespaces/a")
            try await cluster.put("configmaps/b/x", "data: {a: new}")
            try await cluster.delete("namespaces/b", "configmaps/b/x")
            let request = ObjectRequest(.undelete, "ns/a") { $0.moreObjects = [.init(resource: "ns", name: "b")] }
            let error = await #expect(throws: RecoveryError.self) { try await cluster.recover(request) }
            #expect(error?.code == .refused)
        }
    }

    @Test("A created object is removed only if nothing else is lost or bypassed")
    func removals() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("secrets/shop/old")
            let first = cluster.revision + 1
            let manual = [
                "namespaces/new", "pods/shop/pod", "services/specs/shop/service", "deployments/shop/top", "roles/shop/adopter",
            ]
            let others = ["configmaps/shop/a", "configmaps/shop/changed", "configmaps/shop/replaced", "roles/shop/raced"]
            for path in manual + others { try await cluster.put(path) }
            try await cluster.put("secrets/shop/old", owners: ["roles/shop/adopter"])
            try await cluster.put("statefulsets/shop/db", owners: ["deployments/shop/top"])
            try await cluster.put("persistentvolumeclaims/shop/data", owners: ["statefulsets/shop/db"])
            try await cluster.put("configmaps/shop/finalized", "metadata: {finalizers: [example.com/cleanup]}")
            try await cluster.putEncrypted("secrets/shop/hidden")
            let request = self.undo(first, in: cluster) { $0.removesCreated = true }
            try await cluster.put(others[1], "data: {a: b}")
            try await cluster.put(others[2], uid: "new")
            let before = try await cluster.contents()
            let race = PutRequest(key: ObjectCluster.key(others[3]), value: before["roles/shop/adopter"] ?? [])
            let (plan, result) = try await cluster.recover(request) { store, _ in _ = try await store.put(race) }
            #expect(plan.names(.remove) == ["a", "raced"] && result?.removed == 1 && result?.lost.count == 10)
            #expect(try await Set(before.keys).subtracting(cluster.contents().keys) == [others[0]])
            let commands = plan.objects.filter { $0.action == .blocked }.compactMap(\.command)
            #expect(commands.count == 7 && commands.contains("kubectl delete deployments.apps/top -n shop"))
        }
    }

    @Test("An object that was created twice is removed, but not one that a remaining edit names")
    func removalInUse() async throws {
        try await ObjectCluster.run { cluster in
            let path = "example.com/zones/shop/a"
            try await cluster.put(path, "spec: {image: good, settings: old}")
            let first = cluster.revision + 1
            for name in ["new", "twice"] { try await cluster.put("configmaps/shop/\(name)") }
            try await cluster.delete("configmaps/shop/twice")
            try await cluster.put("configmaps/shop/twice", uid: "second")
            try await cluster.put(path, "spec: {image: bad, settings: new}")
            let request = self.undo(first, in: cluster) { $0.removesCreated = true }
            try await cluster.put(path, "spec: {image: other, settings: new}")
            let plan = try await cluster.recover(request).plan
            #expect(plan.names(.remove) == ["twice"] && plan.names(.blocked) == ["a", "new"])
        }
    }

    @Test("A created object stays if a later object depends on it, and so does what it refers to")
    func laterDependents() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("deployments/shop/old", "spec: {secretName: none}")
            let first = cluster.revision + 1
            for name in ["chained", "free", "reverted", "used"] { try await cluster.put("secrets/shop/\(name)") }
            try await cluster.put("deployments/shop/old", "spec: {secretName: reverted}")
            try await cluster.put("deployments/shop/web", "spec: {secretName: free}")
            try await cluster.put("example.com/zones/shop/owner", "spec: {password: chained}")
            let request = self.undo(first, in: cluster) { $0.removesCreated = true }
            try await cluster.put("replicasets/shop/web-1", owners: ["deployments/shop/web"], "spec: {secretName: free}")
            try await cluster.put("secrets/shop/child", owners: ["example.com/zones/shop/owner"])
            try await cluster.put("deployments/shop/later", "spec: {containers: [{name: web, secretRef: {name: used}}]}")
            let (plan, result) = try await cluster.recover(request)
            #expect(plan.names(.remove).sorted() == ["free", "reverted", "web"] && result?.removed == 3)
            #expect(plan.names(.blocked).sorted() == ["chained", "owner", "used"])
            #expect(result?.lost.compactMap(\.command).count == 3)
        }
    }

    @Test("The scaling by a created autoscaler is undone with it", arguments: [true, false])
    func createdAutoscaler(isRemoved: Bool) async throws {
        try await ObjectCluster.run { cluster in
            let path = "deployments/shop/web"
            try await cluster.put(path, "spec: {replicas: 5}")
            try await cluster.put("horizontalpodautoscalers/shop/a", "spec: {scaleTargetRef: {kind: Deployment, name: web}}")
            try await cluster.put(path, "metadata: {managedFields: [{manager: a, subresource: scale}]}, spec: {replicas: 1}")
            try await cluster.recover(self.undo(cluster.revision - 1, in: cluster) { $0.removesCreated = isRemoved })
            #expect(try await cluster.object(path)["spec"]?["replicas"] == .int(isRemoved ? 5 : 1))
        }
    }

    @Test("A plan explains a replaced object, a restored node port and an immutable object")
    func explanations() async throws {
        try await ObjectCluster.run { cluster in
            let (replaced, frozen, service) = ("configmaps/shop/a", "configmaps/shop/b", "services/specs/shop/c")
            for path in [replaced, frozen] { try await cluster.put(path, "data: {a: good}") }
            try await cluster.put(service, "spec: {type: NodePort, ports: [{port: 80, nodePort: 31234}]}")
            let first = cluster.revision + 1
            try await cluster.delete(replaced)
            try await cluster.put(replaced, uid: "second", "data: {a: bad}")
            try await cluster.put(frozen, "data: {a: bad}, immutable: true")
            try await cluster.put(service, "spec: {type: ClusterIP, ports: [{port: 80}]}")
            let plan = try await cluster.recover(self.undo(first, in: cluster)).plan
            #expect(plan.warnings.contains { $0.contains("kubectl delete configmaps/a -n shop") })
            #expect(plan.warnings.contains { $0.contains("node port") })
            #expect(plan.objects.contains { $0.reason?.contains("immutable now") == true })
        }
    }

    @Test("Undoing a record keeps a restored owner that has adopted its orphans since")
    func adoptionAfterRecovery() async throws {
        try await ObjectCluster.run { cluster in
            cluster.archivesRecoveries = true
            let (owner, orphan) = ("deployments/shop/web", "replicasets/shop/web-1")
            for path in [owner, orphan] { try await cluster.put(path) }
            try await cluster.delete(owner)
            let record = try await cluster.recover(self.undo(cluster.revision, in: cluster)).result?.record
            try await cluster.put(orphan, owners: [owner])
            #expect(try await cluster.recover(self.undo(record: record)).plan.names(.blocked) == ["web"])
        }
    }

    @Test("Routine deletions do not decide which of a period's new objects come back")
    func newObjectsAmongTurnover() async throws {
        try await ObjectCluster.run { cluster in
            for path in ["secrets/shop/old", "configmaps/shop/run-0"] { try await cluster.put(path) }
            let first = cluster.revision + 1
            for round in 1...12 {
                try await cluster.put("configmaps/shop/run-\(round)")
                try await cluster.delete("configmaps/shop/run-\(round - 1)")
                if round == 3 { try await cluster.put("secrets/shop/new") }
                if round == 6 { try await cluster.delete("secrets/shop/old", "secrets/shop/new") }
            }
            let plan = try await cluster.recover(self.undo(first, in: cluster) { $0.isDeletedOnly = true }).plan
            #expect(plan.names(.restore).sorted() == ["new", "old", "run-0"])
        }
    }

    @Test("A dependent that is deleted after the period returns with its status from before its owner's deletion")
    func lateDependent() async throws {
        try await ObjectCluster.run { cluster in
            let (owner, path) = ("deployments/shop/web", "replicasets/shop/web-1")
            try await cluster.put(owner)
            let first = cluster.revision + 2
            for step in 0..<8 {
                try await cluster.put(path, owners: [owner], "status: {replicas: \(step)}")
                if step == 4 { try await cluster.delete(owner) }
            }
            let request = self.undo(first, in: cluster) { $0.isDeletedOnly = true }
            try await cluster.delete(path)
            try await cluster.recover(request)
            #expect(try await cluster.object(path)["status"]?["replicas"] == .int(4))
        }
    }

    @Test("Undoing a scaling without a known autoscaler warns")
    func unknownAutoscaler() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("deployments/shop/web", "spec: {replicas: 1}")
            try await cluster.put(
                "deployments/shop/web", "metadata: {managedFields: [{manager: a, subresource: scale}]}, spec: {replicas: 3}")
            let plan = try await cluster.recover(self.undo(cluster.revision, in: cluster)).plan
            #expect(plan.warnings.contains { $0.contains("no HorizontalPodAutoscaler") })
        }
    }

    @Test("A record undoes exactly its writes, also after an interruption", arguments: [1, 2, nil])
    func record(interruptedAfter count: Int?) async throws {
        try await ObjectCluster.run { cluster in
            cluster.archivesRecoveries = true
            for name in ["gone", "edited", "other"] { try await cluster.put("configmaps/shop/\(name)", "data: {a: hunter2}") }
            let first = cluster.revision + 1
            try await cluster.delete("configmaps/shop/gone")
            for name in ["edited", "new"] { try await cluster.put("configmaps/shop/\(name)", "data: {a: bad}") }
            var expected = try await cluster.contents()
            let run = try? await cluster.recover(self.undo(first, in: cluster) { $0.removesCreated = true }) { _, writes in
                if writes == count { throw CancellationError() }
            }
            #expect((run == nil) == (count != nil))
            try await cluster.put("configmaps/shop/other", "data: {a: later}")
            expected["configmaps/shop/other"] = try await cluster.contents()["configmaps/shop/other"]

            let listed = try #require(try Self.list(cluster.records).first)
            #expect(listed.totalObjects == count ?? 3 && listed.isFinished == (count == nil))
            let file = try cluster.disk.contents(of: "/cluster/.object-records/\(listed.id).jsonl")
            #expect(!String(decoding: file, as: UTF8.self).contains("hunter2"))
            #expect(try await cluster.recover(self.undo(record: listed.id)).result?.lost == [])
            #expect(try await ObjectCluster.fields(of: cluster.contents()) == ObjectCluster.fields(of: expected))
            #expect(try await cluster.recover(self.undo(record: listed.id)).plan.writeCount == 0)
        }
    }

    @Test("The record that commit 3a60e93 stored is read whole")
    func storedSample() throws {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/cluster/.object-records")
        try disk.open("/cluster/.object-records/1.jsonl", .createNew)
            .write(
                Array(
                    TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/3a60e93.record.jsonl")).utf8
                ), at: 0)
        let record = try RecoveryRecords(in: "/cluster", disk).read("1")
        #expect(record.header.startRevision == 370 && record.objects.count == 9 && record.footer != nil)
    }

    @Test("A stored record is read despite a torn line, and the oldest records are removed")
    func storedRecords() throws {
        let disk = SimulatedDisk(seed: 1)
        let sample = """
            {"etcdPrefix":"/registry","startRevision":7,"time":"2027-01-02T08:00:43Z","verb":"undo"}
            {"digest":"00112233aabbccdd","expectedRevision":5,"key":"/registry/configmaps/shop/a"}
            {"expectedRevision":6,"key":"/registry/configmaps/shop/b"}
            {"expectedRev
            """
        try disk.makeDirectory("/cluster/.object-records")
        try disk.open("/cluster/.object-records/1.jsonl", .createNew).write(Array(sample.utf8), at: 0)
        let records = RecoveryRecords(in: "/cluster", disk)
        let record = try records.read("1")
        #expect(record.objects.map(\.key.name) == ["a", "b"])
        for _ in 0..<RecoveryRecords.maxCount { _ = try records.create(record.header) }
        #expect(try Self.list(records).count == RecoveryRecords.maxCount)
        #expect(throws: RecoveryError.self) { try records.read("1") }
    }

    @Test("Patches are quoted for the shell, and hide Secrets", arguments: [false, true])
    func patches(showsSecrets: Bool) async throws {
        try await ObjectCluster.run { cluster in
            for value in ["b2xk", "bmV3"] {
                try await cluster.put("secrets/shop/db", "data: {a: \(value)}")
                try await cluster.put(
                    "deployments/shop/web", version: "apps/v1", "metadata: {labels: {a: \"it's \(value.prefix(2))\"}}")
            }
            let request = self.undo(cluster.revision - 1, in: cluster) {
                ($0.isApproved, $0.showsPatches, $0.showsSecrets) = (false, true, showsSecrets)
            }
            let plan = try await cluster.recover(request).plan
            let command = try #require(plan.objects.first { $0.object.name == "web" }?.command)
            #expect(command.hasPrefix("kubectl patch deployments.v1.apps/web -n shop ") && command.contains(#"it'\''s"#))
            #expect(String(decoding: ObjectJSON.encode(plan), as: UTF8.self).contains("b2xk") == showsSecrets)
        }
    }

    private static func list(_ records: RecoveryRecords) throws -> [RecordReport.Item] {
        if case .records(let report)? = try records.events(listing: nil).last { report.records } else { [] }
    }
}
