import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A cluster whose backup store is not its own")
struct StoreOwnershipTests {
    private static func condition(_ type: String, _ decision: Decision) -> Condition? {
        decision.status.conditions.first { $0.type == type }
    }

    private static func newCluster() -> DecisionInput {
        Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.tls = TLSSpec()
        }.input
    }

    @Test("A new cluster makes nothing, not even a CA, where a lost one has backups, and offers both choices")
    func waits() throws {
        var input = Self.newCluster()
        #expect(decide(input).action != nil)
        input.observed.snapshots?.conflict = .otherCluster(uid: "u1")
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil && decision.status.token == nil)
        let available = try #require(Self.condition("Available", decision))
        #expect(available.status == .false && available.reason == "ExistingBackups")
        let choices = ["--recover --approve", "--new-authority", "quorate restore orders", "spec.backup.supersedes: u1"]
        for message in choices { #expect(available.message.contains(message), "\(available.message)") }
        #expect(decision.events.map(\.reason) == ["ExistingBackups"])
        input.cluster.status = decision.status
        #expect(decide(input).events.isEmpty && input.cluster.trouble(at: input.now) == "Not available")
        input.requests.restores = [EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))]
        #expect(decide(input).restores.map(\.status.message) == [available.message])
    }

    @Test("With mode Auto, it waits beside backups that no cluster accounts for, until the spec names the newest")
    func orphans() throws {
        var input = Self.newCluster()
        input.cluster.spec.bootstrap = BootstrapSpec()
        input.cluster.spec.bootstrap?.mode = .auto
        input.observed.orphanSearch = .finished([])
        #expect(decide(input).action != nil)
        input.observed.orphanSearch = .pending
        #expect(decide(input).action == nil && decide(input).status.conditions[.stalled] == nil)
        input.observed.orphanSearch = .failed("no response")
        #expect(decide(input).action == nil && Self.condition("Available", decide(input))?.reason == "BackupStoreUnreadable")

        input.observed.orphanSearch = .finished([
            OrphanedBackups(store: "/b/former", cluster: "default/former", uid: "u2", takenAt: input.now),
            OrphanedBackups(store: "/b/all", cluster: "shop/orders", uid: "u1", takenAt: Timestamp(seconds: 1), timeline: "a1"),
        ])
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.token == nil)
        #expect(decision.status.backup.findings.contains { $0.severity == .critical && $0.reason == "ExistingBackups" })
        let available = try #require(Self.condition("Available", decision))
        #expect(available.reason == "ExistingBackups")
        let parts = [
            "default/former in /b/former", "restore.from: /b/all", "timeline: \"a1\"", "namespace shop", "supersedes: u2",
        ]
        for part in parts { #expect(available.message.contains(part), "\(available.message)") }
        input.cluster.spec.backup?.supersedes = "u1"
        #expect(decide(input).action == nil)
        input.cluster.spec.backup?.supersedes = "u2"
        #expect(decide(input).action != nil)
    }

    @Test("A new cluster waits for a store that cannot be read, or does not exist")
    func unreadable() {
        func decision(_ error: BackupError, hasBackup: Bool = true) -> Decision {
            var input = Self.newCluster()
            if !hasBackup { input.cluster.spec.backup = nil }
            input.observed.snapshots = nil
            input.observed.backupFailure = error.message
            input.observed.storeTrouble = BackupStoreProblem(error, since: input.now)
            return decide(input)
        }
        let (denied, slow) = (decision(BackupError(.denied, "no key")), decision(BackupError(.unavailable, "no response")))
        #expect(denied.action == nil && Self.condition("Available", denied)?.reason == "BackupStoreUnreadable")
        #expect(slow.action == nil && Self.condition("Available", slow)?.reason == "Creating")
        #expect(decision(BackupError(.unavailable, "no bucket", isLasting: true)).action == nil)
        #expect(decision(BackupError(.denied, "no key"), hasBackup: false).action != nil)
    }

    @Test("The spec makes the choice, and a cluster takes the store only once it is being created")
    func choices() {
        var cluster = Self.newCluster().cluster
        #expect(ClusterPaths(cluster).snapshotOwner.succession == .supersedes(nil))
        cluster.spec.backup?.supersedes = "u1"
        #expect(ClusterPaths(cluster).snapshotOwner.succession == .supersedes("u1"))
        cluster.spec.bootstrap = BootstrapSpec()
        cluster.spec.bootstrap?.restore = RestoreSource(from: "/backups")
        #expect(
            ClusterPaths(cluster).snapshotOwner.succession == .supersedesAny && !ClusterPaths(cluster).snapshotOwner.claimsStore
        )
        cluster.status.token = "t"
        #expect(ClusterPaths(cluster).snapshotOwner.claimsStore)
    }

    @Test("A store that has lost all its files is not used until the user accepts that loss")
    func missing() throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(!ClusterPaths(play.input.cluster).snapshotOwner.hasUsedStore)
        play.requestSnapshot("a")
        #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        var input = play.input
        input.cluster.status.backup.lastSnapshot?.uri = "file:///backups/orders/a.snapshot"
        #expect(ClusterPaths(input.cluster).snapshotOwner.hasUsedStore)
        input.observed.snapshots?.conflict = .missing
        // The snapshots of another store in its place must not revive an acceptance that names one of them.
        input.observed.snapshots?.snapshots[0].uri = "file:///backups/orders/older.snapshot"
        #expect(decide(input).status.backup.lastSnapshot == input.cluster.status.backup.lastSnapshot)
        input.observed.snapshots?.snapshots = []
        let decision = decide(input)
        let ready = try #require(Self.condition("BackupReady", decision))
        #expect(ready.status == .false && ready.reason == "StoreMissing" && ready.message.contains("--accept-empty-store"))
        #expect(decision.action == nil && decision.events.map(\.reason) == ["StoreMissing"])

        var inPods = input
        inPods.cluster.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        let message = try #require(Self.condition("BackupReady", decide(inPods))).message
        #expect(message.contains(EmptyStoreAcceptance.annotation) && !message.contains("quorate backups"))

        var unpinning = input
        unpinning.cluster.metadata.annotations[PinRequest.unpinAnnotation] = "a"
        #expect(decide(unpinning).status.backup.completedUnpins == [])
        unpinning.observed.snapshots?.conflict = nil
        #expect(decide(unpinning).status.backup.completedUnpins == ["a"])

        var cluster = input.cluster
        for (accepted, isUsed) in [("older.snapshot", true), ("a.snapshot", false)] {
            cluster.metadata.annotations[EmptyStoreAcceptance.annotation] = accepted
            #expect(ClusterPaths(cluster).snapshotOwner.hasUsedStore == isUsed)
        }
        cluster = input.cluster
        cluster.spec.backup?.store.directory = DirectoryStoreSpec(path: "/elsewhere")
        #expect(!ClusterPaths(cluster).snapshotOwner.hasUsedStore)
    }

    @Test("A damaged file is a problem until a snapshot has followed it")
    func damagedFile() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        func ready() -> Condition? { play.status.conditions.first { $0.type == "BackupReady" } }
        for (snapshot, file) in [("a", "x.manifest.json"), ("b", "y.manifest.json")] {
            play.requestSnapshot(snapshot)
            #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
            play.step()
            #expect(ready()?.status == .true && ready()?.message.contains("damaged") == !play.damagedFiles.isEmpty)
            play.damagedFiles[file] = "is missing"
            for _ in 0..<3 { play.step() }
            #expect(ready()?.reason == "DamagedSnapshot" && ready()?.message.hasPrefix(file) == true)
        }
    }

    @Test("A bucket of the same name at another endpoint is a new store, unless the old one was reported missing")
    func movedBucket() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        play.requestSnapshot("a")
        #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        var input = play.input
        input.cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        let store = ClusterPaths(input.cluster).backups.path
        input.cluster.status.backup.lastSnapshot?.uri = "\(store)/a.snapshot"
        #expect(ClusterPaths(input.cluster).snapshotOwner.hasUsedStore)
        var edited = input.cluster
        edited.metadata.generation += 1
        #expect(!ClusterPaths(edited).snapshotOwner.hasUsedStore)
        input.observed.snapshots?.conflict = .missing
        edited.status.conditions = decide(input).status.conditions
        #expect(ClusterPaths(edited).snapshotOwner.hasUsedStore)
    }

    @Test("A controller that has lost the store takes and removes no snapshot, and says so")
    func lost() {
        func request(_ name: String) -> EtcdSnapshot {
            EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        }
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        for name in ["a", "b"] {
            play.model.put()
            play.requests.snapshots = [request(name)]
            #expect(play.run { $0.requests.snapshots.isEmpty })
        }
        play.cluster.spec.backup?.retention.keepLast = 1
        var input = play.input
        #expect(decide(input).action?.name == "RemoveSnapshot")
        input.observed.snapshots?.conflict = .laterTerm(7)
        input.requests.snapshots = [request("c")]
        let decision = decide(input)
        #expect(decision.action == nil && decision.events.map(\.reason) == ["StoreOwnershipLost"])
        let ready = Self.condition("BackupReady", decision)
        #expect(ready?.status == .false && ready?.reason == "StoreOwnershipLost")
        #expect(decision.snapshots.map(\.status.reason) == [EtcdSnapshotStatus.refusedByStore])
        #expect(Self.condition("Available", decision)?.status == .true)
    }
}
