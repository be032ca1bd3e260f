import Backups
import EtcdFiles
import EtcdWire
import Platform
import Store
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("A restored timeline is restorable before its first snapshot")
struct RebuiltBaseTests {
    @Test("The writes since a restore are replayed onto the point that was restored")
    func latest() async throws {
        let site = try await RestoredSite()
        let child = try site.restore(.revision(4))
        try child.put("new-1")
        let between = child.now
        try child.put("new-2")
        let (keys, report) = try site.read(.latest)
        #expect(keys == ["a", "b", "first", "new-1", "new-2"] && report.revision == child.origin.startRevision + 2)
        #expect(report.clusterOfBackups == child.origin.timelineID && report.snapshot?.name == "s")
        #expect(report.parts.allSatisfy { $0.file.hasPrefix("/site/store/") } && report.parts.count == 4)
        #expect(try site.read(.time(between)).keys == ["a", "b", "first", "new-1"])
        #expect(try site.read(.revision(child.origin.startRevision)).keys == ["a", "b", "first"])
        #expect(try site.read(.revision(5)).keys == ["a", "b", "c", "first"])
        #expect(try site.disk.list("/").filter { $0.contains("origin") }.isEmpty)

        let result = try StoreVerification(try site.source(), scratch: "/verify", disk: site.disk)
        #expect(result.problems.isEmpty && result.ends[child.origin.timelineID]?.revision == report.revision)
        #expect(result.catalog[child.origin.timelineID]?.windows.last?.upperBound == child.now)
        #expect(result.catalog[child.origin.timelineID]?.extent.hasSuffix(" until \(child.now)") == true)
    }

    @Test("Two restores in a row need no snapshot, also where only the first timeline's archives are asked for")
    func chain() async throws {
        let site = try await RestoredSite()
        let child = try site.restore(.revision(4))
        try child.put("kept")
        try child.put("dropped")
        let grandchild = try site.restore(.revision(child.origin.startRevision + 1))
        try grandchild.put("last")
        #expect(grandchild.origin.startRevision > child.origin.startRevision + 2)
        var source = try site.source()
        source.clusterIDs = ["abc"]
        #expect(try site.read(.latest, from: source).keys == ["a", "b", "first", "kept", "last"])
        #expect(CatalogReader(source, disk: site.disk).catalog.borrowedSnapshotURI == source.snapshots[0].uri)
    }

    @Test("A timeline that was given up is not the latest once the old cluster has gone on")
    func resumedParent() async throws {
        let site = try await RestoredSite()
        try site.restore(.revision(4)).put("new")
        site.parent.now = site.parent.now + .seconds(1000)
        try site.parent.put("d", bytes: 10)
        #expect(try site.read(.latest).keys == ["a", "b", "c", "d", "first"])
    }

    @Test("The deletion of a key since the restore is found")
    func deletion() async throws {
        let site = try await RestoredSite()
        let child = try site.restore(.latest)
        try child.put("new")
        try child.commit(.compaction(CompactionRequest(revision: child.origin.startRevision + 1)))
        try child.commit(.deleteRange(DeleteRangeRequest(key: Array("a".utf8))))
        #expect(try site.read(.beforeDelete("a")).keys == ["a", "b", "c", "first", "new"])
    }

    @Test("What only a survivor had is added to the earlier archive, which then reaches the point")
    func survivor() async throws {
        let site = try await RestoredSite(initial: [.clusterVersionSet(ClusterVersionSetRequest(ver: "3.5.0"))])
        try site.parent.commit(.put(PutRequest(key: Array("unarchived".utf8))), isArchived: false)
        let child = try site.restore(.latest, with: [site.parent.logPath])
        let restored = RestoredEntries(through: child.origin.parent, in: [site.parent.logPath])
        _ = try site.parent.archiver.append(restored, now: site.parent.now + .seconds(50))
        try child.put("new")
        #expect(try site.read(.latest).keys == ["a", "b", "c", "first", "new", "unarchived"])
        #expect(try StoreVerification(try site.source(), scratch: "/verify", disk: site.disk).problems.isEmpty)

        // A majority that was cut off has committed another entry in its place.
        let old = try LogReader.read(site.parent.logPath, after: WALSnapshot(), disk: site.disk).entries
        let put = InternalRaftRequest(operation: .put(PutRequest(key: Array("majority".utf8))))
        let log = try WriteAheadLog.create(
            "/site/returned", metadata: WALMetadata(nodeID: 8, clusterID: 0xabc).encoded(), disk: site.disk,
            configuration: WALConfiguration(preallocates: false))
        try log.append(
            old.dropLast() + [RaftEntry(term: 3, index: site.parent.index, data: put.encoded())],
            HardState(term: 3, vote: 8, commit: site.parent.index))
        var request = RestoreRequest(from: [site.parent.path, "/site/returned"], to: "/returned")
        request.timeline = "abc"
        #expect(try site.read(request).keys == ["a", "b", "c", "first", "majority"])
    }

