import ClusterState
import Controller
import FakeKubernetes
import KubernetesClient
import Platform
import Resources
import StateStore
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// One namespace cannot use the operator's keys and disk to read another's backups.
@Suite struct TenantTests {
    static let bucket = "backup: {store: {s3: {bucket: etcd}}}"

    static func policy(grants: [String]) -> LocationPolicy {
        LocationPolicy(
            dataDirectory: "/data/controller", privatePaths: ["/data/controller/secrets.key"],
            grants: grants.compactMap { LocationPolicy.Grant($0) })
    }

    /// With `default/orders` in the bucket, and the namespace `shop`.
    static func desk(grants: [String] = [], orders: String = Self.bucket) async throws -> KubernetesDesk {
        let desk = try await KubernetesDesk(policy: Self.policy(grants: grants))
        desk.server.create(FakeKubernetes.namespace, .mapping(["metadata": .mapping(["name": "shop"])]))
        try await desk.apply(orders)
        return desk
    }

    /// Why the cluster `shop/copy` is refused; nil if it is accepted.
    static func refusal(_ spec: String, _ desk: KubernetesDesk) async throws -> String? {
        try await desk.apply(spec, name: "copy", namespace: "shop")
        guard try await desk.cluster("copy", "shop") == nil else { return nil }
        return desk.server.object(KubernetesDesk.cluster, "shop", "copy")?["status"]?["conditions"]?[0]?["message"]?.string
            ?? ""
    }

    @Test func admissionDecodesAndComparesOnlyWhatItMust() async throws {
        let desk = try await Self.desk()
        let first = try await desk.pushed.cachedClusters().first
        for number in 1...3 { try await desk.apply(Self.bucket, name: "orders\(number)") }
        #expect(try await desk.pushed.cachedClusters().first === first)
        let orders = try #require(try await desk.cluster())
        #expect(try await desk.pushed.collisionCandidates(for: orders).map(\.metadata.name) == ["orders"])
        for (name, prefix) in [("same", "default/orders"), ("inside", "default/orders/a"), ("around", "default")] {
            try await desk.apply("backup: {store: {s3: {bucket: etcd, prefix: \(prefix)}}}", name: name)
            #expect(try await desk.cluster(name) == nil)
        }
        try await desk.change { $0.spec.replicas = 5 }
        #expect(try await desk.pushed.cachedClusters().first?.cluster.spec.replicas == 5)
    }

    @Test(arguments: [false, true], [false, true])
    func finalizerIsReleasedOnlyInAForbiddenTerminatingNamespace(isForbidden: Bool, isTerminating: Bool) async throws {
        let desk = try await Self.desk()
        try await desk.apply("deletionPolicy: Delete", namespace: "shop")
        if isTerminating { desk.server.delete(FakeKubernetes.namespace, nil, "shop") }
        desk.server.delete(KubernetesDesk.cluster, "shop", "orders")
        await desk.hear("orders", "shop")
        desk.server.disturb { _, request in
            let isClusterWide = request.path.contains("/etcdclusters") && !request.path.hasSuffix("/status")
            guard isForbidden, request.path.contains("/shop/"), !isClusterWide else { return nil }
            return .refused(status: 403, reason: "Forbidden", message: "no RoleBinding")
        }
        if isTerminating { try await desk.restart(selected: ["shop"], reconnects: false) }
        await desk.pushed.releaseClustersOfTerminatingNamespaces()
        #expect((desk.server.object(KubernetesDesk.cluster, "shop", "orders") == nil) == (isForbidden && isTerminating))
        // The controller still has the cluster, to finish its deletion.
        #expect(try await desk.cluster("orders", "shop")?.metadata.deletionTimestamp != nil)
    }

    @Test func aStandbysReplicaBelongsToItsNamespace() async throws {
        let desk = try await Self.desk(orders: Self.bucket + ", standby: {store: {s3: {bucket: etcd, prefix: default/east}}}")
        let refusal = try await Self.refusal("backup: {store: {directory: {path: ./backups/.replicas/orders}}}", desk)
        #expect(refusal?.contains("belongs to another namespace") == true, "\(refusal ?? "accepted")")
    }

    private static func restoring(_ from: String) -> String { "bootstrap: {restore: {from: '\(from)'}}" }

