import Backups
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import TestSupport
import WALArchive

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable internal import Workers

/// Runs `decide` for successive clusters of one name. `LiveSupervisors` lists, writes and releases their
/// snapshots in a bucket and the default directory store, all in memory. `ModelCluster` stands in for the members.
struct LifecycleWorld {
    /// Nil between a deletion and the next apply.
    var cluster: EtcdCluster?
    /// The URIs of the snapshots in both stores, oldest first.
    private(set) var snapshots: [String] = []
    /// A line for each time that a snapshot was gone, or lacked the cluster's data.
    private(set) var violations: [String] = []
    let fault: TransientFault

    private let members: LifecycleMembers
    private let fixtures: LifecycleFixtures
    private let clock: TestClock
    private let bucket: LifecycleBucket
    /// The bucket, and then the directory.
    private let stores: [any BackupFiles]
    private let executor: LiveSupervisors
    private var model = ModelCluster(name: "orders")
    private var memory = ClusterMemory()
    private var requests = Requests()
    /// What the last decision was made from.
    private(set) var lastInput: DecisionInput?
    /// The restore history in the members' directories.
    private var recordedRestores: [String]?
    private var objectCount = 0
    /// The checks list the stores without the controller's cache.
    private let known = KnownManifests()

    init(_ fixtures: LifecycleFixtures) {
        let fault = TransientFault()
        let members = LifecycleMembers()
        let clock = TestClock()
        let disk = SimulatedDisk(seed: 1)
        let bucket = LifecycleBucket(identityFile: fixtures.identityFile, fault: fault)
        self.fault = fault
        self.members = members
        self.fixtures = fixtures
        self.clock = clock
        self.bucket = bucket
        self.stores = [bucket.store, DirectoryFiles(path: "/backups/orders", disk: disk)]
        self.executor = LiveSupervisors(
            runtime: members, connector: members, archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: BackupDisk(disk, stores: bucket, scratch: "/fetched", keeps: .zero), buckets: bucket,
            freeBytes: { _ in nil }, boundsStoreWaits: false)
    }

    var isRunning: Bool { self.cluster?.status.phase == .running && self.cluster?.status.operation == nil }

    // MARK: What users do

    mutating func create(_ spec: EtcdClusterSpec) {
        self.objectCount += 1
        var metadata = ObjectMeta(name: "orders")
        metadata.uid = "u\(self.objectCount)"
        metadata.generation = 1
        metadata.creationTimestamp = self.clock.now()
        self.cluster = EtcdCluster(metadata: metadata, spec: spec)
        self.memory = ClusterMemory()
    }

    mutating func edit(_ change: (inout EtcdClusterSpec) -> Void) {
        guard var cluster = self.cluster else { return }
        change(&cluster.spec)
        cluster.metadata.generation += 1
        self.cluster = cluster
    }

    mutating func requestSnapshot() {
        self.objectCount += 1
        let metadata = ObjectMeta(name: "manual-\(self.objectCount)")
        self.requests.snapshots.append(EtcdSnapshot(metadata: metadata, spec: EtcdSnapshotSpec(clusterRef: "orders")))
    }

    mutating func requestDeletion(_ policy: DeletionPolicy) {
        self.edit { $0.deletionPolicy = policy }
        let time = self.cluster?.metadata.deletionTimestamp ?? self.clock.now()
        self.cluster?.metadata.deletionTimestamp = time
    }

    // MARK: The controller

    /// Reconciles until nothing is left to do, or for as long as a transient error could explain a wait. Requests that
    /// are still open then are dropped.
    mutating func settle() async throws {
        // The last listing expires, so that every step makes requests.
        self.advance(by: RemoteListings.lifetime)
        let deadline = self.clock.now() + .seconds(240)
        var idleTurns = 0
        for _ in 0..<200 {
            guard let cluster = self.cluster, idleTurns < 2 else { break }
            let isDeleted = cluster.metadata.deletionTimestamp != nil
            if self.clock.now() > deadline, isDeleted || cluster.status.operation == nil { break }
            let decision = try await self.reconcile(cluster)
            let isBusy = decision.action != nil || decision.requeueAfter < .milliseconds(100)
            var isWaiting = self.requests != Requests() || self.lastInput?.observed.storeTrouble != nil
            if case .unknown? = self.lastInput?.observed.snapshots?.conflict { isWaiting = true }
            idleTurns = self.isRunning && !isBusy && !isWaiting ? idleTurns + 1 : 0
            self.advance(by: isBusy || idleTurns > 0 ? .seconds(1) : .seconds(20))
        }
        self.requests = Requests()
        try await self.checkStores()
    }

