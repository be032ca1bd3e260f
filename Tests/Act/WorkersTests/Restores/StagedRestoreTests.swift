import Backups
import EtcdFiles
import EtcdWire
import Glibc
import Platform
import Recovery
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing
import WALArchive

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures

@Suite("A restore renames the database of its preview")
struct StagedRestoreTests {
    enum LateWrite: CaseIterable { case never, beforeApproval, beforeStop }

    @Test("Writes that a survivor receives after the preview are applied to it", arguments: LateWrite.allCases)
    func survivor(write: LateWrite) async throws {
        let site = try LostSite()
        let shown = try await site.resolve(approving: nil)
        let inode = try site.inode(of: ".restore/\(shown.kept?.name ?? "missing")")
        if write == .beforeApproval { try site.putLater() }
        #expect(shown.kept?.survivors.fingerprints?.count == 1)
        let approved = try await site.resolve(approving: shown)
        #expect(shown.revision == 2 && approved.revision == (write == .beforeApproval ? 3 : 2) && approved.usesSurvivors)
        if write == .beforeStop { try site.putLater() }
        try await site.restore(approved)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == (write == .never ? 1 : 2))
        #expect(try site.inode(of: "orders-1/data/member/snap/db") == inode)
        #expect(try RealDisk().stat("\(site.data)/.restore") == nil)
    }

    @Test("A failed hand-over is repeated without the sources, and bumps the revision once", arguments: [false, true])
    func failedHandOver(crossesFileSystems: Bool) async throws {
        let site = try LostSite()
        let approved = try await site.resolve(approving: nil, stages: true)
        // As an earlier version staged it.
        try RealDisk().removeTree("\(site.data)/.restore/\(approved.staged ?? "").json")
        try RealDisk().removeTree(site.survivor)
        site.disk.faults.withLock { $0 = (crossesFileSystems, true) }
        await #expect(throws: ActionError.self) { try await site.restore(approved) }
        site.disk.faults.withLock { $0.failsHandOver = false }
        try await site.restore(approved)
        let contents = try SnapshotInspector.inspect(site.database, RealDisk())
        #expect(contents.keys == 1 && contents.reached == 2 + RevisionBump.marginWithoutMajority)
    }

    @Test("The WAL of a deposed leader does not replace the staged database")
    func deposedLeader() async throws {
        let site = try LostSite()
        let approved = try await site.resolve(approving: nil, stages: true)
        try site.replaceSurvivorWithDeposedLeader()
        try await site.restore(approved)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == 1)
    }

    @Test("After a crash while a survivor's late writes are applied, the database is built again with them")
    func crashDuringLateWrites() async throws {
        let site = try LostSite()
        let approved = try await site.resolve(approving: nil, stages: true)
        try site.putLater()
        let work = "\(site.data)/.restore/work-1.part/member/snap"
        try RealDisk().makeDirectory(work)
        try RealDisk().rename("\(site.data)/.restore/\(approved.staged ?? "")", to: "\(work)/db")
        try await site.restore(approved)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == 2)
        #expect(try RealDisk().stat("\(site.data)/.restore") == nil)
    }

    @Test("A plan skips a survivor whose disk fails and says so; a restore without a plan does not", arguments: [false, true])
    func failingSurvivor(failsAtOnce: Bool) async throws {
        let site = try LostSite()
        try site.addSurvivor(failing: failsAtOnce ? "member" : "member/snap")
        await #expect(throws: (any Error).self) { try await site.resolve(approving: nil, stages: true) }
        let shown = try await site.resolve(approving: nil)
        #expect(shown.revision == 2 && shown.omitted.contains { $0.contains("failing/data cannot be read") })
        let approved = try await site.resolve(approving: shown)
        try site.putLater()
        try await site.restore(approved)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == 2)
    }

    @Test("The restore of a serving cluster does not complete without its members' last writes")
    func lastWrites() async throws {
        let site = try LostSite()
        let approved = try await site.resolve(approving: nil, stages: true)
        try site.putLater()
        site.disk.unreadablePrefix.withLock { $0 = site.survivor }
        await #expect(throws: ActionError.self) { try await site.restore(approved, keepsAllWrites: true) }
        site.disk.unreadablePrefix.withLock { $0 = nil }
        try await site.restore(approved, keepsAllWrites: true)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == 2)
    }

    enum LogFault: CaseIterable { case none, ioError, changedByte }

    @Test("It is refused before any member stops if their WALs cannot be read", arguments: LogFault.allCases)
    func unreadableBeforeStop(fault: LogFault) async throws {
        let site = try LostSite()
        try await site.restore(try await site.resolve(approving: nil, stages: true))
        let wal = "\(site.data)/orders-1/data/member/wal"
        try RealDisk().removeTree(wal)
        try site.putLater()
        try RealDisk().rename("\(site.survivor)/data/member/wal", to: wal)
        if fault == .ioError { site.disk.unreadablePrefix.withLock { $0 = "\(wal)/" } }
        if fault == .changedByte {
            let path = "\(wal)/\(try #require(try RealDisk().list(wal).first { $0.hasSuffix(".wal") }))"
            var bytes = try #require(try RealDisk().contents(of: path))
            bytes[try #require(bytes.firstRange(of: "peerURLs".utf8)).lowerBound] ^= 1
            try RealDisk().replace(path, with: bytes)
        }
        var cluster = site.cluster
        cluster.status.members = [MemberStatus(name: "orders-1")]
        cluster.status.members[0].id = "7"
        var question = TargetQuery(asker: "r", snapshots: [], clusterID: "9")
        (question.replaysArchive, question.stagesData) = (true, true)
        let outcome = try await site.executor.perform(.resolveTarget(question), on: cluster)
        #expect("\(outcome)".contains("No member was stopped") == (fault != .none), "\(outcome)")
    }

    @Test("It does not complete with the WALs of a minority")
    func minority() async throws {
        let site = try LostSite()
        try site.addPeer()
        let approved = try await site.resolve(approving: nil, stages: true)
        let error = await #expect(throws: ActionError.self) { try await site.restore(approved, keepsAllWrites: true) }
        #expect(error?.message.contains("majority") == true)
    }

    @Test("A staged database that is gone is built again")
    func lostDatabase() async throws {
        let site = try LostSite()
        let approved = try await site.resolve(approving: try await site.resolve(approving: nil))
        try RealDisk().remove("\(site.data)/.restore/\(approved.staged ?? "")")
        try await site.restore(approved)
        #expect(try SnapshotInspector.inspect(site.database, RealDisk()).keys == 1)
    }
}

