import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Logging
import Platform
import Resources
import StateStore
import Testing
import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import PlanningTestSupport
@testable import Runtimes
@testable import WALArchive

/// A machine with what a cluster `orders` left, whose uid was `u1`: a member's place with data, and a snapshot.
private struct Site {
    let disk = SimulatedDisk(seed: 1)
    let store: EmbeddedStore
    let clock = SystemClock()
    let archives: LogArchives
    private let place = MemberDirectory(path: "/srv/data/orders/orders-1")

    /// - Parameter mark: Whose both are by now; nil for the next cluster of the name.
    init(mark: String?) async throws {
        self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 2))
        self.archives = LogArchives(disk: self.disk, clock: self.clock)
        try self.disk.makeDirectory("\(self.place.data)/member/snap")
        try self.disk.replace("\(self.place.data)/member/snap/db", with: [1])
        // The WAL reaches as far as the snapshot, so the backups are not newer than this data.
        let log = try WriteAheadLog.create(
            "\(self.place.data)/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        try log.append((1...9).map { RaftEntry(term: 2, index: $0, data: []) }, HardState(term: 2, vote: 7, commit: 9))
        try log.close()
        var former = RuntimeConfiguration(
            name: "orders", dataDirectory: "/srv/data/orders", host: "127.0.0.1",
            engine: EngineChoice(type: .etcd, version: "3.5", binaryDirectory: nil))
        former.uid = "u1"
        let tuning = MemberTuning(
            quota: 1 << 30, heartbeatInterval: .milliseconds(100), electionTimeout: .seconds(1), snapshotCount: 10_000)
        var record = MemberRecord(
            name: "orders-1", host: "127.0.0.1", clientPort: 20_000, peerPort: 20_001, created: "2026-12-01T10:00:00Z",
            owner: DirectoryOwner(uid: mark, cluster: "default/orders"))
        (record.ran, record.stopped) = (true, true)
        record.lastStart = .init(
            cluster: former, options: StartOptions(clusterState: .existing, initialCluster: [], token: "t", tuning: tuning))
        try self.place.write(record, on: self.disk)

        let image = [UInt8](repeating: 7, count: 1024)
        let writer = try await self.snapshots.begin("orders-a")
        try await writer.write(image + SHA256.hash(image))
        let manifest = try await writer.commit(
            SnapshotLabels(
                cluster: "orders", uid: "u1", clusterID: "abc", member: "orders-1", takenAt: Timestamp(seconds: 1_795_000_000)))
        try await self.snapshots.mark(manifest, as: mark ?? "default/orders")
    }

    private static let contents: SnapshotInspection = { _, _ throws(BackupError) in
        SnapshotContents(revision: 7, compactRevision: 1, raftIndex: 9, raftTerm: 2, keys: 3, rows: 4, members: [])
    }

    var snapshots: DirectorySnapshotStore {
        DirectorySnapshotStore(path: "/srv/backups/orders", disk: self.disk, inspect: Self.contents)
    }

    var runtime: ProcessRuntime { ProcessRuntime(disk: self.disk, clock: self.clock) }

    func cluster(_ uid: String) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        (cluster.spec.replicas, cluster.spec.backup) = (1, BackupSpec.onRequest)
        cluster.metadata.uid = uid
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        return cluster
    }

    /// What would be done for a cluster that nobody made.
    func plan(_ runtime: any RuntimeReader) async throws -> Plan {
        try await self.plans(runtime).plan(for: self.cluster("planned-now"))
    }

    func plans(_ runtime: any RuntimeReader, cache: PlanCache? = nil) -> ClusterPlans {
        var observer = LiveObserver(
            runtime: runtime, connector: FakeConnector { _ in [] }, archives: self.archives, clock: self.clock, disk: self.disk)
        observer.findCache = { _ in cache }
        return ClusterPlans(
            objects: ObjectReader(self.store), observer: observer, clock: self.clock, baseDirectory: "/srv", zones: { _ in nil }
        )
    }

    /// Lets the controller look at a cluster that is paused, so that it does nothing else.
    func look(at cluster: EtcdCluster) async throws -> EtcdCluster? {
        var cluster = cluster
        cluster.spec.paused = true
        let objects = ObjectStore(self.store)
        _ = try await objects.create(cluster)
        let reconciler = ClusterReconciler(
            objects: objects, supervisors: self.executor.table, clock: self.clock, baseDirectory: "/srv",
            requests: ClusterReconciler.listedRequests(objects), zones: { _ in nil }, mayAct: { true },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        _ = try await reconciler.reconcile("default", "orders")
        return try await objects.get(EtcdCluster.self, key: cluster.storeKey)
    }

    var executor: LiveSupervisors {
        let store = self.snapshots
        return LiveSupervisors(
            runtime: self.runtime, connector: FakeConnector { _ in [] }, store: { _ in store },
            archives: self.archives, clock: self.clock, disk: self.disk, boundsStoreWaits: false)
    }

    /// Rises with each write to the controller's store.
    var revision: Int64 {
        get async throws { try await ObjectReader(self.store).list(EtcdCluster.self).revision }
    }

    var mark: String? {
        get throws { try self.place.record(on: self.disk)?.owner?.uid }
    }
}

