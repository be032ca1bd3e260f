import Backups
import ClusterState
import Controller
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

// Permissions that change after a spec was admitted.
extension TenantTests {
    private static let source = "s3://etcd/default/orders"
    private static let sharing = "backup: {store: {s3: {bucket: etcd}}, sharedWith: [shop]}"
    private static let standby = "\(Self.bucket), standby: {store: {s3: {bucket: etcd, prefix: default/orders}}}"

    /// With the standby `shop/copy`, which has read the timeline `a1` of `default/orders`.
    private static func following(grants: [String] = [], orders: String = Self.sharing) async throws -> KubernetesDesk {
        let desk = try await Self.desk(grants: grants, orders: orders)
        try await desk.change { $0.status.clusterID = "a1" }
        try #require(try await Self.refusal(Self.standby, desk) == nil)
        var copy = try #require(try await desk.cluster("copy", "shop"))
        copy.status.standby = StandbyStatus()
        _ = try await desk.objects.update(copy)
        try #require(try await Self.check(desk) == nil)
        return desk
    }

    private static func check(_ desk: KubernetesDesk, as use: SourceUse = .standby) async throws -> SourceRefusal? {
        let copy = try #require(try await desk.cluster("copy", "shop"))
        return await desk.pushed.refusal(toRead: Self.source, as: use, for: copy)
    }

    private static func deleteSource(_ desk: KubernetesDesk) async throws {
        try await desk.delete()
        _ = try await desk.objects.delete(try #require(try await desk.cluster()))
    }

    @Test("A removal from sharedWith revokes the source's timelines", arguments: [false, true], [false, true])
    func revocation(isOperatorDown: Bool, isSourceDeleted: Bool) async throws {
        let desk = try await Self.following()
        try await desk.change { $0.status.clusterID = "a2" }
        try desk.edit("spec: {backup: {sharedWith: null}}")
        if isOperatorDown { try await desk.restart() } else { await desk.hear() }
        if isSourceDeleted { try await Self.deleteSource(desk) }
        for _ in 0..<2 {
            #expect(try await Self.check(desk)?.revokedTimelines == ["a1", "a2"])
            #expect(try await Self.check(desk, as: .restore) != nil)
            try await desk.restart()
        }
        guard !isSourceDeleted else { return }
        try desk.edit("spec: {backup: {sharedWith: [shop]}}")
        await desk.hear()
        #expect(try await Self.check(desk) == nil)
    }

    @Test("A search for backups covers only what a restore may name, even where no namespace owns a location")
    func search() async throws {
        let desk = try await Self.desk()
        try #require(try await Self.refusal(Self.bucket, desk) == nil)
        let copy = try #require(try await desk.cluster("copy", "shop"))
        for (prefix, isPermitted) in [("shop/former", true), ("default/orders", false), ("lost/copy", false)] {
            let refusal = await desk.pushed.refusal(toRead: "s3://etcd/\(prefix)", as: .search, for: copy)
            #expect((refusal == nil) == isPermitted, "\(prefix)")
        }
    }

    @Test("A standby whose source is gone reads its store, and can be edited")
    func lostSource() async throws {
        let desk = try await Self.following()
        try await Self.deleteSource(desk)
        for (replicas, isOperatorDown) in [(5, false), (1, true)] {
            let patch: Node = .mapping(["spec": .mapping(["replicas": .int(replicas)])])
            desk.server.merge(KubernetesDesk.cluster, "shop", "copy", patch)
            if isOperatorDown { try await desk.restart() } else { await desk.hear("copy", "shop") }
            #expect(try await desk.cluster("copy", "shop")?.spec.replicas == replicas)
            #expect(try await Self.check(desk) == nil)
        }
        try await desk.apply(Self.standby, name: "second", namespace: "shop")
        #expect(try await desk.cluster("second", "shop") == nil)
    }

    @Test("Any other end of a permission stops the reads, and revokes nothing", arguments: ["recreated", "noBackup", "grant"])
    func endedPermission(cause: String) async throws {
        let desk =
            cause == "grant"
            ? try await Self.following(grants: ["shop=s3://etcd/default"], orders: Self.bucket) : try await Self.following()
        switch cause {
        case "recreated":
            try await Self.deleteSource(desk)
            try await desk.apply(Self.bucket)
            try await Self.deleteSource(desk)
        case "noBackup":
            try desk.edit("spec: {backup: null}")
            await desk.hear()
        default:
            desk.policy = Self.policy(grants: [])
        }
        try await desk.restart()
        #expect(try await Self.check(desk)?.revokedTimelines == [])
    }

    @Test("A share that is removed while a grant applies revokes nothing, also after that grant")
    func removalUnderGrant() async throws {
        let desk = try await Self.following()
        desk.policy = Self.policy(grants: ["shop=s3://etcd/default"])
        try await desk.restart()
        try desk.edit("spec: {backup: {sharedWith: null}}")
        await desk.hear()
        #expect(try await Self.check(desk) == nil)
        desk.policy = Self.policy(grants: [])
        try await desk.restart()
        #expect(try await Self.check(desk)?.revokedTimelines == [])
    }

    @Test("What an administrator requests needs no share, and permits only that", arguments: [false, true])
    func administrator(isStandby: Bool) async throws {
        let desk = try await Self.desk()
        #expect(try await Self.refusal(Self.bucket, desk) == nil)
        var copy = try #require(try await desk.cluster("copy", "shop"))
        if isStandby {
            copy.spec.standby = StandbySpec()
            copy.spec.standby?.store.s3 = S3StoreSpec(bucket: "etcd")
            copy.spec.standby?.store.s3?.prefix = "default/orders"
            copy.status.standby = StandbyStatus()
            _ = try await desk.objects.update(copy)
        } else {
            var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "copy"))
            restore.metadata.namespace = "shop"
            restore.spec.source.from = Self.source
            _ = try await desk.objects.create(restore)
        }
        try await desk.restart()
        #expect(try await (Self.check(desk) == nil) == isStandby)
        #expect(try await (Self.check(desk, as: .restore) == nil) == !isStandby)
    }
}