/// A cluster without quorum or backups, of which one member's WAL with one write remains.
private final class LostSite {
    let disk = FaultyRenames()
    private let directory: TemporaryDirectory
    let executor: LiveSupervisors
    let cluster: EtcdCluster
    private let log: WriteAheadLog
    private var otherSurvivors: [String] = []

    var data: String { "\(self.directory.path)/data/orders" }
    var database: String { "\(self.data)/orders-1/data/member/snap/db" }
    var survivor: String { "\(self.directory.path)/survivor" }

    init() throws {
        let directory = try TemporaryDirectory()
        let (path, clock, disk) = (directory.path, SystemClock(), self.disk)
        self.directory = directory
        var settings = ProcessRuntime.Settings()
        settings.portDirectory = "\(path)/ports"
        self.executor = LiveSupervisors(
            runtime: ProcessRuntime(disk: disk, clock: clock, settings: settings), connector: FakeConnector(),
            archives: LogArchives(disk: disk, clock: clock), clock: clock, disk: disk, boundsStoreWaits: false)
        var metadata = ObjectMeta(name: "orders")
        metadata.uid = "u1"
        metadata.annotations[baseDirectoryAnnotation] = path
        self.cluster = EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())

        try disk.makeDirectory("\(path)/survivor/data/member/snap")
        self.log = try WriteAheadLog.create(
            "\(path)/survivor/data/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: disk,
            configuration: WALConfiguration(segmentBytes: 1 << 20, preallocates: true))
        try self.log.append([Self.firstEntry, Self.put(2)], HardState(term: 2, vote: 7, commit: 2))
        // Only a WAL that has been quiet for a while is not read again.
        let wal = "\(path)/survivor/data/member/wal"
        let times = [timeval](repeating: timeval(tv_sec: 1_700_000_000, tv_usec: 1), count: 2)
        for name in try disk.list(wal) { _ = unsafe utimes("\(wal)/\(name)", times) }
    }

    deinit { try? self.log.close() }

    private static func put(_ index: UInt8) -> RaftEntry {
        let request = InternalRaftRequest(operation: .put(PutRequest(key: [index], value: [index])))
        return RaftEntry(term: 2, index: UInt64(index), data: request.encoded())
    }

    private static var firstEntry: RaftEntry {
        let member = #"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#
        let change = ConfChange(kind: .addNode, nodeID: 7, context: Array(member.utf8))
        return RaftEntry(kind: .confChange, term: 1, index: 1, data: change.encoded())
    }

    /// Its WAL has an entry of an earlier term in place of the write.
    func replaceSurvivorWithDeposedLeader() throws {
        let wal = "\(self.survivor)/data/member/wal"
        try RealDisk().removeTree(wal)
        let log = try WriteAheadLog.create(
            wal, metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: self.disk,
            configuration: WALConfiguration(segmentBytes: 1 << 20, preallocates: true))
        try log.append([Self.firstEntry, RaftEntry(term: 1, index: 2, data: [])], HardState(term: 1, vote: 7, commit: 1))
        try log.close()
    }

    /// Adds a member whose files below a path give I/O errors.
    func addSurvivor(failing path: String) throws {
        let data = "\(self.directory.path)/failing/data"
        try self.disk.makeDirectory("\(data)/member/snap")
        let log = try WriteAheadLog.create(
            "\(data)/member/wal", metadata: WALMetadata(nodeID: 8, clusterID: 9).encoded(), disk: self.disk,
            configuration: WALConfiguration(segmentBytes: 1 << 20, preallocates: true))
        try log.append([Self.firstEntry], HardState(term: 1, vote: 7, commit: 1))
        try log.close()
        self.otherSurvivors.append("\(self.directory.path)/failing")
        self.disk.unreadablePrefix.withLock { $0 = "\(data)/\(path)" }
    }

    /// Adds a member to the cluster, of which no data is left.
    func addPeer() throws {
        let member = #"{"id":8,"peerURLs":["http://127.0.0.1:2381"],"name":"n"}"#
        let change = ConfChange(kind: .addNode, nodeID: 8, context: Array(member.utf8))
        let entry = RaftEntry(kind: .confChange, term: 2, index: 3, data: change.encoded())
        try self.log.append([entry], HardState(term: 2, vote: 7, commit: 3))
    }

    func putLater() throws { try self.log.append([Self.put(3)], HardState(term: 2, vote: 7, commit: 3)) }

    func inode(of name: String) throws -> UInt64 { try #require(try self.disk.stat("\(self.data)/\(name)")).inode }

    func resolve(approving preview: ResolvedTarget?, stages: Bool = false) async throws -> ResolvedTarget {
        var question = TargetQuery(asker: "r", snapshots: [], clusterID: "9")
        question.includesLaterWrites = true
        question.survivors = ([self.survivor] + self.otherSurvivors).map { "\($0)/data" }
        question.stagesData = stages || preview != nil
        question.preview = preview
        question.plannedRevision = preview?.revision
        let outcome = try await self.executor.perform(.resolveTarget(question), on: self.cluster)
        guard case .resolved(.restorable(let resolved)) = outcome else { throw TestSupportError("\(outcome)") }
        return resolved
    }

    func restore(_ built: ResolvedTarget, keepsAllWrites: Bool = false) async throws {
        _ = try await self.executor.perform(.provision(members: ["orders-1"], hosts: [:], security: nil), on: self.cluster)
        var restoration = Restoration(member: "orders-1", token: "t", plan: built.plan)
        restoration.keepsAllWrites = keepsAllWrites
        restoration.lostCluster = "9"
        restoration.movedAside = [self.survivor] + self.otherSurvivors
        _ = try await self.executor.perform(.restore(restoration), on: self.cluster)
    }
}

/// The real disk, on which the staging directory can be a file system of its own, and a member's data can fail to arrive.
private final class FaultyRenames: Disk {
    let faults = Mutex((crossesFileSystems: false, failsHandOver: false))
    let unreadablePrefix = Mutex<String?>(nil)
    private let disk = RealDisk()

    private func readable(_ path: String) throws(DiskError) -> String {
        guard let prefix = self.unreadablePrefix.withLock({ $0 }), path.hasPrefix(prefix) else { return path }
        throw DiskError(operation: "read", path: path, code: EIO, reason: "Input/output error")
    }

    func rename(_ from: String, to: String) throws(DiskError) {
        let faults = self.faults.withLock { $0 }
        if faults.crossesFileSystems, from.contains("/.restore/") != to.contains("/.restore/") {
            throw DiskError(operation: "rename", path: from, code: EXDEV, reason: "Invalid cross-device link")
        }
        if faults.failsHandOver, to.hasSuffix("/orders-1/data") {
            throw DiskError(operation: "rename", path: from, code: EIO, reason: "Input/output error")
        }
        try self.disk.rename(from, to: to)
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        try self.disk.open(self.readable(path), mode)
    }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(self.readable(path)) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(self.readable(path)) }
}