/// A member that runs, whatever the machine does.
private struct RunningMember: RuntimeReader {
    let runtime: ProcessRuntime

    func checkEngine(of cluster: RuntimeConfiguration) {}
    func strangers(of cluster: RuntimeConfiguration) -> [String] { [] }
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        var members = try await self.runtime.members(of: cluster)
        for index in members.indices { members[index].pid = 1 }
        return members
    }
}

private struct OneBucket: BackupStores {
    let bucket = MemoryFiles()

    func files(of place: BackupLocation) -> any BackupFiles { self.bucket }
    func files(at uri: String) -> (files: any BackupFiles, name: String) { (self.bucket, uri) }
}

@Suite("Looking changes nothing")
struct PlanTests {
    @Test("A plan for a cluster that nobody made finds what was left, and writes nothing: no mark, no archive")
    func plans() async throws {
        let site = try await Site(mark: nil)
        site.archives.begin()
        let (files, revision) = (site.disk.operationCount, try await site.revision)
        let plan = try await site.plan(site.runtime)
        #expect(plan.steps.first?.action == "Start orders-1", "\(plan)")
        _ = try await site.plan(RunningMember(runtime: site.runtime))
        #expect(await site.archives.observation(of: site.cluster("").storeKey) == nil)
        #expect(site.disk.operationCount == files)
        #expect(try await site.revision == revision)

        let made = try #require(try await site.look(at: site.cluster("u2")))
        #expect(try site.mark == "u2" && made.status.members.map(\.name) == ["orders-1"])
        #expect(made.status.backup.lastSnapshot != nil)
        await site.archives.end()
        try await site.store.close()
    }

    @Test("What there is to restore from is told, and nothing is written")
    func backups() async throws {
        let site = try await Site(mark: "u1")
        let (files, revision) = (site.disk.operationCount, try await site.revision)
        let own = try await site.plans(site.runtime).backups(of: site.cluster("u1"), disk: site.disk)
        #expect(own.snapshots.map(\.name) == ["orders-a"] && own.others.isEmpty, "\(own)")
        #expect(own.snapshots.first?.keptBy == ["newest", "keepLast"] && own.window?.earliest == own.window?.latest, "\(own)")
        let other = try await site.plans(site.runtime).backups(of: site.cluster("u2"), disk: site.disk)
        #expect(other.snapshots.isEmpty && other.window == nil && other.others.map(\.name) == ["orders-a"], "\(other)")
        #expect(site.disk.operationCount == files)
        #expect(try await site.revision == revision)
        try await site.store.close()
    }

    @Test("A report names a bucket that does not respond, and has the reconciler's last listing", arguments: [true, false])
    func backupsDuringOutage(wasListed: Bool) async throws {
        let (site, buckets) = (try await Site(mark: "u1"), OneBucket())
        var cluster = site.cluster("u1")
        cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        let (paths, store) = (ClusterPaths(cluster), site.snapshots)
        let workers = WorkerGroup(Scheduler(clock: site.clock, isInline: true))
        let environment = StoreEnvironment(store: { _ in store }, buckets: buckets, archives: site.archives, disk: site.disk)
        let stores = StoreAccess(environment, workers: workers) { _ in }
        if wasListed {
            let listing = try await store.list(of: paths.snapshotOwner)
            _ = await stores.listings.listing(of: paths.backups, for: paths.snapshotOwner) { listing }
        }
        buckets.bucket.fail { _, _ in .refusal(.unavailable) }
        let plans = site.plans(site.runtime, cache: PlanCache(workers: workers, disk: site.disk, stores: stores))
        let report = try await plans.backups(of: cluster, disk: site.disk)
        #expect(report.isOutOfDate && report.isStoreUnreadable == !wasListed)
        #expect(report.snapshots.map(\.name) == (wasListed ? ["orders-a"] : []))
        #expect(report.notes.first?.contains(paths.backups.path) == true, "\(report.notes)")
        #expect(report.notes.contains { $0.hasPrefix("not checked: ") } == wasListed)
        #expect(buckets.bucket.takeCalls() == [.read: 1])
        try await site.store.close()
    }

    @Test("Another uid's mark stays, whether or not a member ran under it", arguments: ["u3", "u1"])
    func kept(mark: String) async throws {
        let site = try await Site(mark: mark)
        let made = try #require(try await site.look(at: site.cluster("u2")))
        #expect(try site.mark == mark && made.status.members.isEmpty)
        #expect(made.status.blocked.contains { $0.action == "Adopt" })
        try await site.store.close()
    }
}

@Suite("Cluster modes")
struct ClusterModeTests {
    @Test("The executor rejects an action that the cluster's mode forbids")
    func executor() async throws {
        var play = Play.adopting(3)
        #expect(play.run { ClusterMode($0.cluster.spec, $0.status) == .adopting })
        let (site, cluster) = (try await Site(mark: nil), play.cluster)
        let error = await #expect(throws: ActionError.self) {
            try await site.executor.perform(.enableAuthentication(via: []), on: cluster)
        }
        #expect(error?.reason == .notAllowed)
        try await site.store.close()
    }
}
