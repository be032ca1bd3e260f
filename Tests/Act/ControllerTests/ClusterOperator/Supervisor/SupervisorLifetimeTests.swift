import Backups
import Dispatch
import FakeBackupStore
import Logging
import Platform
import Recovery
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing
import WALArchive

@testable import ClusterState
@testable import Controller
@testable import ExecutorFixtures

@Suite("The end of a cluster's supervisor", .timeLimit(.minutes(5)))
struct SupervisorLifetimeTests {
    enum Activity: CaseIterable {
        case copy, snapshot, preview, externalCopy
    }

    enum Ending: CaseIterable {
        case deletion, lostLeadership
    }

    /// Blocks the threads that pass it until it is opened.
    private final class Gate: Sendable {
        private let arrivals = Atomic(0)
        private let semaphore = DispatchSemaphore(value: 0)

        var isReached: Bool { self.arrivals.load(ordering: .relaxed) > 0 }

        func pass() {
            self.arrivals.add(1, ordering: .relaxed)
            self.semaphore.wait()
            self.open()
        }

        func open() { self.semaphore.signal() }
    }

    @Test(
        "No task, open file or cache remains, and interrupted work stores nothing", arguments: Activity.allCases,
        Ending.allCases)
    func nothingRemains(activity: Activity, ending: Ending) async throws {
        var site = try await SupervisedWorld(activity == .externalCopy ? .external : .managed, isInline: false)
        site.cluster.spec.deletionPolicy = .retain
        // Otherwise other work would reach the gate, and the preview would not need the snapshot.
        if activity == .preview {
            site.cluster.spec.backup?.copies = []
            site.cluster.spec.backup?.replica = nil
            site.cluster.spec.backup?.verification = nil
        }
        let (clock, gate) = (site.world.clock, Gate())
        let ticker = Task {
            while (try? await Task.sleep(for: .milliseconds(10))) != nil { clock.advance(by: .milliseconds(50)) }
        }
        defer {
            ticker.cancel()
            gate.open()
        }
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let objects = ObjectStore(store)
        let reconciler = ClusterReconciler(
            objects: objects, supervisors: site.executor.table, clock: clock, baseDirectory: "/",
            requests: ClusterReconciler.listedRequests(objects),
            zones: { _ in .utc }, mayAct: { true }, log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        _ = try await objects.create(site.cluster)
        let bucket = try await self.request(activity, in: site, objects, stoppingAt: gate)
        try await poll("the activity has begun") {
            _ = try await reconciler.reconcile("default", "orders")
            return gate.isReached ? () : nil
        }
        weak var workers: WorkerGroup?
        workers = try #require(site.executor.find(site.cluster)).workers
        let snapshots = try self.manifests(in: bucket)

        if ending == .deletion {
            var cluster = try #require(try await objects.list(EtcdCluster.self).items.first)
            cluster.metadata.deletionTimestamp = clock.now()
            _ = try await objects.update(cluster)
            try await poll("the cluster is gone") { try await reconciler.reconcile("default", "orders") == nil ? () : nil }
        } else {
            await reconciler.shutDown(.stop)
        }
        let scheduler = site.executor.environment.scheduler
        #expect(site.executor.table.keys.isEmpty && !scheduler.isIdle)
        gate.open()
        try await waitUntil("all tasks have ended") { scheduler.isIdle && site.archives.isIdle }
        // Every cache and worker refers to the group.
        try await waitUntil("the caches are released") { workers == nil }
        try await waitUntil("these are closed: \(site.disk.openPaths)") { site.disk.openPaths.isEmpty }
        #expect(try self.manifests(in: bucket) == snapshots && bucket.uploadCount == 0)
        #expect(try site.disk.stat("\(ClusterPaths(site.cluster).cluster.dataDirectory)/.restore") == nil)
        withExtendedLifetime(reconciler) {}
        try await store.close()
    }

    @Test("A shutdown sends the last writes to the copy")
    func handOver() async throws {
        let site = try await SupervisedWorld(.managed, isInline: false)
        let (world, supervisor) = (site.world, site.executor.supervisor(of: site.cluster))
        try await poll("the copy is up to date") {
            world.clock.advance(by: .milliseconds(250))
            let copy = await site.executor.turn(site.cluster).copies.first
            return copy?.isOwned == true && copy?.archive != nil ? () : nil
        }
        try world.source.write([1], [1])
        // No deadline comes.
        await world.clock.endingSleeps(upTo: .milliseconds(250)) { await supervisor.end(.handOver) }
        let (_, _, disk) = try world.inCopy { try world.openStore() }
        #expect(
            try Restore.resolve(RestoreRequest(from: [world.copy.uri], to: "/out"), disk: disk).revision
                == world.source.revision)
    }

    /// - Returns: The bucket in which the activity stops.
    private func request(
        _ activity: Activity, in site: SupervisedWorld, _ objects: ObjectStore, stoppingAt gate: Gate
    ) async throws -> MemoryFiles {
        var metadata = ObjectMeta(name: "request")
        metadata.creationTimestamp = site.world.clock.now()
        if activity == .snapshot {
            _ = try await objects.create(EtcdSnapshot(metadata: metadata, spec: EtcdSnapshotSpec(clusterRef: "orders")))
        } else if activity == .preview {
            var restore = EtcdRestore(metadata: metadata, spec: EtcdRestoreSpec(clusterRef: "orders"))
            restore.spec.source.target = .revision(site.world.source.revision - 8)
            _ = try await objects.create(restore)
        }
        let bucket = [.snapshot, .preview].contains(activity) ? site.world.bucket : site.world.copy
        bucket.fail { operation, name in
            if operation == (activity == .preview ? .read : .upload), name.hasSuffix(SnapshotDirectory.snapshotSuffix) {
                gate.pass()
            }
            return nil
        }
        return bucket
    }

    private func manifests(in bucket: MemoryFiles) throws -> [String] {
        try bucket.list("").map(\.name).filter { $0.hasSuffix(".manifest.json") && !$0.contains("/") }
    }
}