    enum Shortfall: CaseIterable { case laterWritesOfSurvivor, missingSegment, missingSnapshot, damagedRecord }

    @Test("No window is offered unless the store has the point", arguments: Shortfall.allCases)
    func notInStore(shortfall: Shortfall) async throws {
        let site = try await RestoredSite()
        var survivors: [String] = []
        if shortfall == .laterWritesOfSurvivor {
            try site.parent.commit(.put(PutRequest(key: Array("unarchived".utf8))), isArchived: false)
            survivors = [site.parent.logPath]
        }
        let child = try site.restore(.latest, with: survivors)
        try child.put("new")
        switch shortfall {
        case .laterWritesOfSurvivor: break
        case .missingSegment: try site.disk.remove(try site.parent.segments()[3])
        case .missingSnapshot:
            // The parent's WAL begins at entry 1, and would need no snapshot.
            for path in ["\(site.parent.path)/s.snapshot", try site.parent.segments()[0]] { try site.disk.remove(path) }
        case .damagedRecord: try child.replaceRecord(with: Array("{}".utf8))
        }
        let result = try StoreVerification(try site.source(), scratch: "/verify", disk: site.disk)
        let timeline = try #require(result.catalog[child.origin.timelineID])
        #expect(timeline.rebuiltBase == nil && timeline.windows.isEmpty && result.ends[timeline.clusterID] == nil)
        #expect(result.problems.isEmpty == (shortfall == .laterWritesOfSurvivor))
        #expect((try? site.read(.latest))?.keys.contains("new") != true)
    }

    enum Difference: CaseIterable { case term, revision, keys, leases, member }

    @Test("A base that is not what was restored is refused", arguments: Difference.allCases)
    func mismatch(difference: Difference) async throws {
        // A database records terms from etcd 3.5 on.
        let site = try await RestoredSite(initial: [.clusterVersionSet(ClusterVersionSetRequest(ver: "3.5.0"))])
        let child = try site.restore(.latest)
        try child.put("new")
        var origin = child.origin
        switch difference {
        case .term: origin.parent.term += 1
        case .revision: origin.parent.revision += 1
        case .keys: origin.parent.hashKV = try #require(origin.parent.hashKV) ^ 1
        case .leases: origin.parent.digest = "00"
        case .member: origin.token = "other"
        }
        try child.replaceRecord(with: StoredOrigin.encoded(origin))
        let error = #expect(throws: RecoveryError.self) { try site.read(.latest) }
        #expect(error?.what.contains("--timeline abc") == true)
        #expect(try site.disk.list("/").filter { $0.contains("origin") }.isEmpty)
        #expect(try StoreVerification(try site.source(), scratch: "/verify", disk: site.disk).problems.count == 1)
    }

