import Backups
import EtcdFiles
import EtcdWire
import Platform
import Store
import Testing

@testable import Recovery

/// The replica has followed to revision 8. The archive goes on to 12, with a compaction, and the member's WAL to 14.
@Suite("Previews and restores continue the replica's open database")
struct ReplicaHandoverTests {
    private let disk = SimulatedDisk(seed: 1)
    private let backups: ScriptedBackups
    private let files: ReplicaFiles
    private let replica: ReplicaDatabase
    /// The archived entries that the replica lacks.
    private let later: [RaftEntry]

    init() async throws {
        let backups = try await ScriptedBackups(
            in: "/b", disk: self.disk, segmentBytes: 1 << 20,
            initial: [.clusterVersionSet(ClusterVersionSetRequest(ver: "3.5.0"))])
        func put(_ revisions: ClosedRange<Int>, isArchived: Bool = true) throws -> [RaftEntry] {
            try revisions.map {
                let put = PutRequest(key: [UInt8(1 + $0 % 3)], value: [UInt8](repeating: UInt8($0), count: 100_000))
                return try backups.commit(.put(put), isArchived: isArchived)
            }
        }
        _ = try put(3...4)
        self.files = ReplicaFiles("/replica", disk: self.disk)
        let source = try #require(try BackupSource(store: backups.path, disk: self.disk))
        try ReplicaDatabase.build(self.files, from: source, disk: self.disk, Cancellation())
        self.replica = try ReplicaDatabase.open(self.files, releases: [], now: SystemClock().now())
        try self.replica.apply(try put(5...6) + [backups.commit(.compaction(CompactionRequest(revision: 5)))] + put(7...8))
        try self.replica.commit()
        self.later = try put(9...10) + [backups.commit(.compaction(CompactionRequest(revision: 9)))] + put(11...12)
        _ = try put(13...14, isArchived: false)
        self.backups = backups
    }

    private func request(_ target: RestoreTarget, hasSurvivor: Bool) -> RestoreRequest {
        RestoreRequest(from: [self.backups.path] + (hasSurvivor ? [self.backups.logPath] : []), to: "/out", target: target)
    }

    private func context(_ use: ReplicaUse) -> ReadContext {
        let handover = ReplicaHandover(isLoan: use == .outline)
        handover.offer(self.replica)
        return ReadContext(replicaDirectory: self.files.directory, replicaUse: use, replicaHandover: handover)
    }

    @Test("A preview reports what a cold restore does, copies nothing, and leaves the replica as it was")
    func preview() throws {
        let before = try self.disk.bytes(of: self.files.database)
        let times = [75, 35].map { RestoreTarget.time(self.backups.now - .seconds($0)) }
        for hasSurvivor in [false, true] {
            for target in (4...12).map(RestoreTarget.revision) + times + [.latest] {
                let cold = try Restore.resolve(self.request(target, hasSurvivor: hasSurvivor), disk: self.disk)
                let (request, context) = (self.request(target, hasSurvivor: hasSurvivor), self.context(.outline))
                let (file, warm) = try Restore.materialize(request, context: context, disk: self.disk)
                #expect(warm.isOutline && file.imageSize < 100_000 && warm.databaseBytes > 400_000, "\(target)")
                #expect(warm.revision == cold.revision && warm.index == cold.index && warm.term == cold.term, "\(target)")
                #expect(warm.highestRevision == cold.highestRevision && warm.hasMajority == cold.hasMajority, "\(target)")
                #expect(context.replicaHandover?.isClosed == true && !self.replica.isClosed)
            }
        }
        #expect(try self.disk.bytes(of: self.files.database) == before && self.replica.revision == 8)

        // Its index of keys and its history have not seen those entries either.
        try self.replica.apply(self.later)
        try self.replica.commit()
        try self.expectSameData(
            self.request(.revision(9), hasSurvivor: false), ReadContext(replicaDirectory: self.files.directory))
    }