    private func advance(by duration: Duration) {
        self.clock.advance(by: duration)
        self.bucket.store.advance(by: duration)
    }

    private mutating func reconcile(_ stored: EtcdCluster) async throws -> Decision {
        var cluster = stored
        let now = self.clock.now()
        self.model.converge()
        let live = await self.executor.beginTurn(cluster)
        var observed = self.model.observe(cluster)
        observed.snapshots = live.snapshots
        observed.storeTrouble = live.storeTrouble
        observed.backupFailure = live.backupFailure
        observed.hasIdentityMismatch = live.hasIdentityMismatch
        for index in observed.processes.indices { observed.processes[index].completedRestores = self.recordedRestores }
        self.memory.follow(now: now, uptime: self.clock.uptime())
        let input = DecisionInput(cluster: cluster, requests: self.requests, observed: observed, memory: self.memory, now: now)
        let decision = decide(input)
        cluster.status = decision.status
        self.cluster = cluster
        self.lastInput = input
        self.memory = decision.memory
        self.requests.apply(decision)
        if cluster.status.clusterID != nil, !self.model.nodes.isEmpty {
            self.recordedRestores = cluster.status.completedRestores
        }
        await self.executor.supervisor(of: cluster).supervise(
            BackgroundWork(cluster, ClusterPaths(cluster), live), for: cluster, live)
        guard let action = decision.action else { return decision }
        do {
            let outcome = try await self.perform(action, on: cluster)
            self.memory.record(outcome, of: action, at: now)
        } catch let error as ActionError {
            self.memory.record(error, of: action, at: now)
        }
        try await self.checkStores()
        return decision
    }

    private mutating func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        switch action {
        case .takeSnapshot:
            if let member = self.model.nodes.first { self.members.serve(self.fixtures.image, clusterID: member.clusterID) }
            return try await self.executor.perform(action, on: cluster)
        case .removeSnapshots, .resolveTarget, .discardStagedData:
            return try await self.executor.perform(action, on: cluster)
        case .forget:
            let outcome = try await self.executor.perform(action, on: cluster)
            self.cluster = nil
            return outcome
        default: break
        }
        let outcome = try self.model.perform(action, now: self.clock.now())
        if case .deleteData = action {
            // It removes spools, whose former path is that of the directory store.
            _ = try await self.executor.perform(action, on: cluster)
            self.recordedRestores = nil
        }
        return outcome
    }

    // MARK: Checks

    /// Lists both stores, and reads every new snapshot. No test takes enough snapshots for retention to remove one.
    private mutating func checkStores() async throws {
        let fault = self.fault
        fault.setSuspended(true)
        defer { fault.setSuspended(false) }
        var listed: [String] = []
        for files in self.stores {
            let reader = FileSnapshotStore(
                files: files, path: files.uri, disk: SimulatedDisk(seed: 1), known: self.known,
                inspect: SnapshotInspector.inspect)
            let uris = try await reader.list().snapshots.map(\.uri)
            listed += uris
            for uri in uris where !self.snapshots.contains(uri) {
                self.snapshots.append(uri)
                let bytes = try files.read(String(uri.dropFirst(files.uri.count + 1)), at: 0, count: 1 << 30)
                if bytes != self.fixtures.image { self.violations.append("\(uri) does not have the cluster's data") }
            }
        }
        for uri in self.snapshots where !listed.contains(uri) { self.violations.append("\(uri) is gone") }
        self.snapshots = self.snapshots.filter { listed.contains($0) }
    }
}
