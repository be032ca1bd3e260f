@testable internal import BackupAccess
@testable import ClusterModel
import Backups
import Codecs
import Domain
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import TestSupport
import WALArchive

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Operator
@testable import Planning

/// Runs `decide` for successive clusters of one name. `LiveExecutor` lists, writes, restores, removes and releases their
/// snapshots in two buckets and the default directory store, all in memory. `ModelCluster` stands in for the members.
struct LifecycleWorld {
    /// Nil between a deletion or loss and the next apply.
    var cluster: EtcdCluster?
    var ledger = LifecycleLedger()
    /// After how many turns the controller restarts and loses its memory; negative for never.
    var turnsUntilRestart = -1
    let fault: TransientFault
    let members: LifecycleMembers

    private let fixtures: LifecycleFixtures
    private let clock: TestClock
    private let buckets: LifecycleBuckets
    private let disk: SimulatedDisk
    /// The buckets, and then the directory.
    private let stores: [any BackupFiles]
    private var executor: LiveExecutor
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
    /// The ETag that each snapshot had when it was last opened, by URI.
    private var openedTags: [String: String] = [:]

    init(_ fixtures: LifecycleFixtures) {
        let fault = TransientFault()
        let members = LifecycleMembers()
        let clock = TestClock()
        let disk = SimulatedDisk(seed: 1)
        let buckets = LifecycleBuckets(identityFile: fixtures.identityFile, fault: fault)
        self.fault = fault
        self.members = members
        self.fixtures = fixtures
        self.clock = clock
        self.buckets = buckets
        self.disk = disk
        self.stores = (buckets.stores as [any BackupFiles]) + [DirectoryFiles(path: "/backups/orders", disk: disk)]
        self.executor = Self.executor(members, buckets, disk, clock)
    }

    private static func executor(
        _ members: LifecycleMembers, _ buckets: LifecycleBuckets, _ disk: SimulatedDisk, _ clock: TestClock
    ) -> LiveExecutor {
        LiveExecutor(
            runtime: members, connector: members, archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: BackupDisk(disk, stores: buckets, scratch: "/fetched", keeps: .zero), buckets: buckets,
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
        self.ledger.forgetConfirmations()
    }

    mutating func edit(_ change: (inout EtcdClusterSpec) -> Void) {
        guard var cluster = self.cluster else { return }
        change(&cluster.spec)
        cluster.metadata.generation += 1
        self.cluster = cluster
    }

    mutating func write() {
        if self.model.put() { self.ledger.recordWrite() }
    }

    mutating func requestSnapshot() {
        self.objectCount += 1
        let metadata = ObjectMeta(name: "manual-\(self.objectCount)")
        self.requests.snapshots.append(EtcdSnapshot(metadata: metadata, spec: EtcdSnapshotSpec(clusterRef: "orders")))
    }

    /// Creates an approved `EtcdRestore` of the newest snapshot.
    mutating func requestRestore(named name: String) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = self.clock.now()
        restore.spec.approved = true
        self.requests.restores.append(restore)
    }

    mutating func requestDeletion(_ policy: DeletionPolicy) {
        self.edit { $0.deletionPolicy = policy }
        let time = self.cluster?.metadata.deletionTimestamp ?? self.clock.now()
        self.cluster?.metadata.deletionTimestamp = time
    }

    /// The object and the members' data disappear, and no controller sees it.
    mutating func loseEverything() {
        self.cluster = nil
        self.model = ModelCluster(name: "orders")
        self.loseMemberData()
    }

    private mutating func loseMemberData() {
        self.recordedRestores = nil
        self.ledger.memberData = nil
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
        for store in self.buckets.stores { store.advance(by: duration) }
    }