// Claims on the default locations of other namespaces.
extension TenantTests {
    @Test(arguments: [
        "directory: {path: ./backups/billing.c}", "directory: {path: ./backups/billing.c/inside}",
        "directory: {path: ./backups/.spool/billing.c}", "directory: {path: ./backups/.replicas/billing.c}",
        "directory: {path: ./backups/.replicas/c}", "directory: {path: ./backups/.replicas}",
        "s3: {bucket: other, prefix: billing}", "s3: {bucket: other, prefix: billing/c}",
        "s3: {bucket: other, prefix: billing/c/inside}",
    ])
    func anotherNamespacesDefaultIsNotClaimed(store: String) async throws {
        let desk = try await Self.desk()
        let refusal = try await Self.refusal("backup: {store: {\(store)}}", desk)
        #expect(refusal?.contains("overlaps the default backup locations") == true, "\(refusal ?? "accepted")")
        await desk.pushed.verifyClaims()
        await desk.pushed.mend()
        #expect(try await desk.cluster("copy", "shop") == nil)

        desk.server.create(FakeKubernetes.namespace, .mapping(["metadata": .mapping(["name": "billing"])]))
        let spec = "backup: {store: {s3: {bucket: other}}}, standby: {store: {s3: {bucket: other, prefix: billing/east}}}"
        try await desk.apply(spec, name: "c", namespace: "billing")
        #expect(try await desk.cluster("c", "billing") != nil)
    }