    @Test("The replica is a source of its own, alone or with the WAL archive, and stays as it was")
    func asSource() throws {
        let before = try self.disk.bytes(of: self.files.database)
        // What is left of the store is a spool.
        for name in try self.disk.list(self.backups.path) where name != "archive" {
            try self.disk.remove("\(self.backups.path)/\(name)")
        }
        let database = try Restore.resolve(
            RestoreRequest(from: [self.files.database, self.backups.path], to: "/out"), disk: self.disk)
        #expect(database.revision == 12)
        for (others, revision) in [([], 8), ([self.backups.path], 12), ([self.backups.logPath], 14)] as [([String], Int64)] {
            let report = try Restore.resolve(RestoreRequest(from: [self.files.directory] + others, to: "/out"), disk: self.disk)
            #expect(report.revision == revision && report.parts.first?.file == self.files.directory)
            #expect(try !self.disk.list("/").contains { $0.hasPrefix("out") })
        }
        #expect(try self.disk.bytes(of: self.files.database) == before)

        var request = RestoreRequest(from: [self.files.directory, self.backups.path], to: "/out")
        request.timeline = "def"
        #expect(#expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: self.disk) }?.code == .refused)
    }

    @Test("Without the follower, a preview copies the replica only for writes that it lacks")
    func previewWithoutFollower() throws {
        for (revision, isOutline) in [(7, true), (11, false)] as [(Int64, Bool)] {
            let request = self.request(.revision(revision), hasSurvivor: false)
            let context = ReadContext(replicaDirectory: self.files.directory, replicaUse: .outline)
            let report = try Restore.materialize(request, context: context, disk: self.disk).report
            #expect(report.revision == revision && report.usesBuiltDatabase && report.isOutline == isOutline)
        }
    }

    @Test("A restore saves the replica's key index, also if it has no entry to add", arguments: [false, true])
    func savedIndex(hasSurvivor: Bool) throws {
        var context = self.context(.take)
        (context.indexCachePath, context.indexCacheBytes) = ("/key-index", 0)
        let request = self.request(.latest, hasSurvivor: hasSurvivor)
        let (file, report) = try Restore.materialize(request, context: context, disk: self.disk)
        let backend = try BoltBackend(BoltDatabase.open(file.path, disk: self.disk))
        let cache = StampedFile("/key-index", format: IndexImage.format, disk: self.disk)
        let image = cache.read(stamp: backend.committedStamp) { IndexImage(decoding: $0) }
        #expect(report.usesBuiltDatabase && image?.revision == (hasSurvivor ? 14 : 12))
    }

    @Test(
        "A restore takes the replica, and applies the survivors' entries with its index", arguments: [nil, 7, 13] as [Int64?])
    func restore(revision: Int64?) throws {
        let target = revision.map(RestoreTarget.revision) ?? .latest
        try self.expectSameData(self.request(target, hasSurvivor: true), self.context(.take))
        #expect(!self.files.exists && self.replica.isClosed)
    }

    @Test("An approval ends with the preview's last entry, although later ones made no revision")
    func previewedEnd() throws {
        let beforeCompaction = self.later[1].index
        let request = self.request(.revision(10), hasSurvivor: false)
        var context = self.context(.take)
        context.previewedEnd = PreviewedEnd(timeline: "abc", entry: beforeCompaction)
        let report = try Restore.materialize(request, context: context, disk: self.disk).report
        #expect(report.usesBuiltDatabase && report.revision == 10)
        #expect(report.index == beforeCompaction && report.compactRevision == 5)
    }

    private func expectSameData(_ request: RestoreRequest, _ context: ReadContext) throws {
        let expected = try Restore.resolve(request, disk: self.disk)
        let (file, report) = try Restore.materialize(request, context: context, disk: self.disk)
        let facts = try DatabaseSurvey.run(file, disk: self.disk)
        try facts.findings.requireNoDamage()
        #expect(report.usesBuiltDatabase && !report.isOutline && report.index == expected.index)
        #expect(facts.revision == expected.revision && facts.hashKV == expected.hashKV)
    }

    @Test("A frozen state keeps its content while the follower compacts and reuses pages")
    func frozenState() throws {
        let (state, job) = (try self.replica.freeze(), IOJob(.background))
        let hash = try #require(try state.hash(compactingTo: 8, for: job))
        for entry in self.later {
            try self.replica.apply([entry])
            try self.replica.commit()
        }
        try state.requireNoDamage(for: job)
        #expect(try state.matches(hash, for: job) == true)
        #expect(try self.replica.freeze().matches(hash, for: job) == nil)
    }

    @Test("A build counts as a page check, which a larger database keeps for longer")
    func checkInterval() throws {
        let check = try #require(self.files.lastCheck)
        let later = Timestamp(seconds: check.seconds + 3600)
        #expect(!check.isRecent(at: later, size: 1 << 30) && check.isRecent(at: later, size: 8 << 30))
    }
}