    @Test(arguments: [
        (Self.restoring("s3://etcd/default/orders"), "belongs to another namespace"),
        (Self.restoring("s3://etcd/default/orders/a.snapshot") + ", \(Self.bucket)", "belongs to another namespace"),
        (Self.restoring("s3://etcd/elsewhere/a.snapshot") + ", \(Self.bucket)", "is not a backup of namespace shop"),
        (Self.restoring("file:///data/controller/backups/orders"), "belongs to another namespace"),
        (Self.restoring("/data/controller/backups/shop.copy/../orders"), "must not contain .."),
        (Self.restoring("s3://etcd@2026-11-22T14:03:22Z/default/orders"), "belongs to another namespace"),
        ("backup: {copies: [{name: a, store: {s3: {bucket: etcd, prefix: default/orders}}}]}", "belongs to another namespace"),
        ("backup: {copies: [{name: a, store: {directory: {path: ./kubernetes}}}]}", "is reserved for the operator"),
        (Self.restoring("/data/controller/kubernetes"), "is reserved for the operator"),
        ("backup: {store: {directory: {path: ./drill-stores/default}}}", "is reserved for the operator"),
        ("backup: {store: {s3: {bucket: etcd, prefix: default/orders}}}", "belongs to another namespace"),
        ("backup: {store: {directory: {path: ./backups/orders}}}", "belongs to another namespace"),
        ("tls: {client: {certFile: a, keyFile: ./secrets.key, caFile: c}}", "is reserved for the operator"),
    ])
    func refused(spec: String, reason: String) async throws {
        // Also after the other cluster is gone, and the operator has lost its disk.
        let desk = try await Self.desk()
        try await desk.delete()
        _ = try await desk.objects.delete(try #require(try await desk.cluster()))
        try await desk.restart()
        let refusal = try await Self.refusal(spec, desk)
        #expect(refusal?.contains(reason) == true, "\(refusal ?? "accepted")")
    }

    @Test(arguments: [
        Self.restoring("before-upgrade"),
        Self.bucket, "backup: {store: {s3: {bucket: etcd, prefix: shop/production/copy}}}",
        "backup: {store: {s3: {bucket: etcd, prefix: Production/copy}}}",
        "backup: {store: {directory: {path: ./backups/shop.x}}}",
        "backup: {store: {directory: {path: ./backups/copy}}}", Self.restoring("s3://etcd/shop/former") + ", \(Self.bucket)",
        Self.restoring("s3://etcd/elsewhere") + ", backup: {store: {s3: {bucket: etcd, credentialsSecret: {name: keys}}}}",
    ])
    func accepted(spec: String) async throws {
        #expect(try await Self.refusal(spec, try await Self.desk()) == nil)
    }

    @Test func theOwnerOrAnAdministratorPermitsMore() async throws {
        let spec = Self.restoring("s3://etcd/default/orders")
        let shared = try await Self.desk(orders: "backup: {store: {s3: {bucket: etcd}}, sharedWith: [shop]}")
        #expect(try await Self.refusal(spec, shared) == nil)
        #expect(try await Self.refusal(spec, try await Self.desk(grants: ["shop=s3://etcd/default"])) == nil)
        #expect(try await Self.refusal(spec, try await Self.desk(grants: ["other=s3://etcd/default"])) != nil)
    }

    @Test(arguments: [true, false])
    func aNameIsAPathOnlyWhereThatIsAllowed(isGranted: Bool) async throws {
        let desk = try await Self.desk(grants: isGranted ? ["shop=\(ClusterPaths.canonical("."))/old"] : [])
        #expect(try await Self.refusal(Self.restoring("old"), desk) == nil)
        for _ in 0..<2 {
            let cluster = try #require(try await desk.cluster("copy", "shop"))
            #expect(cluster.metadata.annotations[RestoreSource.refusedPathAnnotation] == (isGranted ? nil : "old"))
            try await desk.restart()
        }
    }

    @Test func aRestoreIsRefusedToo() async throws {
        let desk = try await Self.desk()
        #expect(try await Self.refusal(Self.bucket, desk) == nil)
        let text =
            "metadata: {name: r, namespace: shop}\nspec: {clusterRef: copy, from: 's3://etcd/default/orders', approved: true}"
        let made = desk.server.create(KubernetesDesk.restore, try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        await desk.pushed.receive(.changed(made), of: EtcdRestore.self)
        #expect(desk.server.object(KubernetesDesk.restore, "shop", "r")?["status"]?["phase"] == "Failed")
        #expect(try await desk.objects.list(EtcdRestore.self).items.isEmpty)
    }

    @Test("The operator's annotations, which a tenant can write, permit nothing", arguments: [true, false])
    func forgedAnnotations(isAcceptedSpec: Bool) async throws {
        let desk = try await Self.desk()
        #expect(try await Self.refusal("replicas: 1", desk) == nil)
        let uid = try #require(desk.server.object(KubernetesDesk.cluster, "shop", "copy")).uid
        let spec = try #require(Node.read(yaml: Array(Self.restoring("s3://etcd/default/orders").utf8)).first?.root)
        let annotations: Node =
            isAcceptedSpec
            ? .mapping([AcceptedSpec.annotation: .string(AcceptedSpec(uid: uid, spec: spec).text)])
            : .mapping([directoryNameAnnotation: "orders"])
        let patch: Node = .mapping([
            "metadata": .mapping(["annotations": annotations]), "spec": isAcceptedSpec ? spec : .mapping([:]),
        ])
        desk.server.merge(KubernetesDesk.cluster, "shop", "copy", patch)
        try await desk.restart()
        #expect(try await desk.cluster("copy", "shop") == nil)
    }
}
