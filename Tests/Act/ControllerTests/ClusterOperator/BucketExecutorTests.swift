import Backups
import CSQLite
import EtcdWire
import FakeBackupStore
import Glibc
import Platform
import Recovery
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Codecs
@testable import Controller
@testable internal import ExecutorFixtures
@testable import WALArchive

/// What the controller does in production to a bucket, which is in memory here: `Decide` is not asked.
@Suite("The executor with a bucket")
struct BucketExecutorTests {
    @Test("Snapshots are taken into it, the old ones removed, and one is restored; while it is away, nothing is half done")
    func life() async throws {
        let machine = try await Machine()
        defer { try? RealDisk().removeTree(machine.directory) }
        var taken: [SnapshotManifest] = []
        for name in ["orders-a", "orders-b", "orders-c"] { taken.append(try await machine.takeSnapshot(name)) }
        #expect(taken.map(\.uri) == taken.map { "s3://etcd/default/orders/\($0.name).snapshot" })
        #expect(taken.allSatisfy { $0.contents.keys == 9 && $0.labels.clusterID == "abc" })
        #expect(await machine.listed == taken.map(\.name))

        machine.bucket.files.fail { _, _ in .refusal(.unavailable) }
        await #expect(throws: ActionError.self) { _ = try await machine.takeSnapshot("orders-d") }
        await #expect(throws: ActionError.self) { try await machine.perform(.removeSnapshots([taken[0]])) }
        machine.bucket.files.fail(nil)

        #expect(try await machine.perform(.removeSnapshots(Array(taken[..<2]))) == .done)
        #expect(await machine.listed == ["orders-c"])
        let left = try machine.bucket.files.list("").map(\.name)
        #expect(!left.contains { $0.contains("orders-a") || $0.contains("orders-b") || $0.contains("orders-d") }, "\(left)")

        let built = try await machine.build(from: taken[2].uri)
        #expect(built.snapshot == taken[2] && built.writtenBy.map { $0 >= taken[2].labels.takenAt } == true)
        // The data was built in full, so the restore no longer needs the bucket.
        machine.bucket.files.fail { _, _ in .refusal(.unavailable) }
        try await machine.restore(built)
        #expect(try RealDisk().stat("\(machine.directory)/data/orders/.restore") == nil)
        let database = "\(machine.directory)/data/orders/orders-1/data/member/snap/db"
        #expect(try SnapshotInspector.inspect(database, RealDisk()).keys == 9)
        #expect(try RealDisk().stat("\(machine.directory)/backups") == nil, "nothing of it is kept here")
    }

    @Test("No snapshot is removed while the identity matches no recipient", arguments: [true, false])
    func wrongIdentity(isMatching: Bool) async throws {
        var machine = try await Machine()
        let directory = machine.directory
        defer { try? RealDisk().removeTree(directory) }
        let old = try await machine.takeSnapshot("orders-a")
        _ = try await machine.takeSnapshot("orders-b")
        let key = [UInt8](repeating: 7, count: 32)
        let text = Bech32.encode(key, prefix: "age-secret-key-").uppercased()
        try RealDisk().replace("\(directory)/key.txt", with: Array(text.utf8))
        let recipient = try AgeIdentity(key: isMatching ? key : [UInt8](repeating: 99, count: 32)).recipient
        machine.cluster.spec.backup?.encryption = BackupEncryptionSpec(recipients: [recipient.description])
        machine.cluster.spec.backup?.encryption?.identityFile = "./key.txt"
        var message = ""
        do { try await machine.perform(.removeSnapshots([old])) } catch let error as ActionError { message = error.message }
        #expect(message.contains("matches a recipient") != isMatching, "\(message)")
        #expect(await machine.listed == (isMatching ? ["orders-b"] : ["orders-a", "orders-b"]))
    }

    enum Approval: CaseIterable {
        case asShown, otherRestore, otherRevision, withoutPlan, otherSource, snapshotFoundDamaged, quorumLost, otherTimeline,
            otherCluster
    }