    @Test(
        "After a total loss, a store with the namespace's backups is admitted",
        arguments: [".owners.json", ".a.owner", ".site.copy.json"], ["shop", "billing"])
    func ownBackups(file: String, namespace: String) async throws {
        let desk = try await Self.desk()
        #expect(try await Self.refusal("backup: {store: {s3: {bucket: etcd, prefix: production/copy}}}", desk) != nil)
        // The store comes back later than the object.
        await desk.pushed.verifyClaims()
        let contents = [
            ".owners.json": Array(#"{"owners":[{"cluster":"\#(namespace)/copy","uid":"u","term":1}]}"#.utf8),
            ".a.owner": Array("\(namespace)/copy".utf8), ".site.copy.json": SealedText.write(["namespace": .string(namespace)]),
        ]
        try desk.stores.makeDirectory("/etcd/production/copy")
        try desk.stores.replace("/etcd/production/copy/\(file)", with: try #require(contents[file]))
        desk.clock.advance(by: KubernetesBackedStore.claimInterval)
        await desk.pushed.verifyClaims()
        await desk.pushed.mend()
        #expect(try await (desk.cluster("copy", "shop") != nil) == (namespace == "shop"))
    }

    @Test("After a total loss, a surviving copy admits its cluster, and a standby that was refused before it")
    func survivingCopy() async throws {
        let store = "{s3: {bucket: etcd, prefix: production/orders}}"
        let desk = try await Self.desk(
            orders:
                "backup: {store: \(store), sharedWith: [shop], copies: [{name: dr, store: {s3: {bucket: far, prefix: dr/orders}}}]}"
        )
        #expect(try await Self.refusal("\(Self.bucket), standby: {store: \(store)}", desk) != nil)
        try desk.stores.makeDirectory("/far/dr/orders")
        try desk.stores.replace("/far/dr/orders/.a.owner", with: Array("default/orders".utf8))
        await desk.pushed.verifyClaims()
        for _ in 0..<2 { await desk.pushed.mend() }
        #expect(try await desk.cluster() != nil)
        #expect(try await desk.cluster("copy", "shop") != nil)
    }

    @Test("A tenant chooses any prefix in a bucket that its own credentials can read")
    func ownBucket() async throws {
        let desk = try await Self.desk()
        try desk.stores.makeDirectory("/own/production/copy")
        let spec = "backup: {store: {s3: {bucket: own, prefix: production/copy, credentialsSecret: {name: s3}}}}"
        #expect(try await Self.refusal(spec, desk) != nil)
        await desk.pushed.verifyClaims()
        await desk.pushed.mend()
        #expect(try await desk.cluster("copy", "shop") != nil)
    }

    @Test("A standby without credentials is told the field that gives it some")
    func standbyRemedy() async throws {
        let refusal = try await Self.refusal("\(Self.bucket), standby: {store: {s3: {bucket: east}}}", try await Self.desk())
        #expect(refusal?.contains("spec.standby.store.s3.credentialsSecret") == true)
    }

    @Test(
        "The examples for Kubernetes are admitted",
        arguments: ["adopt-bitnami", "adopt-on-kubernetes", "external-on-kubernetes", "kubernetes", "sidecars", "standby"])
    func example(name: String) async throws {
        let desk = try await Self.desk()
        let text = TemporaryDirectory.readText(Repository.path("examples/\(name).yaml"))
        let spec = try #require(Node.read(yaml: Array(text.utf8)).first?.root?["spec"])
        #expect(try await Self.refusal(String(decoding: spec.json().dropFirst().dropLast(), as: UTF8.self), desk) == nil)
    }

    @Test("A location that was claimed before stays its namespace's")
    func earlierClaim() async throws {
        let spec = "backup: {store: {s3: {bucket: etcd, prefix: production/copy}}}"
        let desk = try await Self.desk(grants: ["default=s3://etcd/production"], orders: spec)
        try await Self.deleteSource(desk)
        desk.policy = Self.policy(grants: [])
        try await desk.restart()
        try await desk.apply(spec)
        #expect(try await desk.cluster() != nil)
    }

    @Test("The disk quota is at most half of the pod's ephemeral-storage limit")
    func quotaFollowsThePodsLimit() throws {
        let text = "spec: {containers: [{name: quorate, resources: {limits: {ephemeral-storage: 64Mi}}}]}"
        let pod = OperatorPod(try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        var settings = OperatorSettings(
            kubeconfig: KubeconfigChoice(file: nil, context: nil), isReachable: false, keepsKeyFile: false)
        #expect(
            settings.quotaLimits(ephemeralLimit: pod.ephemeralLimit) == .init(ephemeralBytes: 32 << 20, namespacePercent: 50))
        settings.namespace = "shop"
        #expect(settings.quotaLimits(ephemeralLimit: nil) == .init(ephemeralBytes: 20 << 30, namespacePercent: 100))
    }
}
