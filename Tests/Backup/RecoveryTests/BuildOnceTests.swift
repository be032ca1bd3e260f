import Backups
import Codecs
import EtcdFiles
import EtcdWire
import Mutations
import Platform
import Store
import Synchronization
import Testing

@testable import Recovery

@Suite("A restore builds its database once")
struct BuildOnceTests {
    private static let snapshot = "/b/store/s.snapshot"

    /// What a restore did to its disk, in bytes and in syncs of the database. Reads of the WAL are left out.
    private struct Cost {
        var snapshotRead = 0
        var read = 0
        var written = 0
        var syncs = 0
    }

    private static func run(
        _ request: RestoreRequest, _ context: ReadContext = ReadContext(), on disk: any Disk
    ) throws -> (report: RestoreReport, cost: Cost) {
        let cost = Mutex(Cost())
        let observed = ObservedDisk(disk) { access in
            cost.withLock { cost in
                switch access {
                case .read(let path, let count) where !path.hasSuffix(".wal"):
                    cost.read += count
                    if path == Self.snapshot { cost.snapshotRead += count }
                case .write(_, let bytes): cost.written += bytes.count
                case .sync(let path) where path.hasSuffix("/db"): cost.syncs += 1
                default: break
                }
            }
        }
        let report = try Restore.run(
            request, context: context, disk: DecodingDisk(observed, keyring: Keyring(remedy: ""), scratch: "/scratch"))
        return (report, cost.withLock { $0 })
    }