    @Test("An approval reuses the database of its own preview, and no other", arguments: Approval.allCases)
    func reuse(approval: Approval) async throws {
        let machine = try await Machine()
        defer { try? RealDisk().removeTree(machine.directory) }
        let manifest = try await machine.takeSnapshot("orders-a")
        var question = TargetQuery(asker: "r", snapshots: [manifest], clusterID: "abc")
        guard case .resolved(.restorable(let shown)) = try await machine.perform(.resolveTarget(question)) else {
            Issue.record("the preview failed")
            return
        }
        let kept = try #require(shown.kept?.name)
        let inode = try #require(try RealDisk().stat("\(machine.directory)/data/orders/.restore/\(kept)")).inode
        #expect(await machine.stagedFiles == [kept] && shown.staged == nil)

        question.stagesData = true
        question.preview = shown
        question.plannedRevision = shown.revision
        switch approval {
        case .asShown: break
        case .otherRestore: question.asker = "other"
        case .otherRevision: question.plannedRevision = shown.revision - 1
        case .withoutPlan: question.plannedRevision = nil
        case .otherSource: question.from = manifest.uri
        case .snapshotFoundDamaged: question.damagedSnapshots = [manifest.name: "its keys differ"]
        case .otherCluster: question.clusterID = ""
        case .otherTimeline: question.options.timeline = "abc"
        case .quorumLost: question.includesLaterWrites = true
        }
        // Only the preview's database is left to restore from.
        machine.bucket.files.fail { _, _ in .refusal(.denied) }
        if approval != .asShown, question.from == nil {
            // The cluster's own store may be readable at the next attempt, so this is an error and not a refusal.
            await #expect(throws: ActionError.self) { try await machine.perform(.resolveTarget(question)) }
            return
        }
        guard case .resolved(.restorable(let built)) = try await machine.perform(.resolveTarget(question)) else {
            #expect(approval != .asShown)
            return
        }
        #expect(approval == .asShown && built.revision == shown.revision && built.staged != nil)
        try await machine.restore(built)
        let database = "\(machine.directory)/data/orders/orders-1/data/member/snap/db"
        #expect(try SnapshotInspector.inspect(database, RealDisk()).keys == 9)
        #expect(try RealDisk().stat(database)?.inode == inode, "it was never copied")
    }

    @Test("A verification reports its progress, so that a long one does not count as stalled")
    func verificationProgress() async throws {
        let machine = try await Machine()
        defer { try? RealDisk().removeTree(machine.directory) }
        let manifest = try await machine.takeSnapshot("orders-a")
        let phases = Mutex<Set<String>>([])
        let request = VerificationStatus.Order(snapshot: manifest.name, since: Timestamp(seconds: 0))
        try await machine.perform(.proveSnapshot(manifest, .restore, order: request)) { progress in
            _ = phases.withLock { $0.insert(progress.phase) }
        }
        #expect(phases.withLock { $0 }.isSuperset(of: ["Hashing", "Copying"]))
    }

    @Test("Bytes that an upload sends after the member's stream has ended count as progress of the snapshot")
    func uploadProgress() async throws {
        let machine = try await Machine()
        defer { try? RealDisk().removeTree(machine.directory) }
        let labels = SnapshotLabels(cluster: "orders", uid: "u1", clusterID: "", member: "m", takenAt: SystemClock().now())
        let reports = Mutex<[ActionProgress]>([])
        try await machine.perform(.takeSnapshot(name: "s", labels: labels, endpoint: "http://127.0.0.1:1")) { progress in
            reports.withLock { $0.append(progress) }
        }
        #expect(reports.withLock { $0.count { $0.phase == "verifying" && $0.isComplete } } == 2)
    }

    @Test("A cluster begins with kine's table, from a path")
    func table() async throws {
        let machine = try await Machine()
        defer { try? RealDisk().removeTree(machine.directory) }
        let path = "\(machine.directory)/state.db"
        try Self.writeTable(path)
        var built = try await machine.build(from: path)
        #expect(built.revision == 3 && built.snapshot?.name == "state.db" && built.snapshot?.labels.clusterID == "")
        // What is gone when the restore needs it is built again.
        built.staged = nil
        try await machine.restore(built)
        let database = "\(machine.directory)/data/orders/orders-1/data/member/snap/db"
        #expect(try SnapshotInspector.inspect(database, RealDisk()).keys == 2)
    }

    /// Two keys, as kine writes them.
    private static func writeTable(_ path: String) throws {
        var opened: OpaquePointer?
        let code = unsafe sqlite3_open(path, &opened)
        try #require(code == SQLITE_OK)
        let columns = "name, created, deleted, create_revision, prev_revision, lease, value"
        let done = unsafe sqlite3_exec(
            opened,
            "CREATE TABLE kine (id INTEGER PRIMARY KEY, \(columns)); INSERT INTO kine (\(columns)) "
                + "VALUES ('compact_rev_key', 1, 0, 0, 0, 0, ''), ('/a', 1, 0, 0, 0, 0, '1'), ('/b', 1, 0, 0, 0, 0, '2')",
            nil, nil, nil)
        unsafe sqlite3_close(opened)
        try #require(done == SQLITE_OK)
    }
}

