import EtcdWire
import KubernetesStorage
import ObjectRecovery
import Platform
import StateStore
import Testing

@Suite("Undeleting volumes, and cancelling deletions")
struct VolumeRecoveryTests {
    private static let volume = "persistentvolumes/disk"
    private static let claim = "persistentvolumeclaims/shop/data"

    private static func spec(_ policy: String, phase: String = "Bound") -> String {
        "spec: {persistentVolumeReclaimPolicy: \(policy), claimRef: {namespace: shop, name: data, uid: \(Self.claim)}}, "
            + "status: {phase: \(phase)}"
    }

    private static func bind(_ cluster: ObjectCluster, policy: String) async throws {
        try await cluster.put("namespaces/shop")
        try await cluster.put(Self.volume, Self.spec(policy))
        try await cluster.put(Self.claim, "spec: {volumeName: disk}")
    }

    private static func policy(_ cluster: ObjectCluster) async throws -> String? {
        try await cluster.object(Self.volume)["spec"]?["persistentVolumeReclaimPolicy"]?.string
    }

    @Test(
        "Either name brings back both, with the policy Retain, whichever was deleted first",
        arguments: ["pv/disk", "pvc/data"],
        [true, false])
    func together(_ name: String, _ isVolumeFirst: Bool) async throws {
        try await ObjectCluster.run { cluster in
            try await Self.bind(cluster, policy: "Delete")
            if isVolumeFirst { try await cluster.put(Self.volume, terminating: true, Self.spec("Delete")) }
            try await cluster.put(Self.volume, terminating: isVolumeFirst, Self.spec("Retain"))
            try await cluster.delete(Self.claim)
            try await cluster.put(Self.volume, terminating: isVolumeFirst, Self.spec("Retain", phase: "Released"))
            try await cluster.delete(Self.volume)

            let (plan, result) = try await cluster.recover(ObjectRequest(.undelete, name)) { _, count in #expect(count == 1) }
            #expect(plan.names(.restore) == ["disk", "data"] && result?.present == 2 && result?.lost == [])
            #expect(try await Self.policy(cluster) == "Retain")
            #expect(try await cluster.object(Self.volume)["metadata"]?["deletionTimestamp"] == nil)
        }
    }

    @Test("A reclaimed volume comes back only on request, and then cannot be reclaimed")
    func reclaimed() async throws {
        try await ObjectCluster.run { cluster in
            try await Self.bind(cluster, policy: "Delete")
            let revision = cluster.revision
            try await cluster.put("namespaces/shop", terminating: true)
            try await cluster.delete(Self.claim, Self.volume)
            let prefix = try await cluster.restoreByPrefix(to: revision)
            #expect(prefix.heldBack.keys.sorted() == [Self.claim])
            #expect(String(decoding: prefix.values[Self.volume] ?? [], as: UTF8.self).contains("Retain"))

            let namespace = try await cluster.recover(ObjectRequest(.undelete, "ns/shop") { $0.isApproved = false }).plan
            #expect(namespace.names(.skip) == ["disk"] && namespace.names(.blocked) == ["data"])
            let plan = try await cluster.recover(ObjectRequest(.undelete, "pv/disk")).plan
            #expect(plan.names(.restore) == ["disk"] && plan.names(.blocked) == ["data"])
            #expect(try await Self.policy(cluster) == "Retain" && plan.warnings.contains { $0.contains("set to Retain") })
        }
    }

    @Test(
        "A terminating volume keeps its current policy, unless Kubernetes would reclaim it",
        arguments: [["Retain", "Bound", "Retain"], ["Delete", "Bound", "Delete"], ["Delete", "Released", "Retain"]])
    func terminating(_ row: [String]) async throws {
        try await ObjectCluster.run { cluster in
            try await Self.bind(cluster, policy: "Delete")
            try await cluster.put(Self.volume, terminating: true, Self.spec(row[0], phase: row[1]))
            if row[1] == "Released" { try await cluster.delete(Self.claim) }
            let (plan, result) = try await cluster.recover(ObjectRequest(.undelete, "pv/disk"))
            #expect(plan.names(.cancelDeletion) == ["disk"] && result?.present == 2)
            #expect(try await Self.policy(cluster) == row[2])
        }
    }

    @Test("Cancelling a deletion keeps later edits, also if the object has to be written again", arguments: [false, true])
    func edits(_ isDeletedAgain: Bool) async throws {
        try await ObjectCluster.run { cluster in
            let path = "configmaps/shop/settings"
            try await cluster.put(path, owners: ["deployments/shop/gone"], "metadata: {finalizers: [a, b]}, data: {mode: old}")
            try await cluster.put(path, terminating: true, "metadata: {finalizers: [b, foregroundDeletion]}, data: {mode: new}")
            let owned = try await cluster.recover(ObjectRequest(.undelete, "cm/settings") { $0.isApproved = false }).plan
            #expect(owned.names(.cancelDeletion) == ["settings"], "its owner was removed")
            let request = ObjectRequest(.undelete, "cm/settings") { $0.skippedChecks = ["owner"] }
            let result = try await cluster.recover(request) { store, count in
                guard isDeletedAgain, count == 1 else { return }
                _ = try await store.deleteRange(DeleteRangeRequest(key: ObjectCluster.key(path)))
            }.result
            let object = try await cluster.object(path)
            #expect(result?.present == 1 && object["data"]?["mode"]?.string == "new")
            #expect(object["metadata"]?["finalizers"]?.sequence?.compactMap(\.string) == ["a", "b"])
            #expect(object["metadata"]?["deletionTimestamp"] == nil)
        }
    }
}