    /// A snapshot of about 3 MB at revision 12, whose pages have overflow, and a WAL archive that has small writes after it.
    private static func backups(on disk: any Disk, writes: Int) async throws -> (backups: ScriptedBackups, size: Int) {
        let initial = (0..<10).map { batch -> InternalRaftRequest.Operation in
            var txn = TxnRequest()
            txn.success = (0..<60).map { number in
                .put(
                    PutRequest(key: Array("k\(batch)/\(number)".utf8), value: [UInt8](repeating: 7, count: 1000 + 100 * number))
                )
            }
            return .txn(txn)
        }
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 200_000, initial: initial)
        for number in 0..<writes { try backups.put("later\(number)", bytes: 100) }
        return (backups, Int(try disk.decodedSize(of: Self.snapshot)))
    }

    private static func keep(_ target: RestoreTarget, from source: String, on disk: any Disk) throws -> BuiltDatabase {
        let (file, report) = try Restore.materialize(RestoreRequest(from: [source], to: "/preview", target: target), disk: disk)
        return try BuiltDatabase(path: file.path, timeline: report.clusterOfBackups).keep(at: "/kept.db", disk: disk)
    }

    @Test("With its history, a snapshot file is read once, and so is its copy")
    func snapshotFile() async throws {
        let disk = SimulatedDisk(seed: 1)
        let (_, size) = try await Self.backups(on: disk, writes: 0)
        let (report, cost) = try Self.run(RestoreRequest(from: [Self.snapshot], to: "/out", marksCompacted: false), on: disk)
        #expect(report.revision == 12 && report.hashKV != nil)
        #expect(cost.read < size * 23 / 10 && cost.written < size * 11 / 10 && cost.syncs == 1, "\(cost) for \(size) bytes")
    }

    /// A snapshot of 2,000 keys of 5 KB. Afterwards some were written again, and some deleted.
    private static func saveSnapshot(rewriting: Int, deleting: Int, on disk: any Disk) throws -> Int {
        let backend = try BoltBackend(BoltDatabase.open("/db", disk: disk))
        var store = try Store(backend: backend)
        let keys = (0..<2000).map { Array("k\($0)".utf8) }
        let operations: [InternalRaftRequest.Operation] =
            (keys + keys.prefix(rewriting)).map { .put(PutRequest(key: $0, value: [UInt8](repeating: 7, count: 5000))) }
            + keys.suffix(deleting).map { .deleteRange(DeleteRangeRequest(key: $0)) }
        for (index, operation) in zip((1 as UInt64)..., operations) {
            _ = try store.apply(InternalRaftRequest(operation: operation), index: index, term: 1, uptime: .zero).get()
        }
        try store.prepareCommit()
        try backend.commit()
        let image = try disk.open("/db", .read).read(at: 0, count: Int(backend.sizeBytes))
        try disk.makeDirectory("/b/store")
        try disk.writeAndSync(image + SHA256.hash(image), to: Self.snapshot)
        return image.count
    }

    @Test("A snapshot file with little history is read once, apart from a sample", arguments: [0, 40])
    func littleHistory(rewriting: Int) throws {
        let disk = SimulatedDisk(seed: 1)
        let size = try Self.saveSnapshot(rewriting: rewriting, deleting: 0, on: disk)
        let (report, cost) = try Self.run(RestoreRequest(from: [Self.snapshot], to: "/out"), on: disk)
        #expect(report.revision == Int64(2001 + rewriting) && report.hashKV != nil && report.isMarkedCompacted)
        #expect(cost.snapshotRead < size * 14 / 10, "\(cost) for \(size) bytes")
        #expect(cost.written < size * 11 / 10 && cost.syncs == 1, "\(cost) for \(size) bytes")
    }

    @Test("Of one with much history, only the live rows are written", arguments: [(2000, 0), (0, 1000)])
    func muchHistory(rewriting: Int, deleting: Int) throws {
        let disk = SimulatedDisk(seed: 1)
        let size = try Self.saveSnapshot(rewriting: rewriting, deleting: deleting, on: disk)
        let (_, cost) = try Self.run(RestoreRequest(from: [Self.snapshot], to: "/out"), on: disk)
        #expect(cost.read < size * 34 / 10 && cost.written < size * 6 / 10 && cost.syncs == 1, "\(cost) for \(size) bytes")
    }

    @Test("A store's snapshot is decoded into place, and the replay does not sync", arguments: [false, true])
    func store(compresses: Bool) async throws {
        let disk = SimulatedDisk(seed: 1)
        let (backups, size) = try await Self.backups(on: disk, writes: 10)
        var stored = try disk.contents(of: Self.snapshot)
        if compresses {
            stored = try Encoding(compresses: true).encode(stored)
            try disk.remove(Self.snapshot)
            try disk.writeAndSync(stored, to: Self.snapshot)
        }
        let (report, cost) = try Self.run(RestoreRequest(from: [backups.path], to: "/out"), on: disk)
        #expect(report.revision == 22 && report.parts.first?.file == Self.snapshot)
        #expect(cost.snapshotRead < stored.count + 4096, "\(cost)")
        // The tree is checked before and after the replay.
        #expect(cost.read - cost.snapshotRead < size * 25 / 10, "\(cost) for \(size) bytes")
        #expect(cost.written < size * 11 / 10 && cost.syncs == 1, "\(cost) for \(size) bytes")
    }

    @Test("A decoded segment's scratch file is reused only when nobody reads it")
    func segments() throws {
        let stored = SimulatedDisk(seed: 1)
        let contents = (0..<3).map { [UInt8](repeating: UInt8($0), count: 3000 - 1000 * $0) }
        for (number, bytes) in contents.enumerated() {
            try stored.writeAndSync(try Encoding(compresses: true).encode(bytes), to: "/\(number).wal")
        }
        let disk = DecodingDisk(stored, keyring: Keyring(remedy: ""), scratch: "/scratch")
        let held = try disk.open("/0.wal", .read)
        for number in [1, 2, 1] { #expect(try disk.bytes(of: "/\(number).wal", limit: 5000) == contents[number]) }
        #expect(try held.read(at: 0, count: 5000) == contents[0])
    }

    @Test("Damage is reported in the snapshot, not in its copy", arguments: [false, true])
    func damage(skipsHashCheck: Bool) async throws {
        let disk = SimulatedDisk(seed: 1)
        let (_, size) = try await Self.backups(on: disk, writes: 0)
        try disk.open(Self.snapshot, .readWrite).write([UInt8](repeating: 255, count: 100_000), at: Int64(size / 10))
        var request = RestoreRequest(from: [Self.snapshot], to: "/out")
        request.skipsHashCheck = skipsHashCheck
        let error = #expect(throws: RecoveryError.self) { try Restore.run(request, disk: disk) }
        #expect(error?.code == .damaged && error?.file == Self.snapshot)
        #expect(try disk.stat("/out.part") == nil)
    }

    @Test("A built database is renamed, and gives the same data as the snapshot", arguments: ["alone", "store", "time", "WAL"])
    func builtDatabase(source: String) async throws {
        let disk = SimulatedDisk(seed: 1)
        let (backups, size) = try await Self.backups(on: disk, writes: 10)
        let targets: [String: RestoreTarget] = ["alone": .revision(15), "time": .time(backups.now + .seconds(-25))]
        var request = RestoreRequest(from: [backups.path], to: "/out", target: targets[source] ?? .latest, bump: .by(0))
        let cold = try Restore.resolve(request, disk: disk)
        let context = ReadContext(base: try Self.keep(.revision(15), from: backups.path, on: disk))
        request.sources = ["alone": [], "WAL": [.path("/b/wal")]][source] ?? request.sources
        let (report, cost) = try Self.run(request, context, on: disk)
        #expect(report.usesBuiltDatabase && report.revision == cold.revision && report.index == cold.index)
        #expect(cost.snapshotRead == 0 && cost.read < size / 5 && cost.written < size / 10 && cost.syncs == 1, "\(cost)")
        #expect(try Verify.run("/out", disk: disk).hashKV == cold.hashKV)
        #expect(try disk.stat("/kept.db") == nil)
    }

    @Test("A built database that does not fit is left alone", arguments: ["later", "foreign", "missing"])
    func unsuitable(kind: String) async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for _ in 0..<5 { try backups.put("k", bytes: 10) }
        var built = try Self.keep(.revision(kind == "later" ? 6 : 4), from: backups.path, on: disk)
        if kind == "foreign" { built.timeline = "def" }
        if kind == "missing" { built.path = "/missing.db" }
        let before = try disk.contents(of: "/kept.db")
        let request = RestoreRequest(from: [backups.path], to: "/out", target: .revision(5))
        let context = ReadContext(base: built)
        let report = try Restore.run(request, context: context, disk: disk)
        #expect(!report.usesBuiltDatabase && report.revision == 5)
        #expect(try disk.contents(of: "/kept.db") == before)
    }

    @Test("A built database is put back if the WAL ends before the target")
    func putBack() throws {
        let made = try Fabricated(seed: 1, steps: 30, applied: 0)
        let request = RestoreRequest(from: [made.path], to: "/out", target: .revision(1000))
        let context = ReadContext(base: try Self.keep(.revision(3), from: made.path, on: made.disk))
        #expect(
            #expect(throws: RecoveryError.self) { try Restore.run(request, context: context, disk: made.disk) }?.code
                == .unreachable)
        #expect(try Verify.run("/kept.db", disk: made.disk).isSound)
    }

    @Test("After a crash, a built database is intact or gone, and the data directory is complete or absent")
    func crash() throws {
        for operations in 0..<1000 {
            let made = try Fabricated(seed: 1, steps: 30, applied: 0)
            let request = RestoreRequest(from: [made.path], to: "/out")
            let context = ReadContext(base: try Self.keep(.revision(3), from: made.path, on: made.disk))
            made.disk.stop(after: made.disk.operationCount + operations)
            let isDone = (try? Restore.run(request, context: context, disk: made.disk)) != nil
            for state in made.disk.crashStates() {
                for path in ["/kept.db", "/out"] where try state.disk.stat(path) != nil {
                    #expect(try Verify.run(path, disk: state.disk).isSound, "\(path) after \(operations), \(state.kind)")
                }
            }
            if isDone { return }
        }
        Issue.record("the restore never finished")
    }
}