    @Test("A database that was rolled back, or whose root gets another password, has no point to record")
    func notReproducible() async throws {
        let hash = try PasswordHash.make("old", cost: 4)
        let root = AuthUserAddRequest(name: "root", hashedPassword: Base64.encode(Array(hash.utf8)))
        let site = try await RestoredSite(initial: [.authUserAdd(root), .put(PutRequest(key: [1]))])
        let (file, report) = try Restore.materialize(RestoreRequest(from: [site.parent.path], to: "/a"), disk: site.disk)
        let (database, replayed) = (InPlaceRestore(file.path, disk: site.disk), try #require(report.replayed))
        #expect(try database.point(of: replayed, rootPassword: "old") != nil)
        #expect(try database.point(of: replayed, rootPassword: "new") == nil)

        try site.disk.deleteTree("\(site.parent.path)/archive")
        let rolledBack = try site.read(.revision(2)).report
        #expect(rolledBack.clusterOfBackups == "abc" && rolledBack.replayed == nil)
    }

    @Test("Retention keeps the WAL up to the point while the new timeline has no snapshot", arguments: [false, true])
    func retirement(hasSnapshot: Bool) async throws {
        let site = try await RestoredSite()
        let child = try site.restore(.revision(4))
        try child.put("new")
        let (id, before) = (try #require(UInt64(child.origin.timelineID, radix: 16)), try site.parent.segments())
        var kept = KeptSnapshots(oldest: [0xabc: site.parent.index], since: child.now)
        if hasSnapshot { kept.oldest[id] = 2 }
        let root = ArchiveRoot("\(site.parent.path)/archive", disk: site.disk)
        try Retirement(root: root, cluster: "c").run(kept, timeline: id) { true }
        #expect(try (site.parent.segments() == before) == !hasSnapshot)
    }

    @Test("The stored sample of the record is read, and written the same")
    func storedSample() throws {
        let bytes = Array(
            TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/4033a6e.origin.json")).utf8)
        let origin = try #require(StoredOrigin(decoding: bytes, of: "origin.json", timelineID: "b76f2268de80196d").origin)
        #expect(origin.parent.hashKV != nil && origin.storageVersion == "3.5" && StoredOrigin.encoded(origin) == bytes)
        #expect(StoredOrigin(decoding: bytes, of: "origin.json", timelineID: "1").origin == nil)

        let host = Array(
            TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/dd9e9a1.origin.json")).utf8)
        let external = try #require(StoredOrigin(decoding: host, of: "origin.json", timelineID: "6b42ba80b61ca3d4").origin)
        #expect(external.external?.isToEnd == false && external.baseEntry == 1_000_000_006)
        #expect(StoredOrigin.encoded(external) == host)
    }
}

/// A store with the timeline `abc`: a snapshot, a lease, and the keys `a`, `b` and `c` at revisions 3 to 5.
private final class RestoredSite {
    let disk = SimulatedDisk(seed: 1)
    let parent: ScriptedBackups
    private var count = 0

    init(initial: [InternalRaftRequest.Operation] = []) async throws {
        self.parent = try await ScriptedBackups(in: "/site", disk: self.disk, segmentBytes: 1, initial: initial)
        try self.parent.commit(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 9)))
        for key in ["a", "b", "c"] { try self.parent.put(key, bytes: 10) }
    }

    func source() throws -> BackupSource { try #require(try BackupSource(store: self.parent.path, disk: self.disk)) }

    func read(_ target: RestoreTarget, from source: BackupSource? = nil) throws -> (keys: [String], report: RestoreReport) {
        self.count += 1
        let input = HistoryInput(backups: try source ?? self.source())
        return try self.read(RestoreRequest(input, to: "/\(self.count)", target: target))
    }

    func read(_ request: RestoreRequest) throws -> (keys: [String], report: RestoreReport) {
        let (file, report) = try Restore.materialize(request, disk: self.disk)
        let backend = try BoltBackend(BoltDatabase.open(file.path, disk: self.disk))
        defer { try? backend.close() }
        let found = try Store(backend: backend).range(RangeRequest(key: [0], rangeEnd: [0])).kvs
        return (found.map { String(decoding: $0.key, as: UTF8.self) }, report)
    }

    /// Restores as the controller does.
    func restore(_ target: RestoreTarget, with survivors: [String] = []) throws -> RestoredMember {
        self.count += 1
        let request = RestoreRequest(from: [self.parent.path] + survivors, to: "/\(self.count)", target: target)
        let (file, report) = try Restore.materialize(request, disk: self.disk)
        let kept = try BuiltDatabase(path: file.path).keep(at: "/\(self.count).db", disk: self.disk)
        let database = InPlaceRestore(kept.path, disk: self.disk)
        let start = try database.revisions(lastSeen: report.highestRevision, hasMajority: false).startRevision
        let replayed = try #require(report.replayed)
        let point = try #require(try database.point(of: replayed, rootPassword: nil))
        let cluster = NewCluster(token: "token-\(self.count)")
        try database.become(cluster, startingAt: start, release: EtcdLevel(3, 5))
        return try RestoredMember(
            TimelineOrigin(cluster, from: point, startRevision: start, release: EtcdLevel(3, 5)), in: database.directory,
            store: self.parent.path, at: self.parent.now + .seconds(100 * self.count), disk: self.disk)
    }
}

/// The WAL of a restored member, which is archived after each request.
private final class RestoredMember {
    let origin: TimelineOrigin
    private(set) var now: Timestamp
    private var index = TimelineOrigin.entry
    private let store: DirectoryFiles
    private let logPath: String
    private let log: WriteAheadLog
    private let archiver: LogArchiver

    init(_ origin: TimelineOrigin, in directory: String, store: String, at now: Timestamp, disk: any Disk) throws {
        self.origin = origin
        self.now = now
        self.store = DirectoryFiles(path: store, disk: disk)
        self.logPath = "\(directory)/member/wal"
        self.log = try WriteAheadLog.open(
            self.logPath, after: WALSnapshot(index: 1, term: 1), disk: disk,
            configuration: WALConfiguration(preallocates: false)
        ).0
        self.archiver = LogArchiver(root: "\(store)/archive", cluster: "c", disk: disk)
        try self.append([])
        try origin.store(in: self.store)
    }

    func replaceRecord(with bytes: [UInt8]) throws {
        let location = try #require(self.origin.location)
        try self.store.put("archive/\(location.name)/\(StoredOrigin.fileName)", bytes, if: .always)
    }

    func put(_ key: String) throws { try self.commit(.put(PutRequest(key: Array(key.utf8)))) }

    func commit(_ operation: InternalRaftRequest.Operation) throws {
        try self.append(InternalRaftRequest(operation: operation, header: RequestHeader(id: 7 << 48 | 1)).encoded())
    }

    private func append(_ data: [UInt8]) throws {
        self.index += 1
        self.now = self.now + .seconds(2)
        try self.log.append(
            [RaftEntry(term: 2, index: self.index, data: data)], HardState(term: 2, vote: 0, commit: self.index))
        _ = try self.archiver.round(following: self.logPath, now: self.now)
    }
}
