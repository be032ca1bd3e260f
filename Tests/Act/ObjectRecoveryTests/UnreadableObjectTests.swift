import KubernetesStorage
import ObjectRecovery
import Testing

@Suite("Checks that lack what they need")
struct UnreadableObjectTests {
    private static let compressed: [UInt8] = [0, 1, 0xAB, 0x56]
    private static let encrypted = Array("k8s:enc:aescbc:v1:one:x".utf8)

    /// Deletes an object, and expects that every way back needs `--skip-check` with that name.
    private func expectHeldBack(_ path: String, by check: String, in cluster: ObjectCluster) async throws {
        let (key, revision) = (try #require(StorageKey(ObjectCluster.key(path))), cluster.revision)
        try await cluster.delete(path)
        var undelete = ObjectRequest(.undelete, "\(key.resource)/\(key.name)") { $0.revision = revision }
        var undo = ObjectRequest(.undo)
        undo.firstRevision = revision + 1
        for var request in [undelete, undo] {
            request.skippedChecks = check == "unreadable" ? [] : ["unreadable"]
            let plan = try await cluster.recover(request).plan
            #expect(plan.writeCount == 0 && plan.objects.first?.reason?.hasSuffix("(check: \(check))") == true, "\(plan)")
        }
        #expect(try await cluster.restoreByPrefix(to: revision).heldBack[path]?.hasSuffix("(check: \(check))") == true)
        undelete.skippedChecks = [check]
        let (plan, result) = try await cluster.recover(undelete)
        #expect(result?.present == 1 && plan.warnings.contains { $0.hasSuffix("(skipped check: \(check)).") })
    }

    @Test(
        "An unreadable object is held back, although others of its kind are stored alike",
        arguments: [
            ("persistentvolumes/a", Self.compressed, "encrypted-volume"),
            ("persistentvolumes/a", Self.encrypted, "encrypted-volume"),
            ("services/specs/shop/a", Self.compressed, "unreadable"), ("services/specs/shop/a", Self.encrypted, "unreadable"),
            ("validatingwebhookconfigurations/a", Self.compressed, "unreadable"),
            ("configmaps/shop/a", Self.compressed, "unreadable"),
        ])
    func candidate(path: String, value: [UInt8], check: String) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/kube-system")
            for path in [path, path + "-other"] { try await cluster.put(path, value: value) }
            try await self.expectHeldBack(path, by: check, in: cluster)
        }
    }

    @Test("A StatefulSet waits for its claim")
    func statefulSet() async throws {
        try await ObjectCluster.run { cluster in
            let paths = ["persistentvolumeclaims/shop/data-my-db-0", "statefulsets/shop/my-db", "statefulsets/shop/other"]
            for path in paths { try await cluster.putEncrypted(path) }
            var request = ObjectUndoTests.undo(since: cluster.revision + 1) { $0.isApproved = false }
            for path in paths { try await cluster.delete(path) }
            #expect(try await cluster.recover(request).plan.names(.restore) == ["other"])
            request.skippedChecks = ["unreadable"]
            #expect(try await cluster.recover(request).plan.writeCount == 3)
        }
    }

    @Test("A revert of an encrypted StatefulSet is held back, because it may scale down")
    func hiddenScaleDown() async throws {
        try await ObjectCluster.run { cluster in
            for _ in 0..<2 { try await cluster.putEncrypted("statefulsets/shop/db") }
            let request = ObjectRequest(.revert, "statefulsets/db") { $0.revision = cluster.revision - 1 }
            #expect(try await cluster.recover(request).plan.objects.first?.reason?.hasSuffix("(check: scale-down)") == true)
        }
    }

    @Test("A damaged value among readable ones fails the format check")
    func damaged() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("secrets/other/a")
            try await cluster.put("secrets/shop/a", value: Array("{".utf8))
            try await self.expectHeldBack("secrets/shop/a", by: "format", in: cluster)
        }
    }

    @Test(
        "An object is held back if a current one that it is compared with is unreadable",
        arguments: [
            ["services/specs/shop/a", "spec: {clusterIPs: [10.0.0.7]}", "services/specs/other/b"],
            ["services/specs/shop/a", "spec: {clusterIPs: [10.0.0.7]}", "servicecidrs/a"],
            ["persistentvolumeclaims/shop/a", "spec: {volumeName: v}", "persistentvolumes/v"],
            ["minions/a", "spec: {podCIDR: 10.244.1.0/24}", "minions/b"], ["configmaps/shop/a", "", "namespaces/shop"],
        ])
    func current(_ row: [String]) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put(row[0] + "-readable")
            try await cluster.put(row[2], value: Self.compressed)
            try await cluster.put(row[0], row[1])
            try await self.expectHeldBack(row[0], by: "unreadable", in: cluster)
        }
    }

    @Test("A revert is held back if it takes a port that an unreadable Service may have")
    func revert() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("services/specs/shop/a", "spec: {ports: [{port: 80, nodePort: 30080}]}")
            let request = ObjectRequest(.revert, "svc/a") { $0.revision = cluster.revision }
            try await cluster.put("services/specs/shop/a", "spec: {ports: [{port: 80, nodePort: 30081}]}")
            try await cluster.put("services/specs/other/b", value: Self.compressed)
            #expect(try await cluster.recover(request).plan.objects.first?.reason?.hasSuffix("(check: unreadable)") == true)
        }
    }

    @Test("A restore by prefix tells the keys of applications from unreadable objects under any prefix")
    func applicationKeys() async throws {
        try await ObjectCluster.run { cluster in
            let (plain, volume) = (["apps/web", "com.example/hosts/a", "pods/shop/a"], "tenant/persistentvolumes/a")
            for path in plain + [volume, "tenant/namespaces/kube-system"] {
                try await cluster.put(path, value: Self.compressed)
            }
            let text = "services/endpoints/eu/web"
            try await cluster.put(text, value: Array("192.0.2.1:80".utf8))
            let revision = cluster.revision
            for path in plain + [volume, text] { try await cluster.delete(path) }
            let (heldBack, values) = try await cluster.restoreByPrefix(to: revision)
            #expect(Array(heldBack.keys) == [volume] && values.keys.sorted() == plain + [text])
        }
    }

    @Test(
        "Without ready endpoints, a webhook for custom resources returns, and any other names the way out",
        arguments: ["example.com", "example.com, ''", "'*'", "apps", "discovery.k8s.io"])
    func webhook(groups: String) async throws {
        try await ObjectCluster.run { cluster in
            let (service, webhook) = ("services/specs/shop/operator", "mutatingwebhookconfigurations/operator")
            try await cluster.put(service, "spec: {ports: [{port: 443}]}")
            try await cluster.put(
                webhook,
                "webhooks: [{rules: [{apiGroups: [\(groups)]}], clientConfig: {service: {namespace: shop, name: operator}}}]")
            var request = ObjectRequest(.undo)
            request.firstRevision = cluster.revision + 1
            request.isApproved = true
            request.settleSeconds = 1
            try await cluster.delete(service, webhook)
            let (plan, result) = try await cluster.recover(request)
            if groups == "example.com" {
                #expect(result?.present == 2 && plan.warnings.contains { $0.contains("rejects writes") })
            } else {
                #expect(result?.lost.map { $0.reason?.contains("--skip-check backend") } == [true])
            }
        }
    }
}