    private mutating func reconcile(_ stored: EtcdCluster) async throws -> Decision {
        if self.turnsUntilRestart == 0 {
            self.executor = Self.executor(self.members, self.buckets, self.disk, self.clock)
            self.memory = ClusterMemory()
        }
        self.turnsUntilRestart -= 1
        var cluster = stored
        let now = self.clock.now()
        self.model.converge()
        let live = await self.executor.observe(cluster)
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
        let store = Self.store(of: cluster)
        switch action {
        case .takeSnapshot(let name, _, _):
            self.prepareSnapshot(name, of: cluster)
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
        let isAuto = cluster.spec.bootstrap?.mode == .auto
        switch action {
        case .start: self.ledger.recordStart(store: store, isAuto: isAuto)
        case .restore(_, let uri, let options):
            if let request = self.requests.restores.first {
                self.ledger.recordRestoreInPlace(from: uri, request: request.metadata.name)
            } else {
                self.ledger.recordRestore(from: uri, request: options.from, store: store, isAuto: isAuto)
            }
        case .deleteData:
            // It removes spools, whose former path is that of the directory store.
            _ = try await self.executor.perform(action, on: cluster)
            self.loseMemberData()
        default: break
        }
        return outcome
    }

    private mutating func prepareSnapshot(_ name: String, of cluster: EtcdCluster) {
        guard let contents = self.ledger.memberData, let member = self.model.nodes.first else {
            self.ledger.violations.append("\(name) is taken of a cluster without data")
            return
        }
        self.members.serve(self.fixtures.images[contents.writes.count], clusterID: member.clusterID)
        let store = Self.store(of: cluster)
        let recipient = cluster.spec.backup?.encryption?.recipients.first
        let key = self.fixtures.identities.firstIndex { $0.recipient.description == recipient }
        let uri = "\(self.stores[store].uri)/\(name).snapshot"
        self.ledger.recordAttempt(LifecycleLedger.Snapshot(uri: uri, store: store, contents: contents, key: key))
    }

    /// The index of the cluster's store.
    static func store(of cluster: EtcdCluster) -> Int {
        LifecycleBuckets.names.firstIndex(of: cluster.spec.backup?.store.s3?.bucket ?? "") ?? LifecycleBuckets.names.count
    }

    // MARK: Checks

    /// Compares all stores with the ledger, and opens every snapshot that is new or was written to.
    private mutating func checkStores() async throws {
        let fault = self.fault
        fault.setSuspended(true)
        defer { fault.setSuspended(false) }
        for (store, files) in self.stores.enumerated() {
            let reader = FileSnapshotStore(
                files: files, path: files.uri, disk: SimulatedDisk(seed: 1), known: self.known,
                inspect: SnapshotInspector.inspect)
            let listing = try await reader.list()
            let isInUse = self.cluster.map { Self.store(of: $0) == store } ?? false
            let keepLast = isInUse ? self.cluster?.spec.backup?.retention.keepLast : nil
            self.ledger.reconcile(store: store, listed: listing.snapshots.map(\.uri), keepLast: keepLast)
        }
        for snapshot in self.ledger.snapshots { try self.checkContents(of: snapshot) }
    }

    private mutating func checkContents(of snapshot: LifecycleLedger.Snapshot) throws {
        let files = self.stores[snapshot.store]
        let name = String(snapshot.uri.dropFirst(files.uri.count + 1))
        guard let file = try files.stat(name), self.openedTags[snapshot.uri] != file.tag else { return }
        self.openedTags[snapshot.uri] = file.tag
        let bytes = try files.read(name, at: 0, count: Int(file.size))
        let identities: [AgeIdentity] = snapshot.key.map { [self.fixtures.identities[$0]] } ?? []
        let decoder = ContentDecoder(identities: { () throws(CodecError) -> [AgeIdentity] in identities })
        decoder.append(bytes)
        var image: [UInt8] = []
        while let part = try decoder.next(isAtEnd: true) { image += part }
        let isEncrypted = ContentFormat(of: bytes) == .age
        if image != self.fixtures.images[snapshot.contents.writes.count] || isEncrypted == identities.isEmpty {
            self.ledger.violations.append("\(snapshot.uri) does not have its data, or is not encrypted as the spec said")
        }
    }
}
