import Drills
import Platform
import Resources
import Testing

@Suite struct ClusterCopyTests {
    private static func original() -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.uid = "u"
        cluster.spec.replicas = 5
        cluster.spec.runtime.process.dataDirectory = "/srv/orders"
        cluster.spec.engine.binaryDirectory = "bin"
        var backup = BackupSpec.onRequest
        backup.store.directory = DirectoryStoreSpec(path: "/srv/backups")
        cluster.spec.backup = backup
        cluster.spec.auth = AuthSpec(rootPasswordFile: "root")
        cluster.spec.deletionPolicy = .delete
        return cluster
    }

    @Test("Only a drill of backups fails without a snapshot", arguments: [DrillScenario.defragment, .quorumLoss, .restore])
    func withoutSnapshot(step: DrillScenario) {
        func fails(_ change: (inout EtcdCluster) -> Void) -> Bool {
            var cluster = Self.original()
            change(&cluster)
            return (try? EtcdDrillSpec(clusterRef: "orders", steps: [step]).checkWithoutSnapshot(of: cluster)) == nil
        }
        #expect(fails { $0.spec.external = ExternalSpec() })
        #expect(fails { $0.status.clusterID = "c1" } == (step != .defragment))
        #expect(!fails { _ in }, "a spec that has never run")
        #expect(!fails { ($0.status.clusterID, $0.spec.backup) = ("c1", nil) })
    }

    /// What the copy's controller writes and removes must not be in the bucket of the original.
    @Test func aCopyKeepsItsSnapshotsBesideIt() {
        var original = Self.original()
        original.spec.backup?.store = BackupStoreSpec()
        original.spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd-backups")
        let store = original.localCopy(in: "/tmp/d", from: nil) { $0 }.cluster.spec.backup?.store
        #expect(store?.directory?.path == "/tmp/d/backups" && store?.s3 == nil)
    }

    /// Nothing of a copy may be where the original is.
    @Test func aCopySharesNothing() {
        let (copy, notes) = Self.original().localCopy(in: "/tmp/d", from: "file:///s") { "/base/\($0)" }
        #expect(copy.spec.runtime.process.dataDirectory == "/tmp/d/data")
        #expect(copy.spec.backup?.store.directory?.path == "/tmp/d/backups")
        #expect(copy.spec.bootstrap?.restore?.from == "file:///s")
        #expect(copy.spec.engine.binaryDirectory == "/base/bin" && copy.spec.auth?.rootPasswordFile == "/base/root")
        #expect(copy.spec.replicas == 5)
        #expect(copy.metadata.uid.isEmpty)
        #expect(notes.isEmpty)
        #expect(!copy.specDocument.yaml().contains("/srv"))
    }

    /// The copy's controller would wait for ever for machines or pods.
    @Test(arguments: RuntimeKind.allCases) func aCopyRunsOnThisMachine(_ kind: RuntimeKind) {
        var original = Self.original()
        switch kind {
        case .processes: break
        case .hosts: original.spec.runtime.hosts = HostsSpec()
        case .pods: original.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        }
        let (copy, notes) = original.localCopy(in: "/tmp/d", from: nil) { $0 }
        #expect(copy.spec.runtime.kind == .processes && copy.spec.runtime.process.dataDirectory == "/tmp/d/data")
        #expect(notes.contains { $0.contains("processes on one host") } == (kind != .processes))
    }

    @Test("A copy in pods has the original's storage, image and Secrets, and is in none of its Services")
    func runtimeCopy() throws {
        let text = """
            {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": "orders", "namespace": "shop"},
             "spec": {"tls": {}, "auth": {"rootPasswordSecret": {"name": "root"}},
              "backup": {"store": {"s3": {"bucket": "real"}}, "sharedWith": ["other"]},
              "runtime": {"kubernetes": {"image": "etcd:1", "storage": {"class": "fast"}, "labels": {"app": "db"},
               "clientService": {"type": "LoadBalancer"},
               "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
                {"topologyKey": "host", "labelSelector": {"matchLabels": {"app": "db"}}},
                {"topologyKey": "host", "labelSelector": {"matchLabels": {"app": "batch"}}}]}}}}}}
            """
        let original = try EtcdCluster(json: Array(text.utf8))
        var copy = original.runtimeCopy(suffix: "a1", store: "/stores/shop", from: "s3://real/x") { $0 }.cluster
        let pods = try #require(copy.spec.runtime.kubernetes)
        #expect(copy.metadata.name == "orders-drill-a1" && copy.metadata.namespace == "shop")
        #expect(pods.image == "etcd:1" && pods.storage.storageClass == "fast")
        #expect(copy.spec.tls != nil && copy.spec.auth == original.spec.auth)
        #expect(pods.labels.isEmpty && pods.clientService.type == .clusterIP)
        let affinity = try #require(pods.affinity?.json)
        #expect(affinity.contains("orders-drill-a1") && affinity.contains("batch") && !affinity.contains(#""db""#))
        #expect(copy.spec.backup?.store.s3 == nil && copy.spec.backup?.sharedWith == [])
        #expect(copy.spec.deletionPolicy == .delete && copy.isDrillCopy && !original.isDrillCopy)
        copy.metadata.name = "kept"
        #expect(!copy.isDrillCopy)
    }
}

