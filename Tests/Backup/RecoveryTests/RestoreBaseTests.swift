import Backups
import Platform
import Testing

@testable import Recovery

/// The store has a snapshot at revision 2, and a WAL archive up to 10. The preview is at revision 4, and the replica at 6.
@Suite("A restore plans whether it starts from a preview, the replica or a snapshot")
struct RestoreBaseTests {
    private static let (preview, replica, snapshot) = ("/kept.db", "/out.part/replica", "/b/store/s.snapshot")
    private let disk = SimulatedDisk(seed: 1)
    private let request: RestoreRequest
    private let context: ReadContext

    init() async throws {
        let disk = self.disk
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for number in 3...6 { try backups.put("k\(number)", bytes: 10) }
        let source = try #require(try BackupSource(store: backups.path, disk: disk))
        try ReplicaDatabase.build(ReplicaFiles("/replica", disk: disk), from: source, disk: disk, Cancellation())
        for number in 7...10 { try backups.put("k\(number)", bytes: 10) }
        let (file, report) = try Restore.materialize(
            RestoreRequest(from: [backups.path], to: "/preview", target: .revision(4)), disk: disk)
        self.request = RestoreRequest(from: [backups.path], to: "/out", bump: .by(0))
        let base = try BuiltDatabase(path: file.path, timeline: report.clusterOfBackups).keep(at: Self.preview, disk: disk)
        self.context = ReadContext(base: base, replicaDirectory: "/replica")
    }

    /// The bases that the plan offers, in order, to a reader that can use only the snapshot.
    private func offers(
        failure: RecoveryError? = nil, _ edit: (inout HistoryInput, inout ReadContext) -> Void = { _, _ in }
    ) throws -> [String] {
        var (input, context) = (self.request.input, self.context)
        edit(&input, &context)
        let search = try #require(try CatalogSearch(input, context: context, disk: self.disk, progress: nil))
        var offers: [String] = []
        return try search.read(
            to: .latest, askedFor: .latest, preferring: nil, bases: WarmBases(input, context, disk: self.disk)
        ) {
            backups, _ throws(RecoveryError) -> [String]? in
            #expect(backups.snapshotState == (backups.base.isWarm ? .skipped : .hashed))
            switch backups.base {
            case .preview: offers.append("preview")
            case .replica: offers.append("replica")
            case .snapshot: return offers + ["snapshot"]
            }
            if let failure { throw failure }
            return nil
        }
    }

    /// Restores, compares the data with a restore from the store alone, and returns the database that it started from.
    private func restore(_ target: RestoreTarget = .latest) throws -> String? {
        var request = self.request
        request.target = target
        let cold = try Restore.resolve(RestoreRequest(request.input, to: "/cold", target: target), disk: self.disk)
        let report = try Restore.run(request, context: self.context, disk: self.disk)
        #expect(report.revision == cold.revision && report.index == cold.index)
        #expect(try Verify.run("/out", disk: self.disk).hashKV == cold.hashKV)
        #expect(try self.disk.list("/out") == ["member"] && self.disk.stat("/out.part") == nil)
        return report.parts.first?.file
    }

    @Test("Each base is offered once, cheapest first")
    func order() throws {
        for failure in [nil, RecoveryError(.damaged, "/db", "damaged"), RecoveryError(.unreachable, "", "too short")] {
            #expect(try self.offers(failure: failure) == ["preview", "replica", "snapshot"])
        }
    }

    @Test("A base that does not fit the request is never tried")
    func excluded() throws {
        #expect(try self.offers { $1.base?.timeline = "def" } == ["replica", "snapshot"])
        #expect(try self.offers { $1.replicaDirectory = "/absent" } == ["preview", "snapshot"])
        #expect(try self.offers { input, _ in input.options.allowsDamagedLog = true } == ["preview", "snapshot"])
        #expect(try self.offers { input, _ in input.overridesRecordedRelease = true } == ["preview", "snapshot"])
        var source = try #require(try BackupSource(store: "/b/store", disk: self.disk))
        source.replaysArchive = false
        let snapshotAlone = try self.offers { input, context in
            input = HistoryInput(backups: source)
            context.base = nil
        }
        #expect(snapshotAlone == ["snapshot"])
    }

    @Test("A result that fails its check is built again from the snapshot, once", arguments: [1, 2])
    func failedCheck(failures: Int) throws {
        var checks = 0
        let result = try? Restore.materialize(
            self.request, context: self.context, disk: self.disk,
            check: { file throws(RecoveryError) in
                checks += 1
                if checks <= failures { throw RecoveryError(.damaged, file.path, "its keys differ") }
            })
        #expect(checks == 2 && result?.report.parts.first?.file == (failures == 1 ? Self.snapshot : nil))
    }

    @Test("An unavailable store is not asked again for another base")
    func unavailableStore() {
        var failure = RecoveryError(.disk, "/b/store", "unavailable")
        failure.isStoreAway = true
        #expect(throws: RecoveryError.self) { try self.offers(failure: failure) }
    }

    @Test(
        "A damaged base is replaced by the next one",
        arguments: [
            ([], Self.preview), ([Self.preview], Self.replica), ([Self.preview, "/replica/db"], Self.snapshot),
            ([Self.preview, "/replica/history"], Self.snapshot),
        ])
    func damaged(files: [String], expected: String) throws {
        for path in files {
            // The two meta pages stay intact.
            let size = Int(try #require(try self.disk.stat(path)).size)
            try self.disk.open(path, .readWrite).write([UInt8](repeating: 255, count: size - 8192), at: 8192)
        }
        #expect(try self.restore() == expected)
    }

    @Test("A target before the preview and the replica's history is restored from the snapshot, and both are kept")
    func earlierTarget() throws {
        #expect(try self.restore(.revision(3)) == Self.snapshot)
        #expect(try self.disk.stat(Self.preview) != nil && ReplicaFiles("/replica", disk: self.disk).exists)
    }
}