/// A machine with a controller's executor, and a cluster whose snapshots are in a bucket.
private struct Machine {
    let directory: String
    let bucket = HandsBucket()
    private let executor: LiveSupervisors
    var cluster: EtcdCluster

    init() async throws {
        var template = Array("/tmp/quorate-hands-XXXXXX".utf8CString)
        let isMade = unsafe mkdtemp(&template) != nil
        try #require(isMade)
        self.directory = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let (clock, disk) = (SystemClock(), RealDisk())
        let status: FakeConnector.Answer<StatusRequest, StatusResponse> = { _ throws(EtcdError) in
            var status = StatusResponse()
            status.header.clusterID = 0xabc
            return status
        }
        var settings = ProcessRuntime.Settings()
        settings.portDirectory = "\(self.directory)/ports"
        self.executor = LiveSupervisors(
            runtime: ProcessRuntime(disk: disk, clock: clock, settings: settings),
            connector: FakeConnector(status: status, image: try await Self.image()),
            archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: BackupDisk(disk, stores: self.bucket, scratch: "\(self.directory)/fetched"), buckets: self.bucket,
            boundsStoreWaits: false)

        var spec = EtcdClusterSpec()
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        var metadata = ObjectMeta(name: "orders")
        metadata.uid = "u1"
        metadata.annotations[baseDirectoryAnnotation] = self.directory
        self.cluster = EtcdCluster(metadata: metadata, spec: spec)
    }

    /// What a member streams as its snapshot: a database of etcd's format with nine keys, and its hash.
    private static func image() async throws -> [UInt8] {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        for key in UInt8(1)...9 { _ = try await store.put(PutRequest(key: [key], value: [key])) }
        try await store.close()
        let image = try #require(try disk.contents(of: "/store/member/snap/db", limit: 1 << 24))
        return image + SHA256.hash(image)
    }

    @discardableResult
    func perform(_ action: Action, progress: @escaping @Sendable (ActionProgress) -> Void = { _ in }) async throws -> Outcome {
        try await self.executor.perform(action, on: self.cluster, progress: progress)
    }

    /// Builds the data of a restore, as the controller does before it stops any member.
    func build(from source: String) async throws -> ResolvedTarget {
        var question = TargetQuery(asker: "r", source: RestoreSource(from: source), snapshots: [], clusterID: "")
        question.stagesData = true
        let outcome = try await self.perform(.resolveTarget(question))
        guard case .resolved(.restorable(let resolved)) = outcome else {
            throw ActionError(action: "ResolveTarget", reason: .other, message: "\(outcome)")
        }
        return resolved
    }

    func restore(_ built: ResolvedTarget) async throws {
        try await self.perform(.provision(members: ["orders-1"], hosts: [:], security: nil))
        try await self.perform(.restore(Restoration(member: "orders-1", token: "t", plan: built.plan)))
    }

    func takeSnapshot(_ name: String) async throws -> SnapshotManifest {
        let labels = SnapshotLabels(
            cluster: "orders", uid: "u1", clusterID: "", member: "orders-1", takenAt: SystemClock().now())
        let outcome = try await self.perform(.takeSnapshot(name: name, labels: labels, endpoint: "http://127.0.0.1:1"))
        guard case .snapshot(let manifest) = outcome else {
            throw ActionError(action: "TakeSnapshot", reason: .other, message: "\(outcome)")
        }
        return manifest
    }

    var stagedFiles: [String] {
        get async { await self.executor.observe(self.cluster).stagedFiles }
    }

    /// The snapshots that the executor sees.
    var listed: [String]? {
        get async { await self.executor.observe(self.cluster).snapshots?.snapshots.map(\.name) }
    }
}

/// The one store that there is.
private struct HandsBucket: BackupStores {
    let files = MemoryFiles(uri: "s3://etcd/default/orders")

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.files }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        guard uri == self.files.uri || uri.hasPrefix("\(self.files.uri)/") else {
            throw BackupError(.refused, "\(uri): is in no store of this test")
        }
        return (self.files, String(uri.dropFirst(self.files.uri.count + 1)))
    }
}