@Suite struct DrillPreconditionTests {
    private static func failure(_ steps: [DrillScenario], on cluster: EtcdCluster, isLive: Bool) -> DrillError? {
        let spec = EtcdDrillSpec(clusterRef: "orders", steps: steps)
        do throws(DrillError) { try spec.check(on: cluster, isLive: isLive) } catch { return error }
        return nil
    }

    @Test("The restore drill fails for a cluster without a WAL archive")
    func restoreNeedsArchive() {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        #expect(Self.failure([.restore], on: cluster, isLive: false)?.code == .failed)
        cluster.spec.backup = BackupSpec.onRequest
        #expect(Self.failure([.restore], on: cluster, isLive: false)?.code == .failed)
        cluster.spec.backup?.archive = ArchiveSpec()
        #expect(Self.failure([.restore], on: cluster, isLive: false) == nil)
    }

    @Test("A drill that needs more hosts than there are is refused")
    func tooFewHosts() throws {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.runtime.hosts = HostsSpec()
        func check(_ steps: [DrillScenario], hosts: Int, isLive: Bool) throws {
            try EtcdDrillSpec(clusterRef: "orders", steps: steps).checkHosts(
                (1...hosts).map { "h\($0)" }, for: cluster, isLive: isLive)
        }
        try check([.scaleDown, .scaleUp], hosts: 3, isLive: false)
        try check([.scaleUp, .scaleUp], hosts: 5, isLive: true)
        #expect(throws: DrillError.self) { try check([.scaleUp], hosts: 4, isLive: true) }
        #expect(throws: DrillError.self) { try check([.scaleUp, .scaleUp], hosts: 5, isLive: false) }
    }

    @Test("A live drill never scales below the original size")
    func liveScaleDown() {
        let cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        func isRisky(_ steps: DrillScenario...) -> Bool {
            Self.failure(steps, on: cluster, isLive: true)?.message.contains("could cost") == true
        }
        #expect(isRisky(.scaleDown) && isRisky(.scaleUp, .scaleDown, .scaleDown) && !isRisky(.scaleUp, .scaleDown))
        let spec = EtcdDrillSpec(clusterRef: "orders", steps: [.scaleUp, .leaderLoss, .scaleUp, .scaleDown])
        #expect(spec.liveSteps == [.scaleUp, .scaleDown, .leaderLoss, .scaleUp, .scaleDown])
    }
}

@Suite struct DrillScheduleTests {
    private static func drill() -> EtcdDrill {
        var drill = EtcdDrill(metadata: ObjectMeta(name: "a"), spec: EtcdDrillSpec(clusterRef: "orders", steps: [.scaleUp]))
        drill.spec.schedule = "0 5 * * *"
        drill.metadata.creationTimestamp = Timestamp(rfc3339: "2026-11-01T06:00:00Z")
        return drill
    }

    @Test(arguments: [
        ("2026-11-02T04:59:59Z", false, "2026-11-02T05:00:00Z"), ("2026-11-02T05:00:00Z", true, "2026-11-03T05:00:00Z"),
        // Several times passed: one drill.
        ("2026-11-09T12:00:00Z", true, "2026-11-10T05:00:00Z"),
    ])
    func isDueOnce(now: String, isDue: Bool, next: String) throws {
        let drill = Self.drill()
        let now = try #require(Timestamp(rfc3339: now))
        let scheduled = drill.scheduled(at: now, in: .utc)
        #expect((scheduled.status.lastScheduledTime != nil) == isDue)
        #expect(scheduled.status.nextScheduledTime?.description == next)
        let again = scheduled.scheduled(at: now, in: .utc)
        #expect(again.status.lastScheduledTime == scheduled.status.lastScheduledTime)
    }

    @Test func aSuspendedOneRests() throws {
        var drill = Self.drill()
        drill.spec.suspend = true
        let now = try #require(Timestamp(rfc3339: "2026-11-09T12:00:00Z"))
        #expect(drill.scheduled(at: now, in: .utc).status.lastScheduledTime == nil)
        #expect(drill.scheduled(at: now, in: .utc).status.nextScheduledTime == nil)
    }
}
