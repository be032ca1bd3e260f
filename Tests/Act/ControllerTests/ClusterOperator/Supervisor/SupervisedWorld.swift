import Backups
import FakeBackupStore
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import WALArchive

@testable import ClusterState
@testable import Controller
@testable import ExecutorFixtures

/// A cluster with a minute of backups and every backup feature, and a new controller with all of its background work.
struct SupervisedWorld {
    enum Kind: CaseIterable {
        case managed, external, standby
    }

    /// What the controller has sent to buckets and heartbeat services, other than reads.
    final class Changes: Sendable {
        private let all = Mutex<[String]>([])

        func add(_ change: String) { self.all.withLock { $0.append(change) } }
        func take() -> [String] { self.all.withLock { exchange(&$0, with: []) } }
    }

    let world: BackupFaultWorld
    let disk: ProcessDisk
    let members: LifecycleMembers
    let archives: LogArchives
    let executor: LiveSupervisors
    let buckets: [MemoryFiles]
    let changes = Changes()
    var cluster: EtcdCluster

    /// - Parameter isInline: True for an executor that ends all work within the call that starts it, and runs no archiver.
    init(_ kind: Kind, isInline: Bool) async throws {
        // Both seeds have an encrypted bucket.
        let world = try BackupFaultWorld(seed: kind == .external ? 11 : 2)
        world.startController()
        try await world.run(for: .seconds(60))
        world.killController()
        world.addCopy()
        world.addReplica()
        try world.host.local.replace("/ping", with: Array("https://ping.example".utf8))
        self.cluster = world.stored.cluster
        self.cluster.spec.backup?.heartbeat = HeartbeatSpec()
        self.cluster.spec.backup?.heartbeat?.urlFile = "/ping"
        self.cluster.spec.external?.hostFiles = ["/ping"]
        if kind == .standby {
            self.cluster.spec.standby = StandbySpec()
            self.cluster.spec.standby?.store = world.store.spec
            self.cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "second")
            self.cluster.metadata.uid = "second"
            self.cluster.status = EtcdClusterStatus()
            self.cluster.status.standby = StandbyStatus()
        }
        let second = MemoryFiles(uri: "s3://second/default/orders")
        let client = BucketClient(world.bucket, world.copy, second)
        self.world = world
        self.buckets = [world.bucket, world.copy, second]
        self.disk = ProcessDisk(world.host)
        // Only etcd's sizes are refreshed, which writes to the member.
        var process = world.source.process
        if isInline { process.engine = .etcd }
        self.members = LifecycleMembers(processes: kind == .managed ? [process] : [])
        let disk = BackupDisk(self.disk, stores: client, scratch: "/fetched", keeps: .zero)
        self.archives = LogArchives(disk: disk, clock: world.clock, buckets: client)
        if !isInline { self.archives.begin() }
        self.executor = LiveSupervisors(
            runtime: self.members, connector: world.source, archives: self.archives, clock: world.clock, disk: disk,
            buckets: client, freeBytes: { _ in nil }, boundsStoreWaits: !isInline
        ).withBackgroundWork(on: "host", allowedHeartbeats: nil) { [changes] url in
            changes.add(url)
            return nil
        }
    }

    /// Records each change to a bucket, and refuses it.
    func refuseChanges() {
        for bucket in self.buckets {
            bucket.fail { [changes, uri = bucket.uri] operation, name in
                guard ![.list, .stat, .read].contains(operation) else { return nil }
                changes.add("\(operation) \(uri)/\(name)")
                return .refusal(.denied)
            }
        }
    }
}
